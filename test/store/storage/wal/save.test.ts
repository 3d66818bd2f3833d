import { describe, expect, test } from 'vitest';
import type { IoCallback } from '../../../../src/base/util/interfaces/env.js';
import { segmentName } from '../../../../src/store/storage/wal/format.js';
import { readMark, Wal } from '../../../../src/store/storage/wal/index.js';
import { decodeMark } from '../../../../src/store/storage/wal/mark.js';
import { entryRecord, framesOf, namesOf, START, snapshotRecord, stateRecord } from './by-hand.js';
import { DIR, entry, IDENTITY, MARK } from './harness.js';
import { runningLog } from './running-log.js';
import { WatchedDisk } from './watched-disk.js';

const FIRST = `${DIR}/${segmentName(0, 0)}`;

const state = (term: number, vote = 0n, commit = 0) => ({ term, vote, commit });
const snapshot = (index: number, term: number) => ({ index, term, confState: null });

/** A log with entry 1 and a vote for member 7 in term 2. Its next segment is prepared. */
function votedLog() {
  const log = runningLog();
  log.save(state(2, 7n), [entry(1, 2)]);
  return log;
}

describe('a save', () => {
  test('appends its entries and then its hard state, counts their bytes and moves the mark behind them', () => {
    const { disk, wal, save } = runningLog();
    const before = readMark(disk, DIR)!;
    save(state(2, 7n, 1), [entry(1, 2, 4, 0x61), entry(2, 2, 300, 0x61)]);
    const { bytes, end, crc } = framesOf(
      [entryRecord(1, 2), entryRecord(2, 2, 300), stateRecord(2, 7n, 1)],
      before.crc,
    );
    expect(disk.readDurable(FIRST, before.offset, end).equals(bytes)).toBe(true);
    expect(readMark(disk, DIR)).toMatchObject({ offset: before.offset + end, crc });
    expect([wal.writtenBytes, wal.failed]).toEqual([end, null]);
  });

  test.each([
    { what: 'nothing', hardState: null, count: 0, sync: false, writes: 0, syncs: 0 },
    { what: 'a commit index', hardState: state(2, 7n, 1), count: 0, sync: false, writes: 1, syncs: 0 },
    { what: 'a vote without a sync', hardState: state(3, 7n), count: 0, sync: false, writes: 1, syncs: 0 },
    { what: 'entries', hardState: null, count: 2, sync: true, writes: 2, syncs: 1 },
    { what: 'entries and a commit index', hardState: state(2, 7n, 1), count: 2, sync: true, writes: 2, syncs: 1 },
    { what: 'a term', hardState: state(3, 7n), count: 0, sync: true, writes: 2, syncs: 2 },
    { what: 'a vote', hardState: state(2, 8n), count: 0, sync: true, writes: 2, syncs: 2 },
  ])('of $what costs $writes writes and $syncs syncs', ({ hardState, count, sync, writes, syncs }) => {
    const { disk, save } = votedLog();
    const before = { ...disk.stats };
    save(hardState, [entry(2, 2), entry(3, 2)].slice(0, count), sync);
    expect([disk.stats.writes - before.writes, disk.stats.syncs - before.syncs]).toEqual([writes, syncs]);
  });

  test.each([state(3, 7n), state(2, 8n)])(
    'of term $term and a new vote is durable in both slots of the mark',
    (next) => {
      const { disk, time, wal } = votedLog();
      let slots: unknown[] = [];
      wal.save(next, [], { sync: true }, () => {
        slots = [0, 4096].map((at) => decodeMark(disk.readDurable(MARK, at, 84)));
      });
      time.run();
      const promise = { term: next.term, vote: next.vote };
      expect(slots).toMatchObject([
        { ...promise, counter: 4 },
        { ...promise, counter: 5 },
      ]);
    },
  );

  test('of entries writes the older slot of the mark', () => {
    const { disk, save } = votedLog();
    const counters = [2, 3].map((index) => {
      save(null, [entry(index, 2)]);
      return [0, 4096].map((at) => decodeMark(disk.read(MARK, at, 84))?.counter);
    });
    expect(counters).toEqual([
      [4, 3],
      [4, 5],
    ]);
  });

  test('records the duration of its sync in seconds, if the disk reports one', () => {
    const disk = new WatchedDisk();
    const wal = Wal.create(disk, DIR, IDENTITY);
    const file = [...disk.openFiles].find(({ path }) => path === FIRST)!;
    file.sync = (cb) => file.flushed((err) => cb(err, 250));
    wal.save(null, [entry(1, 1)], { sync: true }, () => {});
    disk.time.run();
    expect([wal.syncTimes.count, wal.syncTimes.sum]).toEqual([1, 0.25]);
  });

  test('is answered in the order of the calls, over elections and cuts', () => {
    const { time, wal, answer, answers } = runningLog();
    wal.save(state(1), [entry(1, 1, 1024)], { sync: true }, answer('a'));
    wal.save(state(1, 0n, 1), [], { sync: false }, answer('b'));
    wal.saveSnapshot(snapshot(1, 1), answer('c'));
    wal.save(state(2, 7n, 1), [], { sync: true }, answer('d'));
    wal.close(answer('close'));
    expect(answers).toEqual([]);
    time.run();
    expect(answers).toEqual(['a: ok', 'b: ok', 'c: ok', 'd: ok', 'close: ok']);
  });

  test('refuses an entry after a gap, and a term that goes back', () => {
    expect(() => votedLog().save(null, [entry(3, 2)])).toThrow('entry 3 does not follow 1');
    expect(() => votedLog().save(state(1))).toThrow('the term of the hard state goes back');
  });
});

describe('the save of a snapshot record', () => {
  test('is durable at its callback, after the deferred hard state', () => {
    const { disk, time, wal } = votedLog();
    const before = readMark(disk, DIR)!;
    const { bytes, end } = framesOf([stateRecord(2, 7n, 1), snapshotRecord(1, 2)], before.crc);
    let durable: Buffer | undefined;
    wal.defer(state(2, 7n, 1));
    const { syncs } = disk.stats;
    wal.saveSnapshot(snapshot(1, 2), () => (durable = disk.readDurable(FIRST, before.offset, end)));
    wal.saveDeferred(() => expect.unreachable());
    time.run();
    expect([durable, disk.stats.syncs - syncs]).toEqual([bytes, 1]);
  });

  test.each([
    { index: 2, replaces: undefined, next: 4 },
    { index: 2, replaces: true, next: 3 },
    { index: 7, replaces: undefined, next: 8 },
  ])('at $index (replaces: $replaces) after 3 entries lets the log continue at $next', ({ index, replaces, next }) => {
    const { wal, save } = runningLog();
    save(null, [entry(1, 1), entry(2, 1), entry(3, 1)]);
    wal.saveSnapshot(snapshot(index, 1), () => {}, replaces);
    expect(() => save(null, [entry(next + 1, 1)])).toThrow(`entry ${next + 1} does not follow ${next - 1}`);
  });
});

describe('a log whose sync has failed', () => {
  function failedLog() {
    const log = votedLog();
    log.disk.inject({ kind: 'sync-error', path: (path) => path === FIRST });
    log.wal.save(null, [entry(2, 2)], { sync: true }, log.answer('first'));
    log.time.run();
    return log;
  }

  test("names the segment and the disk's error", () => {
    const { wal, answers } = failedLog();
    expect(answers).toEqual(['first: ERR_WAL_IO']);
    const reason = `EIO: simulated, fdatasync '${FIRST}'`;
    expect(wal.failed).toMatchObject({ reason, file: FIRST, offset: -1, cause: { code: 'EIO' } });
  });

  test('answers later calls with that first error, in a later turn, and writes nothing more', () => {
    const { disk, time, wal } = failedLog();
    const [first, stats, { writtenBytes }] = [wal.failed, { ...disk.stats }, wal];
    const errors: unknown[] = [];
    const note: IoCallback = (err) => void errors.push(err === first);
    wal.save(state(3), [entry(3, 3)], { sync: true }, note);
    wal.saveSnapshot(snapshot(1, 2), note);
    wal.defer(state(2, 7n, 1));
    wal.saveDeferred(() => expect.unreachable());
    wal.close(note);
    expect(errors).toEqual([]);
    time.run();
    expect(errors).toEqual([true, true, true]);
    expect([disk.stats, wal.writtenBytes, disk.openFiles.size]).toEqual([stats, writtenBytes, 0]);
  });
});

describe('closing a log', () => {
  test('makes unsynced writes and the mark durable, closes all files and removes the prepared segment', () => {
    const { disk, time, wal, answer, answers } = votedLog();
    wal.save(null, [entry(2, 2)], { sync: false }, answer('save'));
    wal.close(answer('close'));
    time.run();
    expect([answers, disk.openFiles.size, disk.list(DIR).length]).toEqual([['save: ok', 'close: ok'], 0, 1]);
    disk.crash('none');
    const { offset } = readMark(disk, DIR)!;
    expect(namesOf(Wal.open(disk, DIR, START).entries)).toBe('1@2 2@2');
    expect(readMark(disk, DIR)!.offset).toBe(offset);
  });

  test('writes only the mark if nothing is deferred', () => {
    const { disk, time, wal } = runningLog();
    const { writes } = disk.stats;
    wal.close(() => {});
    time.run();
    expect(disk.stats.writes - writes).toBe(1);
  });

  test('reports an error of its own sync', () => {
    const { disk, time, wal, answer, answers } = votedLog();
    disk.inject({ kind: 'sync-error', path: (path) => path === MARK });
    wal.close(answer('close'));
    time.run();
    expect(answers).toEqual(['close: ERR_WAL_IO']);
  });

  test('ends its use, but a late timer for the deferred hard state is harmless', () => {
    const { wal, save } = votedLog();
    wal.close(() => {});
    expect(() => save(null, [entry(2, 2)])).toThrow('used after close');
    expect(() => wal.close(() => {})).toThrow('closed twice');
    wal.defer(state(2, 7n, 1));
    expect(() => wal.saveDeferred(() => {})).not.toThrow();
  });
});

test('a deferred hard state is written without a sync', () => {
  const { disk, time, wal, answer, answers } = votedLog();
  const { syncs } = disk.stats;
  wal.defer(state(2, 7n, 1));
  wal.saveDeferred(answer('deferred'));
  time.run();
  expect([answers, disk.stats.syncs]).toEqual([['deferred: ok'], syncs]);
  expect(Wal.open(disk, DIR, START).hardState).toEqual(state(2, 7n, 1));
});
