import { describe, expect, it } from 'vitest';
import { KeyIndex } from '../../../../src/store/mvcc/keys/key-index.js';
import type { Leaf } from '../../../../src/store/mvcc/keys/leaf.js';
import type { PackedLeaf } from '../../../../src/store/mvcc/keys/packed-leaf.js';
import { keyOf, leavesOf, numbers, openLeaves, restarted, spaceOf } from '../support/indexes.js';

const countsOf = (index: KeyIndex): number[] => leavesOf(index).map((leaf) => leaf.count);

/** Removes the first keys of a leaf. @returns whether the leaf stayed after the last removal */
function removeFirst(index: KeyIndex, leafNumber: number, count: number): boolean {
  const leaf = index.open(leavesOf(index)[leafNumber]!);
  for (let i = 1; i < count; i++) index.remove(leaf, 0);
  return index.remove(leaf, 0);
}

describe('the leaves of the index', () => {
  it('are filled completely by keys that come in order', () => {
    const { index } = spaceOf(600);
    expect(countsOf(index)).toEqual([256, 256, 88]);
    expect([index.size, index.countLive()]).toEqual([600, 600]);
    index.check();
  });

  it.each([
    ['a', [129, 128, 256]],
    [`${keyOf(127)}+`, [129, 128, 256]],
    [`${keyOf(128)}+`, [128, 129, 256]],
    [`${keyOf(255)}+`, [128, 129, 256]],
    [`${keyOf(510)}+`, [256, 128, 129]],
  ])('are halved if the key %s falls into a full one', (key, counts) => {
    const { index } = spaceOf(512);
    index.put(key, 900, 0, 1, 900, 10);
    expect(countsOf(index)).toEqual(counts);
    expect(index.get(key)?.main).toBe(900);
    index.check();
  });

  it.each([0, 1, 2])('lose number %i when its last key is removed', (leafNumber) => {
    const { index } = spaceOf(768);
    expect(removeFirst(index, leafNumber, 255)).toBe(true);
    expect(removeFirst(index, leafNumber, 1)).toBe(false);
    expect([countsOf(index), index.size, index.countLive()]).toEqual([[256, 256], 512, 512]);
    index.put(keyOf(256 * leafNumber), 900, 0, 1, 900, 10);
    index.put('', 901, 0, 1, 901, 10);
    index.check();
  });

  it('are merged once two neighbours fit into half a leaf', () => {
    const { index } = spaceOf(600);
    removeFirst(index, 0, 156);
    expect(removeFirst(index, 1, 227)).toBe(true);
    expect(countsOf(index)).toEqual([100, 29, 88]);
    expect(removeFirst(index, 1, 1)).toBe(false);
    expect(countsOf(index)).toEqual([128, 88]);
    index.check();
  });

  it('keep the last one when it becomes empty', () => {
    const { index } = spaceOf(2);
    expect(removeFirst(index, 0, 2)).toBe(true);
    expect([index.firstLeaf, index.leafAfter(''), index.entries('a', 'z')]).toEqual([undefined, undefined, []]);
    index.check();
    index.put('a', 9, 0, 1, 9, 10);
    expect(countsOf(index)).toEqual([1]);
  });

  it('do not count a tombstone as a live key, before or after its removal', () => {
    const { index } = spaceOf(3);
    index.put(keyOf(0), 9, 0, 0, 0, 7);
    expect([index.size, index.countLive()]).toEqual([3, 2]);
    removeFirst(index, 0, 1);
    expect([index.size, index.countLive()]).toEqual([2, 2]);
  });

  it.each([
    ['a new key', 'new', 1, false],
    ['a tombstone without a history', 'new', 0, true],
    ['a second revision', keyOf(0), 2, true],
  ])('tell whether there is something to compact after %s', (_, key, version, garbage) => {
    const space = spaceOf(2);
    space.index.put(key, 9, 0, version, 2, 10);
    const packed = restarted(space).index;
    const leaves = [space.index.firstLeaf!, packed.firstLeaf!, packed.open(packed.firstLeaf!)];
    expect(leaves.map((leaf) => leaf.garbage)).toEqual([garbage, garbage, garbage]);
  });

  it('refuse the removal of a key through a leaf of another index', () => {
    expect(() => spaceOf(1).index.remove(spaceOf(1).index.firstLeaf as Leaf, 0)).toThrow('not in its leaf');
  });

  it('count 800 bytes each beside their own memory and that of the histories', () => {
    const { index } = spaceOf(300);
    const leafBytes = 256 * 56 + 4096 + 800;
    expect(index.countBytes()).toBe(2 * leafBytes);
    index.put(keyOf(0), 900, 0, 2, 2, 10);
    expect(index.countBytes()).toBe(2 * leafBytes + 1024);
  });
});

describe('the leaves of an index that was read from a checkpoint', () => {
  it('know their keys, counts and newest revision without being opened', () => {
    const space = spaceOf(300);
    space.index.put(keyOf(5), 400, 0, 0, 0, 7);
    const { index } = restarted(space);
    expect(leavesOf(index)).toMatchObject([
      { first: keyOf(0), last: keyOf(255), count: 256, live: 255, mainMax: 400, keyBytes: 1280, garbage: true },
      { first: keyOf(256), last: keyOf(299), count: 44, live: 44, mainMax: 301, keyBytes: 220, garbage: false },
    ]);
    expect([index.size, index.countLive(), openLeaves(index)]).toEqual([300, 299, []]);
    index.check();
  });

  it('take only the memory of their entries', () => {
    // An entry has five bytes of key, and one each for the key's length, the flags, the revision and the size.
    expect(restarted(spaceOf(100)).index.countBytes()).toBe(100 * 9 + 800);
  });

  it('are opened one by one, and stay open', () => {
    const { index } = restarted(spaceOf(600));
    expect(index.get(keyOf(300))).toMatchObject({ main: 302, version: 1, created: 302, size: 10 });
    expect(openLeaves(index)).toEqual([1]);
    const last = index.open(leavesOf(index)[2]!);
    expect([last.key(0), openLeaves(index)]).toEqual([keyOf(512), [1, 2]]);
    expect(index.open(last)).toBe(last);
  });

  it.each([
    ['', 0, []],
    [keyOf(0), 0, [0]],
    [keyOf(254), 0, [0]],
    [keyOf(255), 1, []],
    [keyOf(299), -1, []],
  ])('are opened by a walk after "%s" only if that is within one', (key, leafNumber, opened) => {
    const { index } = restarted(spaceOf(300));
    const leaf = index.leafAfter(key);
    expect([leavesOf(index).indexOf(leaf!), openLeaves(index)]).toEqual([leafNumber, opened]);
  });

  it('are opened when a neighbour is merged into them', () => {
    const packed = leavesOf(restarted(spaceOf(3)).index)[0] as PackedLeaf;
    const later = spaceOf();
    for (const n of numbers(10, 13)) later.index.put(keyOf(n), n, 0, 1, n, 10);
    const index = new KeyIndex();
    index.append(packed);
    index.append(restarted(later).index.firstLeaf as PackedLeaf);
    expect(removeFirst(index, 1, 1)).toBe(false);
    expect(index.entries('', '').map(({ key }) => key)).toEqual([0, 1, 2, 11, 12].map(keyOf));
  });

  it('must come in the order of their keys', () => {
    const { index } = restarted(spaceOf(1));
    expect(() => index.append(index.firstLeaf as PackedLeaf)).toThrow('appended out of order');
  });
});

describe('the check of an index', () => {
  const rekey = (leaf: Leaf, position: number, key: string): void => {
    leaf.remove(position);
    leaf.insert(position, key);
    leaf.set(position, 2, 0, 1, 2, 10, 0);
  };

  it.each<[string, string, (first: Leaf, second: Leaf) => unknown]>([
    ['an empty leaf', 'empty leaf', (_, second) => Object.assign(second, { count: 0 })],
    ['a repeated key', 'keys out of order', (first) => rekey(first, 1, keyOf(0))],
    ['a key of the next leaf', 'key out of bounds', (first) => rekey(first, 255, keyOf(256))],
    ['a key of the leaf before', 'key out of bounds', (_, second) => rekey(second, 0, `${keyOf(255)}+`)],
    ['a revision above the newest', 'mainMax too small', (first) => first.mainMax--],
    ['an unmarked history', 'garbage not marked', (first) => first.setHistory(0, 1)],
    ['an unmarked tombstone', 'garbage not marked', (first) => first.set(0, 2, 0, 0, 0, 7, 0)],
    ['a wrong count of live keys', 'live count wrong', (first) => first.live++],
    ['a missing key', 'lost keys', (first) => Object.assign(first, { count: 255, live: 255 })],
  ])('finds %s', (_, message, damage) => {
    const { index } = spaceOf(258);
    damage(...(leavesOf(index) as [Leaf, Leaf]));
    expect(() => index.check()).toThrow(message);
  });
});
