import { describe, expect, test } from 'vitest';
import type { Entry } from '../../../../src/base/wire/index.js';
import { scanForeignLog } from '../../../../src/store/storage/wal/index.js';
import type { LogRecord } from './by-hand.js';
import {
  entryRecord,
  entryRecords,
  hex,
  logOf,
  ownerRecord,
  snapshotRecord,
  stateRecord,
  thrownBy,
} from './by-hand.js';
import { DIR, IDENTITY } from './harness.js';
import type { WatchedDisk } from './watched-disk.js';

function scanned(disk: WatchedDisk): string[] {
  const seen: string[] = [];
  scanForeignLog(disk, DIR, {
    entry: ({ index }) => seen.push(`entry ${index}`),
    hardState: ({ term, vote, commit }) => seen.push(`state ${term} ${vote} ${commit}`),
    snapshot: ({ index, term }) => seen.push(`snapshot ${index} ${term}`),
  });
  return seen;
}

describe("the scan of etcd's log", () => {
  const mixed = () =>
    logOf(
      { records: [snapshotRecord(0, 0), entryRecord(1, 1), stateRecord(2, 7n, 1)] },
      { index: 2, records: [entryRecord(2, 2), snapshotRecord(2, 2)], size: 1024 },
    ).disk;

  test('passes on all records in their order, and writes nothing', () => {
    const disk = mixed();
    expect(scanned(disk)).toEqual(['snapshot 0 0', 'entry 1', 'state 2 7 1', 'entry 2', 'snapshot 2 2']);
    expect(disk.steps).toEqual([]);
  });

  test('returns the owner to a visitor that wants no records', () => {
    expect(scanForeignLog(mixed(), DIR, {})).toEqual(IDENTITY);
  });

  test('passes on entries that do not keep the bytes of the whole file in memory', () => {
    const entries: Entry[] = [];
    const { disk } = logOf({ records: entryRecords(1, 1), size: 100_000 });
    scanForeignLog(disk, DIR, { entry: (entry) => entries.push(entry) });
    expect(entries[0]!.data.buffer.byteLength).toBeLessThan(100_000);
  });

  test('skips the segments before a missing one', () => {
    const { disk } = logOf(...[0, 1, 3, 4].map((sequence) => ({ sequence, records: entryRecords(sequence + 1, 1) })));
    expect(scanned(disk)).toEqual(['entry 4', 'entry 5']);
  });

  test('fails in a folder without segments', () => {
    expect(thrownBy(() => scanned(logOf().disk))).toMatchObject({ code: 'ERR_WAL_MISSING', reason: 'there is no log' });
  });

  test("lets the visitor's own error through", () => {
    const error = new Error('stop');
    const entry = (): never => {
      throw error;
    };
    expect(thrownBy(() => scanForeignLog(mixed(), DIR, { entry }))).toBe(error);
  });

  test.each<[string, () => LogRecord]>([
    ['an entry has index 0 and term 1', () => entryRecord(0, 1)],
    ['a hard state has term 0', () => stateRecord(0)],
    ['a record of type 1 does not belong here', () => ownerRecord()],
    ['a record of type 2 does not decode: ', () => ({ type: 2, data: hex('22 05 61') })],
    ['CRC mismatch', () => ({ ...entryRecord(1, 1), crc: 1 })],
  ])('reports a whole last record as rot: %s', (reason, record) => {
    const { disk, last } = logOf({ records: [record()], size: 2048 });
    const error = { code: 'ERR_WAL_ROT', reason: expect.stringContaining(reason), file: last.path };
    expect(thrownBy(() => scanned(disk))).toMatchObject({ ...error, offset: last.offsets[0] });
  });
});

describe("an interrupted last write of etcd's log", () => {
  /** A log whose entry 2 begins at byte `at` and has a frame of 1024 bytes. */
  function logWithFrameAt(at: number, size = 4096) {
    const log = logOf({ records: [entryRecord(1, 1, at - 84), entryRecord(2, 1, 992)], size });
    expect([log.last.offsets[1], log.last.end]).toEqual([at, at + 1024]);
    const blank = (from: number, to = size): void => log.disk.overwrite(log.last.path, from, Buffer.alloc(to - from));
    const expectRot = (reason = ''): void => {
      const error = { code: 'ERR_WAL_ROT', offset: at, reason: expect.stringContaining(reason) };
      expect(thrownBy(() => scanned(log.disk))).toMatchObject(error);
    };
    return { ...log, blank, expectRot };
  }

  test.each([
    { at: 400, border: 512 },
    { at: 400, border: 1024 },
    { at: 512, border: 1024 },
    { at: 504, border: 512 },
    { at: 496, border: 512 },
  ])('is accepted if the frame at $at was written up to the sector at $border', ({ at, border }) => {
    const { disk, blank } = logWithFrameAt(at);
    blank(border);
    expect(scanned(disk)).toEqual(['entry 1']);
  });

  test.each([
    { at: 400, from: 1025, to: 4096 },
    { at: 400, from: 512, to: 1024 },
    { at: 512, from: 1100, to: 4096 },
    { at: 400, from: 408, to: 4096 },
    { at: 512, from: 520, to: 4096 },
  ])('does not explain zeros from $from to $to in the frame at $at', ({ at, from, to }) => {
    const { blank, expectRot } = logWithFrameAt(at);
    blank(from, to);
    expectRot();
  });

  test('does not explain zeros before later records', () => {
    const { blank, expectRot } = logWithFrameAt(504);
    blank(504, 512);
    expectRot('zeros amid the records');
  });

  test('does not explain a damaged length that points into the zeros of the file', () => {
    const { disk, last, expectRot } = logWithFrameAt(400);
    disk.flipBit(last.path, 401, 3);
    expectRot('a record is malformed');
  });

  test('does not explain a damaged length that points beyond a file with room left', () => {
    const { disk, last, expectRot } = logWithFrameAt(400);
    disk.flipBit(last.path, 402, 0);
    expectRot("passes the file's end");
  });

  test('does not explain a damaged frame that ends with the file', () => {
    const { disk, last, expectRot } = logWithFrameAt(400, 1424);
    disk.flipBit(last.path, 600, 0);
    expectRot('CRC mismatch');
  });

  test.each([401, 407, 408, 1024, 1423])('is accepted if it was enlarging the file, which ends at byte %i', (size) => {
    expect(scanned(logWithFrameAt(400, size).disk)).toEqual(['entry 1']);
  });

  test('is rot in a segment that is not the last', () => {
    const { disk, files } = logOf({ records: entryRecords(1, 1), tail: hex('01') }, { index: 2 });
    const error = { code: 'ERR_WAL_ROT', reason: 'a length word is cut short', file: files[0]!.path };
    expect(thrownBy(() => scanned(disk))).toMatchObject(error);
  });
});
