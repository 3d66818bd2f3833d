import { describe, expect, test } from 'vitest';
import { ioError } from '../../../../src/sim/env/disk/disk.js';
import { segmentName } from '../../../../src/store/storage/wal/format.js';
import { fsyncIfAllowed, readMark, Wal } from '../../../../src/store/storage/wal/index.js';
import { encodeBoth, encodePromise } from '../../../../src/store/storage/wal/mark.js';
import type { LogRecord } from './by-hand.js';
import { crcRecord, framesOf, ownerRecord, START, snapshotRecord, stateRecord, thrownBy } from './by-hand.js';
import { DIR, entry, IDENTITY, MARK, saveNow } from './harness.js';
import { WatchedDisk } from './watched-disk.js';

const FIRST = segmentName(0, 0);
const SMALL = { segmentBytes: 512 };

/** Checks that the only segment has the head of a new log and then these records, and that the mark is at their end. */
function expectNewLog(disk: WatchedDisk, ...records: LogRecord[]): void {
  const { bytes, end, crc } = framesOf([crcRecord(), ownerRecord(), snapshotRecord(0, 0), ...records]);
  expect(disk.list(DIR)).toEqual([FIRST]);
  expect(disk.read(`${DIR}/${FIRST}`, 0, 4096).toString('hex')).toBe(Buffer.concat([bytes], 512).toString('hex'));
  expect(readMark(disk, DIR)).toMatchObject({ sequence: 0, offset: end, crc, metadata: IDENTITY });
}

/** A disk with a mark and no log. The newer slot has `counter`. */
function markAlone(counter: number, term = 0, uncertain = false): WatchedDisk {
  const disk = new WatchedDisk();
  const promise = encodePromise({ term, vote: term === 0 ? 0n : 7n, commit: 0 }, IDENTITY);
  disk.put(MARK, encodeBoth(counter - 1, 3, 800, 5, uncertain, promise));
  return disk;
}

describe('a new log', () => {
  test('survives a power cut, with its mark and all folders above it', () => {
    const disk = new WatchedDisk();
    expect(Wal.exists(disk, DIR)).toBe(false);
    Wal.create(disk, DIR, IDENTITY, SMALL);
    expect(disk.openFiles.size).toBe(2);
    disk.crash('none');
    expectNewLog(disk);
    expect(readMark(disk, DIR)).toMatchObject({ counter: 1, uncertain: false, term: 0 });
    expect([Wal.exists(disk, DIR), Wal.promise(disk, DIR)]).toEqual([true, null]);
  });

  test('has its mark durable, wherever that is, before its segment gets a name', () => {
    const disk = new WatchedDisk();
    disk.put('/marks/other', Buffer.alloc(0));
    const synced: string[] = [];
    disk.beforeStep = (step) => void (Wal.exists(disk, DIR) || synced.push(step));
    Wal.create(disk, DIR, IDENTITY, { markFile: '/marks/mark' });
    expect(synced.filter((step) => step.includes('sync '))).toEqual(['sync 0.tmp', 'sync mark', 'fsync /marks']);
    expect([disk.size(`${DIR}/${FIRST}`), disk.size(MARK)]).toEqual([64_000_000, -1]);
  });

  test('replaces what an unfinished creation left, and leaves other files alone', () => {
    const disk = markAlone(1);
    const others = ['.tmp', '1.tmp.old', 'a1.tmp', 'lost+found'];
    for (const name of ['0.tmp', '12.tmp', ...others]) disk.put(`${DIR}/${name}`, Buffer.alloc(600, 1));
    Wal.create(disk, DIR, IDENTITY, SMALL);
    for (const name of others) disk.unlink(`${DIR}/${name}`);
    expectNewLog(disk);
  });

  test('counts as written from its first save on', () => {
    const disk = new WatchedDisk();
    saveNow(disk.time, Wal.create(disk, DIR, IDENTITY, SMALL), null, [entry(1, 1)]);
    expect(readMark(disk, DIR)).toMatchObject({ counter: 2, uncertain: false });
    expect(Wal.promise(disk, DIR)).toEqual({ metadata: IDENTITY, term: 0, vote: 0n });
  });

  test('is refused where a log is, or where the mark says that one was', () => {
    const disk = new WatchedDisk();
    Wal.create(disk, DIR, IDENTITY, SMALL);
    const exists = { code: 'ERR_WAL_EXISTS', reason: 'there is a log already' };
    expect(thrownBy(() => Wal.create(disk, DIR, IDENTITY))).toMatchObject(exists);
    expect(thrownBy(() => Wal.replace(disk, DIR, START))).toMatchObject(exists);
    const reason = `the directory is gone or empty, but ${MARK} says that a log was written`;
    expect(thrownBy(() => Wal.create(markAlone(2), DIR, IDENTITY))).toMatchObject({ code: 'ERR_WAL_EXISTS', reason });
  });
});

describe('a log in place of a lost one', () => {
  test.each([
    { from: { index: 9, term: 2 }, term: 3, vote: 7n, snapshotTerm: 2 },
    { from: { index: 9, term: 3 }, term: 3, vote: 7n, snapshotTerm: 3 },
    { from: { index: 9, term: 4 }, term: 4, vote: 0n, snapshotTerm: 4 },
    { from: { index: 9, term: 0 }, term: 3, vote: 7n, snapshotTerm: 1 },
  ])('keeps the vote of term 3 unless the state is of a later term: $from', ({ from, term, vote, snapshotTerm }) => {
    const disk = markAlone(20, 3);
    const { wal, ...content } = Wal.replace(disk, DIR, from, SMALL);
    const empty = { entries: [], older: [], snapshots: [], cut: null };
    expect(content).toEqual({ ...empty, metadata: IDENTITY, hardState: { term, vote, commit: 9 }, uncertain: true });
    expectNewLog(disk, snapshotRecord(9, snapshotTerm), stateRecord(term, vote, 9));
    expect(readMark(disk, DIR)).toMatchObject({ counter: 22, term, vote, uncertain: true });
    expect(saveNow(disk.time, wal, null, [entry(10, term)])).toBeNull();
    expect(readMark(disk, DIR)).toMatchObject({ counter: 23, term, vote, uncertain: true });
  });

  test.each([true, false])('is uncertain in term 0 only if the lost one was: %s', (uncertain) => {
    const disk = markAlone(2, 0, uncertain);
    expect(Wal.replace(disk, DIR, START, SMALL)).toMatchObject({ hardState: null, uncertain });
    expectNewLog(disk);
  });

  test.each([
    ['no mark', () => new WatchedDisk()],
    ['only the mark of a creation', () => markAlone(1)],
  ])('is refused with %s', (_, disk) => {
    const error = { code: 'ERR_WAL_MISSING', reason: `term and vote are not known: ${MARK} cannot be read` };
    expect(thrownBy(() => Wal.replace(disk(), DIR, START))).toMatchObject(error);
  });
});

describe('the fsync of a folder above the log', () => {
  function failingAt(dir: string, error: Error): WatchedDisk {
    const disk = new WatchedDisk();
    disk.beforeStep = (step) => {
      if (step === `fsync ${dir}`) throw error;
    };
    return disk;
  }

  test.each(['EACCES', 'EPERM', 'EINVAL', 'EROFS', 'ENOTSUP'])('is skipped after %s', (code) => {
    const disk = failingAt('/data', ioError(code, 'open', '/data'));
    Wal.create(disk, DIR, IDENTITY, SMALL);
    expect(disk.steps.slice(-3)).toEqual([`fsync ${DIR}`, 'fsync /data/member', 'fsync /']);
  });

  test('fails with any other error', () => {
    for (const error of [ioError('EIO', 'fsync', '/'), new Error('no code')]) {
      expect(thrownBy(() => fsyncIfAllowed(failingAt('/', error), '/'))).toBe(error);
    }
  });

  test("is required for the log's own folder", () => {
    const error = ioError('EACCES', 'open', DIR);
    expect(thrownBy(() => Wal.create(failingAt(DIR, error), DIR, IDENTITY, SMALL))).toBe(error);
  });
});
