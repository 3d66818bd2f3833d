import { expect, test } from 'vitest';
import { piecesToReadAhead } from '../../../src/store/mvcc/read/read-ahead.js';

const LIMITS = { oneReadBytesMax: 1e9, readMemoryBytes: 64 << 20, readSliceKeys: 1000, readPieceBytes: 512 << 10 };

/** How many of four pieces of 1,000 rows are read ahead, if the n-th key has this revision. */
function readAhead(revision: (n: number) => [main: number, sub: number]): number {
  const piece = (first: number) =>
    Float64Array.from(Array.from({ length: 1000 }, (_, i) => [...revision(first + i), 100]).flat());
  return piecesToReadAhead([0, 1000, 2000, 3000].map(piece), LIMITS).length;
}

test('rows are read ahead if they lie far apart in the store', () => {
  expect(readAhead((n) => [(n * 7919) % 100_000, 0])).toBe(4);
  expect(readAhead((n) => [10 * n, 0])).toBe(4);
});

test('rows that were written in order are not read ahead, even if a few were written again', () => {
  expect(readAhead((n) => [n, 0])).toBe(0);
  expect(readAhead((n) => (n % 500 === 0 ? [1e6 + n, 0] : [Math.floor(n / 100), n % 100]))).toBe(0);
});
