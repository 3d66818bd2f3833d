/** Largest integer that is accepted (RFC 7541 section 5.1). No real length or index is larger. */
const VALUE_MAX = 1 << 28;

/** Position after the last `readInteger`. Shared, so not re-entrant. */
export const cursor = { pos: 0 };

/**
 * Reads an integer with an n-bit prefix (RFC 7541 section 5.1) at cursor.pos.
 * @param prefixMax 2^n - 1
 * @returns -1: truncated or out of bounds
 */
export function readInteger(buf: Buffer, end: number, prefixMax: number): number {
  let pos = cursor.pos;
  if (pos >= end) return -1;
  let value = buf[pos++]! & prefixMax;
  if (value === prefixMax) {
    let shift = 0;
    for (;;) {
      // Extra zeros may fill nine bytes, as in Go's decoder.
      if (pos >= end || shift > 56) return -1;
      const byte = buf[pos++]!;
      value += (byte & 0x7f) * 2 ** shift;
      if (value > VALUE_MAX) return -1;
      if (byte < 0x80) break;
      shift += 7;
    }
  }
  cursor.pos = pos;
  return value;
}

/** @param pattern the bits above the prefix @returns the position after the integer */
export function writeInteger(out: Buffer, at: number, value: number, prefixMax: number, pattern: number): number {
  let pos = at;
  if (value < prefixMax) {
    out[pos++] = pattern | value;
    return pos;
  }
  out[pos++] = pattern | prefixMax;
  let rest = value - prefixMax;
  while (rest >= 0x80) {
    out[pos++] = (rest & 0x7f) | 0x80;
    rest >>>= 7;
  }
  out[pos++] = rest;
  return pos;
}
