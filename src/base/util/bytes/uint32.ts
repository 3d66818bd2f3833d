/*
 * Big-endian unsigned 32-bit numbers for hot paths. Byte by byte, because V8 11 (Node 20) looks up the methods of a Buffer
 * at each call.
 */

/** @returns the offset after the number */
export function putUint32(out: Buffer, at: number, value: number): number {
  out[at] = value >>> 24;
  out[at + 1] = value >>> 16;
  out[at + 2] = value >>> 8;
  out[at + 3] = value;
  return at + 4;
}

export function uint32(buf: Buffer, at: number): number {
  return ((buf[at]! << 24) | (buf[at + 1]! << 16) | (buf[at + 2]! << 8) | buf[at + 3]!) >>> 0;
}
