import { expect, test } from 'vitest';
import { diskTimes, exponential } from '../../../../src/base/util/collections/histogram.js';

test('a histogram counts a value equal to a bound in the bucket below it', () => {
  const histogram = exponential(1, 2, 3);
  expect([...histogram.bounds]).toEqual([1, 2, 4]);
  for (const value of [0, 1, 1.5, 2, 4, 4.001, 1e9]) histogram.observe(value);
  expect([...histogram.counts]).toEqual([2, 2, 1, 2]);
  expect(histogram.count).toBe(7);
  expect(histogram.sum).toBeCloseTo(1e9 + 12.501);
});

test("disk histograms have etcd's buckets, 1 ms to 8 s", () => {
  const { bounds } = diskTimes();
  expect(bounds.length).toBe(14);
  expect([bounds[0], bounds[13]]).toEqual([0.001, 8.192]);
});

test('a quantile is the upper bound of its bucket', () => {
  const histogram = exponential(1, 2, 3);
  expect(histogram.quantile(0.5)).toBe(0);
  for (const value of [1, 1, 1.5, 9]) histogram.observe(value);
  expect([0.5, 0.75, 1].map((part) => histogram.quantile(part))).toEqual([1, 2, Number.POSITIVE_INFINITY]);
});
