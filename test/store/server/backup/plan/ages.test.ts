import { describe, expect, test } from 'vitest';
import type { Age } from '../../../../../src/store/server/backup/plan/ages.js';
import { Ages, isAges } from '../../../../../src/store/server/backup/plan/ages.js';
import { span } from '../files.js';
import { Machine } from '../machine.js';

/** Returns ages that are kept for 6400 ms, so that a 64th of that time is 100 ms. */
function noted(byIndex: Record<number, number> = {}) {
  const machine = new Machine();
  const ages = new Ages(machine.env.clock, 6400);
  ages.note(Object.entries(byIndex).map(([index, ageMs]) => [Number(index), ageMs]));
  return { machine, ages, listed: () => Object.fromEntries(ages.list()) };
}

describe('the ages that a peer sends', () => {
  const many = (count: number): Age[] => span(1, count).map((index) => [index, 0]);

  test.each([0, 1, 256])('are accepted as a list of %d pairs', (count) => {
    expect(isAges(many(count))).toBe(true);
  });

  test.each([
    ['are missing', undefined],
    ['are a string', ''],
    ['are too many', many(257)],
    ['have a pair that is too short', [[1, 2], [3]]],
    ['have a pair that is too long', [[1, 2, 3]]],
    ['have a fraction', [[1, 2.5]]],
    ['have a string in place of a pair', ['12']],
  ])('are refused if they %s', (_, value) => {
    expect(isAges(value)).toBe(false);
  });
});

test('a snapshot ages with the monotonic clock, whatever the wall clock does', () => {
  const { machine, ages } = noted({ 5: 1000 });
  machine.wallErrorMs = 1e12;
  machine.pass(500.5);
  expect(ages.list()).toEqual([[5, 1500]]);
});

test('the response for an age is the highest index that has reached it', () => {
  const { ages } = noted({ 0: 3000, 5: 2000, 9: 1000 });
  expect([3001, 3000, 2001, 2000, 1000, 0].map((ms) => ages.appliedBefore(ms))).toEqual([-1, 0, 0, 5, 9, 9]);
});

test('a snapshot is not made old by the age of an earlier one', () => {
  expect(noted({ 5: 9000, 9: 0 }).ages.appliedBefore(6400)).toBe(5);
});

test('of two ages for one index the higher one counts, in either order', () => {
  const { ages } = noted({ 5: 1000 });
  ages.note([[5, 0]]);
  expect(ages.list()).toEqual([[5, 1000]]);
  ages.note([[5, 2000]]);
  expect(ages.list()).toEqual([[5, 2000]]);
});

test('an age is dropped if a later index is at least as old', () => {
  expect(noted({ 5: 1000, 9: 2000 }).listed()).toEqual({ 9: 2000 });
  expect(noted({ 5: 1000, 9: 1000 }).listed()).toEqual({ 9: 1000 });
});

test('only the newest of the ages that have reached the retention time is kept', () => {
  expect(noted({ 1: 9000, 2: 6400, 3: 6399 }).listed()).toEqual({ 2: 6400, 3: 6399 });
});

test('ages less than a 64th of the retention time apart are thinned out, and the newest one stays', () => {
  expect(noted({ 1: 300, 2: 201, 3: 200 }).listed()).toEqual({ 1: 300, 3: 200 });
  expect(noted({ 1: 300, 2: 200, 3: 199 }).listed()).toEqual({ 1: 300, 2: 200, 3: 199 });
});
