import { expect, test } from 'vitest';
import { sortInSlices } from '../../../src/store/mvcc/slice-sort.js';
import { numbers } from './support/indexes.js';

/** Sorts by the last digit, in runs of two items. @returns the result, and the number of pauses */
function sorted(items: readonly number[]): [number[], number] {
  const sort = sortInSlices([...items], (a, b) => (a % 10) - (b % 10), 2);
  for (let pauses = 0; ; pauses++) {
    const { done, value } = sort.next();
    if (done) return [value, pauses];
  }
}

test('a sort in slices merges any number of runs, and keeps the order of equal items', () => {
  const lists = numbers(0, 26).map((length) => numbers(0, length).map((n) => 10 * n + ((n * n * 7 + length) % 6)));
  expect(lists.map((items) => sorted(items)[0])).toEqual(
    lists.map((items) => items.toSorted((a, b) => (a % 10) - (b % 10))),
  );
});

test.each([
  [2, 0],
  // Each of the two merges pauses before it begins.
  [8, 2],
  // The fifth run has to wait, and so has the ninth item in each of the three merges.
  [9, 1 + 3 * 2],
  [16, 1 + 3 * 2],
])('a sort of %i items in runs of two pauses %i times, after every four runs', (length, pauses) => {
  expect(sorted(numbers(0, length))[1]).toBe(pauses);
});
