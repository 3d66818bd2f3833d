import { describe, expect, test } from 'vitest';
import { Replay } from '../../../../src/store/storage/wal/replay.js';
import type { LogRecord } from './by-hand.js';
import { entryRecord, entryRecords, hex, namesOf, ownerRecord, snapshotRecord, stateRecord } from './by-hand.js';

interface Options {
  /** Index and term of the state. */
  readonly from?: readonly [number, number];
  /** Index in the name of the first segment. */
  readonly first?: number;
  readonly keep?: number;
  readonly keepBytes?: number;
}

function replayOf(records: readonly LogRecord[], { from = [0, 0], first = 0, keep, keepBytes }: Options = {}): Replay {
  const replay = new Replay({ index: from[0], term: from[1] }, first, keep);
  if (keepBytes !== undefined) replay.keepBytes = keepBytes;
  expect(records.map(({ type, data }) => replay.add(type, data)).filter((fault) => fault !== null)).toEqual([]);
  return replay;
}

/** `restarts` tells whether the log must get a snapshot record at `from`. */
function outcomeOf(records: readonly LogRecord[], options?: Options) {
  const replay = replayOf(records, options);
  const restarts = replay.settle();
  const { older, entries, lastIndex, gap } = replay;
  return { older: namesOf(older), entries: namesOf(entries), lastIndex, gap, restarts };
}

const NOTHING = { older: '', entries: '', gap: 0, restarts: false };
const UNSAFE = Number.MAX_SAFE_INTEGER;

describe('the replay of a log refuses', () => {
  test.each<[string, () => LogRecord]>([
    ['a record of type 1 does not belong here', () => ownerRecord()],
    ['a record of type 2 does not decode: ', () => ({ type: 2, data: hex('22 05 61') })],
    ['a record of type 5 does not decode: ', () => ({ type: 5, data: hex('08') })],
    ['an entry has index 0 and term 1', () => entryRecord(0, 1)],
    ['an entry has index 1 and term 0', () => entryRecord(1, 0)],
    [`an entry has index 1 and term ${UNSAFE}`, () => entryRecord(1, UNSAFE)],
    ['entry 1 is of type 3 with 4 bytes of data', () => entryRecord(1, 1, 4, 3)],
    ['entry 1 is of type -1 with 4 bytes of data', () => entryRecord(1, 1, 4, -1)],
    ['entry 1 is of type 1 with 0 bytes of data', () => entryRecord(1, 1, 0, 1)],
    ['entry 2 follows 0', () => entryRecord(2, 1)],
    ['a hard state has term 0', () => stateRecord(0)],
    ['a hard state has term 0', () => ({ type: 3, data: hex('') })],
    ['a hard state has fields that are not its own', () => ({ type: 3, data: entryRecord(1, 1).data })],
    ['a hard state has fields that are not its own', () => ({ type: 3, data: hex('10 01 08 01') })],
    ['a snapshot has index 0 and term 1', () => snapshotRecord(0, 1)],
    ['a snapshot has index 1 and term 0', () => snapshotRecord(1, 0)],
  ])('a first record with the reason "%s"', (reason, record) => {
    const { type, data } = record();
    const replay = replayOf([]);
    expect(replay.add(type, data)).toContain(reason);
    expect(replay).toMatchObject({ entries: [], snapshots: [], hardState: null, lastIndex: 0 });
  });

  test('a first entry beyond the one in the name of its segment', () => {
    expect(replayOf([], { from: [7, 1], first: 5 }).add(2, entryRecord(6, 1).data)).toBe('entry 6 follows 4');
  });

  test.each([
    { index: 5, from: 0 },
    { index: 5, from: 9 },
    { index: 4, from: 0 },
    { index: 3, from: 1 },
    { index: 3, from: 2 },
    { index: 2, from: 0 },
  ])('entry $index of a lower term than the one before it, with the state at $from', ({ index, from }) => {
    const replay = replayOf(entryRecords(1, 2, 3, 4, 5), { from: [from, 0] });
    expect(replay.add(2, entryRecord(index, index - 1).data)).toBe(
      `entry ${index} is of term ${index - 1}, the one before it of ${index}`,
    );
    expect(replay.add(2, entryRecord(index, index).data)).toBeNull();
  });

  test('an entry of a lower term than the snapshot before it', () => {
    const replay = replayOf([snapshotRecord(5, 3)], { from: [5, 3] });
    expect(replay.add(2, entryRecord(6, 2).data)).toBe('entry 6 is of term 2, the one before it of 3');
    expect(replay.add(2, entryRecord(6, 4).data)).toBeNull();
    expect(replay.add(2, entryRecord(6, 2).data)).toBe('entry 6 is of term 2, the one before it of 3');
  });

  test('a hard state whose term goes back', () => {
    const replay = replayOf([stateRecord(2), stateRecord(3), stateRecord(3, 7n, 9)]);
    expect(replay.add(3, stateRecord(2).data)).toBe('a hard state of term 2 follows one of 3');
    expect(replay.hardState).toEqual({ term: 3, vote: 7n, commit: 9 });
  });
});

describe('the replay of a log', () => {
  test('accepts an empty entry and both kinds of configuration change', () => {
    const records = [entryRecord(1, 1, 0), entryRecord(2, 1, 4, 1), entryRecord(3, UNSAFE - 1, 4, 2)];
    expect(replayOf(records).entries.map((e) => e.type)).toEqual([0, 1, 2]);
  });

  test.each([
    ['08 02', 0n, 0],
    ['08 02 10 07', 7n, 0],
    ['08 02 18 09', 0n, 9],
  ])('reads the fields that the hard state %s leaves out as zero', (data, vote, commit) => {
    expect(replayOf([{ type: 3, data: hex(data) }]).hardState).toEqual({ term: 2, vote, commit });
  });

  test.each([
    { index: 4, from: 0, entries: '1@1 2@1 3@2 4@3' },
    { index: 2, from: 0, entries: '1@1 2@3' },
    { index: 3, from: 2, entries: '3@3' },
    { index: 2, from: 2, entries: '' },
  ])('drops all from an overwritten entry $index on, with the state at $from', ({ index, from, entries }) => {
    const records = [...entryRecords(1, 1, 1, 2, 2), entryRecord(index, 3)];
    expect(outcomeOf(records, { from: [from, 0] })).toEqual({ ...NOTHING, entries, lastIndex: index });
  });

  test('lets an entry of a lower term replace entries before the state', () => {
    const records = [...entryRecords(1, 1, 3, 3, 3), ...entryRecords(2, 2, 2, 2)];
    expect(outcomeOf(records, { from: [3, 2] })).toEqual({ ...NOTHING, entries: '4@2', lastIndex: 4 });
  });

  test.each([
    ['is at an entry of its term', [2, 2], { older: '1@1 2@2', entries: '3@3', lastIndex: 3 }],
    ['is at the last entry', [3, 3], { older: '1@1 2@2 3@3', lastIndex: 3 }],
    ['does not know its term', [2, 0], { older: '1@1 2@2', entries: '3@3', lastIndex: 3 }],
    ['is at an entry of another term', [2, 4], { restarts: true, lastIndex: 2 }],
    ['is ahead of the log', [4, 3], { restarts: true, lastIndex: 4 }],
  ] as const)('continues from a state that %s', (_, from, outcome) => {
    expect(outcomeOf(entryRecords(1, 1, 2, 3), { from, keep: 9 })).toEqual({ ...NOTHING, ...outcome });
  });

  test('trusts the term of the state if it has read no entry at its index', () => {
    const options = { from: [4, 2], first: 5 } as const;
    expect(outcomeOf(entryRecords(5, 3), options)).toEqual({ ...NOTHING, entries: '5@3', lastIndex: 5 });
    expect(outcomeOf([snapshotRecord(4, 2)], options)).toEqual({ ...NOTHING, lastIndex: 4 });
    const records = [...entryRecords(5, 3), snapshotRecord(4, 2)];
    expect(outcomeOf(records, options)).toEqual({ ...NOTHING, entries: '5@3', lastIndex: 5 });
  });
});

describe('a snapshot record after the entries 1@1 2@2 3@3 4@4, with the state at 2,', () => {
  const whole = { older: '1@1 2@2', entries: '3@3 4@4', lastIndex: 4 };
  const logWith = (...more: LogRecord[]) => [snapshotRecord(0, 0), ...entryRecords(1, 1, 2, 3, 4), ...more];

  test.each([0, 1, 2, 3, 4])('changes nothing at entry %i, with the term of that entry', (index) => {
    const records = logWith(snapshotRecord(index, index));
    expect(outcomeOf(records, { from: [2, 2], keep: 9 })).toEqual({ ...NOTHING, ...whole });
    expect(replayOf(records).snapshots.map((snapshot) => snapshot.index)).toEqual([0, index]);
  });

  test.each([3, 4, 5])('leaves a gap at index %i, with another term', (index) => {
    const records = logWith(snapshotRecord(index, 7));
    expect(outcomeOf(records, { from: [2, 2], keep: 9 })).toEqual({ ...NOTHING, gap: index, lastIndex: index });
  });

  test('leaves a gap that later entries and snapshot records do not close', () => {
    const records = logWith(snapshotRecord(6, 7), ...entryRecords(7, 7, 7), entryRecord(8, 8), snapshotRecord(7, 7));
    expect(outcomeOf(records, { from: [2, 2] })).toEqual({ ...NOTHING, gap: 6, lastIndex: 8 });
  });

  test.each([0, 9])('replaces the log at the index of the state, with another term and %i entries to keep', (keep) => {
    expect(outcomeOf(logWith(snapshotRecord(2, 7)), { from: [2, 7], keep })).toEqual({ ...NOTHING, lastIndex: 2 });
  });

  test('replaces the entries before the state, with another term', () => {
    const records = logWith(snapshotRecord(1, 7), ...entryRecords(2, 7, 7));
    const outcome = { ...NOTHING, older: '2@7', entries: '3@7', lastIndex: 3 };
    expect(outcomeOf(records, { from: [2, 7], keep: 9 })).toEqual(outcome);
  });
});

describe('a snapshot record at the last configuration change', () => {
  const members = () => [entryRecord(1, 1, 4, 1), entryRecord(2, 1, 4, 1)];

  test('is a gap after a vote in term 1, since `snapshot restore` put the rows into the store alone', () => {
    const records = [...members(), stateRecord(1, 7n, 2), snapshotRecord(2, 1)];
    expect(outcomeOf(records)).toEqual({ ...NOTHING, gap: 2, lastIndex: 2 });
    expect(outcomeOf(records, { from: [2, 1], keep: 9 })).toEqual({ ...NOTHING, lastIndex: 2 });
  });

  test.each<[string, () => LogRecord[]]>([
    ['without a hard state', () => members()],
    ['without a vote', () => [...members(), stateRecord(1)]],
    ['after a vote in term 2', () => [...members(), stateRecord(2, 7n)]],
    ['after a write', () => [entryRecord(1, 1), entryRecord(2, 1, 4, 1), stateRecord(1, 7n)]],
  ])('is no gap %s', (_, before) => {
    expect(outcomeOf([...before(), snapshotRecord(2, 1)])).toEqual({ ...NOTHING, entries: '1@1 2@1', lastIndex: 2 });
  });
});

describe('the entries that a replay keeps for lagging members', () => {
  const ofSizes = (...sizes: number[]) => sizes.map((size, i) => entryRecord(i + 1, 1, size));

  test.each([
    [undefined, ''],
    [1, '7@1'],
    [2, '6@1 7@1'],
    [3, '5@1 6@1 7@1'],
    [4, '4@1 5@1 6@1 7@1'],
    [8, '1@1 2@1 3@1 4@1 5@1 6@1 7@1'],
  ])('are the newest %s', (keep, older) => {
    const options = { from: [7, 1], ...(keep && { keep }) } as const;
    expect(outcomeOf(ofSizes(1, 1, 1, 1, 1, 1, 1, 1), options).older).toBe(older);
  });

  test('are trimmed while the log is read, whenever they reach twice their number', () => {
    const replay = replayOf([], { from: [9, 1], keep: 3 });
    const lengths = ofSizes(1, 1, 1, 1, 1, 1, 1, 1, 1).map(({ data }) => replay.add(2, data) ?? replay.older.length);
    expect(lengths).toEqual([1, 2, 3, 4, 5, 3, 4, 5, 3]);
  });

  test.each([
    [3, '1@1 2@1 3@2'],
    [2, '1@1 2@2 3@2'],
    [1, '1@2 2@2 3@2'],
  ])('leave out those that were overwritten from index %i on', (index, older) => {
    const records = [...entryRecords(1, 1, 1, 1), ...entryRecords(1, 2, 2, 2).slice(index - 1)];
    expect(outcomeOf(records, { from: [3, 2], keep: 9 }).older).toBe(older);
  });

  test.each([
    [[10, 10, 10, 10], '1@1 2@1 3@1 4@1'],
    [[11, 10, 10, 10], '2@1 3@1 4@1'],
    [[10, 10, 10, 11], '3@1 4@1'],
    [[10, 10, 10, 11, 19], '3@1 4@1 5@1'],
    [[10, 41], ''],
  ])('shrink to three quarters of a limit of 40 bytes once they exceed it: sizes %j', (sizes, older) => {
    expect(outcomeOf(ofSizes(...sizes), { from: [sizes.length, 1], keep: 9, keepBytes: 40 }).older).toBe(older);
  });

  test('do not count the bytes of overwritten entries against the limit', () => {
    const records = [...ofSizes(10, 25), entryRecord(2, 2, 10)];
    expect(outcomeOf(records, { from: [2, 2], keep: 9, keepBytes: 40 }).older).toBe('1@1 2@2');
  });
});
