import { describe, expect, it } from 'vitest';
import type { Compare } from '../../../src/base/wire/index.js';
import { CompareResult, CompareTarget } from '../../../src/base/wire/index.js';
import { evaluate, evaluateSlices, holdsForRow } from '../../../src/store/mvcc/compare.js';
import type { Keyspace } from '../../../src/store/mvcc/keyspace.js';
import { Bucket } from '../../../src/store/storage/backend/index.js';
import { keyOf, spaceOf } from './support/indexes.js';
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

/** @param keys number of keys that one turn may look at */
function inSlices(space: Keyspace, compares: Compare[], keys = 1000): boolean {
  const turn = { keys };
  const slices = evaluateSlices(space, compares, turn);
  for (; ; turn.keys = keys) {
    const { done, value } = slices.next();
    if (done) return value;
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
      (one) => inSlices(space, [one]),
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
      expect(relations({ ...init, key, rangeEnd: 'z' }, (one) => inSlices(space, [one]))).toBe(expected);
    }
  });

  it('takes an unknown target as equal, and an unknown relation as true, as etcd does', () => {
    const space = content();
    for (const key of ['a', 'c']) expect(relations({ key, target: 9 }, (one) => evaluate(space, [one]))).toBe('=');
    expect(evaluate(space, [compare({ key: 'a', result: 9 })])).toBe(true);
  });

  it('of versions and revisions reads no row', () => {
    const compares = [VERSION, CREATE, MOD].map((target) => compare({ key: keyOf(0), target, result: GREATER }));
    expect(evaluate(spaceOf(1), compares)).toBe(true);
    expect(inSlices(spaceOf(1), compares)).toBe(true);
  });
});

it('the end of a range is not taken for a missing key if a turn ends there', () => {
  const exist = compare({ key: 'k', rangeEnd: 'l', result: GREATER });
  expect(inSlices(spaceOf(3), [exist], 3)).toBe(true);
});
