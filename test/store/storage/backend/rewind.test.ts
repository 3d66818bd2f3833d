import { describe, expect, test } from 'vitest';
import type { KvChange } from '../../../../src/base/util/interfaces/env.js';
import { rewindToValues } from '../../../../src/store/storage/backend/rewind.js';
import { apply, b, failure, Rig, STORE, stored } from './rig.js';
import { pathOf } from './values/value-rig.js';

const put = (key: string, value: unknown): KvChange => [b(key), stored(key, JSON.stringify(value))];
const keyOfFile = (number: number) => `\0v\0\0\0\0\0\0\0${String.fromCharCode(number)}`;
const file = (number: number, size: number) => put(keyOfFile(number), { number, size });
const flush = (index: number, ...changes: KvChange[]) => [...changes, put('\0c', { format: 1, index })];

describe('the rewind of a store whose value files 1 and 2 have ten bytes each', () => {
  const lookAlikes = [
    put('\0v', { number: 1, size: 11 }),
    ...['\x01vx', '\0fx'].map((key) => put(key, { number: 1, size: 11 })),
  ];

  test.each<[string, KvChange[][], number, number]>([
    ['keeps flushes whose values are all there', [flush(5, file(1, 9)), flush(6, file(1, 10))], 1, 2],
    ['drops a flush with missing values and all after it', [flush(5), flush(6, file(1, 11)), flush(7)], 1, 1],
    ['drops a flush whose file is missing', [flush(5, file(3, 1))], 1, 0],
    ['is not calmed by another file that is whole', [flush(5, file(1, 11)), flush(6, file(2, 10))], 1, 0],
    ['keeps a flush whose file was cut later', [flush(5, file(1, 11)), [file(1, 10)], flush(6)], 1, 3],
    ['keeps a flush whose file was removed later', [flush(5, file(3, 1)), [[b(keyOfFile(3)), null]]], 1, 2],
    ['drops a flush at the first index that the log has', [flush(5), flush(6, file(1, 11)), flush(7)], 6, 1],
    ['drops nothing if the log cannot repeat it', [flush(5), flush(6, file(1, 11)), flush(7)], 7, 3],
    ['drops a copy of values, which has no index', [flush(5), [file(3, 1)]], 9, 1],
    ['takes no other row for an entry of the catalog', [flush(5, ...lookAlikes)], 1, 1],
  ])('%s', (_, batches, replayFrom, kept) => {
    const rig = new Rig();
    for (const path of [pathOf(1), pathOf(2), `${STORE}/CURRENT`]) rig.writeFile(path, Buffer.alloc(10));
    expect(rewindToValues(rig.env, STORE, replayFrom).rewind?.(batches)).toBe(kept);
  });
});

test('a store is not rewound without value files, or without a log that can repeat its flushes', () => {
  const rig = new Rig();
  rig.writeFile(`${STORE}/000001.val.bak`, b('x'));
  expect(rewindToValues(rig.env, STORE, 1)).toEqual({});
  rig.writeFile(pathOf(1), b('x'));
  expect(rewindToValues(rig.env, STORE, Number.POSITIVE_INFINITY)).toEqual({});
});

test('a copy whose value file is behind its store opens at an earlier index, if the log has the rest', () => {
  const copy = (): Rig => {
    const rig = new Rig();
    const backend = rig.open({ largeRowBytes: 6 });
    for (const key of 'ab') {
      apply(backend, { [key]: '123456' });
      rig.flush(backend);
    }
    rig.close(backend);
    rig.disk.open(pathOf(1), { create: false }).truncateSync(15);
    return rig;
  };
  expect(copy().open({ replayFrom: 2 }).appliedIndex).toBe(1);
  expect(() => copy().open()).toThrow(failure('ERR_CORRUPT', 'has 15 of 20 bytes'));
});
