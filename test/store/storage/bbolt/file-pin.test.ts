// @module-tag extended
import { expect, test } from 'vitest';
import type { KvRow } from '../../../../src/base/util/interfaces/env.js';
import type { BackendPin } from '../../../../src/store/storage/backend/index.js';
import { BUCKET_NAMES, Bucket } from '../../../../src/store/storage/backend/index.js';
import { FilePin } from '../../../../src/store/storage/bbolt/index.js';
import { done } from '../support/real-env.js';
import type { Row } from './support.js';
import { readerOf, sorted, timers, write } from './support.js';

const POSITION = { index: 300, term: 4, confState: Buffer.from('{"voters":[1]}') };
const b = (text: string): Buffer => Buffer.from(text);

async function pinOf(file: Buffer): Promise<FilePin> {
  const pin = new FilePin(readerOf(file), POSITION, timers);
  await done<void>((cb) => pin.measure(cb));
  return pin;
}

/** All rows, and how many came at once. */
async function scan(pin: BackendPin, bucket: Bucket): Promise<{ rows: Row[]; atOnce: number[] }> {
  const cursor = pin.scan(bucket, Buffer.alloc(1), Buffer.alloc(40, 0xff));
  const rows: Row[] = [];
  const atOnce: number[] = [];
  for (;;) {
    const next = await done<KvRow[]>((cb) => cursor.next(100, cb));
    if (next.length === 0) return { rows, atOnce };
    atOnce.push(next.length);
    for (const [key, value] of next) rows.push([BUCKET_NAMES[bucket] as string, key, value]);
  }
}

test('a pinned bbolt file has its rows, and the position that its sender names', async () => {
  const theirs: Row[] = [
    ['cluster', b('clusterVersion'), b('3.5.0')],
    ['meta', b('consistent_index'), Buffer.alloc(8, 1)],
    ['meta', b('storageVersion'), b('3.6.0')],
    ['members', b('1'), b('{"id":1}')],
  ];
  const pin = await pinOf(await write(theirs));
  expect((await scan(pin, Bucket.meta)).rows).toEqual([
    ['meta', b('confState'), POSITION.confState],
    ['meta', b('consistent_index'), Buffer.from([0, 0, 0, 0, 0, 0, 1, 44])],
    ['meta', b('term'), Buffer.from([0, 0, 0, 0, 0, 0, 0, 4])],
  ]);
  expect((await scan(pin, Bucket.members)).rows).toEqual([theirs[3]]);
  expect(pin.rowCount).toBe(5);
});

test('large rows of a bbolt file are read a few at a time', async () => {
  const rows = Array.from({ length: 9 }, (_, i): Row => ['authUsers', b(`u${i}`), Buffer.alloc(400_000, i)]);
  const found = await scan(await pinOf(await write(rows)), Bucket.authUsers);
  expect(found.rows).toEqual(sorted(rows));
  expect(found.atOnce).toEqual([3, 3, 3]);
});

test('an unreadable row in a bbolt file fails the snapshot', async () => {
  const file = await write([['key', b('no revision'), b('x')]]);
  await expect(pinOf(file)).rejects.toMatchObject({ code: 'ERR_FORMAT' });
});
