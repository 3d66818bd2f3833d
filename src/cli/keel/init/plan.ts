/** Decides what one run of `keel init` changes in its folder. It writes nothing. */
import { randomBytes } from 'node:crypto';
import { makeIdentity, recipientOf } from '../../../base/env/real-packer.js';
import { Certificates } from './certificates.js';
import type { Backup, Cluster, Member } from './cluster.js';
import { endpoints, parseCluster, withMachines } from './cluster.js';
import type { Folder } from './folder.js';
import { CLUSTER_FILE, memberFolder, OPERATOR, userFolder } from './folder.js';
import { InitError } from './init-error.js';
import { backupDropIn, installScript, S3_VARIABLES, UNIT } from './machine-files.js';
import { memberConfig } from './member-config.js';
import type { Machine } from './names.js';
import { backupPathOf, shellWord } from './names.js';

/** The arguments, each of which is valid by itself. */
export interface Wishes {
  readonly machines: readonly Machine[];
  readonly users: readonly string[];
  readonly backupUrl: string | undefined;
  readonly renews: boolean;
}

export interface Plan {
  readonly cluster: Cluster;
  /** The members that no earlier run has known. */
  readonly added: readonly Member[];
  /** All users that have a folder, after this run. */
  readonly users: readonly string[];
  /** The earliest end of a certificate that this run issues, in Unix ms. */
  readonly validUntil: number;
}

export async function plan(folder: Folder, wishes: Wishes): Promise<Plan> {
  if (folder.isNew && (wishes.machines.length === 0 || wishes.renews)) {
    throw new InitError(`${folder.dir} has no cluster yet; make one with "keel init DIR NAME=HOST..."`);
  }
  const before = folder.isNew ? { token: `keel-${randomBytes(6).toString('hex')}`, members: [] } : readCluster(folder);
  const cluster: Cluster = {
    ...before,
    members: withMachines(before.members, wishes.machines),
    ...(wishes.backupUrl === undefined ? {} : { backup: await backupAt(wishes.backupUrl, folder, before) }),
  };
  const added = cluster.members.slice(before.members.length);
  const stale = added.map(({ name }) => memberFolder(name)).find((dir) => folder.has(dir));
  if (stale !== undefined) throw new InitError(`${folder.pathOf(stale)} is left from an earlier member; move it away`);
  // This comes after the backup's key and before the members, so an interrupted run leaves nothing that the next one cannot complete.
  folder.put(CLUSTER_FILE, `${JSON.stringify(cluster, null, 2)}\n`);

  const certificates = new Certificates(folder, wishes);
  if (folder.isNew) {
    certificates.makeCas(cluster.token);
    folder.putSecret(`${OPERATOR}/root.password`, `${randomBytes(18).toString('base64url')}\n`);
  }
  certificates.forOperator(cluster.token);
  folder.put(`${OPERATOR}/keelctl.env`, variables(folder, cluster));
  for (const member of cluster.members) {
    certificates.forMember(memberFolder(member.name), member);
    planMachine(folder, cluster, member);
  }
  const users = withUsers(folder.users(), wishes.users);
  for (const user of users) certificates.forUser(userFolder(user), user);
  return { cluster, added, users, validUntil: certificates.validUntil };
}

function readCluster(folder: Folder): Cluster {
  try {
    return parseCluster(folder.read(CLUSTER_FILE) ?? '');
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

function planMachine(folder: Folder, cluster: Cluster, member: Member): void {
  const dir = memberFolder(member.name);
  // The operator may have edited these.
  if (!folder.has(`${dir}/keel.yaml`)) folder.put(`${dir}/keel.yaml`, memberConfig(cluster, member));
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
export ETCDCTL_ENDPOINTS=${shellWord(endpoints(cluster))}
export ETCDCTL_CACERT=${file('ca.crt')}
export ETCDCTL_CERT=${file('root.crt')}
export ETCDCTL_KEY=${file('root.key')}
`;
}
