import { Varints } from './level-manifest.js';

/** Length from which a call copies faster than a loop. */
const CALL_BYTES = 32;

/**
 * Uncompresses a block of Snappy's raw format (snappy/format_description.txt).
 * @param memory used for the result if it is large enough
 * @returns null for an invalid block
 */
export function unsnappy(input: Buffer, memory?: Buffer): Buffer | null {
  const head = new Varints(input);
  const length = head.next();
  // A byte of input yields at most 64 bytes.
  if (head.overrun || length > 64 * input.length) return null;
  const out = memory !== undefined && length <= memory.length ? memory.subarray(0, length) : Buffer.allocUnsafe(length);
  let at = head.pos;
  let to = 0;
  while (at < input.length) {
    const tag = input[at++] as number;
    if ((tag & 3) === 0) {
      let n = tag >> 2;
      if (n >= 60) {
        const extra = n - 59;
        if (at + extra > input.length) return null;
        n = input.readUIntLE(at, extra);
        at += extra;
      }
      n++;
      if (at + n > input.length || to + n > length) return null;
      if (n >= CALL_BYTES) input.copy(out, to, at, at + n);
      else for (let i = 0; i < n; i++) out[to + i] = input[at + i]!;
      at += n;
      to += n;
      continue;
    }
    const offsetBytes = 1 << ((tag & 3) - 1);
    if (at + offsetBytes > input.length) return null;
    let low = input[at]!;
    if (offsetBytes > 1) low = offsetBytes === 2 ? low | (input[at + 1]! << 8) : input.readUInt32LE(at);
    at += offsetBytes;
    const short = (tag & 3) === 1;
    const offset = short ? ((tag >> 5) << 8) | low : low;
    const n = short ? ((tag >> 2) & 7) + 4 : (tag >> 2) + 1;
    if (offset === 0 || offset > to || to + n > length) return null;
    // A source that overlaps its target repeats itself, so it is copied byte by byte.
    if (n >= CALL_BYTES && offset >= n) out.copyWithin(to, to - offset, to - offset + n);
    else for (let i = to; i < to + n; i++) out[i] = out[i - offset]!;
    to += n;
  }
  return to === length ? out : null;
}
