import { describe, expect, it } from 'vitest';
import type { Compare, RequestOp } from '../../../src/base/wire/index.js';
import type { TxnResult } from '../../../src/store/mvcc/index.js';
import { plainRange, plainTxn } from './support/answers.js';
import { TestStore } from './support/harness.js';
import { compare, opDel, opPut, opRange, opTxn, put, range, txn } from './support/requests.js';

const KEYS = Array.from({ length: 300 }, (_, i) => `k${1000 + i}`);
const ALL = { key: 'k', rangeEnd: 'l' };
const VALUE = { target: 3, targetUnion: 7 };
const NOT_EQUAL = 3;

/** Every third key has a second version, with another value and a lease. */
function filled(txnSliceKeys: number): TestStore {
  const it = new TestStore({ txnSliceKeys, readSliceKeys: 10 });
  it.apply((_store, lessor) => lessor.grant(7n, 60));
  for (const key of KEYS) it.apply((store) => store.applyPut(put(key, `v${key.at(-1)}`)));
  for (const [i, key] of KEYS.entries()) {
    if (i % 3 === 0) it.apply((store) => store.applyPut(put(key, 'w', { lease: 7n })));
  }
  return it;
}

/**
 * Runs a transaction. @returns the response, and the number of turns: a slice is at least a leaf of the index, about a
 * hundred keys
 */
function applied(it: TestStore, req: Parameters<TestStore['store']['beginTxn']>[0]): [unknown, number] {
  let turns = 1;
  let result = it.store.beginTxn(req);
  for (; result === null; turns++) result = it.store.continueTxn<TxnResult>();
  it.backend.setApplied(++it.applied, 1);
  return [plainTxn(it.answer(result)), turns];
}

describe('a transaction that writes, over many turns', () => {
  it.each<[string, RequestOp]>([
    ['all rows', opRange(ALL)],
    ['a count', opRange({ ...ALL, countOnly: true, revision: 200 })],
    ['a limit', opRange({ ...ALL, limit: 150 })],
    ['the past', opRange({ ...ALL, revision: 250 })],
    ['keys by value, from the last', opRange({ ...ALL, keysOnly: true, sortTarget: 4, sortOrder: 2 })],
    ['a filter and a limit', opRange({ ...ALL, minModRevision: 200, limit: 50 })],
  ])('spends no turn on %s, and gives the same result as in one turn', (_what, op) => {
    const req = txn({ success: [opPut('k0'), opDel('k1100', 'k1110'), op, opTxn({ success: [op] }), opPut('k9')] });
    const [inOne] = applied(filled(1_000_000), req);
    const [inMany, turns] = applied(filled(10), req);
    expect(inMany).toEqual(inOne);
    expect(turns).toBeLessThan(3);
  });

  it('reads what a range outside of it reads', () => {
    const test = filled(10);
    const wanted = plainRange(test.store.range(range(ALL)));
    const [answer] = applied(test, txn({ success: [opRange(ALL), opPut('z')] }));
    expect(answer).toMatchObject({ parts: [{ result: wanted }, {}] });
  });

  it('compares many keys in many turns, also when nested', () => {
    const never = compare({ ...ALL, ...VALUE, result: NOT_EQUAL, value: Buffer.from('x') });
    const req = txn({ compare: [never], success: [opTxn({ compare: [never, never], success: [opPut('k', 'yes')] })] });
    const test = filled(10);
    const [answer, turns] = applied(test, req);
    expect(answer).toMatchObject({ succeeded: true, parts: [{ succeeded: true }] });
    expect(turns).toBeGreaterThan(5);
  });

  it('changes nothing if it is refused after its comparisons', () => {
    const test = filled(10);
    const before = test.store.currentRev;
    const lasting = compare({ ...ALL, ...VALUE, result: NOT_EQUAL, value: Buffer.from('x') });
    const refused = txn({ compare: [lasting], success: [opPut('k', 'no'), opRange({ ...ALL, revision: 9999 })] });
    expect(applied(test, refused)[0]).toBe('future');
    expect(test.store.currentRev).toBe(before);
    expect(applied(test, txn({ success: [opPut('k', 'next')] }))[0]).toMatchObject({ revision: before + 1 });
  });
});

describe('comparisons of a read-only transaction', () => {
  const wanted = { version: 1, createRevision: 100, modRevision: 300, value: Buffer.from('v5'), lease: 7n };
  const targets = [0, 1, 2, 3, 4].flatMap((target) =>
    [0, 1, 2, 3].map(
      (result): Partial<Compare> => ({ target, result, targetUnion: [4, 5, 6, 7, 8][target]!, ...wanted }),
    ),
  );
  const ranges = [
    ALL,
    { key: 'k1001', rangeEnd: 'k1080' },
    { key: 'k1200', rangeEnd: '\0' },
    { key: 'k1003' },
    { key: 'x' },
  ];

  it('over many turns give the same result as at once, while others write', () => {
    const test = filled(2000);
    for (const where of ranges) {
      for (const what of targets) {
        const one = compare({ ...what, ...where });
        // The last range makes it too big for one turn.
        const req = txn({ compare: [one], success: [opRange(ALL)], failure: [opRange({ ...ALL, keysOnly: true })] });
        const atOnce = plainTxn(test.apply((store) => store.applyTxn(req)));
        const answers: unknown[] = [];
        test.store.txnLater(req, (err, result) => answers.push(err, plainTxn(result!)));
        expect(answers).toEqual([]);
        test.apply((store) => store.applyPut(put('k1003', 'later')));
        test.apply((store) => store.applyPut(put('x', 'later')));
        test.loop.run();
        expect(answers).toEqual([null, atOnce]);
      }
    }
  });

  it('of revisions read no row: the index has them', () => {
    const test = new TestStore({ valueCacheBytes: 0 });
    test.apply((store) => store.applyPut(put('k', 'v')));
    test.flush();
    test.crash();
    const answers: unknown[] = [];
    const req = txn({ compare: [compare({ key: 'k', target: 2, targetUnion: 6, modRevision: 2 })] });
    test.store.txnLater(req, (_err, result) => answers.push((result as TxnResult).succeeded));
    expect(answers).toEqual([true]);
  });

  it('are read page by page, and stop at the first key that fails', () => {
    const test = new TestStore();
    for (let i = 0; i < 250; i++) {
      const success = Array.from({ length: 100 }, (_, k) => opPut(`k${10_000 + i * 100 + k}`, 'v'));
      test.apply((store) => store.applyTxn(txn({ success })));
    }
    test.apply((store) => store.applyPut(put('k30500', 'other')));
    const holds = (value: string): boolean => {
      const all = compare({ ...ALL, ...VALUE, result: NOT_EQUAL, value: Buffer.from(value) });
      let succeeded: boolean | undefined;
      test.store.txnLater(txn({ compare: [all] }), (_err, result) => {
        succeeded = (result as TxnResult).succeeded;
      });
      expect(succeeded).toBeUndefined();
      test.loop.run();
      return succeeded!;
    };
    expect([holds('none'), holds('other')]).toEqual([true, false]);
  });
});
