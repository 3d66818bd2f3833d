/** Varints that are written from the front, for numbers from 0 to below 2^53. Messages are written by src/base/wire/writer.ts. */

export function varintBytes(n: number): number {
  if (n < 0x80) return 1;
  if (n < 0x4000) return 2;
  if (n < 0x20_0000) return 3;
  if (n < 0x1000_0000) return 4;
  return 4 + varintBytes(Math.floor(n / 0x1000_0000));
}

/** @returns the offset behind the varint */
export function putVarint(buf: Buffer, offset: number, n: number): number {
  let at = offset;
  let rest = n;
  while (rest > 127) {
    buf[at++] = (rest & 127) | 128;
    // A shift is much faster than a division, but it holds only 32 bits.
    rest = rest < 2 ** 31 ? rest >> 7 : Math.floor(rest / 128);
  }
  buf[at] = rest;
  return at + 1;
}

export function varints(...numbers: number[]): Buffer {
  const bytes = Buffer.alloc(numbers.reduce((sum, n) => sum + varintBytes(n), 0));
  let at = 0;
  for (const n of numbers) at = putVarint(bytes, at, n);
  return bytes;
}
