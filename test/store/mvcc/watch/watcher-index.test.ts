import { describe, expect, it } from 'vitest';
import { IntervalTree } from '../../../../src/store/mvcc/watch/interval-tree.js';
import { WatcherIndex } from '../../../../src/store/mvcc/watch/watcher-index.js';
import { keyAt, numbers } from '../read/support/observed-store.js';
import { loneWatcher } from './support/watched-store.js';

function stabbed<T>(tree: IntervalTree<T>, point: string): T[] {
  const found: T[] = [];
  tree.stab(point, found);
  return found;
}

describe('an interval tree', () => {
  /** Each name is the begin and the end of an interval. A name of one letter has no end. */
  const NAMES = ['ab', 'ac', 'ah', 'bc', 'bd', 'c', 'cd', 'ce', 'de', 'dg', 'ef', 'f', 'fg', 'fh', 'gh', 'h', 'hi'];
  const POINTS = [...'Aabcdefghi'];

  it.each([1, 3, 5, 7, 11, 16])('agrees with a list after each change, in the order of steps of %i', (step) => {
    const tree = new IntervalTree<string>();
    const present = new Set<string>();
    const [found, wanted]: [string[], string[]] = [[], []];
    for (const n of numbers(0, 2 * NAMES.length)) {
      const isAdded = n < NAMES.length;
      const name = NAMES[(n * (isAdded ? step : step * 5)) % NAMES.length]!;
      tree[isAdded ? 'add' : 'delete'](name[0]!, name.slice(1), name);
      present[isAdded ? 'add' : 'delete'](name);
      for (const point of POINTS) {
        const holding = NAMES.filter((it) => present.has(it) && it[0]! <= point && point < (it[1] ?? 'z'));
        wanted.push(`${point} ${holding} ${holding.length > 0} ${present.size}`);
        found.push(`${point} ${stabbed(tree, point)} ${tree.covers(point)} ${tree.size}`);
      }
    }
    expect(found).toEqual(wanted);
  });

  it('keeps each value of an interval once, and ignores the deletion of what it does not have', () => {
    const tree = new IntervalTree<number>();
    for (const value of [1, 2, 2, 3]) tree.add('a', 'c', value);
    tree.delete('a', 'c', 1);
    tree.delete('a', 'c', 4);
    tree.delete('a', 'd', 2);
    expect([stabbed(tree, 'b'), tree.size]).toEqual([[2, 3], 2]);
  });

  it.each([
    ['ascending', (n: number) => n],
    ['descending', (n: number) => 511 - n],
  ])('compares a point with few of 512 intervals that came in %s order, also after deletions', (_, nth) => {
    const tree = new IntervalTree<number>();
    const mostComparisons = (): number => {
      const counts = numbers(0, 16).map((n) => {
        let count = 0;
        // Each comparison converts this point to a string.
        const point = {
          toString: () => {
            count++;
            return keyAt(n * 34);
          },
        } as string;
        stabbed(tree, point);
        tree.covers(point);
        return count;
      });
      return Math.max(...counts);
    };
    tree.add('a', '', -1);
    for (const n of numbers(0, 512).map(nth)) tree.add(keyAt(n), `${keyAt(n)}x`, n);
    tree.delete('a', '', -1);
    expect(mostComparisons()).toBeLessThan(120);
    for (const n of numbers(0, 512)) if (n % 4 !== 0) tree.delete(keyAt(n), `${keyAt(n)}x`, n);
    expect(mostComparisons()).toBeLessThan(100);
    for (const n of numbers(0, 512)) tree.delete(keyAt(n), `${keyAt(n)}x`, n);
    expect(mostComparisons()).toBe(0);
  });
});

describe('the index of watchers', () => {
  it('finds the watchers of keys and of ranges until they are deleted', () => {
    const index = new WatcherIndex();
    const ends = [
      ['a', ''],
      ['a', ''],
      ['c', ''],
      ['c', 'e'],
    ];
    const watchers = ends.map(([key, rangeEnd], watchId) => loneWatcher({ key: key!, rangeEnd: rangeEnd!, watchId }));
    const matches = (): string[] =>
      [...'abcd'].map((key) => {
        const found: typeof watchers = [];
        index.match(key, found);
        expect(index.has(key)).toBe(found.length > 0);
        return found.map(({ id }) => id).join();
      });
    for (const watcher of watchers) index.add(watcher);
    expect([matches(), index.size]).toEqual([['0,1', '', '2,3', '3'], 4]);
    for (const id of [0, 3]) index.delete(watchers[id]!);
    expect([matches(), index.size]).toEqual([['1', '', '2', ''], 2]);
    index.delete(watchers[1]!);
    expect([matches(), index.size]).toEqual([['', '', '2', ''], 1]);
  });
});

describe('a watcher', () => {
  it.each([
    ['', 'b'],
    ['d', 'bc'],
    ['\0', 'bcde'],
  ])('from b to %j covers the keys %s', (rangeEnd, covered) => {
    const watcher = loneWatcher({ key: 'b', rangeEnd });
    expect([...'abcde'].filter((key) => watcher.covers(key)).join('')).toBe(covered);
  });

  it('counts the revisions and the bytes of the response that it builds', () => {
    const watcher = loneWatcher();
    for (const main of [5, 5, 6, 8, 8]) watcher.push(main, Buffer.alloc(10));
    expect([watcher.batchRevs, watcher.batchBytes]).toEqual([3, 50]);
    watcher.clearBatch();
    watcher.push(8, Buffer.alloc(10));
    expect([watcher.batchRevs, watcher.batchBytes, watcher.batch.length]).toEqual([1, 10, 1]);
  });
});
