import { describe, expect, it } from 'vitest';
import { KeyIndex } from '../../../../src/store/mvcc/keys/key-index.js';
import { keyOf, spaceOf } from '../support/indexes.js';

describe('the index', () => {
  it.each([
    [4, 9],
    [5, 2],
    [5, 3],
  ])('refuses revision %i.%i of a key after 5.3, and keeps its state', (main, sub) => {
    const index = new KeyIndex();
    index.put('a', 5, 3, 1, 5, 10);
    expect(() => index.put('a', main, sub, 2, 5, 10)).toThrow('a revision goes back');
    expect(index.get('a')?.version).toBe(1);
  });

  it('has no state of a key before its first put, or while it is deleted', () => {
    const index = new KeyIndex();
    for (const main of [3, 5, 7, 9]) index.put('a', main, 0, main === 3 || main === 7 ? 1 : 0, main, 10);
    const entry = index.get('a')!;
    expect([2, 4, 6, 8, 9].map((revision) => entry.at(revision)?.main ?? null)).toEqual([null, 3, null, 7, null]);
  });

  it.each(['a', `${keyOf(3)}+`, 'z'])('does not find the missing key %s in a full leaf', (key) => {
    const { index } = spaceOf(256);
    expect([index.has(key), index.rowBytes(key), index.get(key)]).toEqual([false, 0, undefined]);
  });
});
