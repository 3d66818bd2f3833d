import type { SpillFile, SpillFolder } from '../../../base/memory/index.js';
import { putVarint } from '../../../base/util/bytes/varint.js';
import { rowFieldBytes } from '../../../base/wire/key-value.js';
import { BackendError } from '../../storage/backend/index.js';
import type { PlannedRow, RowChunk } from './chunk.js';
import { STRIDE } from './chunk.js';

const FIRST_BLOCK_BYTES = 256;
const BLOCK_BYTES = 16 << 10;
/** A row has four numbers of at most eight bytes each. */
const NUMBERS_BYTES_MAX = 32;
const NO_BLOCK = Buffer.alloc(0);

/**
 * Queue of planned rows, packed into about eight bytes each, since a slow client keeps its plan for minutes:
 *
 *   block   | main, sub, stored bytes, bytes * 2 + isReady, the row if it is ready | main, sub, ...     (varints)
 *
 * The address of a row is the number of its block times BLOCK_BYTES, plus its offset. Addresses ascend.
 */
export class RowList {
  /** Number of the rows that were not taken yet, and their bytes as fields of a response. */
  length = 0;
  bytes = 0;
  /** Bytes of the largest row that was added, as a field of a response. */
  largestBytes = 0;
  memoryBytes = 0;
  readonly #blocks: Buffer[] = [];
  /** Used bytes of each block. */
  readonly #ends: number[] = [];
  /** Address of the first row that was not taken, and of the row after the one that was read last. */
  #first = 0;
  #following = 0;
  /** Offset of the next varint in the block that is being read. */
  #at = 0;
  /** The list's position and totals before the last take, for `rewind`. */
  #previous = { first: 0, length: 0, bytes: 0 };
  /** The file that has the blocks of a spilled list, and the block that was read from it last. */
  #file: SpillFile | null = null;
  #loaded: { readonly number: number; readonly block: Buffer } | null = null;

  /** Copies a row into the list. @returns its address */
  add({ main, sub, storedBytes, bytes, ready }: PlannedRow): number {
    const last = this.#makeRoom(NUMBERS_BYTES_MAX + (ready?.length ?? 0));
    const block = this.#blocks[last]!;
    const start = this.#ends[last]!;
    let at = putVarint(block, start, main);
    at = putVarint(block, at, sub);
    at = putVarint(block, at, storedBytes);
    at = putVarint(block, at, bytes * 2 + (ready === null ? 0 : 1));
    if (ready !== null) block.set(ready, at);
    this.#ends[last] = at + (ready?.length ?? 0);
    this.count(bytes);
    return last * BLOCK_BYTES + start;
  }

  /** Counts a row of this size without storing it. A list whose rows were only counted cannot be read. */
  count(bytes: number): void {
    const fieldBytes = rowFieldBytes(bytes);
    this.length++;
    this.bytes += fieldBytes;
    this.largestBytes = Math.max(this.largestBytes, fieldBytes);
  }

  /** Reads a row that was not taken yet. */
  at(address: number): PlannedRow {
    const number = Math.floor(address / BLOCK_BYTES);
    const block = this.#block(number);
    this.#at = address - number * BLOCK_BYTES;
    const main = this.#read(block);
    const sub = this.#read(block);
    const storedBytes = this.#read(block);
    const marked = this.#read(block);
    const bytes = marked >>> 1;
    const ready = (marked & 1) === 1 ? block.subarray(this.#at, this.#at + bytes) : null;
    const end = this.#at + (ready?.length ?? 0);
    this.#following = end < this.#ends[number]! ? number * BLOCK_BYTES + end : (number + 1) * BLOCK_BYTES;
    return { main, sub, storedBytes, bytes, ready };
  }

  /** Visits the first rows without taking them: as many as fit both bounds, and at least one. */
  peek(bytesMax: number, rowsMax: number, visit: (row: PlannedRow) => void): void {
    const count = Math.min(rowsMax, this.length);
    let bytes = 0;
    this.#following = this.#first;
    for (let i = 0; i < count; i++) {
      const address = this.#following;
      const row = this.at(address);
      bytes += rowFieldBytes(row.bytes);
      if (bytes > bytesMax && i > 0) {
        this.#following = address;
        return;
      }
      visit(row);
    }
  }

  /** Takes the rows that `peek` would visit. No row may be added afterwards. */
  take(bytesMax: number, rowsMax: number): PlannedRow[] {
    const rows: PlannedRow[] = [];
    let bytes = 0;
    this.peek(bytesMax, rowsMax, (row) => {
      rows.push(row);
      bytes += rowFieldBytes(row.bytes);
    });
    this.#drop(rows.length, bytes);
    return rows;
  }

  /** Like `take`, for a list that has no `ready` rows. It is faster, since it allocates no object per row. */
  takeChunk(bytesMax: number, rowsMax: number): RowChunk {
    const chunk = new Float64Array(Math.min(rowsMax, this.length) * STRIDE);
    let number = Math.floor(this.#first / BLOCK_BYTES);
    let offset = this.#first - number * BLOCK_BYTES;
    let bytes = 0;
    let at = 0;
    for (; at < chunk.length; at += STRIDE) {
      const block = this.#block(number);
      this.#at = offset;
      chunk[at] = this.#read(block);
      chunk[at + 1] = this.#read(block);
      chunk[at + 2] = this.#read(block);
      const fieldBytes = rowFieldBytes(this.#read(block) >>> 1);
      if (bytes + fieldBytes > bytesMax && at > 0) break;
      bytes += fieldBytes;
      offset = this.#at < this.#ends[number]! ? this.#at : 0;
      if (offset === 0) number++;
    }
    this.#following = number * BLOCK_BYTES + offset;
    this.#drop(at / STRIDE, bytes);
    return at === chunk.length ? chunk : chunk.subarray(0, at);
  }

  /** Puts the rows back that were taken last. @returns their number */
  rewind(): number {
    const count = this.#previous.length - this.length;
    ({ first: this.#first, length: this.length, bytes: this.bytes } = this.#previous);
    return count;
  }

  /** Moves the blocks to a file, from which they are read one at a time. Call `close` in the end. */
  maybeSpill(folder: Pick<SpillFolder, 'write'>): boolean {
    // The unused end of a block is uninitialized memory, which must not reach the disk.
    this.#file = folder.write(this.#blocks.map((block, number) => block.subarray(0, this.#ends[number])));
    if (this.#file === null) return false;
    this.#blocks.fill(NO_BLOCK);
    this.memoryBytes = 0;
    return true;
  }

  close(): void {
    this.#file?.remove();
    this.#file = null;
  }

  /** @throws BackendError if the file cannot be read */
  #block(number: number): Buffer {
    if (this.#file === null) return this.#blocks[number]!;
    try {
      if (this.#loaded?.number !== number) this.#loaded = { number, block: this.#file.read(number) };
      return this.#loaded.block;
    } catch (err) {
      throw BackendError.from(err, 'reading the plan of a range');
    }
  }

  /** Takes off the rows that were just read. Only the blocks before them are freed, because `rewind` needs the others. */
  #drop(count: number, bytes: number): void {
    const usedUp = Math.floor(this.#first / BLOCK_BYTES);
    for (let number = Math.floor(this.#previous.first / BLOCK_BYTES); number < usedUp; number++) {
      this.memoryBytes -= this.#blocks[number]!.length;
      this.#blocks[number] = NO_BLOCK;
    }
    this.#previous = { first: this.#first, length: this.length, bytes: this.bytes };
    this.#first = this.#following;
    this.length -= count;
    this.bytes -= bytes;
    this.#loaded = null;
  }

  /** @returns the number of the last block, which then has room for `bytes` */
  #makeRoom(bytes: number): number {
    const last = this.#blocks.length - 1;
    const size = last < 0 ? 0 : Math.min(this.#blocks[last]!.length, BLOCK_BYTES);
    if (last >= 0 && this.#ends[last]! + bytes <= size) return last;
    const usualSize = Math.min(Math.max(4 * size, FIRST_BLOCK_BYTES), BLOCK_BYTES);
    const block = Buffer.allocUnsafe(Math.max(usualSize, bytes));
    this.#blocks.push(block);
    this.#ends.push(0);
    this.memoryBytes += block.length;
    return last + 1;
  }

  #read(block: Buffer): number {
    let at = this.#at;
    let byte = block[at++]!;
    let value = byte & 127;
    for (let unit = 128; byte > 127; unit *= 128) {
      byte = block[at++]!;
      value += (byte & 127) * unit;
    }
    this.#at = at;
    return value;
  }
}
