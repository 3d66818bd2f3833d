import { describe, expect, test } from 'vitest';
import { endOfEarlyCopy, readLoggedMembers } from '../../../../src/store/storage/wal/index.js';
import type { Segment } from './by-hand.js';
import { entryRecord, entryRecords, hex, logOf, namesOf, snapshotRecord, stateRecord, thrownBy } from './by-hand.js';
import { DIR, MARK } from './harness.js';

describe('the members that a log names', () => {
  const change = (index: number, term = 1) => entryRecord(index, term, 4, 1);

  function membersOf(...segments: Segment[]) {
    const { confState, changes, isWhole } = readLoggedMembers(logOf(...segments).disk, DIR);
    return { voters: confState?.voters, changes: namesOf(changes), isWhole };
  }

  test('are unknown without a log', () => {
    expect(readLoggedMembers(logOf().disk, DIR)).toEqual({ confState: null, changes: [], isWhole: false });
  });

  test('follow from the configuration changes of all segments', () => {
    const first = { records: [snapshotRecord(0, 0), change(1), entryRecord(2, 1), stateRecord(9, 1n, 1)] };
    expect(membersOf(first, { records: [change(3)] })).toEqual({ changes: '1@1 3@1', isWhole: true });
  });

  test('leave out changes that were overwritten', () => {
    const records = [change(1), change(2), change(3), entryRecord(2, 2), change(3, 2)];
    expect(membersOf({ records }).changes).toBe('1@1 3@2');
  });

  test('are not whole if the log begins after entry 1', () => {
    expect(membersOf({ sequence: 3, records: [change(2)] })).toEqual({ changes: '2@1', isWhole: false });
  });

  test('begin at the newest snapshot record with voters', () => {
    const snapshots = [snapshotRecord(4, 1, [1n]), snapshotRecord(5, 1, [1n, 2n]), snapshotRecord(6, 1, [])];
    const records = [change(4), change(5), change(6), ...snapshots, snapshotRecord(6, 1)];
    expect(membersOf({ records })).toEqual({ voters: [1n, 2n], changes: '6@1', isWhole: true });
  });

  describe.each<[string, () => Segment]>([
    ['a broken frame', () => ({ records: [change(1)], tail: hex('01') })],
    ['a wrong CRC', () => ({ records: [change(1), { ...change(2), crc: 1 }] })],
    ['a record that does not decode', () => ({ records: [change(1), { type: 2, data: hex('22 05') }, change(2)] })],
  ])('after %s', (_, damaged) => {
    test('are read on in the next segment, but are not whole', () => {
      expect(membersOf(damaged(), { records: [change(3)] })).toEqual({ changes: '1@1 3@1', isWhole: false });
    });

    test('are whole again from a snapshot record on', () => {
      const later = { records: [snapshotRecord(3, 1, [7n])] };
      expect(membersOf(damaged(), later)).toEqual({ voters: [7n], changes: '', isWhole: true });
    });
  });
});

describe('a log that was copied while its member wrote', () => {
  /** Segment 1 has the entries 3 and 4; segment 0 was released. */
  const copy = (tail = '') => logOf({ sequence: 1, index: 3, records: entryRecords(3, 1, 1), tail: hex(tail) });
  const endOf = ({ disk }: ReturnType<typeof logOf>, applied: number) => endOfEarlyCopy(disk, DIR, MARK, applied);

  test.each([0, 3, 4, 9])('is recognized by a sound end before the mark, with the store at %i', (applied) => {
    const log = copy();
    log.mark({ end: log.last.end + 8 });
    expect(endOf(log, applied)).toBe(4);
    expect(log.disk.steps).toEqual([]);
  });

  test.each([
    [0, null],
    [3, 4],
    [4, 4],
    [5, null],
  ])('may lack a segment or a stretch only if the store is within the log: store at %i gives %s', (applied, end) => {
    const short = copy();
    short.mark({ sequence: 2, end: 8 });
    expect(endOf(short, applied)).toBe(end);
    const holed = copy('00 00 00 00 00 00 00 00 01');
    holed.mark({ end: holed.last.end + 64 });
    expect(endOf(holed, applied)).toBe(end);
  });

  test('is not assumed if the log has a later term than the mark', () => {
    const log = logOf({ records: [...entryRecords(1, 1, 1), stateRecord(99)] });
    log.mark({ end: log.last.end + 8 });
    expect(endOf(log, 1)).toBeNull();
  });

  test('is not assumed without a mark, or without a segment', () => {
    const log = copy();
    expect(endOf(log, 4)).toBeNull();
    log.mark({ end: 4096 });
    log.disk.unlink(log.last.path);
    expect(endOf(log, 4)).toBeNull();
  });

  test.each([{}, { end: 8 }, { sequence: 0, end: 4096 }])('is not assumed if the log reaches its mark: %j', (at) => {
    const log = copy();
    log.mark(at);
    expect(endOf(log, 4)).toBeNull();
  });

  test('is not assumed if the log ends in damage, or does not reach back to the store', () => {
    const [torn, sound] = [copy('01'), copy()];
    for (const log of [torn, sound]) log.mark({ end: 4096 });
    expect([endOf(torn, 4), endOf(sound, 1)]).toEqual([null, null]);
  });

  test('is not judged if the disk fails', () => {
    const log = copy();
    log.mark({ end: 4096 });
    log.disk.inject({ kind: 'read-error', path: (path) => path.endsWith('.wal') });
    expect(thrownBy(() => endOf(log, 4))).toMatchObject({ code: 'EIO' });
  });
});
