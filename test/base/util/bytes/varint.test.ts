import { expect, test } from 'vitest';
import { putVarint, varintBytes } from '../../../../src/base/util/bytes/varint.js';

test.each([1, 2, 3, 4, 5, 6, 7])('a varint of %i bytes holds seven bits in each', (bytes) => {
  const written = (n: number): string => {
    const buf = Buffer.alloc(12);
    return buf.subarray(2, putVarint(buf, 2, n)).toString('hex');
  };
  const limit = 2 ** (7 * bytes);
  expect(written(limit - 1)).toBe(`${'ff'.repeat(bytes - 1)}7f`);
  expect(written(limit)).toBe(`${'80'.repeat(bytes)}01`);
  expect([varintBytes(limit - 1), varintBytes(limit)]).toEqual([bytes, bytes + 1]);
});
