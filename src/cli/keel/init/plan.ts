/** Decides what one run of `keel init` changes in its folder. It writes nothing. */
import { randomBytes } from 'node:crypto';
import { makeIdentity, recipientOf } from '../../../base/env/backup/real-packer.js';
import { Certificates } from './certificates.js';
import type { Backup, Cluster, Member } from './cluster.js';
import { endpoints, named, parseCluster, withMachines } from './cluster.js';
import { lacksMembersFile, withCurrentHost, withMembersFile } from './config-edits.js';
import type { Folder } from './folder.js';
import { CLUSTER_FILE, memberFolder, OPERATOR, userFolder } from './folder.js';
import { InitError } from './init-error.js';
import { backupDropIn, installScript, S3_VARIABLES, UNIT } from './machine-files.js';
import { memberConfig, peerUrlsIn } from './member-config.js';
import type { Machine } from './names.js';
import { backupPathOf, shellWord } from './names.js';
import { planRootHash } from './root-password.js';

/** The arguments, each of which is valid by itself. */
export interface Options {
  readonly machines: readonly Machine[];
  /** The names of the members to remove. */
  readonly removals: readonly string[];
  readonly users: readonly string[];
  readonly backupUrl: string | undefined;
  readonly renews: boolean;
}

export interface Plan {
  readonly cluster: Cluster;
  /** The members that this run adds. */
  readonly added: readonly Member[];
  /** The members that this run gives another host. */
  readonly moved: readonly Member[];
  /** Whether this run has found the files of Keel 0.5.0. */
  readonly upgrades: boolean;
  /** All users that have a folder, after this run. */
  readonly users: readonly string[];
  /** The earliest end of a certificate that this run issues, in Unix ms. */
  readonly validUntil: number;
}

export async function plan(folder: Folder, options: Options): Promise<Plan> {
  if (folder.isNew && (options.machines.length === 0 || options.removals.length > 0 || options.renews)) {
    throw new InitError(`${folder.dir} has no cluster yet; make one with "keel init DIR NAME=HOST..."`);
  }
  const before = folder.isNew
    ? { token: `keel-${randomBytes(6).toString('hex')}`, members: [], removed: [] }
    : readCluster(folder);
  const cluster: Cluster = {
    ...withMachines(before, options.machines, options.removals),
    ...(options.backupUrl === undefined ? {} : { backup: await backupAt(options.backupUrl, folder, before) }),
  };
  const added = cluster.members.filter(({ name }) => named(before.members, name) === undefined);
  const moved = cluster.members.filter(({ name, host }) => (named(before.members, name)?.host ?? host) !== host);
  const upgrades = before.members.some(({ name }) => lacksMembersFile(folder.configOf(name)));
  const unknown = added.filter(({ name }) => named(before.removed, name) === undefined);
  const stale = unknown.map(({ name }) => memberFolder(name)).find((dir) => folder.has(dir));
  if (stale !== undefined) throw new InitError(`${folder.pathOf(stale)} is left from an earlier member; move it away`);
  // This comes after the backup's key and before the members, so an interrupted run leaves nothing that the next one cannot complete.
  folder.put(CLUSTER_FILE, `${JSON.stringify(cluster, null, 2)}\n`);

  const certificates = new Certificates(folder, options);
  if (folder.isNew) certificates.makeCas(cluster.token);
  certificates.forOperator(cluster.token);
  folder.put(`${OPERATOR}/keelctl.env`, variables(folder, cluster));
  for (const member of cluster.members) certificates.forMember(memberFolder(member.name), member);
  // A removed member gets the list too. If its folder is ever installed again, it then waits, and founds no cluster.
  const withFolders = [...cluster.members, ...cluster.removed];
  for (const member of withFolders) planConfig(folder, cluster, member);
  const shared = { list: membersFile(folder, cluster), rootHash: planRootHash(folder) };
  for (const member of withFolders) planMachine(folder, cluster, member, shared);
  const users = withUsers(folder.users(), options.users);
  for (const user of users) certificates.forUser(userFolder(user), user);
  for (const user of options.users) certificates.convertKey(userFolder(user));
  return { cluster, added, moved, upgrades, users, validUntil: certificates.validUntil };
}

function readCluster(folder: Folder): Cluster {
  try {
    const cluster = parseCluster(folder.read(CLUSTER_FILE) ?? '');
    return { ...cluster, removed: cluster.removed.filter(({ name }) => folder.has(memberFolder(name))) };
  } catch (err) {
    throw new InitError(`${folder.pathOf(CLUSTER_FILE)} cannot be used: ${(err as Error).message}`);
  }
}

/** A cluster keeps its key when the URL changes, even if the operator has taken the secret half to a safer place. */
async function backupAt(url: string, folder: Folder, { backup }: Cluster): Promise<Backup> {
  if (backup !== undefined) return { url, encryptTo: backup.encryptTo };
  const path = `${OPERATOR}/backup.key`;
  if (!folder.has(path)) {
    const identity = await makeIdentity();
    folder.putSecret(path, `# public key: ${await recipientOf(identity)}\n${identity}\n`);
  }
  const encryptTo = await recipientOf(/^AGE-SECRET-KEY-\S+/m.exec(folder.read(path) ?? '')?.[0] ?? '');
  if (encryptTo === null) throw new InitError(`${folder.pathOf(path)} is not a secret key in the age format`);
  return { url, encryptTo };
}

function planConfig(folder: Folder, cluster: Cluster, member: Member): void {
  const path = `${memberFolder(member.name)}/keel.yaml`;
  const config = folder.read(path) ?? memberConfig(cluster, member);
  folder.put(path, withCurrentHost(withMembersFile(config), member));
}

function membersFile(folder: Folder, { members }: Cluster): string {
  const lines = members.flatMap((member) =>
    peerUrlsIn(folder.configOf(member.name), member).map((url) => `${member.name}=${url}\n`),
  );
  return `# The members of the cluster. keel init and install.sh replace this file.\n${lines.join('')}`;
}

function planMachine(
  folder: Folder,
  cluster: Cluster,
  member: Member,
  { list, rootHash }: { readonly list: string; readonly rootHash: string },
): void {
  const dir = memberFolder(member.name);
  folder.put(`${dir}/members`, list);
  if (folder.read(`${dir}/root.hash`) !== rootHash) folder.putSecret(`${dir}/root.hash`, rootHash);
  // The operator may have edited the unit.
  if (!folder.has(`${dir}/keel.service`)) folder.put(`${dir}/keel.service`, UNIT);
  if (cluster.backup !== undefined) {
    const usesS3 = backupPathOf(cluster.backup.url) === null;
    if (usesS3 && !folder.has(`${dir}/s3.env`)) folder.putSecret(`${dir}/s3.env`, S3_VARIABLES);
    folder.put(`${dir}/backup.conf`, backupDropIn(cluster.backup.url));
  }
  folder.put(`${dir}/install.sh`, installScript(cluster, member));
}

function withUsers(known: readonly string[], wanted: readonly string[]): string[] {
  const users = [...known];
  for (const name of wanted) {
    const same = users.find((user) => user.toLowerCase() === name.toLowerCase());
    if (same === undefined) users.push(name);
    else if (same !== name) throw new InitError(`the users ${same} and ${name} differ only in case`);
  }
  return users;
}

function variables(folder: Folder, cluster: Cluster): string {
  const file = (name: string): string => shellWord(folder.pathOf(`${OPERATOR}/${name}`));
  return `# With these variables, keelctl and etcdctl work as root. keel init replaces this file; run it again if you move the folder.
# Both refuse a flag whose variable is set. To ask one member, write: ETCDCTL_ENDPOINTS=URL keelctl ...
export ETCDCTL_ENDPOINTS=${shellWord(endpoints(cluster))}
export ETCDCTL_CACERT=${file('ca.crt')}
export ETCDCTL_CERT=${file('root.crt')}
export ETCDCTL_KEY=${file('root.key')}
`;
}
