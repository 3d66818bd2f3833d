import { describe, expect, it } from 'vitest';
import type { HitList } from '../../../../src/store/mvcc/keys/key-index.js';
import { Hits, KeyIndex } from '../../../../src/store/mvcc/keys/key-index.js';
import { keyOf, numbers, openLeaves, restarted, spaceOf } from '../support/indexes.js';

const ALL = Number.POSITIVE_INFINITY;

/** Four leaves, which begin at the keys 0, 256, 512 and 768. */
function fourLeaves(isPacked: boolean, change: (index: KeyIndex) => void = () => {}): KeyIndex {
  const space = spaceOf(800);
  change(space.index);
  return (isPacked ? restarted(space) : space).index;
}

/**
 *        2     3     4      5.0     5.1   5.2     5.3   7
 *   a   put         put                                delete
 *   b         put          delete        put
 *   c                              put          delete
 */
function threeKeys(): KeyIndex {
  const index = new KeyIndex();
  index.put('a', 2, 0, 1, 2, 20);
  index.put('b', 3, 1, 1, 3, 31);
  index.put('a', 4, 0, 2, 2, 40);
  index.put('b', 5, 0, 0, 0, 50);
  index.put('c', 5, 1, 1, 5, 51);
  index.put('b', 5, 2, 1, 5, 52);
  index.put('c', 5, 3, 0, 0, 53);
  index.put('a', 7, 0, 0, 0, 70);
  return index;
}

describe('the states that the index finds', () => {
  it.each([
    [1, ALL, []],
    [2, ALL, ['2.0 of 20']],
    [3, ALL, ['2.0 of 20', '3.1 of 31']],
    [5, 0, ['4.0 of 40', '3.1 of 31']],
    [5, 1, ['4.0 of 40']],
    [5, 2, ['4.0 of 40', '5.1 of 51']],
    [5, 3, ['4.0 of 40', '5.2 of 52', '5.1 of 51']],
    [5, ALL, ['4.0 of 40', '5.2 of 52']],
    [6, 0, ['4.0 of 40', '5.2 of 52']],
    [7, ALL, ['5.2 of 52']],
  ])('at revision %i are those after %s of its changes', (revision, subs, states) => {
    const found: string[] = [];
    const hits: HitList = { length: 0, count: 0, add: (main, sub, size) => found.push(`${main}.${sub} of ${size}`) };
    expect(threeKeys().walk('', '', revision, ALL, ALL, hits, subs)).toBeUndefined();
    expect([found, hits.count]).toEqual([states, states.length]);
  });

  it('of a single key are one or none', () => {
    const index = threeKeys();
    expect(index.range('b', undefined, 4, 0)).toMatchObject({ mains: [3], subs: [1], count: 1 });
    expect(index.range('a', undefined, 4, 0)).toMatchObject({ mains: [4], subs: [0], count: 1 });
    for (const key of ['c', 'ab']) expect(index.range(key, undefined, 4, 0)).toMatchObject({ mains: [], count: 0 });
    expect(['a', 'ab', 'b', 'c'].map((key) => index.count(key, undefined, 4))).toEqual([1, 0, 1, 0]);
  });

  it('now leave out deleted keys', () => {
    const index = threeKeys();
    index.put('0', 8, 0, 1, 8, 80);
    const keys = ['0', 'a', 'ab', 'b'];
    expect(keys.map((key) => index.has(key))).toEqual([true, false, false, true]);
    expect(keys.map((key) => index.rowBytes(key))).toEqual([80, 0, 0, 52]);
    expect(keys.map((key) => index.entries(key, undefined).length)).toEqual([1, 0, 0, 1]);
    expect(index.entries('', '')).toMatchObject([{ key: '0' }, { key: 'b', main: 5, sub: 2, size: 52, created: 5 }]);
  });
});

describe.each([
  ['open', false],
  ['packed', true],
])('a range over %s leaves', (_, isPacked) => {
  it.each([
    [0, 800],
    [10, 511],
    [10, 512],
    [255, 513],
    [300, 301],
  ])('has the keys from %i up to %i', (from, to) => {
    const index = fourLeaves(isPacked, (index) => index.put(keyOf(400), 900, 0, 0, 0, 7));
    const [key, end] = [keyOf(from), keyOf(to)];
    const live = numbers(from, to).filter((n) => n !== 400);
    expect(index.count(key, end, 900)).toBe(live.length);
    expect(index.measure(key, end)).toEqual({ count: live.length, bytes: 5 * live.length });
    expect(index.count(key, end, 899)).toBe(to - from);
    expect(index.count(key, end, 401)).toBe(Math.min(to, 400) - from);
    const mains = live.map((n) => n + 2);
    expect(index.range(key, end, 900, 2)).toMatchObject({ mains: mains.slice(0, 2), count: live.length });
    expect(index.range(key, end, 900, 0).mains.join()).toBe(mains.join());
    expect(
      index
        .entries(key, end)
        .map(({ main }) => main)
        .join(),
    ).toBe(mains.join());
  });

  it('lists whole leaves until it has the number of keys that was asked for', () => {
    const index = fourLeaves(isPacked);
    expect([1, 6, 7].map((max) => index.entries(keyOf(250), '', max).length)).toEqual([6, 6, 262]);
  });

  it.each([
    { what: 'no key for a budget of 0', from: keyOf(10), budget: 0, next: 10, count: 0 },
    { what: 'no key for a budget of 0 between two leaves', from: `${keyOf(255)}+`, budget: 0, next: 256, count: 0 },
    { what: 'the rest of a leaf', from: keyOf(200), budget: 56, next: 256, count: 56 },
    { what: 'another leaf while the budget lasts', from: keyOf(200), budget: 57, next: 512, count: 312 },
    { what: 'a leaf that it only counts as one key', limit: 0, budget: 2, next: 512, count: 512 },
    { what: 'leaves beyond its limit as one key each', limit: 256, budget: 258, next: 768, count: 768 },
    { what: 'a leaf as one key at its newest revision', limit: 0, revision: 513, budget: 3, next: 768, count: 512 },
    { what: 'all keys of a leaf with newer ones', limit: 0, revision: 512, budget: 3, next: 512, count: 511 },
    {
      what: 'all keys of a leaf in mid-transaction',
      limit: 0,
      revision: 513,
      subs: 0,
      budget: 3,
      next: 512,
      count: 511,
    },
  ])('takes in one slice $what', ({ from = '', limit = ALL, revision = 900, subs, budget, next, count }) => {
    const hits = new Hits();
    expect(fourLeaves(isPacked).walk(from, '', revision, limit, budget, hits, subs)).toBe(keyOf(next));
    expect([hits.count, hits.length]).toEqual([count, Math.min(count, limit)]);
  });

  it('ends with the slice that reaches its end', () => {
    expect(fourLeaves(isPacked).walk('', keyOf(255), 900, ALL, 1, new Hits())).toBeUndefined();
  });
});

describe('a packed leaf', () => {
  it.each<[string, (index: KeyIndex) => unknown, unknown, number[]]>([
    ['a count of all keys', (index) => index.count('', '', 801), 800, [0]],
    ['a count up to a key', (index) => index.count(keyOf(1), keyOf(600), 801), 599, [0, 2]],
    ['a first page', (index) => index.range('', '', 801, 256).count, 800, [0]],
    ['a list up to a key', (index) => index.entries(keyOf(300), keyOf(302)).length, 2, [1]],
    ['a measure of all keys', (index) => index.measure('', '').bytes, 4000, [0, 3]],
    ['a search for any key', (index) => index.someAt(257), true, []],
    ['a search for changes', (index) => index.walkChanged('', '', 769, ALL, () => true), undefined, [2, 3]],
  ])('is opened by %s only if its numbers do not suffice', (_, ask, answer, opened) => {
    const index = fourLeaves(true);
    expect([ask(index), openLeaves(index)]).toEqual([answer, opened]);
  });
});

describe('whether any key exists', () => {
  it('is false before the first put and after the last deletion', () => {
    const index = threeKeys();
    index.put('b', 8, 0, 0, 0, 80);
    expect([1, 2, 7, 8, 9].map((revision) => index.someAt(revision))).toEqual([false, true, true, false, false]);
  });

  it('is told by a later leaf if the first one is deleted', () => {
    const { index } = spaceOf(257);
    for (let n = 0; n < 256; n++) index.put(keyOf(n), 300, n, 0, 0, 7);
    expect(index.someAt(300)).toBe(true);
  });
});
