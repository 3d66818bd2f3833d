import { describe, expect, test } from 'vitest';
import { walSnapshot } from '../../../../src/store/server/replication/wal-snapshot.js';
import { Wal } from '../../../../src/store/storage/wal/index.js';
import { DIR, entry, IDENTITY, simDisk } from './harness.js';

const state = (commit: number) => ({ term: 1, vote: 1n, commit });
const nothing = (err: Error | null) => expect(err).toBeNull();

function log() {
  const { time, disk } = simDisk(1);
  const wal = Wal.create(disk, DIR, IDENTITY, { segmentBytes: 4096 });
  wal.save(state(0), [entry(1, 1), entry(2, 1)], { sync: true }, nothing);
  time.run();
  const reopened = (index = 0) => {
    const { wal: again, ...content } = Wal.open(disk, DIR, { index, term: index === 0 ? 0 : 1 });
    again.close(nothing);
    time.run();
    return content;
  };
  const commitNow = () => reopened().hardState?.commit;
  return { time, disk, wal, reopened, commitNow };
}

describe('a deferred hard state, whose commit index alone is new,', () => {
  test('causes no disk operation', () => {
    const { time, wal } = log();
    wal.defer(state(1));
    expect(time.waiting).toBe(0);
  });

  test('is written after the next entries, with them', () => {
    const { time, wal, reopened } = log();
    wal.defer(state(1));
    wal.defer(state(2));
    wal.save(null, [entry(3, 1)], { sync: true }, nothing);
    time.run();
    const { hardState, entries } = reopened();
    expect(hardState).toEqual(state(2));
    expect(entries.map((e) => e.index)).toEqual([1, 2, 3]);
  });

  test('is dropped when a newer one is saved', () => {
    const { time, wal, commitNow } = log();
    wal.defer(state(1));
    wal.save(state(2), [], { sync: true }, nothing);
    wal.saveDeferred(() => expect.unreachable());
    time.run();
    expect(commitNow()).toBe(2);
  });

  test('is written once by saveDeferred', () => {
    const { time, wal, commitNow } = log();
    let saved = 0;
    wal.defer(state(2));
    wal.saveDeferred(() => saved++);
    wal.saveDeferred(() => saved++);
    time.run();
    expect(saved).toBe(1);
    expect(commitNow()).toBe(2);
  });

  test('is written before a snapshot record, which etcd would otherwise ignore', () => {
    const { time, wal, reopened } = log();
    wal.defer(state(2));
    wal.saveSnapshot(walSnapshot({ index: 2, term: 1, confState: { voters: [1n], learners: [] } }), nothing);
    time.run();
    expect(reopened()).toMatchObject({ hardState: state(2), snapshots: [{ index: 0 }, { index: 2 }] });
  });

  test('is written by close', () => {
    const { time, wal, commitNow } = log();
    wal.defer(state(2));
    wal.close(nothing);
    time.run();
    expect(commitNow()).toBe(2);
  });

  test('is written after a cut too', () => {
    const { time, wal, reopened } = log();
    wal.defer(state(1));
    wal.save(null, [entry(3, 1, 5000)], { sync: true }, nothing);
    wal.defer(state(3));
    wal.save(null, [entry(4, 1)], { sync: true }, nothing);
    time.run();
    expect(reopened()).toMatchObject({ hardState: state(3), entries: [1, 2, 3, 4].map((index) => ({ index })) });
  });
});
