/** The index checkpoint of a restored store, which saves the first start from reading every row again. */
import { crc32c } from '../../../base/util/bytes/crc32c.js';
import type { Disk } from '../../../base/util/interfaces/env.js';
import type { Task } from '../../../base/util/time/task.js';
import { wait } from '../../../base/util/time/task.js';
import type { CheckpointWalk } from '../../mvcc/index.js';
import { FINISHED_COMPACT, OfflineIndex } from '../../mvcc/index.js';
import { readKeelFile } from '../../storage/backend/index.js';
import type { BboltReader } from '../../storage/bbolt/index.js';
import type { WalPoint } from '../../storage/wal/index.js';
import { BLOCKS_AT, checkpointPath, FRAME_BYTES, frameHead, headerBytes } from '../maintenance/checkpoint-file.js';

const BLOCK_BYTES = 64 << 10;

/** Returns an empty index for the revisions of this database. */
export function indexFor(database: BboltReader): OfflineIndex {
  const meta = database.buckets().find(({ name }) => name === 'meta');
  for (const [key, value] of meta?.rows() ?? []) if (key.equals(FINISHED_COMPACT)) return new OfflineIndex(value);
  return new OfflineIndex(undefined);
}

/** Writes the checkpoint of the store in `dir` durably. It needs no temporary name, since the folder is not in its place yet. */
export function* writeFirstCheckpoint(disk: Disk, dir: string, walk: CheckpointWalk, applied: WalPoint): Task<void> {
  const { store } = readKeelFile(disk, dir)!;
  const file = disk.open(checkpointPath(dir, store), { create: true });
  try {
    let bytes = 0;
    for (let block = walk.next(BLOCK_BYTES); block !== null; block = walk.next(BLOCK_BYTES)) {
      if (block.length === 0) continue;
      file.write(BLOCKS_AT + bytes, [frameHead(block.length, crc32c(block)), block]);
      bytes += FRAME_BYTES + block.length;
      // The walk writes its next block into the same buffer.
      yield* wait((done) => file.flushed(done));
    }
    const { revision, compacted } = walk;
    file.write(0, [headerBytes({ store, applied: applied.index, term: applied.term, revision, compacted, bytes })]);
    file.syncDir();
    yield* wait((done) => file.sync((err) => done(err)));
  } finally {
    yield* wait((done) => file.close(done));
  }
}
