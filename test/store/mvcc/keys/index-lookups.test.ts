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

  it.each(['a', `${keyOf(3)}+`, 'z'])('does not find the missing key %s in a full leaf', (key) => {
    const { index } = spaceOf(256);
    expect([index.has(key), index.rowBytes(key), index.get(key)]).toEqual([false, 0, undefined]);
  });
});
