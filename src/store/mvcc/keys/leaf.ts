import { assert } from '../../../base/util/assert.js';

export const LEAF_KEYS_MAX = 256;
const KEY_BYTES = 4096;

/** Bytes in the head of a key. */
const HEAD_BYTES = 6;
/** 8-byte numbers per key, besides its head: main, created, version, and three that hold the 32-bit words at the offsets below. */
const NUMBERS = 6;
const SUB = 6;
const SIZE = 7;
const HISTORY = 8;
const KEY_AT = 9;
const KEY_LENGTH = 10;

/**
 * Consecutive keys in order with their newest revisions, in memory that the garbage collector does not scan:
 *
 *   numbers | head per key | main, created, version, sub, size, history, key at, key length per key |
 *   keys    | bytes of the keys, in no order |
 *
 * A head is a number made of the 6 bytes after the prefix that all keys of the leaf share. Nearly all comparisons of a
 * search are of heads, which lie side by side.
 */
export class Leaf {
  /** Number of keys, at positions 0 to count - 1. */
  count = 0;
  /** Number of keys whose newest revision is not a tombstone. */
  live = 0;
  /** Bytes of the rows of those keys. */
  liveBytes = 0;
  /** Upper bound of the main revisions of the leaf's keys. From this revision on, `live` is the number of existing keys. */
  mainMax = 0;
  /** Some key may have older revisions or be a tombstone, so that a compaction must look at the leaf. */
  garbage = false;
  readonly #f64: Float64Array;
  readonly #u32: Uint32Array;
  #keys: Buffer;
  #keysUsed = 0;
  /** Bytes of `#keysUsed` that belong to removed keys. */
  #keysDead = 0;
  /** Length of the prefix that all keys share. */
  #shared = 0;

  /** @param keyBytes expected bytes of all keys, as far as known */
  constructor(keyBytes = 0) {
    const memory = new ArrayBuffer(8 * LEAF_KEYS_MAX * (1 + NUMBERS));
    this.#f64 = new Float64Array(memory);
    this.#u32 = new Uint32Array(memory);
    this.#keys = Buffer.allocUnsafeSlow(Math.max(KEY_BYTES, keyBytes));
  }

  get last(): string {
    return this.key(this.count - 1);
  }

  get memoryBytes(): number {
    return this.#f64.byteLength + this.#keys.length;
  }

  get keyBytes(): number {
    return this.#keysUsed - this.#keysDead;
  }

  main(position: number): number {
    return this.#f64[LEAF_KEYS_MAX + position * NUMBERS] as number;
  }

  created(position: number): number {
    return this.#f64[LEAF_KEYS_MAX + position * NUMBERS + 1] as number;
  }

  /** 0: the newest revision is a tombstone. */
  version(position: number): number {
    return this.#f64[LEAF_KEYS_MAX + position * NUMBERS + 2] as number;
  }

  sub(position: number): number {
    return this.#word(position, SUB);
  }

  /** Size of the row of the key's newest revision, in bytes. */
  size(position: number): number {
    return this.#word(position, SIZE);
  }

  /** Like `size`, but 0 for a tombstone. */
  liveSize(position: number): number {
    return this.version(position) === 0 ? 0 : this.size(position);
  }

  /** Older revisions, in Histories. */
  history(position: number): number {
    return this.#word(position, HISTORY);
  }

  key(position: number): string {
    const at = this.#word(position, KEY_AT);
    return this.#keys.toString('latin1', at, at + this.#word(position, KEY_LENGTH));
  }

  keyLength(position: number): number {
    return this.#word(position, KEY_LENGTH);
  }

  /** Copies the key's bytes. @returns their number */
  copyKey(position: number, target: Buffer, targetAt: number): number {
    const at = this.#word(position, KEY_AT);
    return this.#keys.copy(target, targetAt, at, at + this.#word(position, KEY_LENGTH));
  }

  /** Sets the key's newest revision. The caller is responsible for saving the previous revision. */
  set(
    position: number,
    main: number,
    sub: number,
    version: number,
    created: number,
    size: number,
    history: number,
  ): void {
    const at = LEAF_KEYS_MAX + position * NUMBERS;
    const f64 = this.#f64;
    const u32 = this.#u32;
    f64[at] = main;
    f64[at + 1] = created;
    f64[at + 2] = version;
    u32[at * 2 + SUB] = sub;
    u32[at * 2 + SIZE] = size;
    u32[at * 2 + HISTORY] = history;
    if (main > this.mainMax) this.mainMax = main;
  }

  setHistory(position: number, history: number): void {
    this.#u32[(LEAF_KEYS_MAX + position * NUMBERS) * 2 + HISTORY] = history;
  }

  /** Position of a key; if it is missing, ~position of the first key above it. */
  search(key: string): number {
    const count = this.count;
    if (count === 0) return ~0;
    const shared = this.#shared;
    const equal = this.#sharedWith(key);
    if (equal < shared) {
      if (equal === key.length) return ~0;
      return key.charCodeAt(equal) < (this.#keys[this.#word(0, KEY_AT) + equal] as number) ? ~0 : ~count;
    }
    const f64 = this.#f64;
    const head = headOf(key, shared);
    let low = 0;
    let high = count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = f64[middle] as number;
      if (other < head || (other === head && this.#compareTail(middle, key) < 0)) low = middle + 1;
      else high = middle;
    }
    return low < count && f64[low] === head && this.#compareTail(low, key) === 0 ? low : ~low;
  }

  /** Position of the first key above `key`. */
  after(key: string): number {
    const position = this.search(key);
    return position < 0 ? ~position : position + 1;
  }

  /** Adds a key after all others. The caller then sets its revision, and calls `appended` after the last one. */
  append(source: Buffer, from: number, length: number): void {
    assert(this.count < LEAF_KEYS_MAX, 'key index: a leaf is full');
    if (this.#keysUsed + length > this.#keys.length) this.#repack(length);
    const word = (LEAF_KEYS_MAX + this.count * NUMBERS) * 2 + KEY_AT;
    this.#u32[word] = this.#keysUsed;
    this.#u32[word + 1] = length;
    this.#keysUsed += source.copy(this.#keys, this.#keysUsed, from, from + length);
    this.count++;
  }

  appended(): void {
    this.#share(this.#sharedByAll());
  }

  /** Makes room for a key at its position. The caller then sets its revision. */
  insert(position: number, key: string): void {
    assert(this.count < LEAF_KEYS_MAX, 'key index: a leaf is full');
    const length = key.length;
    if (this.#keysUsed + length > this.#keys.length) this.#repack(length);
    const shared = this.count === 0 ? length : this.#sharedWith(key);
    const f64 = this.#f64;
    const at = LEAF_KEYS_MAX + position * NUMBERS;
    if (position < this.count) {
      f64.copyWithin(position + 1, position, this.count);
      f64.copyWithin(at + NUMBERS, at, LEAF_KEYS_MAX + this.count * NUMBERS);
    }
    this.count++;
    this.#keys.write(key, this.#keysUsed, length, 'latin1');
    this.#u32[at * 2 + KEY_AT] = this.#keysUsed;
    this.#u32[at * 2 + KEY_LENGTH] = length;
    this.#keysUsed += length;
    if (shared === this.#shared) f64[position] = headOf(key, shared);
    else this.#share(shared);
  }

  remove(position: number): void {
    const f64 = this.#f64;
    const at = LEAF_KEYS_MAX + position * NUMBERS;
    this.#keysDead += this.#word(position, KEY_LENGTH);
    f64.copyWithin(position, position + 1, this.count);
    f64.copyWithin(at, at + NUMBERS, LEAF_KEYS_MAX + this.count * NUMBERS);
    this.count--;
  }

  /** Moves the keys from a position on to a new leaf. */
  split(position: number): Leaf {
    const right = new Leaf(this.keyBytes);
    right.#take(this, position);
    this.count = position;
    this.live -= right.live;
    this.liveBytes -= right.liveBytes;
    this.#repack(0);
    this.#share(this.#sharedByAll());
    return right;
  }

  /** Appends the keys of the next leaf. */
  join(right: Leaf): void {
    this.#take(right, 0);
  }

  /** Appends the keys of a neighbouring leaf, beginning at its position `from`. */
  #take(other: Leaf, from: number): void {
    const f64 = this.#f64;
    const u32 = this.#u32;
    f64.set(
      other.#f64.subarray(LEAF_KEYS_MAX + from * NUMBERS, LEAF_KEYS_MAX + other.count * NUMBERS),
      LEAF_KEYS_MAX + this.count * NUMBERS,
    );
    for (let i = from; i < other.count; i++) {
      const length = other.keyLength(i);
      if (this.#keysUsed + length > this.#keys.length) this.#repack(length);
      u32[(LEAF_KEYS_MAX + this.count * NUMBERS) * 2 + KEY_AT] = this.#keysUsed;
      this.#keysUsed += other.copyKey(i, this.#keys, this.#keysUsed);
      this.count++;
      if (other.version(i) !== 0) this.live++;
      this.liveBytes += other.liveSize(i);
    }
    this.mainMax = Math.max(this.mainMax, other.mainMax);
    this.garbage ||= other.garbage;
    this.#share(this.#sharedByAll());
  }

  /** Drops the bytes of removed keys, and makes room for `more` bytes. */
  #repack(more: number): void {
    let used = more;
    for (let i = 0; i < this.count; i++) used += this.keyLength(i);
    const old = this.#keys;
    const u32 = this.#u32;
    const keys = Buffer.allocUnsafeSlow(Math.max(KEY_BYTES, used + (used >>> 1)));
    let to = 0;
    for (let i = 0; i < this.count; i++) {
      const word = (LEAF_KEYS_MAX + i * NUMBERS) * 2 + KEY_AT;
      const at = u32[word] as number;
      u32[word] = to;
      to += old.copy(keys, to, at, at + (u32[word + 1] as number));
    }
    this.#keys = keys;
    this.#keysUsed = to;
    this.#keysDead = 0;
  }

  /** Returns the length of the prefix that all keys share, which is the common prefix of the first and the last key. */
  #sharedByAll(): number {
    if (this.count === 0) return 0;
    const keys = this.#keys;
    const last = this.count - 1;
    const [a, b] = [this.#word(0, KEY_AT), this.#word(last, KEY_AT)];
    const length = Math.min(this.keyLength(0), this.keyLength(last));
    let equal = 0;
    while (equal < length && keys[a + equal] === keys[b + equal]) equal++;
    return equal;
  }

  /** Length of the shared prefix once `key` is added. */
  #sharedWith(key: string): number {
    const keys = this.#keys;
    const at = this.#word(0, KEY_AT);
    const length = Math.min(this.#shared, key.length);
    let equal = 0;
    while (equal < length && key.charCodeAt(equal) === keys[at + equal]) equal++;
    return equal;
  }

  #share(shared: number): void {
    this.#shared = shared;
    const keys = this.#keys;
    for (let i = 0; i < this.count; i++) {
      const at = this.#word(i, KEY_AT);
      const end = at + this.#word(i, KEY_LENGTH);
      let head = 0;
      for (let k = at + shared; k < at + shared + HEAD_BYTES; k++)
        head = head * 256 + (k < end ? (keys[k] as number) : 0);
      this.#f64[i] = head;
    }
  }

  /** Compares the key at a position with `key`, which has the same head. @returns < 0, 0 or > 0 */
  #compareTail(position: number, key: string): number {
    const keys = this.#keys;
    const at = this.#word(position, KEY_AT);
    const ownLength = this.#word(position, KEY_LENGTH);
    const length = Math.min(ownLength, key.length);
    for (let i = this.#shared + HEAD_BYTES; i < length; i++) {
      const difference = (keys[at + i] as number) - key.charCodeAt(i);
      if (difference !== 0) return difference;
    }
    return ownLength - key.length;
  }

  #word(position: number, word: number): number {
    return this.#u32[(LEAF_KEYS_MAX + position * NUMBERS) * 2 + word] as number;
  }
}

/**
 * Returns the head of a key as a number. Bytes beyond the key's end count as zeros. So if a key ends within its head and two heads are
 * equal, the shorter key is the smaller.
 */
function headOf(key: string, from: number): number {
  const length = key.length;
  let head = 0;
  for (let i = from; i < from + HEAD_BYTES; i++) head = head * 256 + (i < length ? key.charCodeAt(i) : 0);
  return head;
}
