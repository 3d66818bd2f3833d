import { describe, expect, it } from 'vitest';
import {
  encodeRevision,
  isTombstone,
  isVoidDeletion,
  mainOf,
  scratchRevision,
  subOf,
} from '../../../src/store/mvcc/revision.js';

describe('the key of a row', () => {
  it.each([
    [0, 0, false, '00000000000000005f0000000000000000'],
    [258, 3, true, '00000000000001025f000000000000000374'],
    [2 ** 32 + 1, 2 ** 33 + 2, false, '00000001000000015f0000000200000002'],
    [Number.MAX_SAFE_INTEGER, 2 ** 31, false, '001fffffffffffff5f0000000080000000'],
  ])("has etcd's bytes for revision %i.%i, as a tombstone: %s", (main, sub, tombstone, hex) => {
    expect(encodeRevision(main, sub, { isTombstone: tombstone }).toString('hex')).toBe(hex);
    expect(scratchRevision(main, sub, { isTombstone: tombstone }).toString('hex')).toBe(hex);
    const key = Buffer.from(hex, 'hex');
    expect(mainOf(key)).toEqual(main);
    expect(subOf(key)).toEqual(sub);
    expect(isTombstone(key)).toEqual(tombstone);
  });

  it.each([-1, 2 ** 53, Number.NaN])('cannot be made of the number %d', (main) => {
    expect(() => encodeRevision(main, 0)).toThrow('not a revision');
  });

  it('is not read from other bytes', () => {
    expect(() => mainOf(Buffer.alloc(17))).toThrow('not a revision key');
    expect(() => mainOf(Buffer.alloc(16, '_'))).toThrow('not a revision key');
  });

  it('is a tombstone only if it ends with one more byte, a t', () => {
    const followedBy = (text: string): Buffer => Buffer.concat([encodeRevision(5, 0), Buffer.from(text)]);
    expect(['t', 'x', 'tt'].map((text) => isTombstone(followedBy(text)))).toEqual([true, false, false]);
  });

  it('is a void deletion if it is a tombstone below the compact revision', () => {
    expect(isVoidDeletion(encodeRevision(4, 0, { isTombstone: true }), 5)).toBe(true);
    expect(isVoidDeletion(encodeRevision(5, 0, { isTombstone: true }), 5)).toBe(false);
    expect(isVoidDeletion(encodeRevision(4, 0), 5)).toBe(false);
  });
});
