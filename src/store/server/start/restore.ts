import { dirname } from 'node:path';
import { crc32c } from '../../../base/util/crc32c.js';
import type { Env, IoCallback } from '../../../base/util/env.js';
import { hex } from '../../../base/util/hex.js';
import { STORAGE_VERSION } from '../../../base/util/versions.js';
import { ConfChange, entryWire } from '../../../base/wire/index.js';
import { encodeRevision } from '../../mvcc/index.js';
import type { StoreBuilder, StoredBackend } from '../../storage/backend/index.js';
import { Bucket, buildBackend } from '../../storage/backend/index.js';
import { continueCrc, rowCrc } from '../../storage/backend/row.js';
import type { BboltReader } from '../../storage/bbolt/index.js';
import { bucketNumber, checkFile, mustBeKnownVersion, mustBeReadable } from '../../storage/bbolt/index.js';
import { fsyncIfAllowed, segmentsAmong, Wal } from '../../storage/wal/index.js';
import type { InitialMember, MemberConfig } from '../config.js';
import { ConfigError, memberDefaults } from '../config.js';
import { logFolder, memberFolder } from '../data-dir/paths.js';
import { clusterIdOf } from '../ids.js';
import { walSnapshot } from '../replication/wal-snapshot.js';
import { confStateJson } from '../state/conf-changes.js';
import { MemberRecord } from '../state/member-record.js';
import type { Bootstrap } from './bootstrap.js';
import { bootstrapNew } from './bootstrap.js';
import { hasSeparateLog, LOG_LOCK, noteLogFolder } from './log-folder.js';
import { restoreFolder } from './member-folder.js';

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
   * Added to the newest revision, which is then marked as compacted. So a watcher that resumes from a revision of the old
   * cluster is told that it was compacted. 0: no bump, no mark.
   */
  readonly bumpRevision: number;
  /** Called for each row, first while the file is checked and then while it is written. */
  readonly onProgress?: (step: 'check' | 'write', bytes: number, total: number) => void;
}

export interface Restored {
  readonly memberId: bigint;
  readonly clusterId: bigint;
  readonly members: readonly MemberRecord[];
  /** Newest revision, including the bump. */
  readonly revision: number;
  /** Buckets that etcd does not have, which were left out. */
  readonly skipped: readonly string[];
}

type RestoreCallback = (err: Error | null, restored: Restored | null) => void;

/** Rows and buckets of the old cluster that the new one replaces by its own. */
const OWN_META = new Set(['consistent_index', 'term', 'confState', 'storageVersion']);
const OWN_BUCKETS = new Set(['members', 'members_removed', 'cluster']);
const SCHEDULED_COMPACT = Buffer.from('scheduledCompactRev');

/** Bytes of rows from which no further one is put in a turn. */
const SLICE_BYTES = 1 << 20;

/**
 * Makes a member's folder from an etcd database file. The result is a new cluster of the initial members with the file's
 * keys, revisions, leases, users, roles and alarms. Its log has one configuration change for each member, committed in
 * term 1 and applied.
 *
 * Every member must be restored from the same file with the same initial cluster. The cluster id is a hash of both: members
 * restored from other files, or not restored at all, have another id and cannot join with different keys.
 *
 * Reads the whole file once to check it before writing rows, which blocks. Makes the folder under another name, and renames it to
 * `<data-dir>/member` once it is durable. If `member/wal` is a mounted disk, the store is renamed last, since a member refuses
 * such a log without its store.
 */
export function restoreMember(env: Env, options: RestoreOptions, reader: BboltReader, cb: RestoreCallback): void {
  let plan: Plan;
  let takeBack = (): void => {};
  try {
    takeBack = beginRestore(env, options.dataDir, options.walDir);
    plan = makePlan(options, reader);
  } catch (err) {
    takeBack();
    return env.timers.defer(() => cb(err as Error, null));
  }
  const making = restoreFolder(options.dataDir);
  const member = memberFolder(options.dataDir);
  const isMounted = env.disk.isDirectory(logFolder({ dataDir: options.dataDir }));
  const home = isMounted ? member : making;
  const isSeparate = hasSeparateLog(options);
  const log = isSeparate ? logFolder(options) : `${home}/wal`;
  const emptyMaking = (): void => {
    for (const name of env.disk.list(making)) env.disk.removeTree(`${making}/${name}`);
  };
  const fail = (err: Error): void => {
    // A log without its data folder would block the next try.
    if (isSeparate && !env.disk.isDirectory(`${member}/keel`)) {
      for (const { name } of segmentsAmong(env.disk.list(log))) env.disk.unlink(`${log}/${name}`);
    }
    // The empty folder stays, so that no member starts here.
    emptyMaking();
    cb(err, null);
  };
  try {
    emptyMaking();
    env.disk.mkdirp(`${making}/keel`);
  } catch (err) {
    return env.timers.defer(() => fail(err as Error));
  }
  writeRows(env, making, plan, reader, (rowsError, clusterId) => {
    if (rowsError !== null) return fail(rowsError);
    const restored = { ...plan, clusterId };
    writeLog(env, log, `${home}/wal.synced`, restored, (logError) => {
      if (logError !== null) return fail(logError);
      try {
        noteLogFolder(env.disk, options, home);
        env.disk.fsyncDir(making);
        if (isMounted) {
          env.disk.rename(`${making}/keel`, `${member}/keel`);
          env.disk.fsyncDir(member);
          env.disk.removeTree(making);
        } else env.disk.rename(making, member);
        env.disk.fsyncDir(options.dataDir);
        fsyncIfAllowed(env.disk, dirname(options.dataDir));
      } catch (err) {
        return fail(err as Error);
      }
      cb(null, restored);
    });
  });
}

interface Plan extends Omit<Restored, 'clusterId'> {
  readonly boot: Bootstrap;
  readonly confState: { readonly voters: bigint[]; readonly learners: bigint[] };
  readonly bump: number;
  /** Reports the bytes of the rows that are written. */
  readonly onWritten: (bytes: number) => void;
}

/** @throws ConfigError, BboltError */
function makePlan(options: RestoreOptions, reader: BboltReader): Plan {
  const { name, dataDir, initialCluster, initialClusterToken, advertisePeerUrls, bumpRevision } = options;
  const names = { name, dataDir, initialCluster, initialClusterToken, advertisePeerUrls };
  const config: MemberConfig = { ...memberDefaults(name), ...names };
  const boot = bootstrapNew(config);
  let isUsed = false;
  let total = 0;
  let unreadable: unknown = null;
  const status = checkFile(reader, (bucket, key, value) => {
    total += key.length + value.length;
    options.onProgress?.('check', total, reader.size);
    isUsed ||= bucket === 'key' || bucket === 'members';
    try {
      if (bucket !== 'key') mustBeReadable(bucket, key, value);
    } catch (err) {
      unreadable ??= err;
    }
  });
  // A newer version explains rows that cannot be read.
  mustBeKnownVersion(status.version, STORAGE_VERSION);
  if (unreadable !== null) throw unreadable;
  if (!isUsed) {
    throw new ConfigError('the file has neither keys nor members: it was saved from an etcd that never served');
  }
  const revision = status.revision + bumpRevision;
  if (!Number.isSafeInteger(revision)) throw new ConfigError(`the revision would be beyond 2^53: ${revision}`);
  const members = boot.entries.map((entry) => MemberRecord.parse(ConfChange.decode(entry.data).context.toString()));
  return {
    memberId: boot.memberId,
    members,
    revision,
    skipped: reader.buckets().flatMap((bucket) => (bucketNumber(bucket.name) === 0 ? [bucket.name] : [])),
    boot,
    confState: { voters: members.map((member) => member.id), learners: [] },
    bump: bumpRevision,
    onWritten: (bytes) => options.onProgress?.('write', bytes, total),
  };
}

/**
 * Checks that the directories are empty, and notes in the data directory that a restore has begun. From then on no member starts
 * there until a restore has finished.
 * @returns a function that takes the note back, for a file that is refused before anything is written
 * @throws ConfigError
 */
export function beginRestore(env: Pick<Env, 'disk'>, dataDir: string, walDir = ''): () => void {
  const { disk } = env;
  mustBeEmpty(env, dataDir, walDir);
  const making = restoreFolder(dataDir);
  const created = [making, dataDir].filter((dir) => !disk.isDirectory(dir));
  disk.mkdirp(making);
  disk.fsyncDir(dataDir);
  fsyncIfAllowed(disk, dirname(dataDir));
  return () => {
    for (const dir of created) if (disk.list(dir).length === 0) disk.removeTree(dir);
  };
}

/**
 * Checks that a data folder and a separate folder for the log are empty. New disks mounted at them or at member/wal count as empty.
 * @throws ConfigError with etcdutl's text
 */
export function mustBeEmpty({ disk }: Pick<Env, 'disk'>, dataDir: string, walDir = ''): void {
  if (disk.size(dataDir) >= 0 && !disk.isDirectory(dataDir)) throw notEmpty(dataDir);
  const [member, log] = [memberFolder(dataDir), logFolder({ dataDir })];
  const names = [dataDir, member, log].flatMap((dir) => disk.list(dir).map((name) => `${dir}/${name}`));
  const others = names.filter((name) => !name.endsWith('/lost+found') && name !== restoreFolder(dataDir));
  if (!disk.isDirectory(log) ? others.length > 0 : others.join() !== [member, log].join()) throw notEmpty(dataDir);
  if (!hasSeparateLog({ dataDir, walDir }) || disk.size(walDir) < 0) return;
  if (!disk.isDirectory(walDir) || disk.list(walDir).some((name) => name !== 'lost+found' && name !== LOG_LOCK)) {
    throw new ConfigError(`wal-dir ${JSON.stringify(walDir)} exists`);
  }
}

function notEmpty(dataDir: string): ConfigError {
  return new ConfigError(`data-dir ${JSON.stringify(dataDir)} not empty or could not be read`);
}

/** Calls back with the cluster's id, which depends on all rows. */
function writeRows(
  env: Env,
  making: string,
  plan: Plan,
  reader: BboltReader,
  cb: (err: Error | null, clusterId: bigint) => void,
): void {
  let clusterId = 0n;
  const fill = (builder: StoreBuilder, done: IoCallback): void => {
    const slices = copyRows(reader, builder, plan);
    const slice = (): void => {
      let next: IteratorResult<void, number>;
      try {
        next = slices.next();
      } catch (err) {
        return done(err as Error);
      }
      if (!next.done) return builder.whenRoom((err) => (err === null ? env.timers.defer(slice) : done(err)));
      clusterId = clusterIdOf([...plan.members.map(({ id }) => id), BigInt(next.value), BigInt(plan.revision)]);
      done(null);
    };
    slice();
  };
  buildBackend(env, `${making}/keel`, fill, (buildError, backend) => {
    if (buildError !== null || backend === null) return cb(buildError, clusterId);
    const close = (err: Error | null): void => backend.close((closeError) => cb(err ?? closeError, clusterId));
    try {
      backend.adopt({ memberId: plan.memberId, clusterId });
      putClusterRows(backend, plan);
    } catch (err) {
      return close(err as Error);
    }
    backend.flush(close);
  });
}

/** Copies the rows that the new cluster keeps, and yields after each slice. @returns the file's hash, as in its status */
function* copyRows(reader: BboltReader, builder: StoreBuilder, plan: Plan): Generator<void, number> {
  let hash = 0;
  let bytes = 0;
  let sliceEnd = SLICE_BYTES;
  for (const bucket of reader.buckets()) {
    hash = crc32c(Buffer.from(bucket.name), hash);
    const number = bucketNumber(bucket.name);
    const isKept = number !== 0 && !OWN_BUCKETS.has(bucket.name);
    for (const [key, value] of bucket.rows(true)) {
      const crc = rowCrc(number, key, value);
      hash = continueCrc(hash, number, crc, key.length + value.length);
      if (isKept && !(number === Bucket.meta && OWN_META.has(key.toString('latin1'))))
        builder.put(number, key, value, crc);
      bytes += key.length + value.length;
      plan.onWritten(bytes);
      if (bytes < sliceEnd) continue;
      sliceEnd = bytes + SLICE_BYTES;
      yield;
    }
  }
  return hash;
}

/** Puts the new cluster's own rows: members, the bumped revision, configuration and applied index. */
function putClusterRows(backend: StoredBackend, plan: Plan): void {
  for (const member of plan.members) {
    backend.put(Bucket.members, Buffer.from(hex(member.id)), Buffer.from(member.json()), -1);
  }
  if (plan.bump > 0) {
    // As etcdutl does: an empty row makes the bumped revision the newest one, and hashes equal etcd's.
    const revision = encodeRevision(plan.revision, 0, false);
    backend.put(Bucket.key, revision, Buffer.alloc(0), -1);
    backend.put(Bucket.meta, SCHEDULED_COMPACT, revision);
  }
  backend.setConfState(Buffer.from(confStateJson(plan.confState)));
  const last = plan.boot.entries.at(-1)!;
  backend.setApplied(last.index, last.term);
}

function writeLog(
  env: Env,
  dir: string,
  markFile: string,
  plan: Plan & Restored,
  cb: (err: Error | null) => void,
): void {
  const { entries } = plan.boot;
  let wal: Wal;
  try {
    wal = Wal.create(env.disk, dir, { nodeId: plan.memberId, clusterId: plan.clusterId }, { markFile });
  } catch (err) {
    return env.timers.defer(() => cb(err as Error));
  }
  const { index, term } = entries.at(-1)!;
  for (const entry of entries) entryWire(entry);
  // Vote for the first member, as etcdutl does, so that no other can be elected in term 1.
  const hardState = { term, vote: plan.members[0]!.id, commit: index };
  wal.save(hardState, entries as never, true, (saveError) => {
    if (saveError !== null) return wal.close(() => cb(saveError));
    wal.saveSnapshot(walSnapshot({ index, term, confState: plan.confState }), (snapError) => {
      wal.close((closeError) => cb(snapError ?? closeError));
    });
  });
}
