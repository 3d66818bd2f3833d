import { readSync } from 'node:fs';
import type { DiskQueue } from './disk-queue.js';
import { OP_EXPECT } from './disk-runner.js';

const END_BYTES = 32;
const FIRST_BYTES = 8;
/** A file's end is searched backwards, in reads of this size. */
const SEARCH_BYTES = 4096;

/** The last bytes of a file's content. They end in a byte that is not zero, since a copy has zeros where it lacks data. */
export interface FileEnd {
  readonly offset: number;
  readonly bytes: Buffer;
}

/** Finds the end of adjacent chunks that begin at `offset`. @returns null if they have only zeros */
export function endOf(offset: number, chunks: readonly Buffer[]): FileEnd | null {
  let start = offset;
  for (const chunk of chunks) start += chunk.length;
  for (let i = chunks.length - 1; i >= 0; i--) {
    const chunk = chunks[i]!;
    start -= chunk.length;
    let to = chunk.length;
    while (to > 0 && chunk[to - 1] === 0) to--;
    const from = Math.max(0, to - END_BYTES);
    if (to > 0) return { offset: start + from, bytes: Buffer.from(chunk.subarray(from, to)) };
  }
  return null;
}

let lastId = 0;

/**
 * Remembers the end of a file to which bytes are only appended. An older copy of such a file lacks that end, and no reader and no change of
 * the file's times can take it away. The disk's thread gets each end too, and compares it before it reports a sync.
 */
export class PinnedEnd {
  /** Names this file in the reports of the disk's thread. A descriptor could not, since its number is used again. */
  readonly id = ++lastId;
  readonly #queue: DiskQueue;
  readonly #fd: number;
  #end: FileEnd | null = null;
  #firstBytes: Buffer | null = null;

  constructor(queue: DiskQueue, fd: number) {
    this.#queue = queue;
    this.#fd = fd;
  }

  /** Whether the file has lost its end. A failed read proves nothing. */
  get isLost(): boolean {
    const end = this.#end;
    return end !== null && this.read(end.offset, end.bytes.length)?.equals(end.bytes) === false;
  }

  /** Whether the file does not even begin as it did, as no older copy of it could. */
  get isGarbled(): boolean {
    const found = this.read(0, this.#firstBytes?.length ?? 0);
    return found !== null && this.#firstBytes?.subarray(0, found.length).equals(found) === false;
  }

  /** Moves the end to that of the file's first `size` bytes, unless the former end is lost. */
  advance(size: number): void {
    let end: FileEnd | null = null;
    for (let to = size; to > 0 && end === null; to -= SEARCH_BYTES) {
      const from = Math.max(0, to - SEARCH_BYTES);
      end = endOf(from, [this.read(from, to - from) ?? Buffer.alloc(0)]);
    }
    // Compare after the read, or an overwrite in between would give the new end.
    if (end === null || this.isLost) return;
    this.#firstBytes ??= this.read(0, FIRST_BYTES);
    this.announce(end);
    this.confirm(end);
  }

  /** Tells the disk's thread the end that the file has after the queued operations. */
  announce({ offset, bytes }: FileEnd): void {
    this.#queue.push(OP_EXPECT, this.#fd, offset, this.id, bytes, null);
  }

  /** Called once an announced end is in the file. */
  confirm(end: FileEnd): void {
    this.#end = end;
  }

  /** Called before the descriptor is closed. */
  forget(): void {
    this.#queue.push(OP_EXPECT, this.#fd, 0, this.id, null, null);
  }

  /** @returns fewer bytes at the end of the file, and null after an error */
  read(offset: number, length: number): Buffer | null {
    try {
      const bytes = Buffer.allocUnsafe(length);
      return bytes.subarray(0, readSync(this.#fd, bytes, 0, length, offset));
    } catch {
      return null;
    }
  }
}
