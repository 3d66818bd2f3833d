import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Entry } from '../../../../src/base/wire/index.js';
import type { WalCursor } from '../../../../src/store/storage/wal/index.js';
import { Wal } from '../../../../src/store/storage/wal/index.js';
import { check } from '../../../support/vitest/fc.js';
import { DIR, entry, IDENTITY, show, simDisk } from './harness.js';

/** Each batch begins a term, and overwrites `back` entries of the earlier ones. */
function written(batches: readonly { back: number; count: number; bytes: number }[]) {
  const { time, disk } = simDisk(1);
  const wal = Wal.create(disk, DIR, IDENTITY, { segmentBytes: 1024, maxWals: 1 });
  const log: Entry[] = [];
  for (const [n, { back, count, bytes }] of batches.entries()) {
    log.length = Math.max(0, log.length - back);
    for (let i = 0; i < count; i++) {
      const next = entry(log.length + 1, n + 1, bytes, n + 1);
      log.push(next);
      wal.save({ term: n + 1, vote: 0n, commit: 0 }, [next], { sync: true }, (err) => expect(err).toBeNull());
    }
    time.run();
  }
  const readAll = (cursor: WalCursor, from: number, maxBytes: number): Entry[] => {
    const entries: Entry[] = [];
    const range = { last: log.length, maxBytes, termAt: (index: number) => log[index - 1]!.term };
    while (from + entries.length <= log.length) entries.push(...cursor.read({ ...range, from: from + entries.length }));
    return entries;
  };
  return { wal, disk, time, log, readAll };
}

test('a WAL cursor reads the current entries from any index, and skips overwritten ones', () => {
  const batch = fc.record({ back: fc.nat(12), count: fc.integer({ min: 1, max: 15 }), bytes: fc.nat(300) });
  const starts = fc.array(fc.nat(), { minLength: 1, maxLength: 4 });
  check(
    fc.property(fc.array(batch, { minLength: 1, maxLength: 6 }), starts, fc.nat(1000), (batches, picks, maxBytes) => {
      const { wal, log, readAll } = written(batches);
      const cursor = wal.cursor();
      for (const skipped of picks.map((pick) => pick % log.length)) {
        const entries = readAll(cursor, skipped + 1, maxBytes);
        expect(show({ hardState: null, entries })).toBe(show({ hardState: null, entries: log.slice(skipped) }));
      }
    }),
  );
});

test('a WAL cursor refuses an entry whose bytes have changed, and one that was released', () => {
  const { wal, disk, time, readAll } = written([{ back: 0, count: 20, bytes: 200 }]);
  const first = disk.list(DIR)[0]!;
  disk.open(`${DIR}/${first}`, { create: false }).writeSync(200, Buffer.from('rot'));
  expect(() => readAll(wal.cursor(), 1, 1000)).toThrow('CRC mismatch');
  wal.release(15);
  time.run();
  expect(() => readAll(wal.cursor(), 1, 1000)).toThrow('no segment has entry 1');
  expect(readAll(wal.cursor(), 16, 1000)).toHaveLength(5);
});
