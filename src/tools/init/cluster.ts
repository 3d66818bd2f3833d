/** What `keel init` remembers of a cluster between its runs. */

import { isIP } from 'node:net';
import { isLoopback } from '../../base/util/net/addresses.js';
import { InitError } from './init-error.js';
import type { Machine } from './names.js';
import { checkBackupUrl, parseMachine } from './names.js';

export interface Member extends Machine {
  /** The hosts that earlier runs have given it. Its files, here or on its machine, may still name one of them. */
  readonly formerHosts?: readonly string[];
}

export interface Backup {
  readonly url: string;
  /** The public half of the backup's key. */
  readonly encryptTo: string;
  /** The public keys that it has had before. A keel.yaml, here or on a machine, may still name one of them. */
  readonly formerKeys?: readonly string[];
}

export const ROUNDS = [1, 2, 3] as const;
export type Round = (typeof ROUNDS)[number];

/** The latest replacement of the CAs. */
export interface CaChange {
  /** The last round that the folder has gone through. */
  readonly round: Round;
  /** Whether it began because the operator's folder was lost. */
  readonly recovers: boolean;
}

export interface Cluster {
  /** `initial-cluster-token`. It also tells a machine of this cluster from one of another. */
  readonly token: string;
  readonly members: readonly Member[];
  /** Removed members whose folders the operator has not deleted yet. */
  readonly removed: readonly Member[];
  readonly backup?: Backup;
  readonly caChange?: CaChange;
  /** Digests of the files that install.sh may replace on a machine (see install-guards.ts). */
  readonly knownFiles?: readonly string[];
}

export const CLIENT_PORT = 2379;
export const PEER_PORT = 2380;
export const METRICS_PORT = 2381;

export function bracketed(host: string): string {
  return isIP(host) === 6 ? `[${host}]` : host;
}

export function clientUrl({ host }: Machine): string {
  return `https://${bracketed(host)}:${CLIENT_PORT}`;
}

export function peerUrl({ host }: Machine): string {
  return `https://${bracketed(host)}:${PEER_PORT}`;
}

export function endpoints({ members }: Cluster): string {
  return members.map(clientUrl).join(',');
}

/** Adds machines, gives members other hosts, and removes members. Asking for the same change again changes nothing. */
export function withMachines(cluster: Cluster, machines: readonly Machine[], removals: readonly string[]): Cluster {
  mustDiffer(machines);
  const known = [...cluster.members, ...cluster.removed];
  for (const name of removals) {
    if (named(known, name) === undefined) {
      throw new InitError(
        `there is no member ${JSON.stringify(name)} to remove; the members are ${namesOf(cluster.members)}`,
      );
    }
    if (named(machines, name) !== undefined) {
      throw new InitError(`${name} cannot both stay and be removed. To give it another machine, leave out --remove`);
    }
  }
  const leaving = cluster.members.filter(({ name }) => removals.includes(name));
  const staying = cluster.members.filter((member) => !leaving.includes(member));
  // A list of only new machines would found a second, empty cluster.
  if (leaving.length > 0 && staying.length === 0) {
    throw new InitError(
      'no member with the data would be left. Add the new machines first, and remove the old ones in a later run',
    );
  }
  const added = machines.filter(({ name }) => named(staying, name) === undefined);
  const members = [...staying, ...added].map((one) =>
    atHost(named(known, one.name) ?? one, (named(machines, one.name) ?? one).host),
  );
  mustDiffer([...leaving, ...members]);
  mustReachEachOther(members);
  return { ...cluster, members, removed: known.filter(({ name }) => named(members, name) === undefined) };
}

export function named<T extends Machine>(machines: readonly T[], name: string): T | undefined {
  return machines.find((machine) => machine.name === name);
}

export function namesOf(machines: readonly Machine[]): string {
  return machines.map(({ name }) => name).join(', ');
}

function atHost(member: Member, host: string): Member {
  if (member.host === host) return member;
  const formerHosts = [...(member.formerHosts ?? []), member.host].filter((former) => former !== host);
  return { name: member.name, host, formerHosts };
}

function mustDiffer(machines: readonly Machine[]): void {
  const names = new Set<string>();
  const nameByHost = new Map<string, string>();
  for (const { name, host } of machines) {
    // The file systems of macOS and Windows ignore case, and each member has a folder.
    if (names.has(name.toLowerCase())) throw new InitError(`two members have the name ${name}`);
    names.add(name.toLowerCase());
    const address = host === 'localhost' ? '127.0.0.1' : host;
    const other = nameByHost.get(address);
    if (other !== undefined) {
      throw new InitError(`${other} and ${name} both have the host ${address}; each member needs a machine of its own`);
    }
    nameByHost.set(address, name);
  }
}

function mustReachEachOther(machines: readonly Machine[]): void {
  const local = machines.find(({ host }) => isLoopback(host));
  const remote = machines.find(({ host }) => !isLoopback(host));
  if (local === undefined || remote === undefined) return;
  throw new InitError(`${remote.name} cannot reach ${local.name} at ${local.host}, which is a loopback address`);
}

/** Returns the text of cluster.json. Its fields have a fixed order, so that a repeated run changes nothing. */
export function clusterText({ token, members, removed, backup, caChange, knownFiles }: Cluster): string {
  return `${JSON.stringify({ token, members, removed, backup, caChange, knownFiles }, null, 2)}\n`;
}

/** Reads the text of cluster.json, which the operator may have edited, as strictly as the arguments. @throws Error */
export function parseCluster(text: string): Cluster {
  const { token, members, removed = [], backup, caChange, knownFiles = [] } = JSON.parse(text) as Cluster;
  if (typeof token !== 'string' || !/^[\w-]+$/.test(token)) throw new Error('it has no valid "token"');
  if (!Array.isArray(members) || members.length === 0) throw new Error('it has no "members"');
  if (caChange !== undefined && !ROUNDS.includes(caChange.round))
    throw new Error('its "caChange" has no valid "round"');
  if (!knownFiles.every((digest) => /^[\da-f]+$/.test(digest))) throw new Error('its "knownFiles" are not digests');
  const cluster = {
    token,
    members: members.map(parseMember),
    removed: removed.map(parseMember),
    knownFiles,
    ...(caChange && { caChange }),
  };
  mustDiffer(cluster.members);
  if (backup === undefined) return cluster;
  checkBackupUrl(String(backup.url));
  const isPublicKey = (key: string): boolean => /^age1[a-z\d]+$/.test(key);
  if (!isPublicKey(backup.encryptTo)) throw new Error('its backup has no valid "encryptTo"');
  if (!(backup.formerKeys ?? []).every(isPublicKey)) throw new Error('its backup has invalid "formerKeys"');
  return { ...cluster, backup };
}

function parseMember({ name = '', host = '', formerHosts }: Partial<Member>): Member {
  const machine = parseMachine(`${name}=${host}`);
  if (formerHosts === undefined) return machine;
  return { ...machine, formerHosts: formerHosts.map((former) => parseMachine(`${name}=${former}`).host) };
}
