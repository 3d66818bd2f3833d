import { STORAGE_VERSION } from '../../../base/release/versions.js';
import { crc32c } from '../../../base/util/bytes/crc32c.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { Task } from '../../../base/util/time/task.js';
import { runTask, wait } from '../../../base/util/time/task.js';
import { ConfChange, entryWire } from '../../../base/wire/index.js';
import { mainOf, putCompactedJump, putJump, REVISION_JUMP } from '../../mvcc/index.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import { Bucket } from '../../storage/backend/index.js';
import { continueCrc } from '../../storage/backend/row.js';
import type { BboltReader } from '../../storage/bbolt/index.js';
import { bucketNumber, checkFile, mustBeKnownVersion, mustBeReadable } from '../../storage/bbolt/index.js';
import { segmentsAmong, Wal } from '../../storage/wal/index.js';
import type { InitialMember, MemberTuning } from '../config.js';
import { ConfigError, defaultTuning, memberDefaults } from '../config.js';
import { bestEffort } from '../data-dir/damage.js';
import { unfinishedTask } from '../data-dir/inspect.js';
import {
  lockDataDir,
  makeMemberFolder,
  noteLogFolder,
  noteSource,
  readMarker,
  setNote,
  writeMarker,
} from '../data-dir/markers.js';
import * as paths from '../data-dir/paths.js';
import { stampAnew } from '../data-dir/stamps.js';
import { clusterIdOf } from '../ids.js';
import { walSnapshot } from '../replication/wal-snapshot.js';
import { confStateJson } from '../state/conf-changes.js';
import { MemberRecord } from '../state/member-record.js';
import type { Bootstrap } from './bootstrap.js';
import { bootstrapNew } from './bootstrap.js';
import { buildStore } from './build-store.js';
import { indexFor, writeFirstCheckpoint } from './first-checkpoint.js';

export interface RestoreOptions {
  /** Must be empty or missing. */
  readonly dataDir: string;
  /** Folder of the log, empty or missing. Default: `<dataDir>/member/wal`. */
  readonly walDir?: string;
  readonly name: string;
  readonly initialCluster: readonly InitialMember[];
  readonly initialClusterToken: string;
  readonly advertisePeerUrls: readonly string[];
  /**
   * Added to the newest revision, and the result is marked as compacted. With 0, the file is restored exactly. By default, the revision
   * jumps by REVISION_JUMP, and the history is kept.
   */
  readonly bumpRevision?: number | undefined;
  /** As in a member, a store with fewer rows than `checkpointRows` gets no index checkpoint. */
  readonly tuning?: Pick<MemberTuning, 'checkpointRows'>;
  /** Called for each row, first while the file is checked and then while it is written. */
  readonly onProgress?: (step: 'check' | 'write', bytes: number, total: number) => void;
  /** Called when the whole file was read and found valid. It may throw, and then nothing is written. */
  readonly onChecked?: () => void;
}

export interface Restored {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly members: readonly MemberRecord[];
  /** Newest revision, including the jump. */
  readonly revision: number;
  /** Buckets that etcd does not have, which were left out. */
  readonly skipped: readonly string[];
}

type RestoreCallback = (err: Error | null, restored: Restored | null) => void;

/** The buckets that describe the old cluster itself, and that a restore leaves out. */
export const CLUSTER_BUCKETS: readonly Bucket[] = [Bucket.members, Bucket.membersRemoved, Bucket.cluster];

/**
 * Makes a member's folder from an etcd database file. The result is a new cluster of the initial members with the file's
 * keys, revisions, leases, users, roles and alarms. Its log has one configuration change for each member, committed in
 * term 1 and applied.
 *
 * Every member must be restored from the same file with the same initial cluster. The cluster id is a hash of both: members
 * restored from other files, or not restored at all, have another id and cannot join with different keys. A second restore of
 * the same file repeats the id, and only the directory's stamp tells it from the first (src/store/peer/identity/lineage.ts).
 *
 * Reads the whole file once to check it before writing rows, which blocks. The store is renamed into place last, when all is durable.
 */
export function restoreMember(env: Env, options: RestoreOptions, reader: BboltReader, cb: RestoreCallback): void {
  runTask(restore(env, options, reader), (err, restored) => env.timers.defer(() => cb(err, restored)));
}

function* restore(env: Env, options: RestoreOptions, database: BboltReader): Task<Restored> {
  const { disk } = env;
  const { dataDir } = options;
  const takeBack = beginRestore(env, dataDir, options.walDir);
  let plan: Plan;
  try {
    plan = makePlan(options, database);
    options.onChecked?.();
  } catch (err) {
    takeBack();
    throw err;
  }
  const unlock = lockDataDir(disk, options);
  const making = paths.restoreFolder(dataDir);
  const log = paths.logFolder(options);
  const mark = paths.markFile(dataDir);
  const empty = (): void => {
    disk.removeTree(`${making}/keel`);
    for (const { name } of segmentsAmong(disk.list(log))) disk.unlink(`${log}/${name}`);
    disk.removeTree(mark);
    setNote(disk, dataDir, 'wal.path', null);
    setNote(disk, dataDir, 'stamps', null);
    setNote(disk, dataDir, 'source', null);
  };
  try {
    // Another restore may have finished before this one got the lock.
    if (unfinishedTask(disk, dataDir) !== 'restore') throw notEmpty(dataDir);
    for (const name of disk.list(making)) disk.removeTree(`${making}/${name}`);
    const clusterId = yield* writeStore(env, `${making}/keel`, plan, database);
    yield* writeLog(Wal.create(disk, log, { nodeId: plan.memberId, clusterId }, { markFile: mark }), plan);
    // A restore that has lost the race for the lock may have taken the marker back.
    if (readMarker(disk, dataDir) !== 'own') writeMarker(disk, paths.snapFolder(dataDir), 'own');
    noteLogFolder(disk, options);
    stampAnew(env, dataDir, plan.memberId);
    noteSource(env, dataDir, `restored by keelutl from a snapshot of revision ${plan.fileRevision}`);
    disk.rename(`${making}/keel`, paths.storeFolder(dataDir));
    disk.fsyncDir(paths.memberFolder(dataDir));
    disk.removeTree(making);
    disk.fsyncDir(dataDir);
    return { ...plan, clusterId };
  } catch (err) {
    // Remove the files written so far, which would block the next attempt. The empty restore folder stays, so that no member starts here.
    if (unfinishedTask(disk, dataDir) === 'restore') bestEffort(empty);
    throw err;
  } finally {
    unlock();
  }
}

interface Plan extends Omit<Restored, 'clusterId'> {
  readonly boot: Bootstrap;
  readonly confState: { readonly voters: bigint[]; readonly learners: bigint[] };
  readonly fileRevision: number;
  readonly bumpRevision: number | undefined;
  readonly checkpointRows: number;
  /** Reports the bytes of the rows that are written. */
  readonly onWritten: (bytes: number) => void;
}

/** @throws ConfigError, BboltError */
function makePlan(options: RestoreOptions, reader: BboltReader): Plan {
  const { name, dataDir, initialCluster, initialClusterToken, advertisePeerUrls, bumpRevision } = options;
  const names = { name, dataDir, initialCluster, initialClusterToken, advertisePeerUrls };
  const boot = bootstrapNew({ ...memberDefaults(name), ...names });
  const { fileRevision, revision, total } = checkSnapshot(reader, bumpRevision ?? REVISION_JUMP, options.onProgress);
  const members = membersOf(boot);
  return {
    memberId: boot.memberId,
    members,
    revision,
    skipped: reader.buckets().flatMap((bucket) => (bucketNumber(bucket.name) === 0 ? [bucket.name] : [])),
    boot,
    confState: { voters: members.map((member) => member.id), learners: [] },
    fileRevision,
    bumpRevision,
    checkpointRows: (options.tuning ?? defaultTuning).checkpointRows,
    onWritten: (bytes) => options.onProgress?.('write', bytes, total),
  };
}

/**
 * Reads the whole file, and refuses one that cannot be restored.
 * @returns the revision before and after the jump, and the total bytes of the rows
 * @throws ConfigError, BboltError
 */
export function checkSnapshot(
  reader: BboltReader,
  bumpRevision: number,
  onProgress?: RestoreOptions['onProgress'],
): { fileRevision: number; revision: number; total: number } {
  let compacted = 0;
  let isUsed = false;
  let total = 0;
  let unreadable: unknown = null;
  const status = checkFile(reader, (bucket, key, value) => {
    total += key.length + value.length;
    onProgress?.('check', total, reader.size);
    isUsed ||= bucket === 'key' || bucket === 'members';
    try {
      if (bucket !== 'key') mustBeReadable(bucket, key, value);
      if (bucket === 'meta' && String(key).endsWith('CompactRev')) compacted = Math.max(compacted, mainOf(value));
    } catch (err) {
      unreadable ??= err;
    }
  });
  // Check the version first, since a newer version would explain the unreadable rows.
  mustBeKnownVersion(status.version, STORAGE_VERSION);
  if (unreadable !== null) throw unreadable;
  if (!isUsed) {
    throw new ConfigError('the file has neither keys nor members: it was saved from an etcd that never served');
  }
  const revision = status.revision + bumpRevision;
  if (!Number.isSafeInteger(revision)) throw new ConfigError(`the revision would be beyond 2^53: ${revision}`);
  // A compaction of etcd 3.5 may have deleted the newest row.
  return { fileRevision: Math.max(1, status.revision, compacted), revision, total };
}

/**
 * Checks that the directories are empty, and notes in the data directory that a restore has begun. From then on neither Keel
 * nor etcd starts there until a restore has finished.
 * @returns a function that removes the note again, in case the database file is refused before anything is written
 * @throws ConfigError
 */
export function beginRestore(env: Pick<Env, 'disk'>, dataDir: string, walDir = ''): () => void {
  const { disk } = env;
  mustBeEmpty(env, dataDir, walDir);
  const making = paths.restoreFolder(dataDir);
  const member = paths.memberFolder(dataDir);
  const snap = paths.snapFolder(dataDir);
  const created = [snap, member, making, dataDir].filter((dir) => !disk.isDirectory(dir));
  disk.mkdirp(making);
  makeMemberFolder(disk, dataDir);
  writeMarker(disk, snap, 'own');
  return () => {
    // Another restore may have begun to write here, or may have finished. The marker is then that restore's too.
    if (disk.list(making).length > 0 || disk.isDirectory(paths.storeFolder(dataDir))) return;
    for (const dir of created) if (dir === snap || disk.list(dir).length === 0) disk.removeTree(dir);
  };
}

/**
 * Checks that a data folder and a separate folder for the log are empty. New disks mounted at them or at member/wal count as empty.
 * @throws ConfigError with etcdutl's text
 */
export function mustBeEmpty({ disk }: Pick<Env, 'disk'>, dataDir: string, walDir = ''): void {
  if (disk.size(dataDir) >= 0 && !disk.isDirectory(dataDir)) throw notEmpty(dataDir);
  const member = paths.memberFolder(dataDir);
  const log = paths.logFolder({ dataDir });
  // A restore that was interrupted before it wrote its log may simply be repeated.
  const isRepeated = unfinishedTask(disk, dataDir) === 'restore';
  const snap =
    readMarker(disk, dataDir) === 'own' || disk.size(`${paths.snapFolder(dataDir)}/db`) < 0
      ? [paths.snapFolder(dataDir)]
      : [];
  const allowed = [
    ...(isRepeated ? [paths.restoreFolder(dataDir), member, paths.lockFile(dataDir), ...snap] : []),
    ...(disk.isDirectory(log) ? [member, log] : []),
  ];
  const names = [dataDir, member, log].flatMap((dir) => disk.list(dir).map((name) => `${dir}/${name}`));
  if (names.some((name) => !name.endsWith('/lost+found') && !allowed.includes(name))) throw notEmpty(dataDir);
  if (!paths.hasSeparateLog({ dataDir, walDir }) || disk.size(walDir) < 0) return;
  const isInTheWay = (name: string): boolean => name !== 'lost+found' && name !== 'lock';
  if (!disk.isDirectory(walDir) || disk.list(walDir).some(isInTheWay)) {
    throw new ConfigError(`wal-dir ${JSON.stringify(walDir)} exists`);
  }
}

function notEmpty(dataDir: string): ConfigError {
  return new ConfigError(`data-dir ${JSON.stringify(dataDir)} not empty or could not be read`);
}

/** @returns the cluster's id, which depends on the database file's hash, the same hash that `snapshot status` shows */
function* writeStore(env: Env, dir: string, plan: Plan, database: BboltReader): Task<bigint> {
  let hash = 0;
  let written = 0;
  const last = plan.boot.entries.at(-1)!;
  const index = indexFor(database);
  // --bump-revision can reach the same revision as the default jump, with another history.
  const kindOfJump = plan.bumpRevision === undefined ? [0n] : [];
  const clusterId = (): bigint =>
    clusterIdOf([...plan.members.map(({ id }) => id), BigInt(hash), BigInt(plan.revision), ...kindOfJump]);
  yield* buildStore(env, dir, {
    database,
    skipped: CLUSTER_BUCKETS,
    stateHash: 0,
    revisions: index,
    onBucket: (name) => (hash = crc32c(Buffer.from(name), hash)),
    onRow: (bucket, bytes, crc) => {
      hash = continueCrc(hash, bucket, crc, bytes);
      written += bytes;
      plan.onWritten(written);
    },
    finish: (backend) => {
      backend.adopt({ memberId: plan.memberId, clusterId: clusterId() });
      putMembers(backend, plan.members);
      if (plan.bumpRevision === undefined) putJump(backend, { from: plan.fileRevision, to: plan.revision });
      else if (plan.bumpRevision > 0) putCompactedJump(backend, plan.revision);
      backend.setApplied(last.index, last.term);
    },
  });
  // The row of a jump is newer than the checkpoint, so the start reads it from the store.
  const walk = index.rows >= plan.checkpointRows ? index.checkpoint() : null;
  if (walk !== null) yield* writeFirstCheckpoint(env.disk, dir, walk, last);
  return clusterId();
}

export function membersOf({ entries }: Bootstrap): MemberRecord[] {
  return entries.map((entry) => MemberRecord.parse(ConfChange.decode(entry.data).context.toString()));
}

/** Makes these members the voters of a store that has no members. */
export function putMembers(backend: StoredBackend, members: readonly MemberRecord[]): void {
  for (const member of members) {
    backend.put(Bucket.members, Buffer.from(hex(member.id)), Buffer.from(member.json()), -1);
  }
  backend.setConfState(Buffer.from(confStateJson({ voters: members.map(({ id }) => id), learners: [] })));
}

function* writeLog(wal: Wal, { boot: { entries }, members, confState }: Plan): Task<void> {
  const { index, term } = entries.at(-1)!;
  for (const entry of entries) entryWire(entry);
  try {
    // Vote for the first member, as etcdutl does, so that no other member can be elected in term 1.
    yield* wait((done) =>
      wal.save({ term, vote: members[0]!.id, commit: index }, entries as never, { sync: true }, done),
    );
    yield* wait((done) => wal.saveSnapshot(walSnapshot({ index, term, confState }), done));
  } finally {
    yield* wait((done) => wal.close(done));
  }
}
