// @module-tag extended
import {
  appendFileSync,
  copyFileSync,
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { LevelStores } from '../../../src/base/env/disk/level-store.js';
import { unsnappy } from '../../../src/base/leveldb/snappy.js';
import { verifyTables } from '../../../src/base/leveldb/tables.js';
import type { KvStore } from '../../../src/base/util/interfaces/env.js';
import { Rng } from '../../../src/base/util/rng.js';
import { TESTS_ALL } from '../../support/vitest/slow.js';

const ROWS = 4000;
const base = mkdtempSync(join(tmpdir(), 'keel-tables-'));
const whole = join(base, 'whole');
const key = (n: number): Buffer => Buffer.from(`key ${String(n).padStart(8, '0')}`);
let copies = 0;

function open(dir: string): Promise<KvStore> {
  return new Promise((resolve, reject) => {
    new LevelStores({ writeBufferSize: 64 << 10, blockSize: 1 << 10, maxFileSize: 64 << 10 }).open(
      dir,
      { create: true },
      (err, store) => (err === null ? resolve(store as KvStore) : reject(err)),
    );
  });
}

const close = (store: KvStore): Promise<void> => new Promise((resolve) => store.close(() => resolve()));

async function codeOf(work: Promise<unknown>): Promise<string> {
  return work.then(
    () => 'sound',
    (err: { code?: string }) => err.code ?? String(err),
  );
}

function copy(): string {
  const dir = join(base, `copy-${++copies}`);
  cpSync(whole, dir, { recursive: true });
  return dir;
}

const tablesOf = (dir: string): string[] => readdirSync(dir).filter((name) => name.endsWith('.ldb'));

beforeAll(async () => {
  const store = await open(whole);
  for (let n = 0; n < ROWS; n += 100) {
    const batch = store.newBatch();
    for (let i = n; i < n + 100; i++) batch.put(key(i), Buffer.from(`value ${i} `.repeat(8)));
    await new Promise<void>((resolve) => batch.write({ sync: false }, () => resolve()));
  }
  // Compaction leaves files of several levels, and a MANIFEST with deletions.
  await new Promise<void>((resolve) => store.compactRange(key(0), key(ROWS / 2), () => resolve()));
  await close(store);
});

afterAll(() => rmSync(base, { recursive: true, force: true }));

describe('tables of a LevelDB store', () => {
  test('written by LevelDB are valid, also after a reopen', async () => {
    expect(tablesOf(whole).length).toBeGreaterThan(1);
    const dir = copy();
    for (let i = 0; i < 3; i++) {
      await verifyTables(dir);
      const store = await open(dir);
      expect(store.getSync(key(ROWS - 1))?.toString()).toMatch(/^value 3999 /);
      await close(store);
    }
  });

  test('with any single bit flipped are refused', async () => {
    const rng = new Rng(1);
    const seen = { refused: 0, harmless: 0 };
    const flips = TESTS_ALL ? 300 : 80;
    for (let i = 0; i < flips; i++) {
      const dir = copy();
      const path = join(dir, rng.pick(tablesOf(dir)));
      const bytes = readFileSync(path);
      // Every other one near the end, where index and footer are.
      const at = i % 2 ? rng.below(bytes.length) : bytes.length - 1 - rng.below(600);
      bytes[at]! ^= 1 << rng.below(8);
      writeFileSync(path, bytes);
      const code = await codeOf(verifyTables(dir));
      const padding = at >= bytes.length - 48 && at < bytes.length - 8;
      if (code === 'ERR_CORRUPT') seen.refused++;
      else {
        expect(code).toBe('sound');
        expect(padding, `byte ${at} of ${bytes.length}: only the footer has bytes that mean nothing`).toBe(true);
        seen.harmless++;
      }
      if (i % 10 === 0 && code !== 'sound') expect(await codeOf(open(dir)), 'nor is it opened').toBe('ERR_CORRUPT');
      rmSync(dir, { recursive: true });
    }
    expect(seen.refused).toBeGreaterThan(0.9 * flips);
  });

  test('that are truncated or missing, or have a damaged MANIFEST, are refused', async () => {
    const cut = copy();
    truncateSync(join(cut, tablesOf(cut)[0]!), 3000);
    expect(await codeOf(verifyTables(cut))).toBe('ERR_CORRUPT');
    const gone = copy();
    unlinkSync(join(gone, tablesOf(gone)[0]!));
    expect(await codeOf(verifyTables(gone))).toBe('ERR_CORRUPT');
    const manifest = copy();
    const name = readFileSync(join(manifest, 'CURRENT'), 'latin1').trim();
    const bytes = readFileSync(join(manifest, name));
    bytes[20]! ^= 4;
    writeFileSync(join(manifest, name), bytes);
    expect(await codeOf(verifyTables(manifest))).toBe('ERR_CORRUPT');
    // An empty file may look unfinished, and is then left to LevelDB.
    writeFileSync(join(manifest, name), Buffer.alloc(200, 7));
    expect(await codeOf(open(manifest))).toBe('ERR_CORRUPT');
  });

  test('are valid with a MANIFEST that ends in zeros after a power cut, but not with zeros in its middle', async () => {
    const manifestOf = (dir: string): string => join(dir, readFileSync(join(dir, 'CURRENT'), 'latin1').trim());
    for (const zeros of [3, 7, 300, 40_000]) {
      const dir = copy();
      appendFileSync(manifestOf(dir), Buffer.alloc(zeros));
      const store = await open(dir);
      expect(store.getSync(key(ROWS - 1))?.toString(), `${zeros} zeros`).toMatch(/^value 3999 /);
      await close(store);
    }
    const dir = copy();
    const bytes = readFileSync(manifestOf(dir));
    // LevelDB would pass over the rest of the block, and forget the tables that it names.
    writeFileSync(manifestOf(dir), bytes.fill(0, 0, bytes.length - 8));
    expect(await codeOf(open(dir))).toBe('ERR_CORRUPT');
  });

  test('that become unreadable while the store is open fail the read, without a SIGBUS', async () => {
    const dir = copy();
    const store = await open(dir);
    const scanned = async (): Promise<unknown> => {
      const scan = store.scan({ gte: key(0), lt: key(ROWS) });
      try {
        return await new Promise((resolve, reject) =>
          scan.next(ROWS, (err, rows) => (err === null ? resolve(rows.length) : reject(err))),
        );
      } finally {
        scan.close();
      }
    };
    expect(await scanned()).toBe(ROWS);
    for (const name of tablesOf(dir)) truncateSync(join(dir, name), 0);
    const read = new Promise((resolve, reject) =>
      store.getMany([key(ROWS / 2)], (err, values) => (err === null ? resolve(values) : reject(err))),
    );
    expect(await codeOf(read)).toBe('EIO');
    expect(await codeOf(scanned())).toBe('EIO');
    await close(store);
  });

  test('that a crash left incomplete and unreferenced are ignored', async () => {
    const dir = copy();
    writeFileSync(join(dir, '999999.ldb'), Buffer.alloc(5000, 1));
    copyFileSync(join(dir, tablesOf(dir)[0]!), join(dir, '999998.ldb'));
    truncateSync(join(dir, '999998.ldb'), 100);
    expect(await codeOf(verifyTables(dir))).toBe('sound');
  });

  test('are not checked in a folder without CURRENT, which is left to LevelDB', async () => {
    expect(await codeOf(verifyTables(join(base, 'nowhere')))).toBe('sound');
  });
});

describe('unsnappy()', () => {
  test('expands literals, copies and overlapping copies', () => {
    // "abcd", then 8 bytes from 4 back, then 5 from 1 back
    const input = Buffer.from([17, 3 << 2, 0x61, 0x62, 0x63, 0x64, (4 << 2) | 1, 4, (4 << 2) | 2, 1, 0]);
    expect(unsnappy(input)?.toString()).toBe('abcdabcdabcdddddd');
  });

  test('refuses invalid input', () => {
    const rng = new Rng(2);
    for (let i = 0; i < 3000; i++) {
      const input = Buffer.from(Array.from({ length: rng.below(40) }, () => rng.below(256)));
      const out = unsnappy(input);
      expect(out === null || out.length <= 64 * input.length).toBe(true);
    }
    expect(unsnappy(Buffer.from([4, 1 << 2, 0x61]))).toBeNull();
    expect(unsnappy(Buffer.from([4, 0x61 << 2]))).toBeNull();
  });
});
