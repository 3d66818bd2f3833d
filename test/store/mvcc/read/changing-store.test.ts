import { describe, expect, it } from 'vitest';
import type { Reading } from '../../../../src/store/mvcc/read/plan.js';
import { opPut } from '../support/requests.js';
import { ObservedStore, VALUE, valuesOf } from './support/observed-store.js';
import { ranges, Scheduled, STREAMED } from './support/scheduled.js';

const NEW = 'n'.repeat(84);
const times = (count: number, value: string): string[] => new Array<string>(count).fill(value);

/** Revision 2 has 25 keys with `VALUE`, and revision 3 has them with `NEW`. */
function rewritten(options = {}): ObservedStore {
  return new ObservedStore({ readPieceBytes: 1000, ...options }).fill(25).fill(25, NEW).toDisk();
}

describe('a compaction during a large read', () => {
  it('leaves a read of an older revision its rows', () => {
    const subject = rewritten();
    const asked = subject.ask({ revision: 2 });
    const compaction = subject.compact(3);
    subject.loop.run();
    expect([valuesOf(asked.result.kvs), compaction.isDone]).toEqual([times(25, VALUE), true]);
    expect([subject.disk.viewsOpened, subject.disk.openViews]).toEqual([1, 0]);
  });

  it('leaves a read of an older revision its rows if that read has waited for memory before', () => {
    const subject = rewritten({ readMemoryBytes: 8000 });
    const first = subject.read({}, { delivery: 'streamed' });
    const second = subject.ask({ revision: 2 }, { delivery: 'streamed' });
    subject.loop.run();
    expect(second.isAnswered).toBe(false);
    first.large!.close();
    subject.loop.run();
    const compaction = subject.compact(3);
    subject.loop.run();
    expect([compaction.isDone, valuesOf(subject.take(second.large, 3).flat())]).toEqual([true, times(25, VALUE)]);
  });

  it('does not wait for a read that waits for memory, and that read is refused if its revision is gone', () => {
    const subject = rewritten({ readMemoryBytes: 8000 });
    const first = subject.read({}, { delivery: 'streamed' });
    const second = subject.ask({ revision: 2 });
    subject.loop.run();
    const compaction = subject.compact(3);
    subject.loop.run();
    expect([compaction.isDone, subject.disk.viewsOpened]).toEqual([true, 0]);
    first.large!.close();
    subject.loop.run();
    expect(second.told).toEqual(['compacted']);
  });

  it('opens one view for all older reads, which the last fetch of the last read closes', () => {
    const subject = rewritten();
    const [first, second] = [1, 2].map(() => subject.read({ revision: 2 }, STREAMED).large!);
    subject.compact(3);
    subject.loop.run();
    subject.write(opPut('other')).compact(4);
    subject.take(first!, 3);
    first!.close();
    subject.take(second!, 2);
    expect([subject.disk.viewsOpened, subject.disk.openViews]).toEqual([1, 1]);
    expect(valuesOf(subject.take(second!, 1).flat())).toEqual(times(5, VALUE));
    expect(subject.disk.openViews).toBe(0);
    subject.write(opPut('other')).compact(5);
    subject.loop.run();
    expect(subject.disk.viewsOpened).toBe(1);
  });

  it('does not let the rows that it has deleted return to the cache', () => {
    const subject = rewritten({ valueCacheBytes: 1e6 });
    const { large } = subject.read({ revision: 2 }, STREAMED);
    subject.compact(3);
    subject.loop.run();
    subject.take(large!, 3);
    expect(subject.space.cache.bytes).toBe(0);
  });

  it.each<[string, Partial<Reading>, number]>([
    ['the current revision', {}, 6],
    ['the lowest revision of its ranges', { success: ranges({ revision: 5 }, { revision: 4 }, {}) }, 4],
    ['a revision of its other branch', { failure: ranges({ revision: 4 }) }, 4],
    ['the compact revision', { success: ranges({ revision: 3 }) }, 3],
    ['no revision that is compacted already', { failure: ranges({ revision: 2 }) }, 6],
    ['the revision before the write that it answers', { within: { main: 5, subs: [0] } }, 4],
  ])('waits for the plan of a read that needs %s', (_, reading, oldest) => {
    const subject = new Scheduled().fill(25);
    for (let i = 0; i < 4; i++) subject.write(opPut('other'));
    subject.compact(3);
    subject.begin(reading, STREAMED);
    const mayBegin = (revision: number): boolean => subject.scheduler.detachBelow(subject.space, revision);
    expect([mayBegin(oldest), mayBegin(oldest + 1), subject.disk.viewsOpened]).toEqual([true, false, 0]);
    subject.loop.run();
    expect([mayBegin(oldest + 1), subject.disk.viewsOpened]).toEqual([true, 1]);
  });

  it('ignores a read of the current revision in a store that was never compacted', () => {
    const subject = new Scheduled().fill(25);
    subject.begin({}, STREAMED);
    expect(subject.scheduler.detachBelow(subject.space, 2)).toBe(true);
  });

  it('waits until all older reads are planned, and is woken if one of them ends before', () => {
    const subject = new Scheduled().fill(25);
    subject.run({}, STREAMED);
    subject.begin({}, { isOver: true });
    expect(subject.scheduler.detachBelow(subject.space, 3)).toBe(false);
    subject.wakes = 0;
    subject.scheduler.tick();
    expect([subject.wakes, subject.scheduler.detachBelow(subject.space, 3)]).toEqual([1, true]);
  });
});

describe('a snapshot during large reads', () => {
  it('lets an answer that is being sent go on from a view, and lets the other reads begin again', () => {
    const subject = rewritten();
    const snapshot = rewritten().fill(25, 'snapshot').snapshot(subject.loop);
    const { large } = subject.read({}, STREAMED);
    const unanswered = subject.ask();
    subject.restore(snapshot);
    expect([valuesOf(unanswered.result.kvs), subject.disk.openViews]).toEqual([times(25, 'snapshot'), 1]);
    expect(valuesOf(subject.take(large!, 3).flat())).toEqual(times(25, NEW));
  });
});

describe('a store that closes during large reads', () => {
  it('tells only the answers that are being sent, and ends all reads', () => {
    const subject = new Scheduled().fill(25).toDisk();
    const { large } = subject.run({}, STREAMED);
    const told: unknown[] = [];
    large.next((err) => told.push(err));
    subject.loop.run();
    const unanswered = subject.begin();
    subject.loop.run(1);
    subject.scheduler.close();
    subject.loop.run();
    large.next((err) => told.push(err));
    expect(told).toMatchObject([null, { code: 'ERR_CLOSED', message: 'backend: closed' }]);
    expect([unanswered.told, subject.held]).toEqual([[], 0]);
  });
});
