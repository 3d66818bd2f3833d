/** CRC-32C's polynomial, bit-reversed. A flip of the last bit of the input changes the checksum by this value. */
const POLYNOMIAL = 0x82f63b78;

/**
 * Finds the one flipped bit that explains a wrong CRC-32C. Other damage is mistaken for one bit with a probability of
 * `bytes.length` in 2^29, so data that are mended in this way need a second check.
 * @param difference the checksum that was computed, xor the one that was stored
 * @returns the bytes as they were written; null if no single bit explains the difference
 */
export function withoutFlippedBit(bytes: Buffer, difference: number): Buffer | null {
  // The bit is in the stored checksum.
  if ((difference & (difference - 1)) === 0) return bytes;
  let change = POLYNOMIAL | 0;
  for (let bit = 8 * bytes.length - 1; bit >= 0; bit--) {
    if (change === (difference | 0)) {
      const mended = Buffer.from(bytes);
      mended[bit >>> 3]! ^= 1 << (bit & 7);
      return mended;
    }
    change = change & 1 ? (change >>> 1) ^ POLYNOMIAL : change >>> 1;
  }
  return null;
}
