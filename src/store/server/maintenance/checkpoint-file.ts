import { crc32c } from '../../../base/util/bytes/crc32c.js';
import type { Disk, Env } from '../../../base/util/interfaces/env.js';
import type { CheckpointSource } from '../../mvcc/index.js';

/*
 * Index checkpoint, member/keel/index-<store>: the key index of that store at a revision.
 *
 *   0      header: JSON, a blank, its CRC-32C in hexadecimal, a line feed; written last
 *   4096   blocks: | bytes u32 | CRC-32C u32 | bytes of a CheckpointWalk |     big-endian
 *
 * Written as index.part and renamed once durable. A damaged file is ignored.
 */
export const BLOCKS_AT = 4096;
export const FRAME_BYTES = 8;
/** Format 2: a compaction keeps the tombstones written after the checkpoint. */
const FORMAT = 2;
const READ_BYTES = 1 << 20;
const BLOCK_BYTES_MAX = 1 << 30;

export interface CheckpointHeader {
  /** Name of the store's folder. */
  readonly store: string;
  /** Applied index that the store must have reached. */
  readonly applied: number;
  readonly term: number;
  readonly revision: number;
  readonly compacted: number;
  /** Size of all blocks. */
  readonly bytes: number;
}

interface StoredHeader extends CheckpointHeader {
  readonly format: number;
  /**
   * Whether the keys' leases can be trusted. Up to 0.11.0, a checkpoint could have those from before a snapshot, and 0.12.0 copied them
   * into its own checkpoints. Neither writes this field, and both ignore it.
   */
  readonly hasSoundLeases?: true;
}

export function checkpointPath(dir: string, store: string): string {
  return `${dir}/index-${store}`;
}

export function partPath(dir: string): string {
  return `${dir}/index.part`;
}

/** Returns the header of a block with this length and CRC. */
export function frameHead(length: number, crc: number): Buffer {
  const head = Buffer.allocUnsafe(FRAME_BYTES);
  head.writeUInt32BE(length, 0);
  head.writeUInt32BE(crc, 4);
  return head;
}

export function headerBytes(header: CheckpointHeader): Buffer {
  const { store, applied, term, revision, compacted, bytes } = header;
  const stored: StoredHeader = {
    format: FORMAT,
    hasSoundLeases: true,
    store,
    applied,
    term,
    revision,
    compacted,
    bytes,
  };
  const json = JSON.stringify(stored);
  return Buffer.from(`${json} ${crc32c(Buffer.from(json, 'latin1')).toString(16).padStart(8, '0')}\n`, 'latin1');
}

function readHeader(disk: Disk, path: string): StoredHeader | null {
  const text = disk.read(path, 0, BLOCKS_AT).toString('latin1');
  const match = /^(\{.*\}) ([0-9a-f]{8})\n/.exec(text);
  if (match === null) return null;
  const json = match[1] as string;
  if (crc32c(Buffer.from(json, 'latin1')).toString(16).padStart(8, '0') !== match[2]) return null;
  const header = JSON.parse(json) as StoredHeader;
  return header.format === FORMAT ? header : null;
}

/**
 * Finds the checkpoint of a store that was just opened. Removes other checkpoints and partial files. A failure is only logged: a
 * start without a checkpoint is slower. A refused checkpoint must be deleted, since later compactions drop rows that it
 * needs.
 */
export function findCheckpoint(
  env: Env,
  dir: string,
  store: string,
  applied: { index: number; term: number },
): CheckpointSource | null {
  const { disk } = env;
  const log = env.log.with({ caller: 'store/server/maintenance/checkpoint-file.ts' });
  const path = checkpointPath(dir, store);
  const refuse = (reason: string): void => {
    log.warn('the index checkpoint is not used; every row is read', { reason });
    try {
      if (disk.size(path) >= 0) disk.unlink(path);
      disk.fsyncDir(dir);
    } catch (err) {
      env.fatal(err as Error);
    }
  };
  try {
    const own = path.slice(dir.length + 1);
    for (const name of disk.list(dir)) if (/^index[.-]/.test(name) && name !== own) disk.unlink(`${dir}/${name}`);
    if (disk.size(path) < 0) return null;
    const header = readHeader(disk, path);
    if (header === null) refuse('its header is damaged');
    else if (!header.hasSoundLeases) refuse('an earlier release has written it, so it may give keys the wrong leases');
    else if (header.store !== store) refuse('it belongs to another store');
    else if (header.applied > applied.index || header.term > applied.term) refuse('it is ahead of the store');
    else if (disk.size(path) < BLOCKS_AT + header.bytes) refuse('it is truncated');
    else return new CheckpointFile(env, path, header, refuse);
  } catch (err) {
    refuse((err as Error).message);
  }
  return null;
}

/** Yields the blocks of a store's checkpoint up to the first that cannot be read. Writes nothing. */
export function* readCheckpointBlocks(
  disk: Disk,
  dir: string,
  store: string,
  applied: number,
): Generator<Buffer, void> {
  const path = checkpointPath(dir, store);
  try {
    const header = readHeader(disk, path);
    if (header === null || header.applied > applied) return;
    for (let at = BLOCKS_AT; at < BLOCKS_AT + header.bytes; ) {
      const head = disk.read(path, at, FRAME_BYTES);
      const block = disk.read(path, at + FRAME_BYTES, head.readUInt32BE(0));
      if (crc32c(block) !== head.readUInt32BE(4)) return;
      yield block;
      at += FRAME_BYTES + block.length;
    }
  } catch {
    // A store need not have a checkpoint.
  }
}

/** Reads a checkpoint file, one block per turn. */
class CheckpointFile implements CheckpointSource {
  readonly revision: number;
  readonly compacted: number;
  readonly refuse: (reason: string) => void;
  readonly #env: Env;
  readonly #path: string;
  readonly #end: number;
  #at = BLOCKS_AT;
  #chunk: Buffer = Buffer.alloc(0);
  /** Offset of #chunk in the file. */
  #chunkAt = BLOCKS_AT;

  constructor(env: Env, path: string, header: CheckpointHeader, refuse: (reason: string) => void) {
    this.#env = env;
    this.#path = path;
    this.revision = header.revision;
    this.compacted = header.compacted;
    this.#end = BLOCKS_AT + header.bytes;
    this.refuse = refuse;
  }

  next(cb: (block: Buffer | null | undefined) => void): void {
    this.#env.timers.defer(() => {
      let block: Buffer | null | undefined;
      try {
        block = this.#block();
      } catch {
        block = null;
      }
      cb(block);
    });
  }

  #block(): Buffer | null | undefined {
    if (this.#at >= this.#end) return this.#at === this.#end ? undefined : null;
    const head = this.#read(this.#at, FRAME_BYTES);
    if (head === null) return null;
    const length = head.readUInt32BE(0);
    const crc = head.readUInt32BE(4);
    if (length > BLOCK_BYTES_MAX || this.#at + FRAME_BYTES + length > this.#end) return null;
    const block = this.#read(this.#at + FRAME_BYTES, length);
    if (block === null || crc32c(block) !== crc) return null;
    this.#at += FRAME_BYTES + length;
    return block;
  }

  #read(at: number, length: number): Buffer | null {
    const end = this.#chunkAt + this.#chunk.length;
    if (at < this.#chunkAt || at + length > end) {
      this.#chunk = this.#env.disk.read(this.#path, at, Math.max(length, Math.min(READ_BYTES, this.#end - at)));
      this.#chunkAt = at;
      if (this.#chunk.length < length) return null;
    }
    return this.#chunk.subarray(at - this.#chunkAt, at - this.#chunkAt + length);
  }
}
