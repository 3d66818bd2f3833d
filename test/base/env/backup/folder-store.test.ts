import { execFileSync } from 'node:child_process';
import {
  closeSync,
  constants,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { FolderStore } from '../../../../src/base/env/backup/folder-store.js';
import { backupUrlError } from '../../../../src/base/store/backup-url.js';
import type { ListPage, StoredObject } from '../../../../src/base/util/interfaces/object-store.js';
import { untilPasses } from '../../../support/time/until.js';
import { skipFor } from '../../../support/vitest/tiers.js';

const POSIX = skipFor(
  process.platform === 'win32' ? 'Windows has neither modes nor named pipes in folders' : undefined,
);

function open(limitMs?: number) {
  const base = mkdtempSync(join(tmpdir(), 'keel-folder-'));
  const dir = join(base, 'backup');
  const store = new FolderStore(dir, { limitMs });
  onTestFinished(() => {
    store.close();
    rmSync(base, { recursive: true, force: true });
  });
  const list = (prefix: string, page?: ListPage) =>
    promisify<StoredObject[]>((done) => store.list(prefix, done, page))();
  const [put, read] = [promisify(store.put.bind(store)), promisify(store.read.bind(store))];
  return { dir, store, list, put, read, remove: promisify(store.delete.bind(store)) };
}

test('a folder lists its objects in the order of their names, for any prefix and page', async () => {
  const { list, put } = open();
  const names = ['a-b', 'a/a', 'a/b/c', 'a/b/d', 'a/b0', 'a0', 'ab/c', 'b'];
  for (const name of names) await put(name, Buffer.from(name));
  const text = fc.string({ unit: fc.constantFrom('a', 'b', '0', '-', 'a/', 'b/'), maxLength: 3 });
  const prefixes = fc.constantFrom('', 'a', 'a/', 'a/b', 'a/b/', 'ab', 'c/');
  await fc.assert(
    fc.asyncProperty(prefixes, text, fc.integer({ min: 1, max: 9 }), async (prefix, after, limit) => {
      const right = names.filter((name) => name.startsWith(prefix) && name > after).slice(0, limit);
      expect(await list(prefix, { after, limit })).toMatchObject(right.map((name) => ({ name, size: name.length })));
    }),
  );
});

test('an upload is visible only when it is finished, and an aborted one leaves nothing', async () => {
  const { dir, store, list, read, remove } = open();
  const [kept, aborted] = [store.upload('s/kept'), store.upload('s/aborted')];
  for (const upload of [kept, aborted])
    for (const text of ['one', 'two']) await promisify(upload.write)(Buffer.from(text));
  expect(await list('')).toEqual([]);
  aborted.abort();
  await promisify(kept.finish)();
  expect(await list('')).toEqual([{ name: 's/kept', size: 6, modifiedAt: expect.any(Number) }]);
  expect(readdirSync(join(dir, 's/.partial'))).toEqual([]);
  expect(String(await read('s/kept', 2, 100))).toBe('etwo');
  await remove('s/kept');
  await remove('s/kept');
  await expect(read('s/kept', 0, 1)).rejects.toMatchObject({ code: 'ENOENT' });
});

test('an object that exists is not replaced', async () => {
  const { dir, put, read } = open();
  for (const text of ['first', 'second']) await put('log/a', Buffer.from(text));
  expect(String(await read('log/a', 0, 100))).toBe('first');
  expect(readdirSync(join(dir, 'log/.partial'))).toEqual([]);
});

test('what a killed member has left half written is removed after an hour', async () => {
  const { dir, put } = open();
  const parts = join(dir, 'log/.partial');
  mkdirSync(parts, { recursive: true });
  for (const name of ['old', 'recent']) writeFileSync(join(parts, name), '');
  utimesSync(join(parts, 'old'), 0, 0);
  await put('log/a', Buffer.alloc(1));
  expect(readdirSync(parts)).toEqual(['recent']);
});

test('files and folders are for their owner alone', POSIX, async () => {
  const { dir, put } = open();
  await put('a/b', Buffer.alloc(1));
  expect(['', 'a', 'a/b'].map((name) => statSync(join(dir, name)).mode & 0o777)).toEqual([0o700, 0o700, 0o600]);
});

test(
  "a folder that hangs fails its calls in time, leaves Node's threads free, and works again later",
  POSIX,
  async () => {
    const { dir, put, read } = open(200);
    await untilPasses(() => put('a', Buffer.alloc(1)));
    const pipe = join(dir, 'pipe');
    execFileSync('mkfifo', [pipe]);
    // Opening a named pipe blocks until it has a writer. Node's pool has four threads.
    const calls = await Promise.allSettled(Array.from({ length: 8 }, () => read('pipe', 0, 1)));
    const writer = await stat(dir).then(() => openSync(pipe, constants.O_RDWR));
    onTestFinished(() => closeSync(writer));
    expect(calls).toMatchObject(calls.map(() => ({ reason: { code: 'ETIMEDOUT' } })));
    await untilPasses(() => put('b', Buffer.alloc(1)));
  },
);

test.each([
  ['/var/backups', 'must be file:///DIR or s3://BUCKET/PREFIX'],
  ['https://key:hunter2@host/', 'must be file:///DIR or s3://BUCKET/PREFIX'],
  ['file://var/backups', 'three slashes'],
  ['file:///100%', '%25'],
  ['s3://key:hunter2@bucket/a', 'come from the AWS variables'],
  ['s3://bucket/a?secret=hunter2', 'come from the AWS variables'],
  ['s3:///a', 'names no bucket'],
])('the URL %s is refused without being quoted', (url, text) => {
  expect(backupUrlError(url)).toContain(text);
  expect(backupUrlError(url)).not.toContain('hunter2');
});

test.each(['file:///var/my%20backups', 'file:///C:/backups', 's3://bucket', 's3://bucket/a:b/c@d'])(
  '%s is a URL of a backup',
  (url) => {
    expect(backupUrlError(url)).toBeNull();
  },
);
