import { usesTrick } from '../runtime/tricks.js';
import type { Blocks } from './crc32c-blocks.js';
import { BLOCK_BYTES, compileBlocks } from './crc32c-blocks.js';

/**
 * CRC-32C (Castagnoli, RFC 3720 appendix B.4): the checksum of etcd's WAL records and of our stored values. Polynomial
 * 0x1edc6f41, here bit-reversed. Initial value and final xor are all ones, so crc32c(b, crc32c(a)) is the checksum of a
 * followed by b, as with Go's crc32.Update.
 *
 * Processes eight bytes a step ("slicing by 8"): TABLE[k * 256 + x] is the contribution of byte x with k bytes after it.
 * Longer inputs take sixteen bytes a step, in WebAssembly.
 */
const POLYNOMIAL = 0x82f63b78;

/** Filled at first use: that loop wakes V8's optimizer, which would cost keelctl a tenth of its start. */
const TABLE = new Int32Array(BLOCK_BYTES * 256);
/** Minimum length for which the call into WebAssembly is faster. */
const BLOCKS_MIN = 128;
/** Compiled at first use; null if that failed or is turned off. */
let blocks: Blocks | null | undefined = usesTrick('wasm-crc') ? undefined : null;

function filledTable(): Int32Array {
  if (TABLE[1] === 0) fill(TABLE);
  return TABLE;
}

function fill(table: Int32Array): void {
  for (let x = 0; x < 256; x++) {
    let crc = x;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    table[x] = crc;
  }
  for (let k = 1; k < BLOCK_BYTES; k++) {
    for (let x = 0; x < 256; x++) {
      const previous = table[(k - 1) * 256 + x]!;
      table[k * 256 + x] = (previous >>> 8) ^ table[previous & 0xff]!;
    }
  }
}

/** @returns the checksum of `buf` as an unsigned 32-bit number, continuing from `seed` */
export function crc32c(buf: Uint8Array, seed = 0): number {
  return update(seed, buf, 0, buf.length);
}

/**
 * Continues a running checksum over buf[start, end).
 * @param crc the result of the previous call, or 0
 * @returns an unsigned 32-bit number
 */
export function update(crc: number, buf: Uint8Array, start: number, end: number): number {
  const t = filledTable();
  let c = ~crc;
  let i = start;
  if (end - start >= BLOCKS_MIN) {
    if (blocks === undefined) blocks = compileBlocks(TABLE);
    if (blocks !== null) {
      i = end - ((end - start) % BLOCK_BYTES);
      c = blocks(c, buf, start, i);
    }
  }
  for (const last = end - 8; i <= last; i += 8) {
    c ^= buf[i]! | (buf[i + 1]! << 8) | (buf[i + 2]! << 16) | (buf[i + 3]! << 24);
    c =
      t[1792 + (c & 0xff)]! ^
      t[1536 + ((c >>> 8) & 0xff)]! ^
      t[1280 + ((c >>> 16) & 0xff)]! ^
      t[1024 + (c >>> 24)]! ^
      t[768 + buf[i + 4]!]! ^
      t[512 + buf[i + 5]!]! ^
      t[256 + buf[i + 6]!]! ^
      t[buf[i + 7]!]!;
  }
  for (; i < end; i++) c = t[(c ^ buf[i]!) & 0xff]! ^ (c >>> 8);
  return ~c >>> 0;
}

/**
 * SHIFTS[k] advances a checksum by 2^k zero bytes. The map is linear, so it is stored as one table for each byte of the
 * checksum.
 */
const SHIFTS: Int32Array[] = [];

function shiftTable(shift: (crc: number) => number): Int32Array {
  const table = new Int32Array(4 * 256);
  for (let k = 0; k < 4; k++) for (let x = 0; x < 256; x++) table[k * 256 + x] = shift(x << (8 * k));
  return table;
}

/** Returns the shift by twice as many bytes as `half`, or by one byte. */
function nextShift(half: Int32Array | undefined): Int32Array {
  if (half !== undefined) return shiftTable((c) => shifted(half, shifted(half, c)));
  const t = filledTable();
  return shiftTable((c) => t[c & 0xff]! ^ (c >>> 8));
}

function shifted(t: Int32Array, c: number): number {
  return t[c & 0xff]! ^ t[256 + ((c >>> 8) & 0xff)]! ^ t[512 + ((c >>> 16) & 0xff)]! ^ t[768 + (c >>> 24)]!;
}

/**
 * Combines the checksums of two adjacent inputs: crc32c(b, crc32c(a)) = combine(crc32c(a), crc32c(b), b.length). The time
 * grows with the logarithm of the length.
 * @param second signed or unsigned
 * @returns an unsigned 32-bit number
 */
export function combine(first: number, second: number, secondBytes: number): number {
  let c = first;
  for (let k = 0, n = secondBytes; n > 0; k++, n >>>= 1) {
    if (k === SHIFTS.length) SHIFTS.push(nextShift(SHIFTS[k - 1]));
    if ((n & 1) === 1) c = shifted(SHIFTS[k]!, c);
  }
  return (c ^ second) >>> 0;
}
