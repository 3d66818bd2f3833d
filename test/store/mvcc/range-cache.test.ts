import { expect, test } from 'vitest';
import { MemoryBackend } from '../../../src/store/storage/backend/index.js';
import { plainRange } from './support/answers.js';
import { TestStore } from './support/harness.js';
import { put, range } from './support/requests.js';

const ROW_BYTES = 2000;

/** Counts the rows that a range of all keys reads from the store, for each request. */
function rowsRead(keys: number, cacheBytes: number, limit = keys): number[] {
  const it = new TestStore({ valueCacheBytes: cacheBytes });
  for (let i = 0; i < keys; i++) it.apply((store) => store.applyPut(put(`k${i}`, 'x'.repeat(ROW_BYTES))));
  it.flush();
  it.crash();
  let read = 0;
  const backend = it.backend as MemoryBackend;
  expect(backend).toBeInstanceOf(MemoryBackend);
  const getMany = backend.getMany.bind(backend);
  backend.getMany = (bucket, asked, cb) => {
    read += asked.length;
    getMany(bucket, asked, cb);
  };
  return [1, 2, 3].map(() => {
    const before = read;
    let count = 0;
    it.store.rangeLater(range({ key: 'k', rangeEnd: 'l', limit }), (_err, result) => {
      count = (plainRange(result as never) as { kvs: unknown[] }).kvs.length;
    });
    it.loop.run();
    expect(count).toBe(limit);
    return read - before;
  });
}

test('a range that is requested again is read from memory', () => {
  expect(rowsRead(1500, 64 << 20)).toEqual([1500, 0, 0]);
});

test('a range larger than an eighth of the cache adds nothing to it, however often it is requested', () => {
  expect(rowsRead(1500, 16 << 20)).toEqual([1500, 1500, 1500]);
});

test('a page of such a range adds nothing either, although the page alone would fit', () => {
  expect(rowsRead(1500, 16 << 20, 500)).toEqual([500, 500, 500]);
  expect(rowsRead(1500, 64 << 20, 500)).toEqual([500, 0, 0]);
});

test('the first few keys of such a range are read from memory the next time', () => {
  expect(rowsRead(1500, 16 << 20, 100)).toEqual([100, 0, 0]);
});
