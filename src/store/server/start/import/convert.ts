/** Writes Keel's store and log from etcd's, into the folders in which they wait for the switch. */
import type { Disk, Env, IoCallback } from '../../../../base/util/env.js';
import { hex } from '../../../../base/util/hex.js';
import { entryWire } from '../../../../base/wire/index.js';
import type { ConfState } from '../../../raft/index.js';
import type { StoreBuilder, StoredBackend } from '../../../storage/backend/index.js';
import { Bucket, buildBackend, UNKNOWN_HASH } from '../../../storage/backend/index.js';
import { rowCrc } from '../../../storage/backend/row.js';
import { bucketNumber } from '../../../storage/bbolt/index.js';
import { Wal } from '../../../storage/wal/index.js';
import type { MemberConfig } from '../../config.js';
import { ConfigError } from '../../config.js';
import { logFolder } from '../../data-dir/paths.js';
import { walSnapshot } from '../../replication/wal-snapshot.js';
import { confStateJson } from '../../state/conf-changes.js';
import type { EtcdData } from './etcd-data.js';
import { newLogFolder, newMemberFolder } from './layout.js';

/** Rows of the bucket `meta` that the backend writes itself, or does not have. */
const OWN_META = new Set(['consistent_index', 'term', 'confState', 'storageVersion']);

/** Bytes that are handed to the store or the log at a time. */
const SLICE_BYTES = 1 << 20;

/** Room beyond the rows' own bytes: LevelDB has them twice while it merges tables. */
const STORE_FACTOR = 1.2;

/** @throws ConfigError if the copy would not fit beside etcd's files, with one more segment of the log to go on with */
export function mustHaveRoom(disk: Disk, config: MemberConfig, { bytes, log }: EtcdData): void {
  const forLog = log.entries.reduce((sum, entry) => sum + entryWire(entry).length, config.tuning.walSegmentBytes);
  // The log's folder may be on the same disk, whatever its path.
  const needs = [
    [config.dataDir, bytes * STORE_FACTOR + forLog],
    [logFolder(config), forLog],
  ] as const;
  for (const [dir, needed] of needs) {
    const free = disk.free(dir);
    if (free >= needed) continue;
    const [wanted, has] = [Math.ceil(needed / 2 ** 20), Math.floor(free / 2 ** 20)];
    throw new ConfigError(
      `it needs ${wanted} MiB of free space in ${dir}, which has ${has} MiB; enlarge the volume, or compact and defragment etcd first`,
    );
  }
}

/** @param onWritten called with the bytes of the rows that are written */
export function writeStore(
  env: Env,
  config: MemberConfig,
  data: EtcdData,
  onWritten: (bytes: number) => void,
  cb: IoCallback,
): void {
  const fill = (builder: StoreBuilder, done: IoCallback): void => {
    const slices = copyRows(data, builder);
    const slice = (): void => {
      try {
        if (slices.next().done) return done(null);
      } catch (err) {
        return done(err as Error);
      }
      onWritten(builder.sizeInUse);
      builder.whenRoom((err) => (err === null ? env.timers.defer(slice) : done(err)));
    };
    slice();
  };
  const built = (buildError: Error | null, backend: StoredBackend | null): void => {
    if (buildError !== null || backend === null) return cb(buildError);
    const close = (err: Error | null): void => backend.close((closeError) => cb(err ?? closeError));
    const { metadata, log } = data;
    try {
      backend.adopt({ memberId: metadata.nodeId, clusterId: metadata.clusterId });
      if (log.applied.index > 0) {
        backend.setConfState(Buffer.from(confStateJson(confStateOf(data))));
        backend.setApplied(log.applied.index, log.applied.term);
      }
    } catch (err) {
      return close(err as Error);
    }
    backend.flush(close);
  };
  // Members are imported at different indexes, so no running hash of their writes could be compared.
  buildBackend(env, `${newMemberFolder(config.dataDir)}/keel`, fill, built, UNKNOWN_HASH);
}

/** Yields after each slice. */
function* copyRows({ database, membership }: EtcdData, builder: StoreBuilder): Generator<void> {
  const put = (bucket: number, key: Buffer, value: Buffer): void =>
    builder.put(bucket, key, value, rowCrc(bucket, key, value));
  let sliceEnd = SLICE_BYTES;
  for (const bucket of database.buckets()) {
    const number = bucketNumber(bucket.name);
    if (number === 0 || number === Bucket.members || number === Bucket.membersRemoved) continue;
    for (const [key, value] of bucket.rows(true)) {
      if (number !== Bucket.meta || !OWN_META.has(key.toString('latin1'))) put(number, key, value);
      if (builder.sizeInUse < sliceEnd) continue;
      sliceEnd = builder.sizeInUse + SLICE_BYTES;
      yield;
    }
  }
  for (const member of membership.all()) put(Bucket.members, Buffer.from(hex(member.id)), Buffer.from(member.json()));
  for (const id of membership.removed) put(Bucket.membersRemoved, Buffer.from(hex(id)), Buffer.from('removed'));
}

function confStateOf({ membership }: EtcdData): ConfState {
  const ids = (isLearner: boolean): bigint[] =>
    membership.all().flatMap((member) => (member.isLearner === isLearner ? [member.id] : []));
  return { voters: ids(false), learners: ids(true) };
}

/** Writes the end of etcd's log, with its ids, term and vote. */
export function writeLog(env: Env, config: MemberConfig, data: EtcdData, cb: IoCallback): void {
  let wal: Wal;
  try {
    const markFile = `${newMemberFolder(config.dataDir)}/wal.synced`;
    const options = { markFile, segmentBytes: config.tuning.walSegmentBytes };
    wal = Wal.create(env.disk, newLogFolder(config), data.metadata, options);
  } catch (err) {
    return env.timers.defer(() => cb(err as Error));
  }
  const saves = savesOf(wal, data);
  const next = (err: Error | null): void => {
    const save = err === null ? saves.next().value : undefined;
    if (save === undefined) wal.close((closeError) => cb(err ?? closeError));
    else save(next);
  };
  next(null);
}

function* savesOf(wal: Wal, data: EtcdData): Generator<(cb: IoCallback) => void, undefined> {
  const { base, applied, entries } = data.log;
  if (base.index < applied.index) yield (cb) => wal.saveSnapshot({ ...base, confState: null }, cb);
  const atApplied = walSnapshot({ ...applied, confState: confStateOf(data) });
  const older = applied.index - base.index;
  yield* slicesOf(entries.slice(0, older));
  if (applied.index > 0) yield (cb) => wal.saveSnapshot(atApplied, cb);
  yield* slicesOf(entries.slice(older));
  // etcd writes a batch's entries before its hard state, so a crash can leave entries of a newer term, without a vote in it.
  const { term: saved, vote, commit } = data.hardState;
  const term = Math.max(saved, entries.at(-1)?.term ?? applied.term);
  const hardState = { term, vote: term === saved ? vote : 0n, commit: Math.max(commit, applied.index) };
  if (term > 0) yield (cb) => wal.save(hardState, [], true, cb);

  function* slicesOf(all: typeof entries): Generator<(cb: IoCallback) => void> {
    for (let from = 0, to = 0; from < all.length; from = to) {
      for (let bytes = 0; to < all.length && bytes < SLICE_BYTES; to++) bytes += entryWire(all[to]!).length;
      const slice = all.slice(from, to);
      yield (cb) => wal.save(null, slice, false, cb);
    }
  }
}
