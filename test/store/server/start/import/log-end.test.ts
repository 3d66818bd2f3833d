import { describe, expect, test } from 'vitest';
import type { Entry } from '../../../../../src/base/wire/index.js';
import { readEnd, readOutline } from '../../../../../src/store/server/start/import/etcd-log.js';
import { FIRST_SEGMENT, Host, LOG_DIR, thrownBy } from '../host.js';
import { emptyEntries, entriesOf, normal, OWN } from '../members.js';
import { Log } from './etcd-files.js';

function diskWith(log: Log): Host['disk'] {
  const host = new Host();
  host.write(`${LOG_DIR}/${FIRST_SEGMENT}`, log.bytes);
  return host.disk;
}

/** Describes each position as `index/term`. Picks the entries with an even index. */
function endOf(log: Log, appliedIndex: number) {
  const disk = diskWith(log);
  const isEven = ({ index }: Entry): boolean => index % 2 === 0;
  const { base, applied, entries, picked, firstIndex } = readEnd(
    disk,
    LOG_DIR,
    readOutline(disk, LOG_DIR),
    appliedIndex,
    isEven,
  );
  const text = (points: readonly { index: number; term: number }[]): string =>
    points.map(({ index, term }) => `${index}/${term}`).join(' ');
  return { base: text([base]), applied: text([applied]), entries: text(entries), picked: text(picked), firstIndex };
}

const upTo = (last: number): Log => new Log().entries(emptyEntries(1, last, 1));

describe("the outline of etcd's log", () => {
  test('has the last hard state, and the committed snapshots by their index', () => {
    const log = upTo(5).commit(1).snapshot(4, 1).snapshot(2, 1).snapshot(5, 1).snapshot(3, 1);
    const outline = readOutline(diskWith(log.state({ term: 3, vote: 9n, commit: 4 })), LOG_DIR);
    expect(outline).toMatchObject({ metadata: OWN, hardState: { term: 3, vote: 9n, commit: 4 } });
    expect(outline.snapshots.map(({ index }) => index)).toEqual([2, 3, 4]);
  });

  test('has term 0 if etcd has saved no hard state', () => {
    expect(readOutline(diskWith(new Log()), LOG_DIR).hardState).toEqual({ term: 0, vote: 0n, commit: 0 });
  });
});

describe("the entries that an import takes from etcd's log", () => {
  test.each<[string, () => Log, number, Partial<ReturnType<typeof endOf>>]>([
    ['are none if there are none', () => new Log(), 0, { base: '0/0', applied: '0/0', entries: '', firstIndex: 1 }],
    ['are all if none is applied', () => upTo(2), 0, { base: '0/0', entries: '1/1 2/1', picked: '2/1' }],
    ['never begin at an applied entry 1', () => upTo(2).commit(2), 1, { base: '1/1', applied: '1/1', entries: '2/1' }],
    [
      'include applied ones',
      () => upTo(2).entry(3, 2).commit(3),
      3,
      { base: '1/1', applied: '3/2', entries: '2/1 3/2' },
    ],
    [
      'lack those that a leader has overwritten',
      () => upTo(6).entry(4, 2),
      2,
      { entries: '2/1 3/1 4/2', picked: '2/1 4/2' },
    ],
    ['may all be overwritten', () => upTo(2).entry(1, 2), 0, { entries: '1/2', picked: '', firstIndex: 1 }],
    ['begin after a gap', () => upTo(2).entry(4, 2).entry(5, 2), 5, { base: '4/2', entries: '5/2', firstIndex: 4 }],
    [
      'begin at an entry that overwrites the first one',
      () => new Log().entry(5, 1).entry(4, 2),
      4,
      { base: '4/2', firstIndex: 4 },
    ],
    [
      "go on past the member's own snapshot",
      () => upTo(4).snapshot(2, 1).snapshot(4, 1).commit(4),
      4,
      { entries: '2/1 3/1 4/1' },
    ],
    [
      'go on past a snapshot that is older than all of them',
      () => new Log().entry(5, 2).snapshot(3, 1).commit(5),
      5,
      { base: '5/2' },
    ],
    [
      "begin after the leader's snapshot beyond their end",
      () => upTo(2).snapshot(3, 2).commit(3),
      3,
      { base: '3/2', applied: '3/2', entries: '', picked: '2/1', firstIndex: 4 },
    ],
    [
      "are dropped for the leader's snapshot of another term",
      () => upTo(6).snapshot(2, 1).snapshot(4, 2).commit(4).entry(5, 2),
      4,
      { base: '4/2', applied: '4/2', entries: '5/2', picked: '2/1 4/1', firstIndex: 5 },
    ],
    ['lack picked ones after such a snapshot', () => upTo(4).snapshot(3, 2).commit(3), 3, { picked: '2/1' }],
    [
      'stay if such a snapshot was not committed',
      () => upTo(3).snapshot(2, 1).commit(2).snapshot(9, 1),
      2,
      { entries: '2/1 3/1' },
    ],
  ])('%s', (_, log, applied, expected) => {
    expect(endOf(log(), applied)).toMatchObject(expected);
  });

  test.each<[string, () => Log, number]>([
    ['the log ends at entry 3, but entry 4 was committed', () => upTo(3).commit(4), 2],
    ['the log ends at entry 3, but entry 5 was committed', () => upTo(3).commit(2), 5],
    ['the log begins at entry 4, but the database is at entry 3', () => new Log().entry(4, 1), 3],
    ['the log begins at entry 2, but the database is at entry 0', () => new Log().entry(2, 1), 0],
    [
      'the log begins at entry 5, but the database is at entry 3',
      () => new Log().snapshot(3, 1).entry(5, 1).commit(5),
      3,
    ],
  ])('are refused if %s', (reason, log, applied) => {
    expect(thrownBy(() => endOf(log(), applied))).toMatchObject({ code: 'ERR_WAL_GAP', reason, file: LOG_DIR });
  });
});

describe('a long log of etcd', () => {
  function baseOf(log: Log, applied: number): number {
    const outline = { metadata: OWN, hardState: { term: 2, vote: 0n, commit: 0 }, snapshots: [] };
    return readEnd(diskWith(log), LOG_DIR, outline, applied, () => false).base.index;
  }

  test('is cut to 5000 applied entries when it has more than twice as many', () => {
    expect(baseOf(upTo(10_003), 10_001)).toBe(5002);
  });

  test('is kept whole if only entries that are not applied make it so long', () => {
    expect(baseOf(upTo(10_001), 10_000)).toBe(1);
  });

  test('is cut to 8 MiB of applied entries when it has more than twice as much, without counting overwritten ones', () => {
    const large = (count: number, first: number) =>
      entriesOf(new Array(count).fill(normal(Buffer.alloc(3 << 20))), first);
    expect(baseOf(new Log().entries([...large(1, 1), ...emptyEntries(2, 2), ...large(1, 3), ...large(5, 3)]), 7)).toBe(
      6,
    );
  });
});
