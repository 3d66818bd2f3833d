import { describe, expect, test } from 'vitest';
import type { KvStore } from '../../../../../src/base/util/interfaces/env.js';
import type { Pointer } from '../../../../../src/store/storage/backend/values/pointer.js';
import { decodePointer, encodePointer } from '../../../../../src/store/storage/backend/values/pointer.js';
import type { LiveValue } from '../../../../../src/store/storage/backend/values/rewrite.js';
import { findValues } from '../../../../../src/store/storage/backend/values/rewrite.js';
import { b, Rig, range, STORE, stored } from '../rig.js';
import { entry, keyOf } from './value-rig.js';

describe('a pointer', () => {
  const POINTER = { file: 0x0102, offset: 0x8000_0003, length: 4 };
  const FIELDS = '\0\0\x01\x02\x80\0\0\x03\0\0\0\x04';

  test('is stored as three big-endian numbers and the inverted checksum of a row', () => {
    const expected = stored('\x01key', FIELDS).map((byte, i) => (i < 12 ? byte : ~byte));
    expect(encodePointer(b('\x01key'), POINTER)).toEqual(expected);
    expect(decodePointer(b('\x01key'), Buffer.from(expected))).toEqual(POINTER);
  });

  test('is not seen in a missing row, an ordinary one, a longer one or under another key', () => {
    const pointer = encodePointer(b('\x01key'), POINTER);
    const others = [undefined, b(''), stored('\x01key', FIELDS), Buffer.concat([pointer, b('x')])];
    expect(others.map((value) => decodePointer(b('\x01key'), value))).toEqual([null, null, null, null]);
    expect(decodePointer(b('\x01other'), pointer)).toBeNull();
  });
});

describe('the search for the rows that point to files', () => {
  const at = (file: number, offset: number): Pointer => ({ file, offset, length: 10 });

  /** Searches the files 1 and 2 in a store whose n-th row has the n-th pointer, or a small value for null. */
  function search(pointers: (Pointer | null)[], last = pointers.length - 1): LiveValue[] {
    const rig = new Rig();
    const level = rig.wait<KvStore>((cb) => rig.env.stores.open(STORE, { create: true }, cb));
    const batch = level.newBatch();
    for (const [n, pointer] of pointers.entries()) {
      batch.put(keyOf(n), pointer === null ? b('small') : encodePointer(keyOf(n), pointer));
    }
    rig.wait<number>((cb) => batch.write({ sync: true }, cb));
    const values = rig.wait<LiveValue[]>((cb) => findValues(level, [entry(1, 0, 0, 1), entry(2, 1, last, 1)], cb));
    rig.close(level);
    return values;
  }

  test('skips small rows and pointers to other files, and includes the last key', () => {
    const values = search([at(1, 20), null, at(3, 0), at(2, 0), at(2, 10), at(2, 20)], 4);
    expect(values).toMatchObject([
      { ...at(1, 20), key: keyOf(0) },
      { ...at(2, 0), key: keyOf(3) },
      { ...at(2, 10), key: keyOf(4) },
    ]);
  });

  test('goes on beyond the first thousand rows', () => {
    expect(search([...range(0, 1000).map(() => null), at(2, 0)])).toMatchObject([at(2, 0)]);
  });

  test('asserts that the values of a file are in the order of their keys', () => {
    expect(() => search([at(1, 0), at(1, 10), at(2, 10), at(2, 19)])).toThrow(
      'value file 2 is out of order at row 0130303033',
    );
  });
});
