// @module-tag extended
import { execFileSync, spawn } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { LevelStores } from '../../../../src/base/env/disk/level-store.js';
import type { IoError, KvRow, KvStore } from '../../../../src/base/util/interfaces/env.js';
import { all, b, code, EVERYTHING, put, storeSuite, wait } from '../backup/store-suite.js';

const stores = new LevelStores({ writeBufferSize: 1 << 20, cacheSize: 1 << 20, scanBytesMax: 1000 });

storeSuite('LevelDB', () => {
  const temp = mkdtempSync(join(tmpdir(), 'keel-level-'));
  return { stores, dir: temp, end: () => rmSync(temp, { recursive: true, force: true }) };
});

let dir: string;
let opened: KvStore[];
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-level-'));
  opened = [];
});
afterEach(async () => {
  for (const store of opened) await wait((cb) => store.close(cb));
  rmSync(dir, { recursive: true, force: true });
});

async function open(path = `${dir}/db`): Promise<KvStore> {
  const store = await wait<KvStore>((cb) => stores.open(path, { create: true }, cb));
  opened.push(store);
  return store;
}

async function close(store: KvStore): Promise<void> {
  opened = opened.filter((s) => s !== store);
  await wait((cb) => store.close(cb));
}

test('each next() of a scan is limited in bytes, and the scan is complete', async () => {
  const store = await open();
  const rows: Record<string, string> = {};
  for (let i = 0; i < 50; i++) rows[`k${100 + i}`] = 'x'.repeat(200);
  await put(store, rows);
  const scan = store.scan(EVERYTHING);
  const first = await wait<KvRow[]>((cb) => scan.next(1000, cb));
  expect(first.length).toBeGreaterThan(0);
  expect(first.length).toBeLessThan(10);
  expect((await all(scan, 1000)).length).toBe(50 - first.length);
  scan.close();
});

test('a batch writes only its own changes, whichever batches were filled or written before it', async () => {
  const change = fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.option(fc.constantFrom(1, 1000, 300_000)));
  const batch = fc.record({
    isBulk: fc.boolean(),
    isWritten: fc.boolean(),
    changes: fc.array(change, { maxLength: 3 }),
  });
  const store = await open();
  const sizes = new Map<string, number | null>();
  // The batches of a group are all filled before the first of them is written.
  const property = fc.asyncProperty(fc.array(batch, { maxLength: 3 }), async (group) => {
    const filled = group.map(({ isBulk, changes }) => {
      const made = store.newBatch(isBulk);
      for (const [key, size] of changes) {
        if (size === null) made.del(b(key));
        else made.put(b(key), Buffer.alloc(size));
      }
      return made;
    });
    for (const [i, { isWritten, changes }] of group.entries()) {
      if (!isWritten) continue;
      await wait((cb) => filled[i]!.write({ sync: false }, (err) => cb(err)));
      for (const [key, size] of changes) sizes.set(key, size);
      for (const [key, size] of sizes) expect(store.getSync(b(key))?.length ?? null).toBe(size);
    }
  });
  await fc.assert(property);
});

test('a batch that is written after its store has closed fails, and does not crash the process', async () => {
  const store = await open();
  const batch = store.newBatch();
  batch.put(b('a'), b('1'));
  await close(store);
  await expect(wait((cb) => batch.write({ sync: true }, (err) => cb(err)))).rejects.toThrow('the store is closed');
});

test('compacting an empty range moves rows from the log to tables', async () => {
  const store = await open();
  await put(store, { a: 'x'.repeat(5000) });
  const logs = (): number[] =>
    readdirSync(`${dir}/db`)
      .filter((name) => name.endsWith('.log'))
      .map((name) => statSync(`${dir}/db/${name}`).size);
  expect(Math.max(...logs())).toBeGreaterThan(1000);
  await wait((cb) => store.compactRange(Buffer.from([255]), Buffer.from([255, 255]), cb));
  expect(Math.max(...logs())).toBe(0);
  expect(store.getSync(b('a'))?.length).toBe(5000);
});

test('an open LevelDB store is locked for this and other processes', async () => {
  const store = await open();
  expect(await code(open())).toBe('ERR_LOCKED');
  await close(store);

  const script = `
    const { ClassicLevel } = require('classic-level');
    new ClassicLevel(${JSON.stringify(`${dir}/db`)}).open().then(() => process.stdout.write('open'));
    setInterval(() => {}, 1000);`;
  const other = spawn(process.execPath, ['-e', script], { cwd: process.cwd() });
  try {
    await new Promise((resolve) => other.stdout.once('data', resolve));
    const err = (await open().catch((e: unknown) => e)) as IoError;
    expect(err.code).toBe('ERR_LOCKED');
    expect(err.message).toMatch(/another process has it open/);
  } finally {
    const gone = new Promise((resolve) => other.once('exit', resolve));
    other.kill('SIGKILL');
    await gone;
  }
  await open();
});

test('an open LevelDB store keeps another process out', async () => {
  await open();
  const script = `new (require('classic-level').ClassicLevel)(process.argv[1]).open().catch((err) => console.log(err.cause.code))`;
  expect(execFileSync(process.execPath, ['-e', script, `${dir}/db`], { encoding: 'utf8' }).trim()).toBe('LEVEL_LOCKED');
});

test('errors of a LevelDB store have the code of their cause', async () => {
  writeFileSync(`${dir}/file`, '');
  expect(await code(open(`${dir}/file`))).toMatch(/^E(EXIST|NOTDIR)$/);
  const store = await open();
  await put(store, { a: '1' });
  await close(store);
  const manifest = readdirSync(`${dir}/db`).find((name) => name.startsWith('MANIFEST'))!;
  const bytes = readFileSync(`${dir}/db/${manifest}`);
  bytes.fill(0x55);
  writeFileSync(`${dir}/db/${manifest}`, bytes);
  expect(await code(open())).toBe('ERR_CORRUPT');
  mkdirSync(`${dir}/db2`);
  writeFileSync(`${dir}/db2/CURRENT`, 'MANIFEST-000077\n');
  expect(await code(open(`${dir}/db2`))).toMatch(/^(ENOENT|ERR_CORRUPT)$/);
  expect(existsSync(`${dir}/db2/CURRENT`)).toBe(true);
});

test('a range is compacted in pieces, which frees the space of deleted rows', async () => {
  const small = new LevelStores({ writeBufferSize: 1 << 20, maxFileSize: 1 << 20, compactBytesMax: 500_000 });
  const store = await wait<KvStore>((cb) => small.open(`${dir}/db`, { create: true }, cb));
  opened.push(store);
  const size = (): number =>
    readdirSync(`${dir}/db`).reduce((sum, name) => sum + statSync(`${dir}/db/${name}`).size, 0);
  const key = (i: number): Buffer => b(`k${String(i).padStart(6, '0')}`);
  for (const fill of [true, false]) {
    const batch = store.newBatch();
    for (let i = 0; i < 20_000; i++) {
      // Incompressible values.
      if (fill)
        batch.put(
          key(i),
          Buffer.from(Array.from({ length: 200 }, (_, n) => (i * 131 + n * n * 7 + (i >> (n % 9))) & 255)),
        );
      else if (i % 10 > 0) batch.del(key(i));
    }
    await wait((cb) => batch.write({ sync: true }, cb));
  }
  await wait((cb) => store.compactRange(Buffer.from([255]), Buffer.from([255, 255]), cb));
  const before = size();
  await wait((cb) => store.compactRange(key(0), key(99_999), cb));
  expect(before).toBeGreaterThan(1_500_000);
  expect(size()).toBeLessThan(before / 3);
  expect(store.getSync(key(10))?.length).toBe(200);
  expect(store.getSync(key(11))).toBeUndefined();
});

test('close stops a compaction between two pieces', async () => {
  const small = new LevelStores({ writeBufferSize: 1 << 20, maxFileSize: 1 << 20, compactBytesMax: 1 });
  const store = await wait<KvStore>((cb) => small.open(`${dir}/db`, { create: true }, cb));
  const rows: Record<string, string> = {};
  for (let i = 0; i < 3000; i++) rows[`k${100_000 + i}`] = `${i}`.repeat(100);
  await put(store, rows);
  await wait((cb) => store.compactRange(Buffer.from([255]), Buffer.from([255, 255]), cb));
  const compacted = code(wait((cb) => store.compactRange(b('k'), b('l'), cb)));
  await wait((cb) => store.close(cb));
  expect(await compacted).toBe('ERR_CLOSED');
});

/** LevelDB cannot create a table where a directory has the table's name. */
function blockNewTables(): void {
  for (let number = 1; number < 100; number++) {
    const path = `${dir}/db/${String(number).padStart(6, '0')}.ldb`;
    if (!existsSync(path)) mkdirSync(path);
  }
}

const moveLog = (store: KvStore) => wait((cb) => store.compactRange(Buffer.from([255]), Buffer.from([255, 255]), cb));

test('a compaction fails if LevelDB cannot write its log to a table', async () => {
  const store = await open();
  await put(store, { a: 'x' });
  blockNewTables();
  await expect(moveLog(store)).rejects.toThrow('LevelDB could not rewrite its files');
  await expect(put(store, { b: 'y' })).rejects.toThrow('.ldb');
});

test('a compaction fails if LevelDB cannot merge its tables', async () => {
  const store = await open();
  for (const value of ['old', 'new']) {
    await put(store, { b: value.repeat(1000) });
    await moveLog(store);
  }
  blockNewTables();
  const compacted = wait((cb) => store.compactRange(b('a'), b('z'), cb));
  await expect(compacted).rejects.toThrow('LevelDB could not rewrite its files');
});

test('compactions succeed beside writes and beside each other', async () => {
  const store = await open();
  const repeat = async (step: () => Promise<unknown>): Promise<void> => {
    for (let i = 0; i < 100; i++) await step();
  };
  const write = () => put(store, { a: 'x'.repeat(5000) });
  const merge = () => wait((cb) => store.compactRange(b('a'), b('z'), cb, { isThorough: true }));
  await Promise.all([repeat(write), repeat(write), repeat(merge), repeat(() => moveLog(store))]);
  expect(store.getSync(b('a'))?.length).toBe(5000);
});
