/** Converts etcd's database and log into Keel's store and log, in staging folders where they stay until the switch. */

import { hex } from '../../../../base/util/bytes/hex.js';
import type { Disk, Env } from '../../../../base/util/interfaces/env.js';
import type { Task } from '../../../../base/util/time/task.js';
import { wait } from '../../../../base/util/time/task.js';
import type { Entry } from '../../../../base/wire/index.js';
import { entryWire } from '../../../../base/wire/index.js';
import type { ConfState } from '../../../raft/index.js';
import { Bucket, UNKNOWN_HASH } from '../../../storage/backend/index.js';
import { Wal } from '../../../storage/wal/index.js';
import type { MemberConfig } from '../../config.js';
import { ConfigError } from '../../config.js';
import { logFolder, newLogFolder, newMemberFolder } from '../../data-dir/paths.js';
import { walSnapshot } from '../../replication/wal-snapshot.js';
import { confStateJson } from '../../state/conf-changes.js';
import { buildStore, SLICE_BYTES } from '../build-store.js';
import type { EtcdData } from './etcd-data.js';

/** Disk space needed per byte of rows. LevelDB holds some rows twice while it merges tables. */
const STORE_FACTOR = 1.2;

/** @throws ConfigError if the disk has no room for the copy beside etcd's files, plus one new segment of the log */
export function mustHaveRoom(disk: Disk, config: MemberConfig, { bytes, log }: EtcdData): void {
  const forLog = log.entries.reduce((sum, entry) => sum + entryWire(entry).length, config.tuning.walSegmentBytes);
  // Count the log against both folders, since the log's folder may be on the same disk, whatever its path.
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

/** @param onWritten called with the total size of the rows written so far, in bytes */
export function writeStore(
  env: Env,
  config: MemberConfig,
  data: EtcdData,
  onWritten: (bytes: number) => void,
): Task<void> {
  const { database, metadata, membership, log } = data;
  let written = 0;
  return buildStore(env, `${newMemberFolder(config.dataDir)}/keel`, {
    database,
    skipped: [Bucket.members, Bucket.membersRemoved],
    // Members are imported at different indexes, so they compare a content hash instead (maintenance/content-hash.ts).
    stateHash: UNKNOWN_HASH,
    onRow: (_, bytes) => {
      written += bytes;
      onWritten(written);
    },
    finish: (backend) => {
      backend.adopt({ memberId: metadata.nodeId, clusterId: metadata.clusterId });
      // Without an applied entry there are no members yet: the log has them all.
      if (log.applied.index === 0) return;
      for (const one of membership.all())
        backend.put(Bucket.members, Buffer.from(hex(one.id)), Buffer.from(one.json()), -1);
      for (const id of membership.removed)
        backend.put(Bucket.membersRemoved, Buffer.from(hex(id)), Buffer.from('removed'), -1);
      backend.setConfState(Buffer.from(confStateJson(confStateOf(data))));
      backend.setApplied(log.applied.index, log.applied.term);
    },
  });
}

function confStateOf({ membership }: EtcdData): ConfState {
  const ids = (isLearner: boolean): bigint[] =>
    membership.all().flatMap((member) => (member.isLearner === isLearner ? [member.id] : []));
  return { voters: ids(false), learners: ids(true) };
}

/** Writes the end of etcd's log to a new WAL, with etcd's member and cluster ids, term and vote. */
export function* writeLog({ disk }: Env, config: MemberConfig, data: EtcdData): Task<void> {
  const options = {
    markFile: `${newMemberFolder(config.dataDir)}/wal.synced`,
    segmentBytes: config.tuning.walSegmentBytes,
  };
  const wal = Wal.create(disk, newLogFolder(config), data.metadata, options);
  const { base, applied, entries } = data.log;
  const older = applied.index - base.index;
  // Take the last entry's term if it is newer, with no vote. etcd writes entries before the hard state, and may have crashed in between.
  const { term: saved, vote, commit } = data.hardState;
  const term = Math.max(saved, entries.at(-1)?.term ?? applied.term);
  const hardState = { term, vote: term === saved ? vote : 0n, commit: Math.max(commit, applied.index) };
  try {
    if (older > 0) yield* wait((done) => wal.saveSnapshot({ ...base, confState: null }, done));
    yield* saveInSlices(wal, entries.slice(0, older));
    if (applied.index > 0)
      yield* wait((done) => wal.saveSnapshot(walSnapshot({ ...applied, confState: confStateOf(data) }), done));
    yield* saveInSlices(wal, entries.slice(older));
    if (term > 0) yield* wait((done) => wal.save(hardState, [], { sync: true }, done));
  } finally {
    yield* wait((done) => wal.close(done));
  }
}

function* saveInSlices(wal: Wal, all: readonly Entry[]): Task<void> {
  for (let from = 0, to = 0; from < all.length; from = to) {
    for (let bytes = 0; to < all.length && bytes < SLICE_BYTES; to++) bytes += entryWire(all[to]!).length;
    yield* wait((done) => wal.save(null, all.slice(from, to), { sync: false }, done));
  }
}
