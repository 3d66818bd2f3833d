import fc from 'fast-check';
import { expect, test } from 'vitest';
import { sortInSlices } from '../../../src/store/mvcc/slice-sort.js';
import { check } from '../../support/vitest/fc.js';

interface Item {
  readonly by: number;
  readonly at: number;
}

function sliceSorted(items: readonly Item[], compare: (a: Item, b: Item) => number, onYield = () => {}): Item[] {
  const sort = sortInSlices([...items], compare);
  for (;;) {
    const { done, value } = sort.next();
    onYield();
    if (done) return value;
  }
}

test('a sort in slices is stable and sorts like an array', () => {
  const lengths = fc.oneof(fc.nat(40), fc.constantFrom(1023, 1024, 1025, 2048, 2049, 3072, 5000, 8192, 8193, 20_000));
  check(
    fc.property(
      lengths,
      fc.integer({ min: 1, max: 5000 }),
      fc.integer({ min: 1, max: 1 << 30 }),
      (length, kinds, mix) => {
        const items = Array.from({ length }, (_, at) => ({ by: Math.imul(at + 1, mix | 1) % kinds, at }));
        for (const compare of [(a: Item, b: Item) => a.by - b.by, (a: Item, b: Item) => b.by - a.by]) {
          expect(sliceSorted(items, compare)).toEqual([...items].sort(compare));
        }
      },
    ),
    { runs: 40 },
  );
});

test('a sort in slices moves a bounded number of items per step', () => {
  let compared = 0;
  let most = 0;
  const items = Array.from({ length: 100_000 }, (_, at) => ({ by: (at * 7919) % 100_003, at }));
  const compare = (a: Item, b: Item): number => {
    compared++;
    return a.by - b.by;
  };
  const sorted = sliceSorted(items, compare, () => {
    most = Math.max(most, compared);
    compared = 0;
  });
  expect(most).toBeLessThan(4096 * 12);
  expect(sorted.every((item, i) => i === 0 || (sorted[i - 1] as Item).by <= item.by)).toBe(true);
});
