import { describe, expect, test } from 'vitest';
import { readMark, Wal } from '../../../../src/store/storage/wal/index.js';
import {
  entryRecord,
  entryRecords,
  framesOf,
  hex,
  logOf,
  namesOf,
  START,
  snapshotRecord,
  stateRecord,
} from './by-hand.js';
import { DIR, entry, IDENTITY, MARK, saveNow } from './harness.js';
import type { WatchedDisk } from './watched-disk.js';

const MIB = 1 << 20;

const writesTo = (disk: WatchedDisk, name: string): string[] =>
  disk.steps.filter((step) => step.startsWith(`write ${name} `)).map((step) => step.split(' ')[2]!);

describe('opening a log', () => {
  test('zeroes a torn tail durably, keeps the length of the file and removes unfinished segments', () => {
    const { disk, last, mark } = logOf({ records: entryRecords(1, 1), tail: hex('ff ff ff'), size: 512 });
    mark();
    disk.put(`${DIR}/1.tmp`, hex('01'));
    expect(Wal.open(disk, DIR, START)).toMatchObject({ cut: { offset: last.end }, uncertain: false });
    disk.crash('none');
    expect(disk.read(last.path, last.end, 4096).equals(Buffer.alloc(512 - last.end))).toBe(true);
    expect(disk.list(DIR)).toEqual([last.name]);
  });

  test('makes records durable that a failed fsync left in the page cache alone', () => {
    const { disk, last, mark } = logOf({ records: entryRecords(1, 1), size: 512 });
    mark();
    const file = disk.open(last.path, { create: false });
    file.writeSync(last.end, framesOf(entryRecords(2, 1), last.crc).bytes);
    disk.inject({ kind: 'sync-error', path: () => true });
    expect(() => file.syncSync()).toThrow('EIO');
    Wal.open(disk, DIR, START);
    disk.crash('none');
    expect(namesOf(Wal.open(disk, DIR, START).entries)).toBe('1@1 2@1');
  });

  test('rewrites nothing that the mark covers, and writes the mark once', () => {
    const { disk, last, mark } = logOf({ records: entryRecords(1, 1) });
    mark();
    Wal.open(disk, DIR, START);
    expect([writesTo(disk, last.name), writesTo(disk, 'wal.synced')]).toEqual([[], ['0+4180']]);
    expect(readMark(disk, DIR)).toMatchObject({ counter: 13, offset: last.end, crc: last.crc });
  });

  test('rewrites the whole last segment if the mark is in the one before', () => {
    const { disk, files, last, mark } = logOf({}, { index: 1, records: entryRecords(1, 1) });
    mark(files[0]);
    Wal.open(disk, DIR, START);
    expect(writesTo(disk, last.name)).toEqual([`0+${last.end}`]);
    expect(readMark(disk, DIR)).toMatchObject({ sequence: 1, offset: last.end });
  });

  test('rewrites what follows the mark in pieces of 1 MiB', () => {
    const { disk, last, mark } = logOf({ records: [entryRecord(1, 1, MIB)], size: MIB + 4096 });
    const head = logOf({}).last;
    mark(head);
    Wal.open(disk, DIR, START);
    expect(writesTo(disk, last.name)).toEqual([`${head.end}+${MIB}`, `${head.end + MIB}+${last.end - head.end - MIB}`]);
  });

  test('fsyncs its folder and all above it', () => {
    const { disk } = logOf({});
    Wal.open(disk, DIR, START);
    expect(disk.steps).toEqual(
      expect.arrayContaining([DIR, '/data/member', '/data', '/'].map((dir) => `fsync ${dir}`)),
    );
  });

  test('gives a log without a mark a durable one, with its term and vote', () => {
    const { disk, last } = logOf({ records: [stateRecord(3, 7n)] });
    disk.put('/marks/other', hex(''));
    Wal.open(disk, DIR, START, { markFile: '/marks/mark' });
    disk.crash('none');
    expect(Wal.promise(disk, DIR, '/marks/mark')).toEqual({ metadata: IDENTITY, term: 3, vote: 7n });
    expect(readMark(disk, DIR, '/marks/mark')).toMatchObject({ offset: last.end, uncertain: false });
    expect(disk.size(MARK)).toBe(-1);
  });

  test.each([
    { commit: 0, expected: 1 },
    { commit: 2, expected: 2 },
    { commit: 9, expected: 3 },
  ])('keeps a commit index of $commit between the state and the last entry', ({ commit, expected }) => {
    const { disk } = logOf({ records: [...entryRecords(1, 1, 1, 1), stateRecord(2, 7n, commit)] });
    expect(Wal.open(disk, DIR, { index: 1, term: 1 }).hardState).toEqual({ term: 2, vote: 7n, commit: expected });
  });

  test.each([
    [3, 3],
    [0, 1],
  ])('behind a state of term %i adds a durable snapshot record of term %i, and continues there', (term, written) => {
    const { disk, last } = logOf({ records: entryRecords(1, 1), size: 512 });
    const from = { index: 5, term };
    const { wal, entries, hardState } = Wal.open(disk, DIR, from);
    expect([entries, hardState]).toEqual([[], null]);
    const { bytes, end, crc } = framesOf([snapshotRecord(5, written)], last.crc);
    expect(disk.readDurable(last.path, last.end, end)).toEqual(bytes);
    expect(readMark(disk, DIR)).toMatchObject({ offset: last.end + end, crc });
    saveNow(disk.time, wal, null, [entry(6, 3)]);
    disk.crash('none');
    expect(namesOf(Wal.open(disk, DIR, from).entries)).toBe('6@3');
  });
});

describe('a log that is cut without a mark', () => {
  const torn = () => logOf({ records: entryRecords(1, 1), tail: hex('ff'), size: 512 });

  test('is durably marked uncertain before its tail is zeroed', () => {
    const { disk, last } = torn();
    disk.put('/marks/other', hex(''));
    disk.beforeStep = (step) => {
      if (step.startsWith('truncate')) throw new Error('power cut');
    };
    expect(() => Wal.open(disk, DIR, START, { markFile: '/marks/mark' })).toThrow('power cut');
    disk.crash('none');
    expect(readMark(disk, DIR, '/marks/mark')).toMatchObject({ uncertain: true, offset: last.end });
  });

  test('has its records synced before that mark says so', () => {
    const { disk, last } = torn();
    Wal.open(disk, DIR, START);
    expect(disk.steps.find((step) => step.startsWith('sync '))).toBe(`sync ${last.name}`);
  });

  test('stays uncertain over saves and restarts until it is settled', () => {
    const { disk } = torn();
    saveNow(disk.time, Wal.open(disk, DIR, START).wal, { term: 2, vote: 0n, commit: 0 }, []);
    disk.crash('none');
    const { wal, uncertain, cut } = Wal.open(disk, DIR, START);
    expect([uncertain, cut]).toEqual([true, null]);
    wal.settle();
    saveNow(disk.time, wal, null, [entry(2, 2)]);
    disk.crash('process');
    expect(Wal.open(disk, DIR, START).uncertain).toBe(false);
  });
});
