import { describe, expect, it, vi } from 'vitest';
import { setFailpointListener } from '../../../src/base/store/failpoints.js';
import { Bucket } from '../../../src/store/storage/backend/index.js';
import { keyOf, numbers } from './support/indexes.js';
import { del } from './support/requests.js';
import { compact, contentOf, keyOfRow, restart, rowsOf, storeAfter, takeCheckpoint, tell } from './support/stories.js';

const BY_HAND = { wake: () => {} };
const manyKeys = (count: number): string => numbers(0, count).map(keyOf).join();

describe('the rows that a compaction leaves', () => {
  it.each([
    ['a a a', 3, '3.0 4.0'],
    ['a a a', 4, '4.0'],
    ['b a a', 2, '2.0 3.0 4.0'],
    ['b,a a b', 4, '3.0 4.0'],
    ['a -a b', 2, '2.0 3.0t 4.0'],
    ['a -a b', 3, '3.0t 4.0'],
    ['b,a b,-a c', 4, '3.0 4.0'],
    ['a -a b a', 3, '3.0t 4.0 5.0'],
    ['a -a b a', 4, '4.0 5.0'],
    ['a,b,c,d -a,-c,d e', 4, '2.1 3.2 4.0'],
  ])('after "%s" at revision %i are %s', (story, revision, rows) => {
    for (const compactionSliceRows of [1, 1000]) {
      const subject = storeAfter(story, { compactionSliceRows });
      const before = contentOf(subject, revision);
      compact(subject, revision);
      expect([rowsOf(subject), contentOf(subject, revision)]).toEqual([rows, before]);
    }
  });

  it.each([
    ['a history', 'a a a b', 3, '4.0 5.0'],
    ['a tombstone', 'a -a b c', 3, '4.0 5.0'],
    ['a history before a key without one', 'a a a b,c', 3, '4.0 5.0 5.1'],
  ])('are removed by the next one: %s', (_, story, first, rows) => {
    for (const compactionSliceRows of [1, 2, 1000]) {
      const subject = storeAfter(story, { compactionSliceRows });
      compact(subject, first);
      compact(subject, 5);
      expect(rowsOf(subject)).toBe(rows);
    }
  });

  it('are none of the deleted keys, also where leaves become empty or are merged', () => {
    const subject = storeAfter(manyKeys(520), { compactionSliceRows: 300 });
    subject.apply((store) => store.applyDeleteRange(del(keyOf(1), keyOf(518))));
    compact(tell(subject, keyOf(519)), 4);
    expect(rowsOf(subject)).toBe('2.0 2.518 4.0');
  });

  it.each([
    ['a -a', 'b c', '4.0 5.0', '4.0 5.0'],
    ['a b', '-a c', '3.0 4.0t 5.0', '3.0 5.0'],
    ['a b', '-a c a', '3.0 4.0t 5.0 6.0', '3.0 5.0 6.0'],
  ])('include the tombstones above a checkpoint until the next one: "%s", then "%s"', (before, after, kept, rest) => {
    const subject = storeAfter(before);
    takeCheckpoint(subject);
    compact(tell(subject, after), 5);
    expect(rowsOf(subject)).toBe(kept);
    takeCheckpoint(subject);
    expect(rowsOf(subject)).toBe(rest);
  });

  it('include the tombstones above the older of two checkpoints until the newer is durable', () => {
    const subject = storeAfter('a');
    takeCheckpoint(subject);
    tell(subject, '-a b').store.checkpoint()!.close();
    compact(subject, 4);
    expect(rowsOf(subject)).toBe('3.0t 4.0');
  });
});

describe('a step of a compaction', () => {
  it('deletes no more rows than its limit, and the oldest first', () => {
    const subject = storeAfter('a a a a a a -a b', { ...BY_HAND, compactionSliceRows: 3 });
    subject.apply((store) => store.applyCompact(9));
    const all = rowsOf(subject).split(' ');
    for (let more = true; more; ) {
      const before = subject.store.compactedRows;
      more = subject.store.step();
      expect(subject.store.compactedRows - before).toBeLessThanOrEqual(3);
      expect(rowsOf(subject).split(' ')).toEqual(all.slice(subject.store.compactedRows));
    }
    expect(rowsOf(subject)).toBe('9.0');
  });

  it('can be flushed without another apply, and is finished after a crash', () => {
    const subject = storeAfter('a a a a', { ...BY_HAND, compactionSliceRows: 2 });
    compact(subject, 5);
    subject.store.step();
    const wake = vi.fn();
    Object.assign(subject.options, { wake });
    restart(subject);
    expect([rowsOf(subject), wake.mock.calls.length]).toEqual(['3.0 4.0 5.0', 1]);
    while (subject.store.step());
    expect(rowsOf(subject)).toBe('5.0');
  });

  it('waits for the pause after the step before', () => {
    const resumes: (() => void)[] = [];
    const subject = storeAfter('a a a a', { compactionSliceRows: 2, compactionPause: (cb) => resumes.push(cb) });
    compact(subject, 5);
    expect(subject.store.step()).toBe(false);
    expect(subject.store.compactedRows).toBe(1);
    expect(resumes).toHaveLength(1);
    resumes[0]!();
    expect(rowsOf(subject)).toBe('5.0');
  });

  it('is not done while a checkpoint is written', () => {
    const subject = storeAfter('a a');
    const walk = subject.store.checkpoint()!;
    compact(subject, 3);
    subject.store.checkpointed(3);
    expect([subject.loop.pending, rowsOf(subject)]).toEqual([0, '2.0 3.0']);
    walk.close();
    subject.loop.run();
    expect(rowsOf(subject)).toBe('3.0');
  });

  it("passes etcd's failpoints in their order", () => {
    const [subject, passed] = [storeAfter('a a'), [] as string[]];
    setFailpointListener((name) => passed.push(name));
    try {
      compact(subject, 3);
    } finally {
      setFailpointListener(null);
    }
    expect(passed).toEqual([
      'compactBeforeCommitScheduledCompact',
      'compactAfterCommitScheduledCompact',
      'compactBeforeSetFinishedCompact',
      'compactAfterSetFinishedCompact',
      'compactBeforeCommitBatch',
      'compactAfterCommitBatch',
    ]);
  });
});

describe('a compaction', () => {
  it('answers with the current revision, and refuses one that is compacted or in the future', () => {
    const { store } = storeAfter('a b');
    const answers = [4, 2, 2, 1, 3].map((revision) => store.applyCompact(revision));
    expect(answers).toEqual(['future', { revision: 3 }, 'compacted', 'compacted', { revision: 3 }]);
  });

  it("stores its marks under etcd's names, and tells the backend the size of those that it replaces", () => {
    const subject = storeAfter('a b c');
    const marksOf = (revision: number): unknown[] => {
      const put = vi.spyOn(subject.backend, 'put').mockClear();
      compact(subject, revision);
      return put.mock.calls.map(([bucket, key, value, before]) => [bucket, key.toString(), value, before]);
    };
    const marks = (name: string, before: number) =>
      ['scheduledCompactRev', 'finishedCompactRev'].map((key) => [Bucket.meta, key, keyOfRow(name), before]);
    expect(marksOf(2)).toEqual(marks('2.0', -1));
    expect(marksOf(3)).toEqual(marks('3.0', 17));
    restart(subject);
    subject.loop.run();
    expect(marksOf(4)).toEqual(marks('4.0', 17));
  });

  it.each([
    ['a b b a c', 5, '2.0', '6.0'],
    ['b a a b c', 5, '2.0', '6.0'],
    ['b a,a', 3, '3.0', '4.0'],
  ])('after "%s" at revision %i reclaims the space from %s up to %s', (story, revision, from, to) => {
    const subject = storeAfter(story);
    const reclaim = vi.spyOn(subject.backend, 'reclaim');
    compact(subject, revision);
    expect(reclaim.mock.calls).toEqual([[Bucket.key, keyOfRow(from), keyOfRow(to)]]);
  });

  it('ends the wait of each caller once, when the rows below its own revision are gone', () => {
    const subject = storeAfter('a a a a', { ...BY_HAND, compactionSliceRows: 1 });
    const { store } = subject;
    const done: string[] = [];
    for (const revision of [3, 5]) {
      compact(subject, revision);
      store.onCompacted(() => done.push(`${revision} after ${store.compactedRows} rows`));
      store.step();
    }
    while (store.step());
    compact(tell(subject, 'a'), 6);
    while (store.step());
    expect(done).toEqual(['3 after 1 rows', '5 after 3 rows']);
  });

  it('at revision 0 ends like any other, and is not repeated', () => {
    const subject = storeAfter('a,b,c a', { compactionSliceRows: 2 });
    compact(subject, 0);
    expect(subject.store.checkpoint()).toMatchObject({ revision: 3, compacted: 0 });
  });

  it('removes all tombstones that it has kept, also if that takes several steps', () => {
    const subject = storeAfter('a,b,c', { compactionSliceRows: 1 });
    takeCheckpoint(subject);
    compact(tell(subject, '-a,-b,-c d'), 4);
    takeCheckpoint(subject);
    subject.loop.run();
    expect(rowsOf(subject)).toBe('4.0');
  });

  it('that a snapshot overtakes ends its waits with the compaction of the snapshot, and keeps its count', () => {
    const subject = storeAfter('a a a', { ...BY_HAND, compactionSliceRows: 2 });
    const other = storeAfter('b b b', BY_HAND);
    for (const one of [subject, other]) compact(one, 4);
    subject.store.step();
    const done = vi.fn();
    subject.store.onCompacted(done);
    subject.restore(other.snapshot(subject.loop));
    expect(done).not.toHaveBeenCalled();
    while (subject.store.step());
    expect(done.mock.calls).toHaveLength(1);
    expect(subject.store.compactedRows).toEqual(1 + 2);
    expect(rowsOf(subject)).toBe('4.0');
  });
});
