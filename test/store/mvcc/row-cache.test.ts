import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RowCache } from '../../../src/store/mvcc/row-cache.js';
import { check } from '../../support/vitest/fc.js';

const ROW = Buffer.alloc(872, 'x'); // 1000 bytes with what a Buffer costs

describe('the row cache', () => {
  it('tells the rows of one revision apart', () => {
    const cache = new RowCache(1 << 20);
    for (let sub = 0; sub < 300; sub++) cache.set(7, sub, Buffer.from(`row ${sub}`));
    const kept = Array.from({ length: 300 }, (_, sub) => cache.get(7, sub)?.toString() ?? null);
    // A row is evicted when all of its slots are taken.
    expect(kept.filter((row) => row !== null).length).toBeGreaterThan(280);
    for (const [sub, row] of kept.entries()) if (row !== null) expect(row).toBe(`row ${sub}`);
    expect(cache.get(8, 0)).toBe(null);
  });

  it.each([1, 2, 32, 100, 128, 60_000])('keeps nearly all rows that fit, if a revision has %i rows', (subs) => {
    const cache = new RowCache(64 << 20);
    const revisions = Array.from({ length: 60_000 }, (_, i) => [2 + Math.floor(i / subs), i % subs] as const);
    for (const [main, sub] of revisions) cache.set(main, sub, ROW);
    expect(revisions.filter(([main, sub]) => cache.get(main, sub) === null).length).toBeLessThan(1200);
  });

  it('keeps a copy of a row', () => {
    const cache = new RowCache(1 << 20);
    const row = Buffer.from('as it was');
    cache.set(5, 0, row);
    row.fill('!');
    expect(cache.get(5, 0)?.toString()).toBe('as it was');
  });

  it('stays within its bytes', () => {
    const cache = new RowCache(50_000);
    for (let main = 2; main < 5000; main++) {
      cache.set(main, 0, ROW);
      expect(cache.bytes).toBeLessThanOrEqual(50_000);
    }
    expect(cache.bytes).toBeGreaterThan(40_000);
  });

  it('keeps a row that was read longer than others', () => {
    const cache = new RowCache(100_000);
    cache.set(2, 0, ROW);
    for (let main = 3; main < 3000; main++) {
      expect(cache.get(2, 0)).not.toBe(null);
      cache.set(main, 0, ROW);
    }
  });

  it('counts its bytes right when rows are removed and added again', () => {
    const cache = new RowCache(1 << 20);
    for (let main = 2; main < 100_000; main++) {
      cache.set(main, 0, ROW);
      cache.set(main, 0, ROW);
      cache.delete(main, 0);
      cache.delete(main, 0);
    }
    expect(cache.bytes).toBe(0);
    cache.set(7, 0, ROW);
    expect(cache.bytes).toBe(1000);
  });

  it('frees the memory of a key that is written all the time, between rows that stay', () => {
    const cache = new RowCache(64 << 20);
    const rowOf = (sub: number) => Buffer.alloc(500, `${sub} `);
    let main = 3;
    for (let sub = 0; sub < 2000; sub++) {
      cache.set(2, sub, rowOf(sub));
      for (let i = 0; i < 40; i++) {
        cache.delete(main, 0);
        cache.set(++main, 0, ROW);
      }
    }
    const rows = Array.from({ length: 2000 }, (_, sub) => cache.get(2, sub));
    expect(rows.filter((row, sub) => row !== null && !row.equals(rowOf(sub)))).toEqual([]);
    expect(rows.filter((row) => row !== null).length).toBeGreaterThan(1500);
    const slabs = new Set(rows.flatMap((row) => row?.buffer ?? []));
    expect([...slabs].reduce((sum, slab) => sum + slab.byteLength, 0)).toBeLessThan(4 * cache.bytes);
  });

  it('does not take a row that is larger than the whole cache', () => {
    const cache = new RowCache(500);
    cache.set(2, 0, ROW);
    expect(cache.get(2, 0)).toBe(null);
    expect(cache.bytes).toBe(0);
  });
});

it('the row cache gives no wrong row and stays within its limit, whatever is added, read, deleted or resized', () => {
  const anyStep = fc.record({
    action: fc.constantFrom('set', 'set', 'set', 'get', 'delete', 'resize'),
    // Revisions that differ by 2^32 compete for the same slots.
    main: fc.tuple(fc.nat(20), fc.nat(5)).map(([low, high]) => low + high * 2 ** 32),
    limit: fc.constantFrom(300, 3000, 1 << 20),
  });
  const rowAt = (main: number): Buffer => Buffer.from(`${main} `.repeat(1 + (main % 7)));
  check(
    fc.property(fc.array(anyStep, { maxLength: 200, size: 'max' }), (steps) => {
      const cache = new RowCache(1 << 20);
      const added = new Set<number>();
      for (const { action, main, limit } of steps) {
        if (action === 'set') {
          cache.set(main, 0, rowAt(main));
          added.add(main);
          expect(cache.get(main, 0)).toEqual(rowAt(main));
        } else if (action === 'delete') {
          cache.delete(main, 0);
          added.delete(main);
        } else if (action === 'resize') cache.resize(limit);
        expect([null, added.has(main) ? rowAt(main) : null]).toContainEqual(cache.get(main, 0));
        expect(cache.bytes).toBeLessThanOrEqual(cache.bytesMax);
      }
      for (const main of added) cache.delete(main, 0);
      expect(cache.bytes).toBe(0);
    }),
  );
});

it('the row cache holds nearly as many rows as its limit allows', () => {
  const cache = new RowCache(1 << 20);
  const mains = Array.from({ length: 2000 }, (_, i) => i + 2);
  for (const main of mains) cache.set(main, 0, Buffer.alloc(100));
  expect(mains.filter((main) => cache.get(main, 0) !== null).length).toBeGreaterThan(1800);
});

it('the row cache gives back the memory between its rows after most of them were deleted', () => {
  const cache = new RowCache(64 << 20);
  const mains = Array.from({ length: 2000 }, (_, i) => i + 2);
  for (const main of mains) cache.set(main, 0, Buffer.alloc(4096));
  for (const main of mains) if (main % 4 !== 0) cache.delete(main, 0);
  // The cache moves a few rows with each new one.
  for (let i = 0; i < 500; i++) {
    cache.set(9000, 0, Buffer.alloc(1));
    cache.delete(9000, 0);
  }
  const buffers = new Set(mains.flatMap((main) => cache.get(main, 0)?.buffer ?? []));
  const heldBytes = [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0);
  expect(heldBytes).toBeLessThan(3 * cache.bytes);
});

it('the row cache keeps a row that is read once a minute, and drops the others within three minutes', () => {
  const cache = new RowCache(64 << 20);
  const mains = Array.from({ length: 5000 }, (_, i) => i + 2);
  for (const main of mains) cache.set(main, 0, ROW);
  const read = mains.filter((main) => main % 100 === 0 && cache.get(main, 0) !== null);
  for (let ms = 0; ms <= 300_000; ms += 100) {
    cache.age(ms);
    if (ms % 60_000 === 0) expect(read.filter((main) => cache.get(main, 0) === null)).toEqual([]);
    if (ms === 180_000) expect(cache.bytes).toBe(read.length * 1000);
  }
  const slabs = new Set(read.map((main) => cache.get(main, 0)?.buffer));
  expect(slabs.size).toBeLessThan(40);
});
