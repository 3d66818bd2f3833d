import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Page } from '../../../../../src/store/server/backup/write/pages.js';
import { Pages } from '../../../../../src/store/server/backup/write/pages.js';
import { check } from '../../../../support/vitest/fc.js';

test('records that are in use never share a byte, whichever others were released', () => {
  const anyStep = fc.record({ bytes: fc.integer({ min: 1, max: 80_000 }), releases: fc.nat(2) });
  check(
    fc.property(fc.array(anyStep, { maxLength: 60, size: 'max' }), (steps) => {
      const pages = new Pages();
      const records: { page: Page; from: number; to: number }[] = [];
      for (const { bytes, releases } of steps) {
        const page = pages.take(bytes);
        const record = { page, from: page.used - bytes, to: page.used };
        expect(record.to).toBeLessThanOrEqual(page.memory.length);
        expect(records.some((other) => other.page === page && other.from < record.to && record.from < other.to)).toBe(
          false,
        );
        records.push(record);
        for (const released of records.splice(0, releases)) pages.release(released.page);
      }
    }),
  );
});

test('a steady stream of records uses the same few pages again', () => {
  const pages = new Pages();
  const taken = Array.from({ length: 10 }, () => pages.take(10_000));
  for (let i = 0; i < 1000; i++) {
    taken.push(pages.take(10_000));
    pages.release(taken[i]!);
  }
  expect(new Set(taken).size).toBeLessThan(4);
});
