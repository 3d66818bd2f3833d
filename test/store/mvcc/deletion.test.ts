import { describe, expect, it } from 'vitest';
import { OpKind } from '../../../src/base/wire/index.js';
import type { DeleteRangeResult, MvccOptions, TxnResult } from '../../../src/store/mvcc/index.js';
import { plainDelete, plainRange, plainTxn } from './support/answers.js';
import { TestStore } from './support/harness.js';
import { del, opDel, opPut, opRange, opTxn, put, range, txn, watch } from './support/requests.js';
import { plainEvent, RecordingSink } from './support/watch-log.js';

const KEYS = Array.from({ length: 500 }, (_, i) => `k${1000 + i}`);
/** Revision of the filled store, which has one more key. */
const FULL = 502;
const ALL = { key: 'a', rangeEnd: 'zz' };

/** Fills a store with some hundred keys, to delete a few per turn. */
function filled(options: MvccOptions = {}): TestStore {
  const it = new TestStore({ txnSliceKeys: 10, ...options });
  for (const key of KEYS) it.apply((store) => store.applyPut(put(key, key)));
  it.apply((store) => store.applyPut(put('z', 'z')));
  return it;
}

/** Continues the transaction to its end. @returns the result, and the number of slices */
function finish<T extends DeleteRangeResult | TxnResult = DeleteRangeResult>(
  it: TestStore,
): { result: T; slices: number } {
  for (let slices = 1; ; slices++) {
    const result = it.store.continueTxn<T>();
    if (result === null) continue;
    it.backend.setApplied(++it.applied, 1);
    return { result: it.answer(result), slices };
  }
}

describe('a DeleteRange that takes more than a turn', () => {
  it('is one revision, and returns all previous rows in order', () => {
    const test = filled();
    expect(test.store.beginDeleteRange(del('a', 'z', true))).toBeNull();
    const { result, slices } = finish(test);
    expect(slices).toBeGreaterThan(1);
    const { revision, deleted, prevs } = plainDelete(result);
    expect([revision, deleted]).toEqual([FULL + 1, 500]);
    expect(prevs.map(({ key }) => key)).toEqual(KEYS);
    expect(plainRange(test.store.range(range(ALL)))).toMatchObject({ revision: FULL + 1, count: 1 });
    expect(plainRange(test.store.range(range({ ...ALL, revision: FULL })))).toMatchObject({ count: 501 });
  });

  it('makes reads wait until they see all of it', () => {
    const test = filled();
    const counts: unknown[] = [];
    const read = (revision: number): void => {
      test.store.rangeLater(range({ ...ALL, revision }), (_err, result) => {
        counts.push(typeof result === 'object' && result !== null ? result.count : result);
      });
    };
    test.store.beginDeleteRange(del('a', 'z'));
    read(0);
    read(FULL);
    read(FULL + 1);
    test.loop.run();
    expect(counts).toEqual([]);
    expect(test.store.currentRev).toBe(FULL);
    finish(test);
    test.loop.run();
    expect(counts).toEqual([1, 501, 1]);
  });

  it('is not seen by an index checkpoint, and none can begin during it', () => {
    const test = filled();
    test.store.beginDeleteRange(del('a', 'z'));
    expect(test.store.checkpoint()).toBeNull();
    finish(test);
    const walk = test.store.checkpoint();
    expect(walk?.revision).toBe(FULL + 1);
    walk?.close();
  });

  it('pauses a running compaction', () => {
    const test = filled({ compactionSliceRows: 1 });
    for (const key of KEYS) test.apply((store) => store.applyPut(put(key, 'again')));
    test.apply((store) => store.applyCompact(FULL + 500));
    test.loop.run(2);
    test.store.beginDeleteRange(del('a', 'z'));
    const rows = test.backend.rowCount;
    test.loop.run();
    expect(test.backend.rowCount).toBe(rows);
    finish(test);
    test.loop.run();
    expect(test.backend.rowCount).toBeLessThan(rows);
    expect(plainRange(test.store.range(range({ ...ALL, revision: FULL + 500 })))).toMatchObject({ count: 501 });
  });

  it.each([
    ['before the DeleteRange', 0],
    ['during the DeleteRange', 1],
  ])('is sent as a whole to a watcher that is created %s', (_when, within) => {
    const test = filled();
    const sink = new RecordingSink();
    const open = (): void => {
      test.store.watch
        .openStream(sink, { progressIntervalMs: 1000 })
        .create(watch({ key: 'a', rangeEnd: 'z', prevKv: true }));
    };
    if (within === 0) open();
    test.store.beginDeleteRange(del('a', 'z'));
    if (within === 1) open();
    test.loop.run();
    finish(test);
    test.apply((store) => store.applyPut(put('m', 'new')));
    test.loop.run();
    const events = sink.take().flatMap((part) => part.events.map(plainEvent));
    expect(events.map(({ type, key, mod }) => `${type} ${key}@${mod}`)).toEqual([
      ...KEYS.map((key) => `delete ${key}@${FULL + 1}`),
      `put m@${FULL + 2}`,
    ]);
    expect(events[0]?.prev).not.toBeNull();
  });

  it('leaves no trace after a power cut in the middle', () => {
    const test = filled();
    test.flush();
    test.store.beginDeleteRange(del('a', 'z'));
    test.backend.flush();
    test.loop.run();
    test.crash();
    expect(plainRange(test.store.range(range(ALL)))).toMatchObject({ revision: FULL, count: 501 });
  });
});

describe('a transaction that deletes for more than a turn', () => {
  const req = txn({
    success: [
      opPut('k0', 'first'),
      opDel('a', 'k1100', true),
      opTxn({ success: [opDel('k1100', 'k1300'), opRange({ ...ALL, countOnly: true }), opPut('k9', 'last')] }),
      opDel('k1300', 'k1301'),
      opRange({ ...ALL, limit: 2 }),
    ],
  });

  it('gives the same result as one that does so at once', () => {
    const [slow, fast] = [filled(), filled({ txnSliceKeys: 1_000_000 })];
    expect(slow.store.beginTxn(req)).toBeNull();
    const { result, slices } = finish<TxnResult>(slow);
    expect(slices).toBeGreaterThan(2);
    expect(plainTxn(result)).toEqual(plainTxn(fast.apply((store) => store.applyTxn(req))));
    expect(result.parts).toHaveLength(5);
    expect(plainRange(slow.store.range(range(ALL)))).toEqual(plainRange(fast.store.range(range(ALL))));
  });

  it('does no more per turn if it has many parts', () => {
    const test = filled();
    const parts = KEYS.slice(0, 100).map((key) => opDel(key, `${key}\0`));
    test.store.beginTxn(txn({ success: parts }));
    expect(finish<TxnResult>(test).slices).toBeGreaterThan(8);
  });
});

describe('the end of a lease with many keys', () => {
  it('deletes them in byte order, in one revision, over many turns', () => {
    const test = new TestStore({ txnSliceKeys: 10 });
    test.apply((_store, lessor) => lessor.grant(1n, 60));
    for (const key of [...KEYS].reverse()) test.apply((store) => store.applyPut(put(key, '', { lease: 1n })));
    const sink = new RecordingSink();
    test.store.watch.openStream(sink, { progressIntervalMs: 1000 }).create(watch({ key: 'a', rangeEnd: 'z' }));
    const order: string[] = [];
    expect(test.store.beginDeleteKeys(test.lessor.keysOf(1n), () => order.push('the lease goes'))).toBeNull();
    test.store.whenReadable(() => order.push('somebody looks'));
    const { result, slices } = finish(test);
    expect(order).toEqual(['the lease goes', 'somebody looks']);
    expect(slices).toBeGreaterThan(20);
    expect(result).toEqual({ revision: 502, deleted: 500, prevKvs: [] });
    expect(test.lessor.keysOf(1n)).toEqual([]);
    test.loop.run();
    const events = sink.take().flatMap((part) => part.events.map(plainEvent));
    expect(events.map(({ key, mod }) => `${key}@${mod}`)).toEqual(KEYS.map((key) => `${key}@502`));
  });
});

it('a transaction that keeps large values takes several turns, and is one revision', () => {
  const test = new TestStore({ txnSliceKeys: 10 });
  const keys = ['a', 'b', 'c'];
  for (const key of keys) test.apply((store) => store.applyPut(put(key, key.repeat(20_000))));
  const success = keys.map((key) => ({ kind: OpKind.PUT, request: { ...put(key, ''), ignoreValue: true } }));
  expect(test.store.beginTxn({ compare: [], success, failure: [] })).toBeNull();
  const { result, slices } = finish<TxnResult>(test);
  expect([result.revision, slices]).toEqual([5, 2]);
  expect(keys.map((key) => test.store.rowBytes(key) > 20_000)).toEqual([true, true, true]);
});
