import { mkdtempSync, readdirSync, readFileSync, rmSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ClassicLevel } from 'classic-level';
import { describe, expect, onTestFinished, test } from 'vitest';
import { LevelStores } from '../../../src/base/env/level-store.js';
import { TableReads } from '../../../src/base/env/table-reads.js';
import type { KvStore } from '../../../src/base/util/env.js';
import { Rng } from '../../../src/base/util/rng.js';

const ROWS = 3000;
const ALL = Array.from({ length: ROWS }, (_, n) => n);
const always = (): boolean => true;
const keyOf = (n: number): Buffer => Buffer.from([1, 0x27, n >> 8, n & 0xff, 0x5c]);

/** Stretches of rows that compress, and of rows that do not. */
function contentOf(n: number): Buffer {
  if (n % 1000 < 500) return Buffer.from(`a value that repeats itself at some length, ${n} `.repeat(n % 7));
  const rng = new Rng(n);
  return Buffer.from(Array.from({ length: n % 300 }, () => rng.below(256)));
}

function folder(): string {
  const dir = mkdtempSync(join(tmpdir(), 'keel-table-reads-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

/** A closed store with the rows in three tables, and a read that tells which rows were left to LevelDB. */
async function filled() {
  const dir = folder();
  const db = new ClassicLevel<Buffer, Buffer>(dir, { keyEncoding: 'buffer', valueEncoding: 'buffer' });
  for (let from = 0; from < ROWS; from += 1000) {
    await db.batch(ALL.slice(from, from + 1000).map((n) => ({ type: 'put', key: keyOf(n), value: contentOf(n) })));
    await db.compactRange(Buffer.from([9]), Buffer.from([10]));
  }
  const list = db.getProperty('leveldb.sstables');
  await db.close();
  const read = async (numbers: number[], isFinal: (value: Buffer) => boolean = always) => {
    const left: number[] = [];
    const values = await new TableReads(dir, () => list).read(numbers.map(keyOf), isFinal, async (keys) => {
      left.push(...keys.map((key) => key.readUInt16BE(2)));
      return left.map(contentOf);
    });
    const wrong = numbers.filter((n, i) => !values[i]!.equals(contentOf(n)));
    return { wrong, left };
  };
  const names = readdirSync(dir).filter((name) => name.endsWith('.ldb'));
  return { read, tables: names.sort().map((name) => join(dir, name)) };
}

describe("reads from LevelDB's tables", () => {
  test('find neighbouring rows in any order, in plain and compressed blocks', async () => {
    const { read } = await filled();
    expect(await read(ALL.map((n) => (n * 7) % ROWS))).toEqual({ wrong: [], left: [] });
    expect(await read(ALL.filter((n) => n % 3 === 0))).toEqual({ wrong: [], left: [] });
  });

  test('leave to LevelDB the rows that are in no table, lie alone or may have changed', async () => {
    const { read } = await filled();
    expect(await read([...ALL, 4000])).toEqual({ wrong: [], left: [4000] });
    expect(await read([5, 700, 2900])).toEqual({ wrong: [], left: [5, 700, 2900] });
    const empty = ALL.filter((n) => contentOf(n).length === 0);
    expect(await read(ALL, ({ length }) => length > 0)).toEqual({ wrong: [], left: empty });
  });

  test('leave to LevelDB the rows of a table that is gone or cut short', async () => {
    const { read, tables } = await filled();
    unlinkSync(tables[0]!);
    writeFileSync(tables[2]!, readFileSync(tables[2]!).subarray(0, 9000));
    expect(await read(ALL)).toEqual({ wrong: [], left: [...ALL.slice(0, 1000), ...ALL.slice(2000)] });
  });

  test('give a value for every row although a table is damaged', async () => {
    const { read, tables } = await filled();
    const whole = readFileSync(tables[1]!);
    const rng = new Rng(1);
    for (let round = 0; round < 20; round++) {
      const damaged = Buffer.from(whole);
      for (let i = 0; i < 200; i++) damaged[rng.below(whole.length - 2000)] = rng.below(256);
      writeFileSync(tables[1]!, damaged);
      // Wrong values fail the checksums of their rows, in the backend.
      expect((await read(ALL)).wrong.filter((n) => n < 1000 || n >= 2000)).toEqual([]);
    }
  });

  test('see the rows of the time of the call, and delay the close', async () => {
    const stores = new LevelStores();
    const store = (await promisify(stores.open).call(stores, join(folder(), 'db'), { create: true })) as KvStore;
    const [puts, deletions] = [store.newBatch(), store.newBatch()];
    for (const n of ALL) puts.put(keyOf(n), contentOf(n));
    for (const n of ALL) deletions.del(keyOf(n));
    await promisify(puts.write).call(puts, { sync: false });
    const values = new Promise((done) => store.getMany(ALL.map(keyOf), (err, found) => done(err ?? found), always));
    deletions.write({ sync: false }, () => {});
    await new Promise((done) => store.close(done));
    expect(await values).toEqual(ALL.map(contentOf));
  });
});
