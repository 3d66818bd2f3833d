import { assert } from '../../base/util/assert.js';
import { putUint32, uint32 } from '../../base/util/bytes/uint32.js';

/**
 * A revision is (main, sub): main grows by one with every transaction that changes something, sub counts its changes.
 * As the key of a row, like etcd's:
 *
 *   0        8   9        17
 *   | main   | _ | sub    | t |     both big-endian; `t` only on a tombstone
 */
export const REVISION_BYTES = 17;
const UNDERSCORE = 0x5f;
const TOMBSTONE = 0x74;

/** @returns a new 17- or, for a tombstone, 18-byte key */
export function encodeRevision(main: number, sub: number, { isTombstone = false } = {}): Buffer {
  const buf = Buffer.allocUnsafe(isTombstone ? REVISION_BYTES + 1 : REVISION_BYTES);
  write(buf, main, sub);
  if (isTombstone) buf[REVISION_BYTES] = TOMBSTONE;
  return buf;
}

const scratchTombstone = Buffer.alloc(REVISION_BYTES + 1, TOMBSTONE);
const scratch = scratchTombstone.subarray(0, REVISION_BYTES);

/** Key of a row, to be used at once: the next call overwrites it. */
export function scratchRevision(main: number, sub: number, { isTombstone = false } = {}): Buffer {
  write(scratch, main, sub);
  return isTombstone ? scratchTombstone : scratch;
}

function write(buf: Buffer, main: number, sub: number): void {
  writeUint53(buf, 0, main);
  buf[8] = UNDERSCORE;
  writeUint53(buf, 9, sub);
}

export function mainOf(key: Buffer): number {
  assert(key.length >= REVISION_BYTES && key[8] === UNDERSCORE, 'mvcc: not a revision key');
  return readUint53(key, 0);
}

export function subOf(key: Buffer): number {
  return readUint53(key, 9);
}

export function isTombstone(key: Buffer): boolean {
  return key.length === REVISION_BYTES + 1 && key[REVISION_BYTES] === TOMBSTONE;
}

/** Whether a row is a tombstone that a compaction at `revision` made obsolete. Members delete these at any time. */
export function isVoidDeletion(key: Buffer, revision: number): boolean {
  return isTombstone(key) && mainOf(key) < revision;
}

function writeUint53(buf: Buffer, offset: number, n: number): void {
  assert(n >= 0 && n <= Number.MAX_SAFE_INTEGER, 'mvcc: not a revision');
  putUint32(buf, offset, Math.floor(n / 0x1_0000_0000));
  putUint32(buf, offset + 4, n >>> 0);
}

function readUint53(buf: Buffer, offset: number): number {
  return uint32(buf, offset) * 0x1_0000_0000 + uint32(buf, offset + 4);
}
