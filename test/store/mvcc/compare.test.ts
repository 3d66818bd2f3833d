import { describe, expect, it } from 'vitest';
import type { Compare } from '../../../src/base/wire/index.js';
import { CompareResult, CompareTarget } from '../../../src/base/wire/index.js';
import { evaluate, evaluateSlices, holdsForRow, isQuick } from '../../../src/store/mvcc/compare.js';
import type { Keyspace } from '../../../src/store/mvcc/keyspace.js';
import { Bucket } from '../../../src/store/storage/backend/index.js';
import { keyOf, numbers, spaceOf } from './support/indexes.js';
import { compare } from './support/requests.js';
import { keyOfRow, rowOf } from './support/stories.js';

const { VERSION, CREATE, MOD, VALUE, LEASE } = CompareTarget;
const { EQUAL, GREATER, LESS, NOT_EQUAL } = CompareResult;
const STATE = { key: 'a', version: 3, createRevision: 5, modRevision: 9, value: Buffer.from('m'), lease: 7n };

/** The key `a` in that state, and the deleted key `d`. */
function content(): Keyspace {
  const space = spaceOf();
  space.backend.put(Bucket.key, keyOfRow('9.0'), rowOf(STATE));
  space.index.put('a', 9, 0, 3, 5, 0);
  space.index.put('d', 10, 0, 0, 0, 0);
  return space;
}

/** @returns the result, and the number of turns that it took */
function inSlices(space: Keyspace, compares: Compare[], keys = 1000): [boolean, number] {
  const turn = { keys };
  const slices = evaluateSlices(space, compares, turn);
  for (let turns = 1; ; turns++, turn.keys = keys) {
    const { done, value } = slices.next();
    if (done) return [value, turns];
  }
}

/** Names the relations in which a comparison holds. */
function relations(init: Partial<Compare>, holds: (compare: Compare) => boolean): string {
  const signs = { '=': EQUAL, '>': GREATER, '<': LESS, '!=': NOT_EQUAL };
  return Object.entries(signs)
    .flatMap(([sign, result]) => (holds(compare({ ...init, result })) ? [sign] : []))
    .join(' ');
}

describe('a comparison', () => {
  it.each<[string, (by: number) => Partial<Compare>]>([
    ['version', (by) => ({ target: VERSION, version: 3 + by })],
    ['create revision', (by) => ({ target: CREATE, createRevision: 5 + by })],
    ['mod revision', (by) => ({ target: MOD, modRevision: 9 + by })],
    ['value', (by) => ({ target: VALUE, value: Buffer.from('lmn'[1 + by]!) })],
    ['lease', (by) => ({ target: LEASE, lease: BigInt(7 + by) })],
  ])('of the %s gives the same result at once, in slices and from a row', (_, near) => {
    const space = content();
    const ways: ((one: Compare) => boolean)[] = [
      (one) => evaluate(space, [one]),
      (one) => inSlices(space, [one])[0],
      (one) => holdsForRow(one, rowOf(STATE)),
    ];
    for (const holds of ways)
      expect([-1, 0, 1].map((by) => relations({ key: 'a', ...near(by) }, holds))).toEqual(['> !=', '=', '< !=']);
  });

  it.each<[Partial<Compare>, string]>([
    [{ target: VERSION }, '='],
    [{ target: CREATE, createRevision: 1 }, '< !='],
    [{ target: LEASE, lease: -1n }, '> !='],
    [{ target: VALUE }, ''],
  ])('%o of a missing key holds for "%s"', (init, expected) => {
    const space = content();
    for (const key of ['c', 'd']) {
      expect(relations({ ...init, key }, (one) => evaluate(space, [one]))).toBe(expected);
      expect(relations({ ...init, key, rangeEnd: 'z' }, (one) => inSlices(space, [one])[0])).toBe(expected);
    }
  });

  it('takes an unknown target as equal, and an unknown relation as true, as etcd does', () => {
    const space = content();
    for (const key of ['a', 'c']) expect(relations({ key, target: 9 }, (one) => evaluate(space, [one]))).toBe('=');
    expect(evaluate(space, [compare({ key: 'a', result: 9 })])).toBe(true);
  });

  it('of versions and revisions reads no row', () => {
    const compares = [VERSION, CREATE, MOD].map((target) => compare({ key: keyOf(0), target, result: GREATER }));
    expect([evaluate(spaceOf(1), compares), inSlices(spaceOf(1), compares)]).toEqual([true, [true, 1]]);
  });
});

describe('the comparisons of a transaction', () => {
  const below = (modRevision: number) => compare({ key: 'k', rangeEnd: '\0', target: MOD, result: LESS, modRevision });

  it('are quick unless one has a range or more than four need rows', () => {
    const many = (count: number, target: number) => numbers(0, count).map(() => compare({ key: 'a', target }));
    expect(isQuick([...many(9, MOD), ...many(4, VALUE)])).toBe(true);
    expect(isQuick([...many(1, LEASE), ...many(4, VALUE)])).toBe(false);
    expect(isQuick([below(1)])).toBe(false);
  });

  it.each([
    // The budget of a turn, the revision that all keys must be below, the result and the turns.
    [256, 999, true, 2],
    [261, 999, true, 1],
    [256, 258, false, 2],
    [256, 257, false, 1],
    [1, 999, true, 3],
  ])('look at whole leaves of a range, with %i keys a turn, until one is not below %i', (keys, bound, holds, turns) => {
    expect(inSlices(spaceOf(260), [below(bound)], keys)).toEqual([holds, turns]);
  });

  it('do not take the end of a range for a missing key', () => {
    const exist = compare({ key: 'k', rangeEnd: 'l', result: GREATER });
    expect(inSlices(spaceOf(3), [exist], 3)).toEqual([true, 2]);
  });

  it('share the budget of a turn', () => {
    const one = compare({ key: 'a', version: 3 });
    expect(inSlices(content(), [one, one], 1)).toEqual([true, 2]);
    expect(inSlices(content(), [one, one, one], 3)).toEqual([true, 1]);
  });

  it.each([
    [2000, 1],
    [2100, 2],
  ])('count each 2 KiB of a row as another key: a value of %i bytes takes %i turns of three keys', (bytes, turns) => {
    const [space, value] = [content(), Buffer.alloc(bytes)];
    space.backend.put(Bucket.key, keyOfRow('9.0'), rowOf({ ...STATE, value }));
    expect(inSlices(space, [compare({ key: 'a', target: VALUE, value })], 3)).toEqual([true, turns]);
  });
});
