/** Numbered keys and values for large stores. They are the same in every run. */
import { createHash } from 'node:crypto';
import type { RequestOp } from '../../../src/base/wire/index.js';
import { makeRequestOp, OpKind, PutRequest } from '../../../src/base/wire/index.js';

const NOISE = createHash('shake256', { outputLength: 3 << 20 })
  .update('noise')
  .digest();

/** Keys sort by their number, and all are between `k` and `l`. */
export function keyAt(index: number, bytes: number): string {
  return `k${String(index).padStart(bytes - 1, '0')}`;
}

/** Returns up to 2 MiB that do not compress. */
export function valueAt(index: number, bytes: number): Buffer {
  const from = (index * 997) % (1 << 20);
  return NOISE.subarray(from, from + bytes);
}

export function putOp(put: Partial<PutRequest>): RequestOp {
  return makeRequestOp(OpKind.PUT, PutRequest.make(put));
}

/** Calls `work` for the numbers below `count`, so many at once. */
export function repeat(count: number, atOnce: number, work: (i: number) => Promise<unknown>): Promise<unknown> {
  let next = 0;
  const loop = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  return Promise.all(Array.from({ length: Math.min(count, atOnce) }, loop));
}
