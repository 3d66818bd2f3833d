import { describe, expect, it, vi } from 'vitest';
import type { Caller, DeleteRangeResult, TxnResult, WriteResult } from '../../../src/store/mvcc/index.js';
import { plainDelete, plainPut, plainTxn } from './support/answers.js';
import type { TestOptions } from './support/harness.js';
import { TestStore } from './support/harness.js';
import { compare, del, opDel, opPut, opRange, put, range, txn } from './support/requests.js';

const KEYS = Array.from({ length: 300 }, (_, i) => `k${1000 + i}`);
const ALL = { key: 'k', rangeEnd: 'l' };

/** Makes a store whose rows of 1 KB are all on the disk alone. */
function filled(options: TestOptions = {}): TestStore {
  const subject = new TestStore({ readChunkBytes: 10_000, ...options });
  for (const key of KEYS) subject.apply((store) => store.applyPut(put(key, key.repeat(200))));
  subject.flush();
  subject.crash();
  return subject;
}

/** Applies a write and asks for its response, as the applier does. */
function begin<T extends WriteResult>(subject: TestStore, applied: T, caller: Caller = {}): { result?: T | string } {
  const asked: { result?: T | string } = {};
  subject.backend.setApplied(++subject.applied, 1);
  subject.store.readResponseRows(applied, (err, result) => void (asked.result = err?.message ?? result!), caller);
  return asked;
}

const deleteAll = (subject: TestStore) => subject.store.applyDeleteRange(del('k', 'l', true));
const prevKeysOf = ({ result }: { result?: unknown }) =>
  plainDelete(result as DeleteRangeResult).prevs.map(({ key }) => key);

describe('applying a write', () => {
  const guarded = txn({
    compare: [compare({ key: 'k1000', target: 2, targetUnion: 6, modRevision: 2 })],
    success: [
      opRange(ALL),
      opRange({ key: 'k1001' }),
      opPut('k1002', 'new', { prevKv: true }),
      opDel('k11', 'k12', true),
    ],
  });

  it.each([true, false])('reads no row from the disk, also if a client waits for the response: %s', (isAnswered) => {
    const subject = filled();
    const reads = [vi.spyOn(subject.backend, 'get'), vi.spyOn(subject.backend, 'getMany')];
    const results = [
      subject.store.beginTxn(guarded, isAnswered) as TxnResult,
      subject.store.applyPut(put('k1003', 'new', { prevKv: true }), isAnswered) as WriteResult,
      subject.store.beginDeleteRange(del('k12', 'l', true), isAnswered)!,
    ];
    expect(results.map(({ unread }) => unread?.ranges.length)).toEqual(
      isAnswered ? [4, 1, 1] : [undefined, undefined, undefined],
    );
    expect(reads.map((spy) => spy.mock.calls.length)).toEqual([0, 0]);
  });

  it('takes a single row that is in memory into the response at once', () => {
    const subject = filled();
    subject.apply((store) => store.applyPut(put('a', 'old')));
    const result = subject.store.applyPut(put('a', 'new', { prevKv: true }));
    expect(result).not.toHaveProperty('unread');
    expect(plainPut(result)).toMatchObject({ prev: { value: 'old' } });
  });
});

describe('the response to a write', () => {
  it('has each range as the transaction saw it at that operation, although later writes and a compaction came first', () => {
    const subject = filled({ readSliceKeys: 10 });
    const count = opRange({ ...ALL, countOnly: true });
    const first = opRange({ ...ALL, limit: 1 });
    const success = [count, first, opDel('k', '\0'), count, opPut('k1000', 'again'), count, first];
    const asked = begin(subject, subject.store.applyTxn(txn({ success })) as TxnResult);
    subject.apply((store) => store.applyPut(put('k1000', 'later')));
    subject.apply((store) => store.applyCompact(store.currentRev));
    subject.loop.run();
    const ranges = [300, { kvs: [{ value: 'k1000'.repeat(200) }] }, null, 0, null, 1, { kvs: [{ value: 'again' }] }];
    const parts = ranges.map((one) => (one === null ? {} : { result: typeof one === 'number' ? { count: one } : one }));
    expect(plainTxn(asked.result!)).toMatchObject({ parts });
    expect(subject.store.compactedRows).toBeGreaterThan(600);
  });

  it('is read from a snapshot that replaces the store meanwhile', () => {
    const [subject, leader] = [filled(), filled()];
    leader.apply((store) => store.applyDeleteRange(del('k', 'l')));
    const snapshot = leader.snapshot(subject.loop);
    const asked = begin(subject, deleteAll(subject));
    subject.restore(snapshot);
    expect(prevKeysOf(asked)).toEqual(KEYS);
  });

  it.each([false, true])('waits for memory, and is lost only if a compaction passes it then: %s', (compacts) => {
    const subject = filled({ readMemoryBytes: 10_000 });
    let hog: WriteResult = {};
    subject.store.rangeLater(range(ALL), (_err, result) => void (hog = result as WriteResult), {
      delivery: 'streamed',
    });
    subject.loop.run();
    const asked = begin(subject, deleteAll(subject));
    if (compacts) subject.apply((store) => store.applyCompact(store.currentRev));
    subject.loop.run();
    expect(asked).toEqual({});
    hog.large!.close();
    subject.loop.run();
    expect(compacts ? asked.result : prevKeysOf(asked)).toEqual(compacts ? 'compacted' : KEYS);
  });
});
