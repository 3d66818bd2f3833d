/** What `keel init` remembers of a cluster between its runs. */
import { isIP } from 'node:net';
import { InitError } from './init-error.js';
import type { Machine } from './names.js';
import { checkBackupUrl, isLoopback, parseMachine } from './names.js';

export interface Member extends Machine {
  /** Whether it was added by a later run, and so joins a running cluster. */
  readonly joins: boolean;
}

export interface Backup {
  readonly url: string;
  /** The public half of the backup's key. */
  readonly encryptTo: string;
}

export interface Cluster {
  /** `initial-cluster-token`. It also tells a machine of this cluster from one of another. */
  readonly token: string;
  readonly members: readonly Member[];
  readonly backup?: Backup;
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

/** Adds the machines that are not members yet. A machine that is a member may be named again. */
export function withMachines(members: readonly Member[], machines: readonly Machine[]): Member[] {
  mustDiffer(machines);
  const joins = members.length > 0;
  const all = [...members];
  for (const machine of machines) {
    const known = members.find(({ name }) => name === machine.name);
    if (known === undefined) all.push({ ...machine, joins });
    else if (known.host !== machine.host) {
      throw new InitError(
        `the member ${known.name} has the host ${known.host}. Give a new machine a new name. If the cluster has never run, begin again in an empty folder`,
      );
    }
  }
  mustDiffer(all);
  mustReachEachOther(all);
  return all;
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

/** Reads the text of cluster.json, which the operator may have edited, as strictly as the arguments. @throws Error */
export function parseCluster(text: string): Cluster {
  const { token, members, backup } = JSON.parse(text) as Cluster;
  if (typeof token !== 'string' || !/^[\w-]+$/.test(token)) throw new Error('it has no valid "token"');
  if (!Array.isArray(members) || members.length === 0) throw new Error('it has no "members"');
  const checked = members.map(({ name = '', host = '', joins }) => ({
    ...parseMachine(`${name}=${host}`),
    joins: joins === true,
  }));
  mustDiffer(checked);
  if (backup === undefined) return { token, members: checked };
  checkBackupUrl(String(backup.url));
  if (!/^age1[a-z\d]+$/.test(backup.encryptTo)) throw new Error('its backup has no valid "encryptTo"');
  return { token, members: checked, backup };
}
