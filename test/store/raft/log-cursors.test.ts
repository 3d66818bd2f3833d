import { describe, expect, it } from 'vitest';
import { ConfChangeType } from '../../../src/store/raft/index.js';
import { RaftLog } from '../../../src/store/raft/log.js';
import { change, changeEntry, snapshotAt } from './support/driver.js';
import { entries } from './support/solo.js';

/** A log whose entries up to 10 are compacted and applied. Each of its entries counts 32 bytes. */
const log = (terms: number[], committed = 10, applied = 10) =>
  new RaftLog(10, 1, entries(terms, 11), committed, applied);
const indexes = (list: readonly { index: number }[]) => list.map((e) => e.index);

describe('a compacted RaftLog', () => {
  it('leaves the array that it starts from alone', () => {
    const initial = entries([1]);
    new RaftLog(0, 0, initial, 0, 0).append(entries([1], 2));
    expect(initial).toHaveLength(1);
  });

  it('counts the bytes that it starts with', () => {
    const l = log([1, 1, 1], 11);
    expect([l.bytes, l.uncommittedBytes]).toEqual([96, 64]);
  });

  it('keeps its counts when entries are replaced and committed', () => {
    const l = log([1, 1, 1, 1]);
    l.maybeAppend(11, 1, entries([1, 2], 12));
    expect(l.lastIndex).toBe(13);
    expect(l.stable).toBe(12);
    expect(l.offered).toBe(12);
    expect(l.bytes).toBe(96);
    expect(l.uncommittedBytes).toBe(96);
    l.commitTo(12);
    expect(l.uncommittedBytes).toBe(32);
    expect(indexes(l.offer(1, 0).entries)).toEqual([13]);
  });

  it('looks for a conflict no further back than its first entry', () => {
    const l = new RaftLog(10, 3, entries([3, 4], 11), 10, 10);
    expect(l.findConflictByTerm(12, 2)).toBe(10);
  });

  it.each([
    [1, [12]],
    [63, [12]],
    [64, [12, 13]],
    [1000, [12, 13, 14]],
  ])('gives the entries that fit %i bytes, and at least one', (bytes, expected) => {
    expect(indexes(log([1, 1, 1, 1]).slice(12, bytes))).toEqual(expected);
  });

  it.each([
    [128, 10],
    [127, 11],
    [64, 12],
    [0, 13],
  ])('leaves at most %i bytes by a compaction at %i, but never passes the applied index', (bytes, index) => {
    expect(log([1, 1, 1, 1], 14, 13).compactableTo(bytes)).toBe(index);
  });

  it('can be compacted again', () => {
    const l = log([1, 2, 3], 13, 12);
    l.compact(12);
    expect(l.firstIndex).toBe(13);
    expect(l.lastIndex).toBe(13);
    expect(l.term(12)).toBe(2);
    expect(l.at(13).term).toBe(3);
    expect(l.bytes).toBe(32);
  });

  it('hands out committed entries up to a limit of bytes that are not applied', () => {
    const l = log([1, 1, 1, 1, 1, 1, 1], 17);
    l.applyingBytesMax = 96;
    expect(indexes(l.takeCommitted())).toEqual([11, 12, 13]);
    expect([l.hasUnapplied, l.takeCommitted()]).toEqual([false, []]);
    l.appliedTo(11);
    expect(indexes(l.takeCommitted())).toEqual([14]);
    l.appliedTo(13);
    l.appliedTo(12);
    expect([l.applied, indexes(l.takeCommitted())]).toEqual([13, [15, 16]]);
  });

  it('does not count a write without entries for entries that came later', () => {
    const l = log([]);
    l.restore(snapshotAt(2, 20));
    expect(l.hasUnoffered).toBe(true);
    l.maybeAppend(20, 2, entries([2], 21));
    l.offer(1, 0);
    l.maybePersisted(1);
    expect(l.stable).toBe(20);
    expect(l.applied).toBe(20);
    expect(l.hasPendingSnapshot).toBe(false);
  });

  it('counts an earlier write only for its own entries when those of a later write are replaced', () => {
    const l = log([]);
    l.maybeAppend(10, 1, entries([1], 11));
    l.offer(1, 0);
    l.maybeAppend(11, 1, entries([1, 1], 12));
    l.offer(2, 0);
    l.maybeAppend(12, 1, entries([2], 13));
    l.maybePersisted(1);
    expect(l.stable).toBe(11);
    l.maybePersisted(2);
    expect(l.stable).toBe(12);
  });

  it('does not count the writes of entries that a snapshot has replaced', () => {
    const l = log([1], 10);
    l.maybeAppend(11, 1, entries([1, 1], 12));
    l.offer(1, 0);
    l.restore(snapshotAt(2, 12));
    l.maybePersisted(1);
    expect(l.stable).toBe(10);
  });

  it('hands out no entries while a snapshot waits, but takes the report of those that it had handed out', () => {
    const l = log([1, 1, 1], 12);
    l.takeCommitted();
    l.commitTo(13);
    l.restore(snapshotAt(2, 20));
    expect([l.hasUnapplied, l.hasUnappliedConfChange()]).toEqual([false, false]);
    l.appliedTo(11);
    expect(l.applied).toBe(11);
  });

  it.each([
    [11, 10, false],
    [12, 10, true],
    [13, 11, true],
    [13, 12, false],
  ])('with a change at 12, commit %i and applied %i, has a change to apply: %s', (committed, applied, expected) => {
    const all = [...entries([1], 11), changeEntry(1, 12, change(ConfChangeType.ADD_NODE, 4)), ...entries([1], 13)];
    expect(new RaftLog(10, 1, all, committed, applied).hasUnappliedConfChange()).toBe(expected);
  });

  it.each<[string, (l: RaftLog) => unknown]>([
    ['no entry 14 in 11..13', (l) => l.at(14)],
    ['entry 15 is appended after 13', (l) => l.append(entries([2], 15))],
    ['entry 14 has term 1, after one of 2', (l) => l.append(entries([1], 14))],
    ['append of 12 at 13', (l) => l.maybeAppend(11, 1, [...entries([2], 12), ...entries([2], 12)])],
    ['committed entry 12 would be replaced (commit 12)', (l) => l.maybeAppend(11, 1, entries([3], 12))],
    ['entries from 10 were compacted (first 11)', (l) => l.slice(10, 100)],
    ['12 was applied, 11 was handed out', (l) => l.appliedTo(12)],
    ['compaction at 12, applied is 11', (l) => l.compact(12)],
    ['snapshot 12 is not above commit 12', (l) => l.restore(snapshotAt(2, 12))],
    [
      'snapshot 20 was installed, another is awaited',
      (l) => {
        l.restore(snapshotAt(2, 20));
        l.offer(1, 0);
        l.restore(snapshotAt(2, 30));
        l.maybePersisted(1);
      },
    ],
  ])('stops the member with "%s"', (message, misuse) => {
    expect(() => misuse(log([1, 2, 2], 12, 11))).toThrow(`raft: ${message}`);
  });
});
