/*
 * Contents of a block of a LevelDB table (block_builder.cc):
 *
 *   | entries | offset of each restart, 4 | number of restarts, 4 |                 little-endian
 *   entry  | shared, unshared, value length as varints | unshared bytes of the key | value |
 *   key    | the store's key | 1 for a value, 0 for a deletion | sequence number, 7 |
 *
 * A key shares its first bytes with the one before it, except at a restart.
 */
const TAG_BYTES = 8;
/** Longest key that a cursor reads. */
const KEY_BYTES_MAX = 64;

/** Cursor over the entries of a block. Its methods throw a RangeError if the block is malformed, or a key too long. */
export class BlockCursor {
  readonly contents: Buffer;
  /** Bounds of the current entry's value in `contents`. */
  valueStart = 0;
  valueEnd = 0;
  readonly #restarts: number;
  readonly #end: number;
  readonly #key = Buffer.allocUnsafe(KEY_BYTES_MAX);
  /** Length of the current key without its tag; negative before the first entry. */
  #keyBytes = -1;
  /** Position within the entry that is being read. */
  #at = 0;

  constructor(contents: Buffer) {
    this.contents = contents;
    this.#restarts = contents.readUInt32LE(contents.length - 4);
    this.#end = contents.length - 4 * (1 + this.#restarts);
  }

  get isDeletion(): boolean {
    return this.#key[this.#keyBytes] === 0;
  }

  /** Compares the current key with `key`: < 0, 0 or > 0. */
  compare(key: Buffer): number {
    return this.#keyBytes < 0 ? -1 : compareKeys(this.#key, this.#keyBytes, key);
  }

  /** Moves on to the first entry that is not below `key`. @returns false if there is none */
  advance(key: Buffer): boolean {
    while (this.compare(key) < 0) if (!this.#next()) return false;
    return true;
  }

  /** Like `advance`, from anywhere and by bisection. */
  seek(key: Buffer): boolean {
    let low = 0;
    for (let high = this.#restarts; high - low > 1; ) {
      const middle = (low + high) >>> 1;
      this.#restart(middle);
      if (this.compare(key) < 0) low = middle;
      else high = middle;
    }
    this.#restart(low);
    return this.advance(key);
  }

  #restart(number: number): void {
    this.valueEnd = this.contents.readUInt32LE(this.#end + 4 * number);
    this.#keyBytes = -1;
    this.#next();
  }

  #next(): boolean {
    if (this.valueEnd >= this.#end) return false;
    const { contents } = this;
    this.#at = this.valueEnd;
    const shared = this.#varint();
    const length = shared + this.#varint();
    const valueBytes = this.#varint();
    if (length < TAG_BYTES || length > KEY_BYTES_MAX) throw new RangeError('block: unreadable key');
    const key = this.#key;
    let at = this.#at;
    for (let i = shared; i < length; i++) key[i] = contents[at++]!;
    this.#keyBytes = length - TAG_BYTES;
    this.valueStart = at;
    this.valueEnd = at + valueBytes;
    if (this.valueEnd > this.#end) throw new RangeError('block: a value beyond the end');
    return true;
  }

  /** Reads a length, which is below 2^28. */
  #varint(): number {
    for (let n = 0, shift = 0; shift < 28; shift += 7) {
      const byte = this.contents[this.#at++]!;
      n |= (byte & 0x7f) << shift;
      if (byte < 0x80) return n;
    }
    throw new RangeError('block: unreadable length');
  }
}

/** Compares the first `bytes` of `a` with `b`. For short keys it is several times as fast as Buffer's own `compare`. */
export function compareKeys(a: Buffer, bytes: number, b: Buffer): number {
  const length = Math.min(bytes, b.length);
  for (let i = 0; i < length; i++) if (a[i] !== b[i]) return a[i]! - b[i]!;
  return bytes - b.length;
}
