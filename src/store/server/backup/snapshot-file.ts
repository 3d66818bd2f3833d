import type { ObjectStore, ObjectUpload } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import { wait } from '../../../base/util/task.js';
import { ChunkReader, ChunkType, decodeHeader } from '../../storage/snapshot/format.js';
import type { SnapshotExport } from '../../storage/snapshot/index.js';
import { SnapshotError } from '../../storage/snapshot/index.js';
import type { BackupFile } from './layout.js';
import { DamagedFile, readPart } from './layout.js';

/*
 * A snapshot file has the chunks that members send to each other (storage/snapshot/format.ts), with their own checksums:
 *
 *   | length u32 | the same with all bits flipped u32 | chunk | ...
 *
 * The length is there twice so that a damaged one is not believed, and gigabytes read for it.
 */
const FRAME_BYTES = 8;
const READ_BYTES = 4 << 20;

/** Writes and finishes the object. @returns its size */
export function* writeSnapshot(source: SnapshotExport, upload: ObjectUpload): Task<number> {
  let size = 0;
  let memory = Buffer.alloc(0);
  for (;;) {
    const chunk = yield* wait<Buffer | null>((done) => source.next(done));
    if (chunk === null) break;
    const length = FRAME_BYTES + chunk.length;
    if (memory.length < length) memory = Buffer.allocUnsafeSlow(length);
    memory.writeUInt32BE(chunk.length, 0);
    memory.writeInt32BE(~chunk.length, 4);
    chunk.copy(memory, FRAME_BYTES);
    source.recycle(chunk);
    yield* wait((done) => upload.write(memory.subarray(0, length), done));
    size += length;
  }
  yield* wait((done) => upload.finish(done));
  return size;
}

/**
 * Hands each chunk of a snapshot to `take`, which checks it.
 * @param onRead gets the number of further bytes that are done
 * @throws DamagedFile
 */
export function* readSnapshot(
  store: ObjectStore,
  file: BackupFile,
  take: (chunk: Buffer) => Task<void> | undefined,
  onRead: (bytes: number) => void,
): Task<void> {
  let offset = 0;
  const readNext = (): Task<Buffer> => readPart(store, file, offset, Math.min(READ_BYTES, file.size - offset));
  let reading = readNext();
  let block: Buffer = Buffer.alloc(0);
  function* bytesOf(length: number): Task<Buffer> {
    const parts: Buffer[] = [];
    for (let missing = length; missing > 0; ) {
      if (block.length === 0) {
        block = yield* reading;
        if (block.length === 0) throw new DamagedFile(file, 'is cut short');
        offset += block.length;
        reading = readNext();
      }
      parts.push(block.subarray(0, missing));
      missing -= Math.min(missing, block.length);
      block = block.subarray((parts.at(-1) as Buffer).length);
    }
    onRead(length);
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
  if (offset - block.length < file.size) throw new DamagedFile(file, 'has bytes after its end');
}

/** Reads a snapshot for its checksums alone. @throws DamagedFile */
export function checkSnapshot(store: ObjectStore, file: BackupFile, onRead: (bytes: number) => void): Task<void> {
  const reader = new ChunkReader();
  return readSnapshot(store, file, (chunk) => void reader.read(chunk), onRead);
}
