import type { Task } from '../../../../base/util/time/task.js';
import { wait } from '../../../../base/util/time/task.js';
import { ChunkReader, ChunkType, decodeHeader } from '../../../storage/snapshot/format.js';
import type { SnapshotExport } from '../../../storage/snapshot/index.js';
import { SnapshotError } from '../../../storage/snapshot/index.js';
import type { Chunks } from './file-bytes.js';
import type { BackupFile } from './layout.js';
import { DamagedFile } from './layout.js';

/*
 * Before it is compressed, a snapshot file has the chunks that members send to each other (storage/snapshot/format.ts), with
 * their own checksums:
 *
 *   | length u32 | the same with all bits flipped u32 | chunk | ...
 *
 * The length is stored twice so that damage to it is detected, before gigabytes are read for a wrong length.
 */
const FRAME_BYTES = 8;

/** Returns the bytes of a snapshot file. The chunks share a buffer, so each chunk is valid only until the next is read. */
export function snapshotBytes(source: SnapshotExport): Chunks {
  let memory = Buffer.alloc(0);
  return function* () {
    const chunk = yield* wait<Buffer | null>((done) => source.next(done));
    if (chunk === null) return null;
    const length = FRAME_BYTES + chunk.length;
    if (memory.length < length) memory = Buffer.allocUnsafeSlow(length);
    memory.writeUInt32BE(chunk.length, 0);
    memory.writeInt32BE(~chunk.length, 4);
    chunk.copy(memory, FRAME_BYTES);
    source.recycle(chunk);
    return memory.subarray(0, length);
  };
}

/**
 * Hands each chunk of a snapshot to `take`, which checks it.
 * @throws DamagedFile
 */
export function* readSnapshot(
  file: BackupFile,
  plain: Chunks,
  take: (chunk: Buffer) => Task<void> | undefined,
): Task<void> {
  let rest: Buffer = Buffer.alloc(0);
  function* hasMore(): Task<boolean> {
    while (rest.length === 0) {
      const chunk = yield* plain();
      if (chunk === null) return false;
      rest = chunk;
    }
    return true;
  }
  function* bytesOf(length: number): Task<Buffer> {
    const parts: Buffer[] = [];
    for (let missing = length; missing > 0; ) {
      if (!(yield* hasMore())) throw new DamagedFile(file, 'is cut short');
      const part = rest.subarray(0, missing);
      parts.push(part);
      missing -= part.length;
      rest = rest.subarray(part.length);
    }
    return parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts);
  }
  try {
    for (let type = 0; type !== ChunkType.end; ) {
      const frame = yield* bytesOf(FRAME_BYTES);
      if (frame.readInt32BE(0) !== ~frame.readInt32BE(4))
        throw new DamagedFile(file, 'has a damaged length of a chunk');
      const chunk = yield* bytesOf(frame.readUInt32BE(0));
      if (type === 0 && decodeHeader(new ChunkReader().read(chunk).payload).index !== file.index) {
        throw new DamagedFile(file, 'does not hold the state that its name says');
      }
      yield* take(chunk) ?? [];
      type = chunk[0] as number;
    }
  } catch (err) {
    // ERR_IO is a failure of this machine's disk.
    if (!(err instanceof SnapshotError) || err.code === 'ERR_IO') throw err;
    throw new DamagedFile(file, `is damaged (${err.message})`);
  }
  if (yield* hasMore()) throw new DamagedFile(file, 'has bytes after its end');
}

/** Reads a snapshot only to verify its checksums. @throws DamagedFile */
export function checkSnapshot(file: BackupFile, plain: Chunks): Task<void> {
  const reader = new ChunkReader();
  return readSnapshot(file, plain, (chunk) => void reader.read(chunk));
}
