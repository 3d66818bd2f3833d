/** The first step of a trial, which only reads: it collects facts, and decides whether a learner may join. */

import { freemem } from 'node:os';
import { memoryLimit } from '../../base/env/system/process-memory.js';
import { poolsOf } from '../../base/memory/index.js';
import { compareVersions, ETCD_VERSION, OLDEST_VERSION } from '../../base/release/versions.js';
import { hex } from '../../base/util/bytes/hex.js';
import { messageOf } from '../../base/util/thrown.js';
import type { Member } from '../../client/index.js';
import { KeelError } from '../../client/index.js';
import { defaultQuotaBytes } from '../../store/embed/trial.js';
import { formatBytes } from '../terminal/format-bytes.js';
import type { TrialDirectory } from './directory.js';
import type { EndpointStatus, Etcd } from './etcd.js';
import { referenceAmong } from './etcd.js';
import { TrialError } from './trial-error.js';

export const LEARNER_NAME = 'keel-try';

const MiB = 1 << 20;
/** The trial ends before it would leave less on the disk, which may be an etcd's too. */
export const DISK_RESERVE_BYTES = 256 * MiB;
/** The WAL has up to six segments. */
const LOG_BYTES = 6 * 64_000_000;
/** What the index takes for a key of 100 bytes with three older revisions (docs/store/operations.md). */
const INDEX_BYTES_PER_KEY = 300;

export interface Facts {
  readonly clusterId: bigint;
  readonly members: readonly Member[];
  /** One for each endpoint. */
  readonly statuses: readonly Pick<EndpointStatus, 'endpoint' | 'version' | 'errors' | 'downgrade' | 'leader'>[];
  /** The member whose figures stand beside the learner's. */
  readonly referenceEndpoint: string;
  /** These three are the largest values among the endpoints. */
  readonly raftIndex: number;
  readonly dbSize: number;
  readonly dbSizeInUse: number;
  /** The smallest quota among the endpoints, or null if none tells its quota. */
  readonly quotaBytes: number | null;
  /** The names of the members that are not among the endpoints. */
  readonly unwatched: readonly string[];
  readonly keys: number;
  readonly hasAuth: boolean;
  readonly hasV2Api: boolean;
  readonly isOfKubernetes: boolean;
  readonly freeDiskBytes: number;
  readonly freeMemoryBytes: number;
}

/** @throws TrialError if the cluster does not answer, or has a version that Keel cannot join */
export async function inspect(etcd: Etcd, directory: TrialDirectory): Promise<Facts> {
  const { client } = etcd;
  const statuses = await Promise.all(
    etcd.endpoints.map((endpoint) => explained(etcd.status(endpoint), `cannot read the status of ${endpoint}`)),
  );
  // An older etcd lacks some of the following calls.
  statuses.forEach(checkVersion);
  const { header, members } = await explained(client.cluster.memberList(), 'cannot list the members');
  const stranger = statuses.find((status) => status.header.clusterId !== header.clusterId);
  if (stranger !== undefined) throw new TrialError('the endpoints belong to different clusters; correct --endpoints');
  const count = async (key: string, fromKey = false): Promise<number> =>
    (await explained(client.get(key, { fromKey, countOnly: true }), 'cannot count the keys')).count;
  const quotas = (await Promise.all(statuses.map((status) => etcd.quotaBytes(status)))).filter(
    (quota) => quota !== null,
  );
  const watched = new Set(statuses.map((status) => status.header.memberId));
  return {
    clusterId: header.clusterId,
    members,
    statuses,
    referenceEndpoint: referenceAmong(statuses).endpoint,
    raftIndex: Math.max(...statuses.map(({ raftIndex }) => raftIndex)),
    dbSize: Math.max(...statuses.map(({ dbSize }) => dbSize)),
    dbSizeInUse: Math.max(...statuses.map(({ dbSizeInUse }) => dbSizeInUse)),
    quotaBytes: quotas.length > 0 ? Math.min(...quotas) : null,
    unwatched: members.filter(({ id }) => !watched.has(id)).map(({ name }) => name),
    keys: await count('\0', true),
    hasAuth: (await explained(client.auth.status(), 'cannot read the status of authentication')).enabled,
    hasV2Api: (await etcd.page(etcd.endpoints[0] as string, '/v2/stats/self')) !== null,
    isOfKubernetes: (await count('/registry/namespaces/default')) > 0,
    freeDiskBytes: directory.freeBytes(),
    freeMemoryBytes: Math.min(freemem(), memoryLimit() || Number.POSITIVE_INFINITY),
  };
}

/** @throws TrialError */
export function checkVersion({ endpoint, version }: Pick<EndpointStatus, 'endpoint' | 'version'>): void {
  if (compareVersions(version, OLDEST_VERSION) < 0 || compareVersions(version, ETCD_VERSION) > 0) {
    throw new TrialError(`${endpoint} is etcd ${version}, and Keel joins only etcd 3.5 to 3.7`);
  }
}

/** Returns the quota that the trial watches. An unknown quota counts as etcd's default, unless the database is already larger. */
export function watchedQuotaOf({ quotaBytes, dbSize }: Facts): number {
  return quotaBytes ?? (dbSize < defaultQuotaBytes ? defaultQuotaBytes : Number.POSITIVE_INFINITY);
}

/** Awaits a call, and turns its error into one that says what has failed. */
export async function explained<T>(call: Promise<T>, subject: string): Promise<T> {
  try {
    return await call;
  } catch (err) {
    const needsRoot = err instanceof KeelError && ['ERR_PERMISSION_DENIED', 'ERR_USER_EMPTY'].includes(err.code);
    throw new TrialError(`${subject}: ${messageOf(err)}${needsRoot ? '; give --user a user with the role root' : ''}`);
  }
}

/** Returns the smallest usual memory budget in which keys of this size have room to grow by a quarter. */
export function memoryBudgetFor(keysBytes: number): number {
  let memoryBudget = 256 * MiB;
  while (poolsOf({ memoryBudget }).keys < 1.25 * keysBytes) memoryBudget *= 2;
  return memoryBudget;
}

export function needsOf({ dbSize, dbSizeInUse, keys }: Facts): { diskBytes: number; memoryBytes: number } {
  return {
    // etcd's database file lies beside the new store until it is converted.
    diskBytes: Math.ceil(dbSize + 1.2 * dbSizeInUse + LOG_BYTES + DISK_RESERVE_BYTES),
    memoryBytes: memoryBudgetFor(keys * INDEX_BYTES_PER_KEY),
  };
}

/** Returns the reason why no learner should join now, or null. */
export function refusalOf(facts: Facts): string | null {
  for (const { endpoint, errors, downgrade } of facts.statuses) {
    if (errors.length > 0) return `${endpoint} is not healthy: ${errors.join(', ').trim()}; mend that first`;
    if (downgrade?.enabled) return 'the cluster is being downgraded; finish or cancel the downgrade first';
  }
  for (const { id, name, isLearner } of facts.members) {
    if (name === LEARNER_NAME) {
      return (
        `member ${hex(id)} belongs to another trial. If that trial was killed, run it again with its --data-dir, ` +
        `or run: etcdctl member remove ${hex(id)}`
      );
    }
    if (isLearner)
      return `the cluster has no room for a learner, since member ${hex(id)} is one; promote or remove it first`;
    if (name === '') return `member ${hex(id)} has never started; start or remove it first`;
  }
  const { diskBytes, memoryBytes } = needsOf(facts);
  if (facts.freeDiskBytes < diskBytes) {
    const sizes = `${formatBytes(diskBytes)} of disk space, and ${formatBytes(facts.freeDiskBytes)} are free`;
    return `the copy needs ${sizes}; choose another --data-dir`;
  }
  if (facts.freeMemoryBytes < memoryBytes) {
    const sizes = `${formatBytes(memoryBytes)} of memory, and ${formatBytes(facts.freeMemoryBytes)} are free`;
    return `the learner needs ${sizes}; run the trial on another machine`;
  }
  return null;
}
