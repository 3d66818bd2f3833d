import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { Bucket, OFFLINE_RULES, openBackend } from '../../../../src/store/storage/backend/index.js';
import { untilPasses } from '../../../support/time/until.js';
import { done, realEnv, tempDir } from '../support/real-env.js';

const keyOf = (row: number): Buffer => Buffer.from(String(row).padStart(6, '0'));

describe.each([
  ['small values, which LevelDB has', 200],
  ['large values, which value files have', 6000],
])('a defragmentation of a real store with %s', (_, valueBytes) => {
  // Random bytes stay as they are when LevelDB compresses them.
  const values = Array.from({ length: 300 }, () => randomBytes(valueBytes));
  const deleted = [0, 150, 299];
  let temp: ReturnType<typeof tempDir>;
  let backend: StoredBackend;

  const paths = () => readdirSync(`${temp.dir}/db-1`).map((name) => `${temp.dir}/db-1/${name}`);
  const holders = () =>
    paths().filter((path) => {
      const bytes = readFileSync(path);
      return deleted.some((row) => bytes.includes(values[row]!.subarray(50, 82)));
    });
  const flush = () => done((cb) => backend.flush(cb));
  const defragment = () => done((cb) => backend.defragment(cb));
  const remove = (rows: readonly number[]): void => {
    for (const row of rows) backend.del(Bucket.key, keyOf(row));
    backend.setApplied(2, 1);
  };

  beforeEach(async () => {
    temp = tempDir();
    backend = await done((cb) => openBackend(realEnv(), temp.dir, OFFLINE_RULES, cb));
    for (const [row, value] of values.entries()) backend.put(Bucket.key, keyOf(row), value, -1);
    backend.setApplied(1, 1);
    await flush();
    expect(holders()).not.toEqual([]);
  });

  afterEach(async () => {
    await done((cb) => backend.close(cb));
    temp.remove();
  });

  test('leaves no deleted value in any file, and every other value as it was', async () => {
    remove(deleted);
    await defragment();
    expect(holders()).toEqual([]);
    const found = await done<(Buffer | undefined)[]>((cb) =>
      backend.getMany(Bucket.key, [...values.keys()].map(keyOf), cb),
    );
    expect([...values.keys()].filter((row) => found[row]?.equals(values[row]!) !== true)).toEqual(deleted);
  });

  test('leaves a directory about as large as dbSize', async () => {
    remove([...values.keys()].filter((row) => row % 4 === 0));
    await defragment();
    const bytes = paths().reduce((sum, path) => sum + statSync(path).size, 0);
    expect(bytes).toBeLessThan(1.1 * backend.size);
  });

  test('answers although a slow reader keeps deleted values, and removes them when that reader ends', async () => {
    const view = backend.view(Bucket.key);
    remove(deleted);
    await defragment();
    expect(await done((cb) => view.getMany(Bucket.key, [keyOf(150)], cb))).toEqual([values[150]]);
    view.close();
    await untilPasses(() => expect(holders()).toEqual([]));
  });
});
