import { rowFieldBytes } from '../../../base/wire/key-value.js';
import type { PlannedRow } from './piece.js';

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
  /** Offset of the next varint in the chunk that is being read or written. */
  #at = 0;

  /** Copies a row into the list. @returns its address */
  add({ main, sub, storedBytes, bytes, ready }: PlannedRow): number {
    const last = this.#makeRoom(NUMBERS_BYTES_MAX + (ready?.length ?? 0));
    const chunk = this.#chunks[last]!;
    const start = this.#ends[last]!;
    this.#at = start;
    this.#write(chunk, main);
    this.#write(chunk, sub);
    this.#write(chunk, storedBytes);
    this.#write(chunk, bytes * 2 + (ready === null ? 0 : 1));
    if (ready !== null) chunk.set(ready, this.#at);
    this.#ends[last] = this.#at + (ready?.length ?? 0);
    const fieldBytes = rowFieldBytes(bytes);
    this.length++;
    this.bytes += fieldBytes;
    this.largestBytes = Math.max(this.largestBytes, fieldBytes);
    return last * CHUNK_BYTES + start;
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
    this.length -= rows.length;
    const usedUp = Math.floor(this.#following / CHUNK_BYTES);
    for (let number = Math.floor(this.#first / CHUNK_BYTES); number < usedUp; number++) {
      this.memoryBytes -= this.#chunks[number]!.length;
      this.#chunks[number] = NO_CHUNK;
    }
    this.#first = this.#following;
    return rows;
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

  #write(chunk: Buffer, value: number): void {
    let rest = value;
    for (; rest > 127; rest = Math.floor(rest / 128)) chunk[this.#at++] = (rest & 127) | 128;
    chunk[this.#at++] = rest;
  }

  #read(chunk: Buffer): number {
    let value = 0;
    for (let unit = 1; ; unit *= 128) {
      const byte = chunk[this.#at++]!;
      value += (byte & 127) * unit;
      if (byte < 128) return value;
    }
  }
}
