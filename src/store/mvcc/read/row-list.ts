import { rowFieldBytes } from '../../../base/wire/key-value.js';
import { putVarint } from '../../../base/wire/varint.js';
import type { PlannedRow, RowPiece } from './piece.js';
import { STRIDE } from './piece.js';

const FIRST_CHUNK_BYTES = 256;
const CHUNK_BYTES = 16 << 10;
/** A row has four numbers of at most eight bytes each. */
const NUMBERS_BYTES_MAX = 32;
const NO_CHUNK = Buffer.alloc(0);

/**
 * Queue of planned rows, packed into about eight bytes each, since a slow client keeps its plan for minutes:
 *
 *   chunk   | main, sub, stored bytes, bytes * 2 + isReady, the row if it is ready | main, sub, ...     (varints)
 *
 * The address of a row is the number of its chunk times CHUNK_BYTES, plus its offset. Addresses ascend.
 */
export class RowList {
  /** Number of the rows that were not taken yet, and their bytes as fields of a response. */
  length = 0;
  bytes = 0;
  /** Bytes of the largest row that was added, as a field of a response. */
  largestBytes = 0;
  memoryBytes = 0;
  readonly #chunks: Buffer[] = [];
  /** Used bytes of each chunk. */
  readonly #ends: number[] = [];
  /** Address of the first row that was not taken, and of the row after the one that was read last. */
  #first = 0;
  #following = 0;
  /** Offset of the next varint in the chunk that is being read. */
  #at = 0;

  /** Copies a row into the list. @returns its address */
  add({ main, sub, storedBytes, bytes, ready }: PlannedRow): number {
    const last = this.#makeRoom(NUMBERS_BYTES_MAX + (ready?.length ?? 0));
    const chunk = this.#chunks[last]!;
    const start = this.#ends[last]!;
    let at = putVarint(chunk, start, main);
    at = putVarint(chunk, at, sub);
    at = putVarint(chunk, at, storedBytes);
    at = putVarint(chunk, at, bytes * 2 + (ready === null ? 0 : 1));
    if (ready !== null) chunk.set(ready, at);
    this.#ends[last] = at + (ready?.length ?? 0);
    this.count(bytes);
    return last * CHUNK_BYTES + start;
  }

  /** Counts a row of so many bytes. A list whose rows were only counted cannot be read. */
  count(bytes: number): void {
    const fieldBytes = rowFieldBytes(bytes);
    this.length++;
    this.bytes += fieldBytes;
    this.largestBytes = Math.max(this.largestBytes, fieldBytes);
  }

  /** Reads a row that was not taken yet. */
  at(address: number): PlannedRow {
    const number = Math.floor(address / CHUNK_BYTES);
    const chunk = this.#chunks[number]!;
    this.#at = address - number * CHUNK_BYTES;
    const main = this.#read(chunk);
    const sub = this.#read(chunk);
    const storedBytes = this.#read(chunk);
    const marked = this.#read(chunk);
    const bytes = marked >>> 1;
    const ready = (marked & 1) === 1 ? chunk.subarray(this.#at, this.#at + bytes) : null;
    const end = this.#at + (ready?.length ?? 0);
    this.#following = end < this.#ends[number]! ? number * CHUNK_BYTES + end : (number + 1) * CHUNK_BYTES;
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

  /** Takes the rows that `peek` would visit, and frees their memory. No row may be added afterwards. */
  take(bytesMax: number, rowsMax: number): PlannedRow[] {
    const rows: PlannedRow[] = [];
    this.peek(bytesMax, rowsMax, (row) => {
      rows.push(row);
      this.bytes -= rowFieldBytes(row.bytes);
    });
    this.#drop(rows.length);
    return rows;
  }

  /** Takes the same rows as `take` from a list in which none is ready. It is faster, since it makes no object for a row. */
  takePiece(bytesMax: number, rowsMax: number): RowPiece {
    const piece = new Float64Array(Math.min(rowsMax, this.length) * STRIDE);
    let number = Math.floor(this.#first / CHUNK_BYTES);
    let offset = this.#first - number * CHUNK_BYTES;
    let bytes = 0;
    let at = 0;
    for (; at < piece.length; at += STRIDE) {
      const chunk = this.#chunks[number]!;
      this.#at = offset;
      piece[at] = this.#read(chunk);
      piece[at + 1] = this.#read(chunk);
      piece[at + 2] = this.#read(chunk);
      const fieldBytes = rowFieldBytes(this.#read(chunk) >>> 1);
      if (bytes + fieldBytes > bytesMax && at > 0) break;
      bytes += fieldBytes;
      offset = this.#at < this.#ends[number]! ? this.#at : 0;
      if (offset === 0) number++;
    }
    this.bytes -= bytes;
    this.#following = number * CHUNK_BYTES + offset;
    this.#drop(at / STRIDE);
    return at === piece.length ? piece : piece.subarray(0, at);
  }

  /** Frees the rows that were just read, which are so many. */
  #drop(count: number): void {
    this.length -= count;
    const usedUp = Math.floor(this.#following / CHUNK_BYTES);
    for (let number = Math.floor(this.#first / CHUNK_BYTES); number < usedUp; number++) {
      this.memoryBytes -= this.#chunks[number]!.length;
      this.#chunks[number] = NO_CHUNK;
    }
    this.#first = this.#following;
  }

  /** @returns the number of the last chunk, which then has room for so many bytes */
  #makeRoom(bytes: number): number {
    const last = this.#chunks.length - 1;
    const size = last < 0 ? 0 : Math.min(this.#chunks[last]!.length, CHUNK_BYTES);
    if (last >= 0 && this.#ends[last]! + bytes <= size) return last;
    const usualSize = Math.min(Math.max(4 * size, FIRST_CHUNK_BYTES), CHUNK_BYTES);
    const chunk = Buffer.allocUnsafe(Math.max(usualSize, bytes));
    this.#chunks.push(chunk);
    this.#ends.push(0);
    this.memoryBytes += chunk.length;
    return last + 1;
  }

  #read(chunk: Buffer): number {
    let at = this.#at;
    let byte = chunk[at++]!;
    let value = byte & 127;
    for (let unit = 128; byte > 127; unit *= 128) {
      byte = chunk[at++]!;
      value += (byte & 127) * unit;
    }
    this.#at = at;
    return value;
  }
}
