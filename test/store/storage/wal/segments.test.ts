import { describe, expect, test } from 'vitest';
import type { IoCallback } from '../../../../src/base/util/interfaces/env.js';
import { ioError } from '../../../../src/sim/env/disk/disk.js';
import { segmentName } from '../../../../src/store/storage/wal/format.js';
import { readMark, Wal } from '../../../../src/store/storage/wal/index.js';
import { crcRecord, framesOf, namesOf, ownerRecord, START, stateRecord } from './by-hand.js';
import { DIR, entry, MARK } from './harness.js';
import { runningLog } from './running-log.js';

const FIRST = `${DIR}/${segmentName(0, 0)}`;

describe('the next segment', () => {
  test('is prepared once, at its full length, after the first save', () => {
    const { disk, save } = runningLog();
    for (const index of [1, 2]) save(null, [entry(index, 1)]);
    expect(disk.list(DIR)).toEqual([segmentName(0, 0), '1.tmp']);
    expect([disk.readDurable(`${DIR}/1.tmp`, 0, 4096).length, disk.openFiles.size]).toEqual([1024, 3]);
  });

  test('begins when the records reach the size of a segment', () => {
    const probe = runningLog();
    probe.save(null, [entry(1, 1)]);
    const { offset } = readMark(probe.disk, DIR)!;
    const segmentsAt = (segmentBytes: number): string => {
      const { save, segments } = runningLog({ segmentBytes });
      save(null, [entry(1, 1)]);
      return segments();
    };
    expect([segmentsAt(offset + 1), segmentsAt(offset)]).toEqual(['0-0', '0-0 1-2']);
  });

  test('is durable with its name, its head and the mark, and only its file stays open', () => {
    const { disk, save } = runningLog();
    const state = { term: 2, vote: 7n, commit: 1 };
    save(state, [entry(1, 2)]);
    const { crc } = readMark(disk, DIR)!;
    const large = entry(2, 2, 1024);
    save(null, [large], false);
    const path = `${DIR}/${segmentName(1, 3)}`;
    expect([...disk.openFiles].map((file) => file.path)).toEqual([MARK, path]);
    disk.crash('none');
    const chain = framesOf([{ type: 2, data: large.wire! }], crc).crc;
    const head = framesOf([crcRecord(), ownerRecord(), stateRecord(2, 7n, 1)], chain);
    expect(disk.read(path, 0, 4096).equals(Buffer.concat([head.bytes], 1024))).toBe(true);
    expect(readMark(disk, DIR)).toMatchObject({ sequence: 1, offset: head.end, crc: head.crc });
    expect(namesOf(Wal.open(disk, DIR, START).entries)).toBe('1@2 2@2');
  });

  test('has its head synced before it gets its name', () => {
    const { disk, time, wal } = runningLog();
    const rename = disk.rename.bind(disk);
    let type: number | undefined;
    disk.rename = (from, to) => {
      type = disk.readDurable(from, 9, 1)[0];
      rename(from, to);
    };
    wal.save(null, [entry(1, 1, 1024)], { sync: true }, () => {});
    time.run();
    expect(type).toBe(crcRecord().type);
  });

  test('leaves the segment before it cut to its end, also if that was made larger', () => {
    const { disk, time } = runningLog({ segmentBytes: 4096 });
    const { offset } = readMark(disk, DIR)!;
    const { wal } = Wal.open(disk, DIR, START, { segmentBytes: 1024 });
    const large = entry(1, 1, 1024);
    wal.save(null, [large], { sync: true }, () => {});
    time.run();
    expect(disk.size(FIRST)).toBe(offset + Math.ceil((large.wire!.length + 19) / 8) * 8);
  });

  test('gets no name if the end of the segment before could not be synced', () => {
    const { disk, time, wal, segments } = runningLog();
    disk.inject({ kind: 'sync-error', path: (path) => path === FIRST });
    wal.save(null, [entry(1, 1, 1024)], { sync: false }, () => {});
    time.run();
    expect([segments(), wal.failed?.code]).toEqual(['0-0', 'ERR_WAL_IO']);
  });

  test.each([10, 1024])('ends the log if it cannot be created after a save of %i bytes', (bytes) => {
    const { disk, time, wal, answer, answers } = runningLog();
    disk.mkdirp(`${DIR}/1.tmp`);
    wal.save(null, [entry(1, 1, bytes)], { sync: true }, answer('save'));
    time.run();
    expect(answers).toEqual(['save: ERR_WAL_IO']);
    expect(wal.failed).toMatchObject({ cause: { code: 'EISDIR' } });
  });

  test('is read by a cursor that was made before it', () => {
    const { wal, fill } = runningLog();
    const cursor = wal.cursor();
    fill(3);
    expect(namesOf(cursor.read({ from: 2, last: 3, maxBytes: 9999, termAt: () => 1 }))).toBe('2@1 3@1');
  });
});

describe('a release', () => {
  test.each([
    { maxWals: 1, index: 1, left: '0-0 1-2 2-3 3-4' },
    { maxWals: 1, index: 2, left: '1-2 2-3 3-4' },
    { maxWals: 1, index: 3, left: '2-3 3-4' },
    { maxWals: 2, index: 9, left: '2-3 3-4' },
    { maxWals: 0, index: 9, left: '3-4' },
  ])('up to $index with maxWals = $maxWals leaves the segments $left', ({ maxWals, index, left }) => {
    const { time, wal, fill, segments } = runningLog({ maxWals });
    fill(3);
    wal.release(index);
    time.run();
    expect([segments(), wal.failed]).toEqual([left, null]);
  });

  test('leaves five segments by default, also after a restart', () => {
    const { disk, time, fill, segments } = runningLog();
    fill(6);
    disk.crash('process');
    Wal.open(disk, DIR, START).wal.release(9);
    time.run();
    expect(segments()).toBe('2-3 3-4 4-5 5-6 6-7');
  });

  test('keeps a segment until the cut after it is durable', () => {
    const { time, wal, segments } = runningLog({ maxWals: 1 });
    wal.save(null, [entry(1, 1, 1024)], { sync: true }, () => wal.release(9));
    time.run();
    expect(segments()).toBe('0-0 1-2');
  });

  test.each(['failed', 'closed'])('deletes nothing from a log that has %s', (end) => {
    const { disk, time, wal, fill, segments } = runningLog({ maxWals: 1 });
    fill(1);
    if (end === 'failed') {
      disk.inject({ kind: 'sync-error', path: () => true });
      wal.save(null, [entry(2, 1)], { sync: true }, () => {});
    } else wal.close(() => {});
    time.run();
    wal.release(9);
    time.run();
    expect(segments()).toBe('0-0 1-2');
  });

  test.each([
    ['ok', null],
    ['ERR_WAL_IO', 'EIO'],
  ])('delays the response of close (%s) until its last deletion has ended', (outcome, code) => {
    const { disk, time, wal, fill, answer, answers } = runningLog({ maxWals: 1 });
    fill(2);
    const deletions: IoCallback[] = [];
    disk.discard = (_, cb) => void deletions.push(cb);
    wal.release(9);
    wal.close(answer('close'));
    time.run();
    deletions[0]!(code === null ? null : ioError(code, 'unlink', FIRST));
    expect(answers).toEqual([]);
    deletions[1]!(null);
    expect(answers).toEqual([`close: ${outcome}`]);
  });
});

describe('a log estimates', () => {
  test('the bytes after an index by its full segments', () => {
    const { wal, fill } = runningLog();
    fill(3);
    expect([0, 1, 2, 3].map((index) => wal.bytesAfter(index))).toEqual([3072, 2048, 1024, 0]);
  });

  test('whether more segments fit on the disk', () => {
    const { disk, wal } = runningLog();
    disk.free = (dir) => (dir === DIR ? 3072 : 0);
    expect([2, 3, 4].map((segments) => wal.hasRoomFor(segments))).toEqual([true, true, false]);
  });
});
