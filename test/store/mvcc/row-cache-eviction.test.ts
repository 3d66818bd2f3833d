import { describe, expect, it } from 'vitest';
import { RowCache } from '../../../src/store/mvcc/row-cache.js';
import { numbers } from './support/indexes.js';

/** A row that costs so many bytes, with the 128 bytes of its Buffer. */
const costing = (bytes: number, fill = 0): Buffer => Buffer.alloc(bytes - 128, fill);
const cached = (cache: RowCache, mains: number[]): number[] => mains.filter((main) => cache.get(main, 0) !== null);

function filled(bytesMax: number, mains: number[]): RowCache {
  const cache = new RowCache(bytesMax);
  for (const main of mains) cache.set(main, 0, costing(200));
  return cache;
}

describe('the bytes of the row cache', () => {
  it('are used up completely before a row is evicted', () => {
    const cache = filled(600, [2, 3, 4]);
    expect([cache.bytes, cached(cache, [2, 3, 4])]).toEqual([600, [2, 3, 4]]);
    cache.set(5, 0, costing(601));
    expect(cache.bytes).toBe(600);
    cache.set(5, 0, costing(600));
    expect([cache.bytes, cached(cache, [2, 3, 4, 5])]).toEqual([600, [5]]);
  });

  it('count a row once, until it is deleted', () => {
    // Revision 0 lies in the very first slot.
    const cache = filled(1000, [0, 0, 2, 2]);
    expect([cache.bytes, cached(cache, [0, 2])]).toEqual([400, [0, 2]]);
    expect([0, 0, 2, 3].map((main) => cache.delete(main, 0))).toEqual([true, false, true, false]);
    expect(cache.bytes).toBe(0);
  });

  it('shrink at once to a lower limit, at the cost of the rows that were not read', () => {
    const cache = filled(2000, numbers(2, 12));
    cached(cache, [3, 6, 9]);
    cache.resize(600);
    expect([cache.bytesMax, cache.bytes, cached(cache, numbers(2, 12))]).toEqual([600, 600, [3, 6, 9]]);
  });

  it('are all usable, since the table grows with the rows', () => {
    const mains = numbers(2, 602);
    const cache = filled(1 << 20, mains.slice(0, 100));
    cached(cache, [7]);
    for (const main of mains.slice(100)) cache.set(main, 0, costing(200));
    expect(cache.bytes).toBeGreaterThan(570 * 200);
    cache.resize(200);
    expect(cached(cache, mains)).toEqual([7]);
  });
});

describe('rows that compete for the same four slots of the cache', () => {
  /** Revisions that differ by 2^32 have the same slots. */
  const rivals = (...ns: number[]): number[] => ns.map((n) => 5 + n * 2 ** 32);

  it.each([
    [[], 0],
    [[0, 1], 2],
    [[0, 1, 2], 3],
    [[0, 1, 2, 3], 0],
  ])('lose the first that was not read, else the first: after reads of %j that is number %i', (read, evicted) => {
    const cache = filled(1 << 20, rivals(0, 1, 2, 3));
    cached(cache, rivals(...read));
    cache.set(rivals(4)[0]!, 0, costing(200));
    expect(cached(cache, rivals(0, 1, 2, 3, 4))).toEqual(rivals(0, 1, 2, 3, 4).toSpliced(evicted, 1));
    expect(cache.bytes).toBe(800);
  });

  it('never take a slot of their neighbours, where they would not be found', () => {
    const cache = new RowCache(1 << 20);
    const missed = numbers(0, 6)
      .flatMap((n) => numbers(0, 100).map((main) => main + n * 2 ** 32))
      .filter((main) => {
        cache.set(main, 0, costing(200));
        return cache.get(main, 0) === null;
      });
    expect(missed).toEqual([]);
  });

  it('are spared only once for a read', () => {
    const cache = filled(1 << 20, rivals(0, 1, 2, 3));
    cached(cache, rivals(0));
    for (const main of rivals(4, 5)) cache.set(main, 0, costing(200));
    expect(cached(cache, rivals(0, 1, 2, 3, 4, 5))).toEqual(rivals(2, 3, 4, 5));
  });
});

describe('the slabs of the row cache', () => {
  /** Fills slabs of 32 KiB with eight rows each, and deletes all but the first `kept` rows of each. */
  function thinned(slabs: number, kept: number): { cache: RowCache; mains: number[] } {
    const cache = new RowCache(64 << 20);
    const mains: number[] = [];
    const all = numbers(0, 8 * slabs);
    for (const main of all) cache.set(main, 0, costing(4096 + 128, main));
    for (const main of all) {
      if (main % 8 >= kept) cache.delete(main, 0);
      else if (cache.get(main, 0) !== null) mains.push(main);
    }
    return { cache, mains };
  }

  /** Adds and deletes small rows. @returns the rows that have moved to another slab meanwhile */
  function movedBy(rows: number, cache: RowCache, mains: number[]): number[] {
    const before = mains.map((main) => cache.get(main, 0)!.buffer);
    for (let i = 0; i < rows; i++) {
      cache.set(9000, 0, costing(129));
      cache.delete(9000, 0);
    }
    return mains.filter((main, i) => cache.get(main, 0)!.buffer !== before[i]);
  }

  it.each([
    ['hold less than 1 MiB beyond twice their rows', 40, 1],
    ['are half full', 48, 4],
  ])('stay as they are while they %s', (_, slabs, kept) => {
    const { cache, mains } = thinned(slabs, kept);
    expect(movedBy(100, cache, mains)).toEqual([]);
  });

  it('are repacked a few rows at a time, until they hold no more than that', () => {
    const { cache, mains } = thinned(60, 1);
    expect(movedBy(1, cache, mains).length).toBeLessThanOrEqual(16);
    movedBy(100, cache, mains);
    const rows = mains.map((main) => cache.get(main, 0)!);
    const slabBytes = new Set(rows.map((row) => row.buffer)).size * (32 << 10);
    const limit = 2 * cache.bytes + (1 << 20);
    expect(slabBytes).toBeLessThanOrEqual(limit);
    expect(slabBytes).toBeGreaterThan(limit - 4 * (32 << 10));
    expect(rows.map((row) => row[4095])).toEqual(mains.map((main) => main % 256));
  });

  it('keep the rows of a slab that is at least half full while others are repacked', () => {
    const { cache, mains } = thinned(100, 4);
    const halfFull = mains.filter((main) => main < 160);
    const sparse = mains.filter((main) => main >= 160 && main % 8 === 0);
    for (const main of mains) if (main >= 160 && main % 8 !== 0) cache.delete(main, 0);
    const moved = movedBy(100, cache, [...halfFull, ...sparse]);
    expect(moved.length).toBeGreaterThan(20);
    expect(moved.filter((main) => main < 160)).toEqual([]);
  });
});
