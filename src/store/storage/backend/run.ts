import type { KvBatch } from '../../../base/util/interfaces/env.js';
import { CRC_BYTES } from './row.js';

/** Bytes of a page. A larger row gets a page of its own. */
const PAGE_BYTES = 1 << 16;
const ROWS_MIN = 64;
/** Words per row: page and offset, length of the stored key, length of the value. */
const WORDS = 3;
/** Length that marks a deletion. */
const DELETED = 0xffff_ffff;

/**
 * Rows of one bucket in ascending order, in their stored form:
 *
 *   page | bucket, key | value | CRC || bucket, key | value | CRC || ...
 *
 * A row is copied into a page once, and flushed from that page. The garbage collector sees pages, not rows. An object per row would live
 * for about a tenth of a second, which is the most expensive lifetime to collect.
 */
export class Run {
  count = 0;
  readonly #pages: Buffer[] = [];
  /** Used bytes of the last page. */
  #used = PAGE_BYTES;
  #rows = new Uint32Array(ROWS_MIN * WORDS);

  /**
   * Compares the key at a position with `key`.
   * @param key without its bucket
   * @returns < 0, 0 or > 0
   */
  compare(position: number, key: Buffer): number {
    const at = this.#rows[position * WORDS] as number;
    const page = this.#pages[at >>> 16] as Buffer;
    const start = (at & 0xffff) + 1;
    const ownLength = (this.#rows[position * WORDS + 1] as number) - 1;
    const length = Math.min(ownLength, key.length);
    for (let i = 0; i < length; i++) {
      const difference = (page[start + i] as number) - (key[i] as number);
      if (difference !== 0) return difference;
    }
    return ownLength - key.length;
  }

  /** Returns the position of the first key >= `key`. */
  lowerBound(key: Buffer): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.compare(middle, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /**
   * Appends a row.
   * @param value null for a deletion
   * @param crc see Layer.set
   */
  push(bucket: number, key: Buffer, value: Buffer | null, crc: number): void {
    if (this.count * WORDS === this.#rows.length) {
      const rows = new Uint32Array(2 * this.#rows.length);
      rows.set(this.#rows);
      this.#rows = rows;
    }
    this.replace(this.count++, bucket, key, value, crc);
  }

  /** Writes a row at a position. The old row's bytes are freed with the run. */
  replace(position: number, bucket: number, key: Buffer, value: Buffer | null, crc: number): void {
    const keyLength = 1 + key.length;
    const valueLength = value === null ? 0 : value.length;
    const bytes = keyLength + valueLength + CRC_BYTES;
    if (this.#used + bytes > PAGE_BYTES) {
      this.#pages.push(Buffer.allocUnsafeSlow(Math.max(PAGE_BYTES, bytes)));
      this.#used = 0;
    }
    const page = this.#pages[this.#pages.length - 1] as Buffer;
    const start = this.#used;
    let at = start;
    page[at++] = bucket;
    for (let i = 0; i < key.length; i++) page[at++] = key[i] as number;
    if (value !== null) {
      page.set(value, at);
      at += valueLength;
    }
    page[at++] = crc >>> 24;
    page[at++] = crc >>> 16;
    page[at++] = crc >>> 8;
    page[at++] = crc;
    this.#used = at;
    const row = position * WORDS;
    this.#rows[row] = (this.#pages.length - 1) * PAGE_BYTES + start;
    this.#rows[row + 1] = keyLength;
    this.#rows[row + 2] = value === null ? DELETED : valueLength;
  }

  /** Returns the key's bytes as a latin1 string, without its bucket. */
  id(position: number): string {
    const at = this.#rows[position * WORDS] as number;
    const start = at & 0xffff;
    return (this.#pages[at >>> 16] as Buffer).toString(
      'latin1',
      start + 1,
      start + (this.#rows[position * WORDS + 1] as number),
    );
  }

  /** Returns a view of the value, which must not be changed; null for a deletion. */
  value(position: number): Buffer | null {
    const length = this.#rows[position * WORDS + 2] as number;
    return length === DELETED ? null : this.#view(position, length);
  }

  /** Adds a row to a store's batch. @returns the row's size in bytes */
  addTo(position: number, batch: KvBatch): number {
    const row = position * WORDS;
    const at = this.#rows[row] as number;
    const start = at & 0xffff;
    const key = (this.#pages[at >>> 16] as Buffer).subarray(start, start + (this.#rows[row + 1] as number));
    const length = this.#rows[row + 2] as number;
    if (length === DELETED) {
      batch.del(key, this.#view(position, CRC_BYTES).readUInt32BE());
      return key.length;
    }
    batch.put(key, this.#view(position, length + CRC_BYTES), true);
    return key.length + length;
  }

  #view(position: number, length: number): Buffer {
    const at = this.#rows[position * WORDS] as number;
    const start = (at & 0xffff) + (this.#rows[position * WORDS + 1] as number);
    return (this.#pages[at >>> 16] as Buffer).subarray(start, start + length);
  }
}
