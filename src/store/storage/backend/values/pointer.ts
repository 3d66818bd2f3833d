import { crc32c } from '../../../../base/util/bytes/crc32c.js';

/*
 * Value of a row whose stored bytes lie in a value file, all numbers 4 bytes big-endian:
 *
 *   | file | offset | length | inverted CRC-32C over the row's key and these three |
 *
 * An ordinary row ends in the same checksum, not inverted (row.ts), so a row and a pointer cannot be confused. A damaged pointer is read as
 * an ordinary row, and then fails the row's checksum.
 */
export interface Pointer {
  readonly file: number;
  readonly offset: number;
  readonly length: number;
}

const FIELDS_BYTES = 12;

export function encodePointer(key: Buffer, { file, offset, length }: Pointer): Buffer {
  const out = Buffer.allocUnsafe(FIELDS_BYTES + 4);
  out.writeUInt32BE(file, 0);
  out.writeUInt32BE(offset, 4);
  out.writeUInt32BE(length, 8);
  out.writeInt32BE(checkOf(key, out), FIELDS_BYTES);
  return out;
}

/** @returns null if the row is an ordinary row or does not exist */
export function decodePointer(key: Buffer, stored: Buffer | undefined): Pointer | null {
  if (stored?.length !== FIELDS_BYTES + 4 || stored.readInt32BE(FIELDS_BYTES) !== checkOf(key, stored)) return null;
  return { file: stored.readUInt32BE(0), offset: stored.readUInt32BE(4), length: stored.readUInt32BE(8) };
}

function checkOf(key: Buffer, stored: Buffer): number {
  return ~crc32c(stored.subarray(0, FIELDS_BYTES), crc32c(key));
}

export function valuePath(dir: string, file: number): string {
  return `${dir}/${String(file).padStart(6, '0')}.val`;
}
