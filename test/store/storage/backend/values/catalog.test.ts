import { describe, expect, test } from 'vitest';
import type { KvRow } from '../../../../../src/base/util/interfaces/env.js';
import type { ValueFile } from '../../../../../src/store/storage/backend/values/catalog.js';
import { parseCatalog, positionOf, putCatalog } from '../../../../../src/store/storage/backend/values/catalog.js';
import { b, failure, stored, text } from '../rig.js';
import { entry, idOf } from './value-rig.js';

const COUNT = '\0v';
const keyOfFile = (number: number) => `\0v\0\0\0\0\0\0\0${String.fromCharCode(number)}`;
const row = (key: string, value: unknown): KvRow => [b(key), stored(key, JSON.stringify(value))];
const rowsOf = (files: ValueFile[]) => [row(COUNT, files.length), ...files.map((f) => row(keyOfFile(f.number), f))];

/** Returns the keys and values that a change of the catalog writes; null stands for a deletion. */
function changes(before: ValueFile[], after: ValueFile[]): unknown[] {
  const rows: unknown[] = [];
  const put = (key: Buffer, value: Buffer) => rows.push([key, value]);
  putCatalog({ put, del: (key) => rows.push([text(key), null]), write: () => {} }, before, after);
  return rows;
}

describe('the catalog of value files', () => {
  test('is read in the order of the keys, not of the numbers', () => {
    const [one, two, three] = [entry(1, 5, 6, 10), entry(2, 7, 7, 1), entry(3, 1, 4, 10, 3)];
    expect(parseCatalog(rowsOf([one, two, three]))).toEqual([three, one, two]);
    expect(parseCatalog([])).toEqual([]);
  });

  test.each([0, 1, 2])('is refused without its row %i', (lost) => {
    const rows = rowsOf([entry(1, 1, 2, 10), entry(2, 3, 4, 10)]).filter((_, i) => i !== lost);
    expect(() => parseCatalog(rows)).toThrow(failure('ERR_CORRUPT', 'the list of value files lacks a row'));
  });

  test.each([
    ['is empty', entry(2, 4, 5, 0)],
    ['ends before it begins', entry(2, 5, 4, 10)],
    ['begins with the last key of the file before', entry(2, 3, 5, 10)],
    ['begins within the file before', entry(2, 2, 5, 10)],
  ])('is neither read nor written with a file that %s', (_, wrong) => {
    const files = [entry(1, 1, 3, 10), wrong];
    const words = 'value file 2 is empty, or its keys are out of order';
    expect(() => parseCatalog(rowsOf(files))).toThrow(failure('ERR_CORRUPT', words));
    expect(() => changes([], files)).toThrow(failure('ERR_ASSERTION', words));
  });

  test('is written as the differences alone, with the number of files if that changes', () => {
    const [one, two, three] = [entry(1, 1, 2, 10), entry(2, 3, 4, 10), entry(3, 5, 6, 10)];
    const grown = entry(2, 3, 5, 20);
    expect(changes([one, two], [one, grown])).toEqual([row(keyOfFile(2), grown)]);
    expect(changes([one, two], [one, three])).toEqual([row(keyOfFile(3), three), [keyOfFile(2), null]]);
    expect(changes([one, two], [two])).toEqual([[keyOfFile(1), null], row(COUNT, 1)]);
  });

  test('finds the file whose range has a key', () => {
    const files = [entry(9, 1, 3, 10), entry(8, 5, 5, 10), entry(7, 6, 7, 10)];
    const positions = [0, 1, 2, 3, 4, 5, 6, 7, 8].map((n) => positionOf(files, idOf(n)));
    expect(positions).toEqual([-1, 0, 0, 0, -1, 1, 2, 2, -1]);
    expect(positionOf([], idOf(1))).toBe(-1);
  });
});
