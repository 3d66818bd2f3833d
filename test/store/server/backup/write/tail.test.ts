import { describe, expect, test } from 'vitest';
import { bodyBytes, readBody } from '../../../../../src/store/server/backup/layout/log-file.js';
import { Tail } from '../../../../../src/store/server/backup/write/tail.js';
import { markAt, put, span } from '../files.js';
import { START, WALL } from '../machine.js';
import { Member } from '../member.js';

/** Memory that counts for a batch with one entry of two digits. */
const batchBytes = () => bodyBytes([put(11)]) + 280;

function setUp(bytesMax = 1 << 20, firstIndex = 1) {
  const member = new Member();
  member.raft.log.firstIndex = firstIndex;
  const tail = new Tail(member.env.clock, member.raft.log, { index: 10, revision: 110 }, bytesMax);
  member.onApplied = (entries) => tail.add(entries, member.mvcc.currentRev, 7);
  /** Returns the indexes in each batch that would go into the next file. */
  const taken = (bytes = Infinity) =>
    tail.take(bytes).map(({ body }) => readBody(body).entries.map(({ index }) => index));
  const applyEach = (...counts: number[]) => {
    for (const count of counts) member.apply(count);
  };
  return { member, tail, taken, applyEach };
}

test('a tail begins empty, at the state of the store, without a lower bound of its time', () => {
  const { tail } = setUp();
  const { link } = markAt(10);
  expect(tail.last).toEqual({ index: 10, revision: 110, link, notBefore: -Infinity, appliedAt: START, wall: WALL });
  expect([tail.oldest, tail.bytes]).toEqual([undefined, 0]);
  expect(setUp(1000, 11).tail.last.link).toBe(0);
});

test('entries that are applied together become a batch with their moment, and the link of the entry before them', () => {
  const { member, tail, taken } = setUp();
  member.pass(50);
  member.apply(2);
  const moment = {
    index: 12,
    revision: 112,
    link: markAt(12).link,
    notBefore: 7,
    appliedAt: START + 50,
    wall: WALL + 50,
  };
  expect(tail.last).toEqual(moment);
  expect(tail.oldest).toMatchObject({ ...moment, first: 11, linkBefore: markAt(10).link });
  expect([taken(), readBody(tail.oldest!.body).revision]).toEqual([[[11, 12]], 112]);
});

test('a batch is dropped when the backup has its last entry', () => {
  const { tail, taken, applyEach } = setUp();
  applyEach(1, 2, 1);
  tail.keepAfter(12);
  expect(taken()).toEqual([[12, 13], [14]]);
  tail.keepAfter(13);
  expect([taken(), tail.bytes]).toEqual([[[14]], batchBytes()]);
});

test('a file takes batches until it has reached its size', () => {
  const { taken, applyEach } = setUp();
  applyEach(1, 1, 1);
  expect([1, batchBytes(), batchBytes() + 1].map((bytes) => taken(bytes).length)).toEqual([1, 1, 2]);
});

test('the batch after a snapshot from the leader has no link to the one before it, and begins another file', () => {
  const { member, tail, taken, applyEach } = setUp();
  applyEach(1, 1);
  member.skip(1);
  member.apply();
  expect(taken()).toEqual([[11], [12]]);
  tail.keepAfter(12);
  expect(tail.oldest).toMatchObject({ first: 14, linkBefore: 0 });
});

test('a full tail keeps its oldest entries, and takes no others until it is empty', () => {
  const { member, tail, taken, applyEach } = setUp(2 * batchBytes());
  applyEach(1, 1, 1);
  expect([taken(), tail.last.index]).toEqual([[[11], [12]], 13]);
  tail.keepAfter(11);
  member.apply();
  tail.keepAfter(12);
  expect(tail.oldest).toBeUndefined();
  applyEach(1, 1);
  expect(taken()).toEqual([[15], [16]]);
});

describe('the entries that an earlier process has applied', () => {
  test('come first if the backup lacks them, even if raft has dropped them since', () => {
    const { member, tail, taken } = setUp();
    member.apply();
    member.raft.log.firstIndex = 12;
    tail.keepAfter(7);
    tail.keepAfter(7);
    expect(taken()).toEqual([[8, 9, 10], [11]]);
    expect(tail.oldest).toMatchObject({ first: 8, revision: 110, linkBefore: markAt(7).link, notBefore: -Infinity });
  });

  test.each([
    [7, [[8, 9, 10]]],
    [6, []],
    [10, []],
  ])('are taken only if they continue the backup, which ends at %d while the log begins at 8', (end, expected) => {
    const { tail, taken } = setUp(1 << 20, 8);
    tail.keepAfter(end);
    expect(taken()).toEqual(expected);
  });

  test.each([
    [8, [[9, 10]]],
    [7, []],
  ])('are kept only as far as they fit, which is from 9 on while the backup ends at %d', (end, expected) => {
    const { tail, taken } = setUp(put(9).dataBytes + put(10).dataBytes + 2 * 280);
    tail.keepAfter(end);
    expect(taken()).toEqual(expected);
  });
});

describe('the link of an entry', () => {
  const known = (tail: Tail) => span(1, 20).filter((index) => tail.linkAt(index) !== 0);
  const right = (tail: Tail) => span(1, 20).filter((index) => tail.linkAt(index) === markAt(index).link);

  test("is known while raft's log has the entry", () => {
    const { member, tail } = setUp(1 << 20, 8);
    tail.keepAfter(10);
    member.raft.log.lastIndex = 12;
    expect([known(tail), right(tail)]).toEqual([span(8, 12), span(8, 12)]);
  });

  test('is known while the tail has the entry, and always for the newest one', () => {
    const { member, tail, applyEach } = setUp(1 << 20, 8);
    applyEach(2, 2, 1);
    member.raft.log.firstIndex = 16;
    expect([known(tail), right(tail)]).toEqual([span(8, 15), span(8, 15)]);
    tail.keepAfter(12);
    expect([known(tail), right(tail)]).toEqual([span(13, 15), span(13, 15)]);
    tail.keepAfter(15);
    expect([known(tail), right(tail)]).toEqual([[15], [15]]);
  });
});
