/** Decides what one run of `keel init` changes in its folder. It writes nothing. */
import { randomBytes } from 'node:crypto';
import { shellWord } from '../../base/util/text/shell-word.js';
import { planBackup } from './backup-key.js';
import { caChangeAfter, copiesOf, planCas } from './ca-change.js';
import { CA_NAMES, Certificates } from './certificates.js';
import type { Cluster, Member, Round } from './cluster.js';
import { clusterText, endpoints, named, parseCluster, withMachines } from './cluster.js';
import { lacksMembersFile, withCurrentHost, withCurrentKey, withMembersFile, withStopTimeout } from './config-edits.js';
import type { Folder } from './folder.js';
import { CLUSTER_FILE, memberFolder, OPERATOR, userFolder } from './folder.js';
import { InitError } from './init-error.js';
import { digestOf } from './install-guards.js';
import { recoverCluster } from './lost-operator.js';
import { backupDropIn, installScript, S3_VARIABLES, UNIT } from './machine-files.js';
import { memberConfig, peerUrlsIn } from './member-config.js';
import type { Machine } from './names.js';
import { backupPathOf } from './names.js';
import { planRootHash } from './root-password.js';

/** The arguments, each of which is valid by itself. */
export interface Options {
  readonly machines: readonly Machine[];
  /** The names of the members to remove. */
  readonly removals: readonly string[];
  readonly users: readonly string[];
  readonly backupUrl: string | undefined;
  readonly renews: boolean;
  /** The round of --replace-ca. */
  readonly caRound: Round | undefined;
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
  /** Whether this run gives the members another key for the backup. */
  readonly changesKey: boolean;
  /** Whether members had no folders, as after a copy of the operator's folder was put back. */
  readonly rebuilds: boolean;
}

export async function plan(folder: Folder, options: Options): Promise<Plan> {
  const { caRound } = options;
  const before = clusterBefore(folder, options);
  const backupUrl = options.backupUrl ?? before.backup?.url;
  let cluster: Cluster = {
    ...withMachines(before, options.machines, options.removals),
    ...(backupUrl !== undefined && { backup: await planBackup(folder, backupUrl, before.backup) }),
    ...(caRound !== undefined && { caChange: caChangeAfter(folder, before.caChange, caRound) }),
  };
  const rebuilds = before.members.some(({ name }) => !folder.has(memberFolder(name)));
  const changesKey = before.backup !== undefined && before.backup.encryptTo !== cluster.backup?.encryptTo;
  const added = cluster.members.filter(({ name }) => named(before.members, name) === undefined);
  const moved = cluster.members.filter(({ name, host }) => (named(before.members, name)?.host ?? host) !== host);
  const upgrades = before.members.some(({ name }) => lacksMembersFile(folder.configOf(name)));
  const unknown = added.filter(({ name }) => named(before.removed, name) === undefined);
  const stale = unknown.map(({ name }) => memberFolder(name)).find((dir) => folder.has(dir));
  if (stale !== undefined) throw new InitError(`${folder.pathOf(stale)} is left from an earlier member; move it away`);
  if (before.members.length > 0) cluster = knowing(cluster, replacedFiles(folder, before, options));
  // This comes after the backup's key and before the members, so an interrupted run leaves nothing that the next one cannot complete.
  folder.put(CLUSTER_FILE, clusterText(cluster));

  const certificates = new Certificates(folder, { renews: options.renews, hasNewCas: caRound === 2 });
  if (caRound !== undefined) planCas(folder, cluster, caRound);
  else if (folder.isNew) certificates.makeCas(cluster.token);
  certificates.forOperator(cluster.token);
  folder.put(`${OPERATOR}/keelctl.env`, variables(folder, cluster));
  // A removed member gets the list too. If its folder is ever installed again, it then waits, and founds no cluster.
  const withFolders = [...cluster.members, ...cluster.removed];
  // If a removed member is taken back later, it needs certificates of the new CAs.
  for (const member of caRound === 2 ? withFolders : cluster.members)
    certificates.forMember(memberFolder(member.name), member);
  for (const member of withFolders) planConfig(folder, cluster, member);
  cluster = knowing(cluster, replacedFiles(folder, cluster, options));
  folder.put(CLUSTER_FILE, clusterText(cluster));
  const shared = { list: membersFile(folder, cluster), rootHash: planRootHash(folder) };
  for (const member of withFolders) planMachine(folder, cluster, member, shared);
  const users = withUsers(folder.users(), options.users);
  for (const user of users) certificates.forUser(userFolder(user), user, { isNamed: options.users.includes(user) });
  for (const user of options.users) certificates.convertKey(userFolder(user));
  return { cluster, added, moved, upgrades, users, changesKey, rebuilds };
}

function clusterBefore(folder: Folder, { machines, removals, renews, caRound }: Options): Cluster {
  if (folder.hasLostOperator)
    return caRound === 1 && !folder.has(OPERATOR) ? recoverCluster(folder) : readCluster(folder);
  const founds = folder.isNew && machines.length > 0 && removals.length === 0 && !renews;
  return founds ? { token: `keel-${randomBytes(6).toString('hex')}`, members: [], removed: [] } : readCluster(folder);
}

export function readCluster(folder: Folder): Cluster {
  if (folder.hasLostOperator) {
    throw new InitError(
      `${folder.pathOf(CLUSTER_FILE)} is missing. Put your copy of ${OPERATOR}/ back. If you have none, move any rest of ${OPERATOR}/ away, and make new secrets with --replace-ca 1`,
    );
  }
  if (folder.isNew) throw new InitError(`${folder.dir} has no cluster yet; make one with "keel init DIR NAME=HOST..."`);
  try {
    const cluster = parseCluster(folder.read(CLUSTER_FILE) ?? '');
    return { ...cluster, removed: cluster.removed.filter(({ name }) => folder.has(memberFolder(name))) };
  } catch (err) {
    throw new InitError(`${folder.pathOf(CLUSTER_FILE)} cannot be used: ${(err as Error).message}`);
  }
}

/** Returns the present texts of the files that this run is to replace on the machines. */
function replacedFiles(folder: Folder, cluster: Cluster, { caRound }: Options): string[] {
  const caFiles =
    caRound === undefined ? [] : CA_NAMES.flatMap((ca) => [`${OPERATOR}/${ca}.crt`, ...copiesOf(folder, cluster, ca)]);
  return [membersFile(folder, cluster), ...caFiles.flatMap((path) => folder.read(path) ?? [])];
}

function knowing(cluster: Cluster, files: readonly string[]): Cluster {
  return { ...cluster, knownFiles: [...new Set([...(cluster.knownFiles ?? []), ...files.map(digestOf)])] };
}

function planConfig(folder: Folder, cluster: Cluster, member: Member): void {
  const path = `${memberFolder(member.name)}/keel.yaml`;
  const config = folder.read(path) ?? memberConfig(folder, cluster, member);
  folder.put(path, withCurrentKey(withCurrentHost(withMembersFile(config), member), cluster.backup));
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
  folder.put(`${dir}/keel.service`, withStopTimeout(folder.read(`${dir}/keel.service`) ?? UNIT));
  if (cluster.backup !== undefined) {
    const usesS3 = backupPathOf(cluster.backup.url) === null;
    if (usesS3 && !folder.has(`${dir}/s3.env`)) folder.putSecret(`${dir}/s3.env`, S3_VARIABLES);
    folder.put(`${dir}/backup.conf`, backupDropIn(cluster.backup.url));
  }
  folder.put(`${dir}/install.sh`, installScript(folder, cluster, member));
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
  return `# With these variables, keelctl and etcdctl work as root. keel init replaces this file; run it again if you move the directory.
# Both programs reject a flag whose variable is set. To send a request to one member, write: ETCDCTL_ENDPOINTS=URL keelctl ...
export ETCDCTL_ENDPOINTS=${shellWord(endpoints(cluster))}
export ETCDCTL_CACERT=${file('ca.crt')}
export ETCDCTL_CERT=${file('root.crt')}
export ETCDCTL_KEY=${file('root.key')}
`;
}
