import { expect, test } from 'vitest';
import { Pages } from '../../../../src/store/server/backup/pages.js';
import { span } from './files.js';

const QUARTER = 64 << 10;

/** Takes whole pages, each as four records. @returns one item for each record */
function fill(pages: Pages, count: number) {
  return span(1, 4 * count).map(() => pages.take(QUARTER));
}

test('records of up to 64 KiB share a page of 256 KiB until it is full', () => {
  const pages = new Pages();
  const records = fill(pages, 1);
  expect([new Set(records).size, records[0]!.used, records[0]!.memory.length]).toEqual([1, 4 * QUARTER, 4 * QUARTER]);
  expect(pages.take(1).used).toBe(1);
});

test('a larger record has memory of its own, which is not used again', () => {
  const pages = new Pages();
  fill(pages, 1);
  const large = pages.take(QUARTER + 1);
  expect([large.used, large.memory.length]).toEqual([QUARTER + 1, QUARTER + 1]);
  pages.release(large);
  expect(pages.take(1) === large).toBe(false);
});

test.each([
  [3, false],
  [4, true],
])('whether a page is used again after %d of its four records are released: %s', (released, isUsedAgain) => {
  const pages = new Pages();
  const records = fill(pages, 2);
  for (const page of records.slice(0, released)) pages.release(page);
  const next = pages.take(7);
  expect([next === records[0], next.used]).toEqual([isUsedAgain, 7]);
});

test('the current page starts again when it is empty, and is not handed out a second time', () => {
  const pages = new Pages();
  pages.take(QUARTER + 1);
  const current = pages.take(7);
  pages.release(current);
  expect(fill(pages, 1).every((page) => page === current)).toBe(true);
  expect(pages.take(1) === current).toBe(false);
});

test('at most 32 pages are kept for later', () => {
  const pages = new Pages();
  const old = fill(pages, 34);
  for (const page of old.slice(0, -4)) pages.release(page);
  expect(new Set(fill(pages, 33).filter((page) => old.includes(page))).size).toBe(32);
});

test('no page is kept for later once all records are released', () => {
  const pages = new Pages();
  const old = fill(pages, 2);
  for (const page of old) pages.release(page);
  expect(fill(pages, 2).includes(old[0]!)).toBe(false);
});
