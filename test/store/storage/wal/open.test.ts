import { describe, expect, test } from 'vitest';
import { readOwner, segmentsAmong, Wal } from '../../../../src/store/storage/wal/index.js';
import { readLog } from '../../../../src/store/storage/wal/open.js';
import type { Segment } from './by-hand.js';
import {
  crcRecord,
  entryRecord,
  entryRecords,
  hex,
  logOf,
  namesOf,
  ownerRecord,
  START,
  snapshotRecord,
  thrownBy,
} from './by-hand.js';
import { DIR, IDENTITY } from './harness.js';

const MIB = 1 << 20;
const OTHER = { nodeId: 1n, clusterId: 2n };

/** Segments with these sequences and two entries each: segment 1 has the entries 3 and 4. */
const pairs = (...sequences: number[]): Segment[] =>
  sequences.map((sequence) => {
    const first = 2 * sequence + 1;
    return { sequence, index: sequence && first, records: entryRecords(first, 1, 1) };
  });

describe('the names of segments', () => {
  const name = (sequence: string, index: string) => `${sequence.padStart(16, '0')}-${index.padStart(16, '0')}.wal`;

  test('are sorted by sequence, then by index', () => {
    const sorted = [name('1', 'f'), name('a', '2'), name('a', '3'), name('10', '1')];
    for (const names of [sorted, sorted.toReversed()]) expect(segmentsAmong(names).map((s) => s.name)).toEqual(sorted);
  });

  test('match as a whole, and have numbers below 2^53', () => {
    const unsafe = '20000000000000';
    const others = [`x${name('0', '0')}`, `${name('0', '0')}.broken`, name(unsafe, '0'), name('0', unsafe)];
    expect(segmentsAmong([...others, name('a', '1f')])).toEqual([{ name: name('a', '1f'), sequence: 10, index: 31 }]);
  });
});

describe('reading a log fails', () => {
  test.each<[string, string, () => Segment[]]>([
    ['ERR_WAL_MISSING', 'there is no log', () => []],
    ['ERR_WAL_MISSING', 'the log begins at entry 3, not at 1', () => pairs(1, 2)],
    ['ERR_WAL_ROT', 'segment 1 is gone', () => pairs(0, 2)],
    ['ERR_WAL_ROT', 'segment 2 is gone', () => pairs(0, 1, 3)],
    ['ERR_WAL_ROT', 'segment 1 is there twice', () => [...pairs(0, 1), { sequence: 1, index: 5 }]],
  ])('with %s if %s', (code, reason, segments) => {
    const { disk } = logOf(...segments());
    expect(thrownBy(() => readLog(disk, DIR, START))).toMatchObject({ code, reason, file: DIR });
  });

  test('if the mark is in a segment that is gone', () => {
    const { disk, mark } = logOf(...pairs(0, 1));
    mark({ sequence: 2, end: 96 });
    const reason = 'segment 2 is gone, and it had been synced up to byte 96';
    expect(thrownBy(() => readLog(disk, DIR, START))).toMatchObject({ code: 'ERR_WAL_ROT', reason, file: DIR });
  });

  test.each<[string, number, () => Segment]>([
    ['there is no Crc record', 0, () => ({ head: [] })],
    ['there is no Crc record', 0, () => ({ head: [ownerRecord()] })],
    ['a length word is cut short', 0, () => ({ head: [], tail: hex('04') })],
    ['its Crc record has data', 0, () => ({ head: [{ type: 4, data: hex('01') }] })],
    ['the CRC of the first segment does not begin at 0', 0, () => ({ head: [{ ...crcRecord(), crc: 1 }] })],
    ['there is no Metadata record', 16, () => ({ head: [crcRecord()] })],
    ['there is no Metadata record', 16, () => ({ head: [crcRecord(), entryRecord(1, 1)] })],
    ['CRC mismatch', 16, () => ({ head: [crcRecord(), { ...ownerRecord(), crc: 1 }] })],
    ['its metadata do not decode: ', 16, () => ({ head: [crcRecord(), { type: 1, data: hex('08') }] })],
  ])('if the head of its only segment is damaged: %s', (reason, offset, segment) => {
    const { disk, last } = logOf(segment());
    const error = { code: 'ERR_WAL_ROT', reason: expect.stringContaining(reason), file: last.path, offset };
    expect(thrownBy(() => readLog(disk, DIR, START))).toMatchObject(error);
  });

  test.each([
    ['it does not continue the CRC chain of the one before', () => [{ ...crcRecord(), crc: 1 }, ownerRecord()]],
    ['its metadata are those of another log', () => [crcRecord(), ownerRecord(OTHER)]],
  ])('at a later segment if %s', (reason, head) => {
    const { disk, last } = logOf(...pairs(0), { index: 3, head: head() });
    expect(thrownBy(() => readLog(disk, DIR, START))).toMatchObject({ code: 'ERR_WAL_ROT', reason, file: last.path });
  });

  test('at damage in a segment that is not the last, even without a mark', () => {
    const { disk, files } = logOf({ records: entryRecords(1, 1, 1), tail: hex('01') }, ...pairs(1));
    const error = { code: 'ERR_WAL_ROT', reason: 'a length word is cut short', file: files[0]!.path };
    expect(thrownBy(() => readLog(disk, DIR, START))).toMatchObject({ ...error, offset: files[0]!.end });
  });

  test.each([
    ['the log ends', ''],
    ['a length word is cut short', '01'],
  ])('if %s before the mark', (why, tail) => {
    const { disk, last, mark } = logOf({ records: entryRecords(1, 1), tail: hex(tail) });
    mark({ end: last.end + 8 });
    const reason = `${why}, and it had been synced up to byte ${last.end + 8}`;
    expect(thrownBy(() => readLog(disk, DIR, START))).toMatchObject({ code: 'ERR_WAL_ROT', reason, offset: last.end });
  });

  test.each([0, 1])('if the mark in segment %i has another running CRC', (sequence) => {
    const { disk, files, mark } = logOf(...pairs(0, 1));
    const { path, end, crc } = files[sequence]!;
    mark({ sequence, end, crc: 5 });
    const reason = `the running CRC is ${crc}, and it was 5 when this had been synced`;
    expect(thrownBy(() => readLog(disk, DIR, START))).toMatchObject({ reason, file: path, offset: end });
  });

  test.each([0, 1])('if the mark of another log is anywhere near the end of segment %i', (sequence) => {
    for (const from of [START, { index: 4, term: 1 }]) {
      for (let shift = -16; shift <= 16; shift += 8) {
        const { disk, files, mark } = logOf(...pairs(0, 1));
        mark({ sequence, end: files[sequence]!.end + shift, crc: 5 });
        expect(thrownBy(() => readLog(disk, DIR, from))).toMatchObject({ code: 'ERR_WAL_ROT' });
      }
    }
  });

  test('if the segment of the mark was purged', () => {
    const { disk, files, mark } = logOf(...pairs(0, 1));
    mark({ sequence: 0 });
    disk.unlink(files[0]!.path);
    expect(() => readLog(disk, DIR, { index: 4, term: 1 })).toThrow('the log of another installation');
  });

  test('if a snapshot replaced the log after the state', () => {
    const { disk } = logOf({ records: [...entryRecords(1, 1, 1), snapshotRecord(9, 2)] });
    const error = { code: 'ERR_WAL_GAP', reason: 'the log continues after a snapshot at 9, and the state is at 2' };
    expect(thrownBy(() => Wal.open(disk, DIR, { index: 2, term: 1 }))).toMatchObject(error);
    expect(disk.steps).toEqual([]);
  });
});

describe('the end of a log', () => {
  test.each([true, false])('is sound if zeros follow it (with a mark: %s)', (hasMark) => {
    const { disk, last, mark } = logOf(...pairs(0), { ...pairs(1)[0], size: 512 });
    if (hasMark) mark();
    const found = { metadata: IDENTITY, offset: last.end, crc: last.crc, cut: null, uncertain: false };
    expect(readLog(disk, DIR, START)).toMatchObject(found);
  });

  test('is sound if the mark is still at the end of the longer segment before', () => {
    const { disk, files, mark } = logOf(...pairs(0), { index: 3 });
    mark(files[0]);
    expect(readLog(disk, DIR, START)).toMatchObject({ offset: files[1]!.end, cut: null });
  });

  test.each([
    ['CRC mismatch', () => ({ ...entryRecord(2, 1), crc: 1 })],
    ['entry 3 follows 1', () => entryRecord(3, 1)],
  ])('is cut at a record with the fault "%s", and is uncertain unless there is a mark', (reason, record) => {
    const { disk, last, mark } = logOf({ records: [entryRecord(1, 1), record(), entryRecord(2, 1)] });
    const cut = { file: last.path, offset: last.offsets[1], reason };
    const sound = logOf({ records: [entryRecord(1, 1)] }).last;
    expect(readLog(disk, DIR, START)).toMatchObject({ cut, crc: sound.crc, uncertain: true, replay: { lastIndex: 1 } });
    mark(sound);
    expect(readLog(disk, DIR, START)).toMatchObject({ cut, uncertain: false });
  });

  test.each([
    { behind: MIB - 1, hasMark: true, isFound: true },
    { behind: MIB, hasMark: true, isFound: false },
    { behind: MIB, hasMark: false, isFound: true },
  ])('is searched for stray bytes, with a mark for 1 MiB only: %j', ({ behind, hasMark, isFound }) => {
    const { disk, last, mark } = logOf({ size: MIB + 512 });
    if (hasMark) mark();
    disk.flipBit(last.path, last.end + behind, 0);
    const cut = {
      file: last.path,
      offset: last.end,
      reason: `the log ends, but byte ${last.end + behind} is not zero`,
    };
    expect(readLog(disk, DIR, START).cut).toEqual(isFound ? cut : null);
  });
});

describe('reading begins', () => {
  test.each([
    { from: 7, keep: 0, first: 3 },
    { from: 6, keep: 0, first: 2 },
    { from: 8, keep: 2, first: 3 },
    { from: 8, keep: 3, first: 2 },
    { from: 8, keep: 5, first: 1 },
    { from: 8, keep: 99, first: 0 },
  ])('in segment $first for a state at $from and $keep entries to keep', ({ from, keep, first }) => {
    const { disk, files } = logOf(...pairs(0, 1, 2, 3));
    for (const { path } of files.slice(0, first)) disk.zeroSector(path, 0);
    const { older, entries } = Wal.open(disk, DIR, { index: from, term: 1 }, { keepEntries: keep });
    expect([older.length, entries.length]).toEqual([Math.min(keep, from), 8 - from]);
  });

  test('after the last missing segment', () => {
    const { disk } = logOf(...pairs(0, 2, 3));
    expect(namesOf(Wal.open(disk, DIR, { index: 7, term: 1 }, { keepEntries: 99 }).older)).toBe('5@1 6@1 7@1');
  });

  test.each([
    [63_999_999, '1@1 2@1 3@1 4@1 5@1'],
    [64_000_000, '3@1 4@1 5@1'],
  ])('at most 64,000,000 bytes before the segment of the state: an older segment of %i bytes', (size, older) => {
    const { disk } = logOf(...pairs(0), { ...pairs(1)[0], size }, ...pairs(2));
    expect(namesOf(Wal.open(disk, DIR, { index: 5, term: 1 }, { keepEntries: 99 }).older)).toBe(older);
  });
});

describe('the owner of a log', () => {
  test('is read from the first segment whose head is sound', () => {
    const { disk } = logOf({ head: [] }, { tail: hex('01') }, { head: [crcRecord(), ownerRecord(OTHER)] });
    expect(readOwner(disk, DIR)).toEqual(IDENTITY);
  });

  test('is unknown without such a segment', () => {
    expect(readOwner(logOf().disk, DIR)).toBeNull();
    expect(readOwner(logOf({ head: [crcRecord()] }).disk, DIR)).toBeNull();
  });
});

test.each([
  ['its owner', readOwner],
  ['its completeness', Wal.isComplete],
])('an error of the disk is not taken for damage of a log when %s is asked for', (_, ask) => {
  const { disk } = logOf(...pairs(0));
  disk.inject({ kind: 'read-error', path: () => true });
  expect(thrownBy(() => ask(disk, DIR))).toMatchObject({ code: 'EIO' });
});

test.each<[string, boolean, () => Segment[]]>([
  ['all entries', true, () => pairs(0, 1)],
  ['no entry', false, () => [{}]],
  ['a released segment', false, () => pairs(1)],
  ['a snapshot in place of entries', false, () => [{ records: [entryRecord(1, 1), snapshotRecord(5, 1)] }]],
])('a log with %s is complete: %s', (_, isComplete, segments) => {
  expect(Wal.isComplete(logOf(...segments()).disk, DIR)).toBe(isComplete);
});
