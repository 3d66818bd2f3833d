import { dirname } from 'node:path';
import type { Env } from '../../../base/util/env.js';
import { hex } from '../../../base/util/hex.js';
import { STORAGE_VERSION } from '../../../base/util/versions.js';
import { ConfChange, entryWire } from '../../../base/wire/index.js';
import { encodeRevision } from '../../mvcc/index.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import { Bucket, openBackend } from '../../storage/backend/index.js';
import type { BboltReader } from '../../storage/bbolt/index.js';
import { bucketNumber, fileStatus, mustBeKnownVersion, mustBeReadable } from '../../storage/bbolt/index.js';
import { fsyncIfAllowed, segmentsAmong, Wal } from '../../storage/wal/index.js';
import type { InitialMember, MemberConfig } from '../config.js';
import { ConfigError, memberDefaults } from '../config.js';
import { clusterIdOf } from '../ids.js';
import { logFolder, memberFolder } from '../replication/damage.js';
import { walSnapshot } from '../replication/wal-snapshot.js';
import { confStateJson } from '../state/conf-changes.js';
import { MemberRecord } from '../state/member-record.js';
import type { Bootstrap } from './bootstrap.js';
import { bootstrapNew } from './bootstrap.js';
import { hasSeparateLog, LOG_LOCK, noteLogFolder } from './log-folder.js';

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

/** Maximum number and bytes of rows put in one turn. */
const SLICE_ROWS = 1000;
const SLICE_BYTES = 1 << 20;

/**
 * Makes a member's folder from an etcd database file. The result is a new cluster of the initial members with the file's
 * keys, revisions, leases, users, roles and alarms. Its log has one configuration change for each member, committed in
 * term 1 and applied.
 *
 * Every member must be restored from the same file with the same initial cluster. The cluster id is a hash of both: members
 * restored from other files, or not restored at all, have another id and cannot join with different keys.
 *
 * Reads the whole file once to check it before writing, which blocks. Makes the folder under another name, and renames it to
 * `<data-dir>/member` once it is durable. If `member/wal` is a mounted disk, the store is renamed last, since a member refuses
 * such a log without its store.
 */
export function restoreMember(env: Env, options: RestoreOptions, reader: BboltReader, cb: RestoreCallback): void {
  let plan: Plan;
  try {
    plan = makePlan(options, reader);
    mustBeEmpty(env, options.dataDir, options.walDir);
  } catch (err) {
    return env.timers.defer(() => cb(err as Error, null));
  }
  const making = temporaryFolder(options.dataDir);
  const member = memberFolder(options.dataDir);
  const isMounted = env.disk.isDirectory(logFolder({ dataDir: options.dataDir }));
  const home = isMounted ? member : making;
  const isSeparate = hasSeparateLog(options);
  const log = isSeparate ? logFolder(options) : `${home}/wal`;
  const fail = (err: Error): void => {
    // A log without its data folder would block the next try.
    if (isSeparate && !env.disk.isDirectory(`${member}/keel`)) {
      for (const { name } of segmentsAmong(env.disk.list(log))) env.disk.unlink(`${log}/${name}`);
    }
    env.disk.removeTree(making);
    cb(err, null);
  };
  try {
    env.disk.removeTree(making);
    env.disk.mkdirp(making);
  } catch (err) {
    return env.timers.defer(() => fail(err as Error));
  }
  writeRows(env, making, plan, reader, (rowsError) => {
    if (rowsError !== null) return fail(rowsError);
    writeLog(env, log, `${home}/wal.synced`, plan, (logError) => {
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
      cb(null, plan);
    });
  });
}

interface Plan extends Restored {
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
  const status = fileStatus(reader);
  mustBeKnownVersion(status.version, STORAGE_VERSION);
  const skipped: string[] = [];
  let isUsed = false;
  let total = 0;
  for (const bucket of reader.buckets()) {
    if (bucketNumber(bucket.name) === 0) skipped.push(bucket.name);
    else {
      for (const [key, value] of bucket.rows()) {
        mustBeReadable(bucket.name, key, value);
        total += key.length + value.length;
        options.onProgress?.('check', total, status.totalSize);
        isUsed ||= bucket.name === 'key' || bucket.name === 'members';
      }
    }
  }
  if (!isUsed) {
    throw new ConfigError('the file has neither keys nor members: it was saved from an etcd that never served');
  }
  const revision = status.revision + bumpRevision;
  if (!Number.isSafeInteger(revision)) throw new ConfigError(`the revision would be beyond 2^53: ${revision}`);
  const members = boot.entries.map((entry) => MemberRecord.parse(ConfChange.decode(entry.data).context.toString()));
  return {
    memberId: boot.memberId,
    clusterId: clusterIdOf([...members.map(({ id }) => id), BigInt(status.hash), BigInt(revision)]),
    members,
    revision,
    skipped,
    boot,
    confState: { voters: members.map((member) => member.id), learners: [] },
    bump: bumpRevision,
    onWritten: (bytes) => options.onProgress?.('write', bytes, total),
  };
}

/** Temporary name of an incomplete folder. One left by a crash is ignored, and replaced by the next restore. */
function temporaryFolder(dataDir: string): string {
  return `${dataDir}/member.restoring`;
}

/**
 * Checks that a data folder and a separate folder for the log are empty. New disks mounted at them or at member/wal count as empty.
 * @throws ConfigError with etcdutl's text
 */
export function mustBeEmpty({ disk }: Pick<Env, 'disk'>, dataDir: string, walDir = ''): void {
  if (disk.size(dataDir) >= 0 && !disk.isDirectory(dataDir)) throw notEmpty(dataDir);
  const [member, log] = [memberFolder(dataDir), logFolder({ dataDir })];
  const names = [dataDir, member, log].flatMap((dir) => disk.list(dir).map((name) => `${dir}/${name}`));
  const others = names.filter((name) => !name.endsWith('/lost+found') && name !== temporaryFolder(dataDir));
  if (!disk.isDirectory(log) ? others.length > 0 : others.join() !== [member, log].join()) throw notEmpty(dataDir);
  if (!hasSeparateLog({ dataDir, walDir }) || disk.size(walDir) < 0) return;
  if (!disk.isDirectory(walDir) || disk.list(walDir).some((name) => name !== 'lost+found' && name !== LOG_LOCK)) {
    throw new ConfigError(`wal-dir ${JSON.stringify(walDir)} exists`);
  }
}

function notEmpty(dataDir: string): ConfigError {
  return new ConfigError(`data-dir ${JSON.stringify(dataDir)} not empty or could not be read`);
}

function writeRows(env: Env, making: string, plan: Plan, reader: BboltReader, cb: (err: Error | null) => void): void {
  const owner = { memberId: plan.memberId, clusterId: plan.clusterId };
  openBackend(env, `${making}/keel`, { owner }, (openError, backend) => {
    if (openError !== null || backend === null) return cb(openError);
    let isOver = false;
    const fail = (err: Error): void => {
      if (isOver) return;
      isOver = true;
      backend.close(() => cb(err));
    };
    const rows = wantedRows(reader, plan);
    const slice = (): void => {
      if (isOver) return;
      try {
        if (backend.full) {
          backend.onDrain = () => {
            backend.onDrain = null;
            slice();
          };
          return;
        }
        if (putSlice(backend, rows)) return env.timers.defer(slice);
        putClusterRows(backend, plan);
      } catch (err) {
        return fail(err as Error);
      }
      backend.flush((flushError) => {
        if (flushError !== null || isOver) return fail(flushError ?? new Error('restore: closed'));
        isOver = true;
        backend.close((closeError) => cb(closeError));
      });
    };
    backend.onError = fail;
    env.timers.defer(slice);
  });
}

/** @returns whether more rows may follow */
function putSlice(backend: StoredBackend, rows: Generator<readonly [Bucket, Buffer, Buffer]>): boolean {
  for (let count = 0, bytes = 0; count < SLICE_ROWS && bytes < SLICE_BYTES; count++) {
    const next = rows.next();
    if (next.done) {
      backend.endLocal();
      return false;
    }
    const [bucket, key, value] = next.value;
    // Copy, since the reader's buffers are views that keep whole pages in memory.
    backend.put(bucket, Buffer.from(key), Buffer.from(value), -1);
    bytes += key.length + value.length;
  }
  backend.endLocal();
  return true;
}

function* wantedRows(reader: BboltReader, plan: Plan): Generator<readonly [Bucket, Buffer, Buffer]> {
  let bytes = 0;
  for (const bucket of reader.buckets()) {
    const number = bucketNumber(bucket.name);
    if (number === 0 || OWN_BUCKETS.has(bucket.name)) continue;
    for (const [key, value] of bucket.rows()) {
      if (bucket.name === 'meta' && OWN_META.has(key.toString('latin1'))) continue;
      yield [number as Bucket, key, value];
      bytes += key.length + value.length;
      plan.onWritten(bytes);
    }
  }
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

function writeLog(env: Env, dir: string, markFile: string, plan: Plan, cb: (err: Error | null) => void): void {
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
