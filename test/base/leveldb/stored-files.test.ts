import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { expect, onTestFinished, test } from 'vitest';
import { LevelFiles } from '../../../src/base/leveldb/stored-files.js';
import { TableFile } from '../../../src/base/leveldb/table-file.js';
import { FOOTER_BYTES } from '../../../src/base/leveldb/tables.js';
import { Rng } from '../../../src/base/util/rng.js';
import { defaultSeed, TESTS_ALL } from '../../support/vitest/slow.js';

test('the files of a LevelDB store read as LevelDB reads them, after random writes and deletions', async () => {
  const rng = new Rng(defaultSeed());
  const dir = mkdtempSync(join(tmpdir(), 'keel-level-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const keyOf = (): Buffer => Buffer.from(rng.below(800).toString(7));
  for (let round = 0; round < (TESTS_ALL ? 20 : 3); round++) {
    const options = { keyEncoding: 'buffer', valueEncoding: 'buffer', writeBufferSize: 64 << 10 };
    const db = new ClassicLevel<Buffer, Buffer>(dir, options);
    await db.open();
    for (let i = 0; i < 20; i++) {
      const batch = db.batch();
      for (let n = rng.below(100); n > 0; n--) {
        if (rng.chance(1, 4)) batch.del(keyOf());
        else batch.put(keyOf(), Buffer.alloc(rng.pick([0, 10, 300, 3000]), `${round}.${i}.${n}`));
      }
      await batch.write();
    }
    const [gte, lt] = round === 0 ? [Buffer.alloc(1), Buffer.from('9')] : [keyOf(), keyOf()].sort(Buffer.compare);
    const expected = await db.iterator({ gte: gte!, lt: lt! }).all();
    await db.close();
    const text = (rows: Iterable<readonly Buffer[]>): string[] =>
      [...rows].map(([key, value]) => `${key} ${value!.length} ${value!.subarray(0, 10)}`);
    expect(text(new LevelFiles(dir).rows(gte!, lt!))).toEqual(text(expected));
  }
});

test('a damaged footer that names a huge block is reported, and no memory is reserved for that block', () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-level-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const path = join(dir, '000005.ldb');
  // The last varint gives the index a length of 1 GiB.
  writeFileSync(path, Buffer.concat([Buffer.of(0, 0, 0, 0x80, 0x80, 0x80, 0x80, 4)], FOOTER_BYTES));
  const before = process.memoryUsage().arrayBuffers;
  expect(() => new TableFile(path)).toThrow(`${path} at byte 0: the file is too short`);
  expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(1 << 20);
});
