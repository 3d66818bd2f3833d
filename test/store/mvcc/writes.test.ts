import { describe, expect, it, vi } from 'vitest';
import type { RequestOp } from '../../../src/base/wire/index.js';
import { decodeKeyValue, OpKind } from '../../../src/base/wire/index.js';
import type { MvccStore, TxnResult } from '../../../src/store/mvcc/index.js';
import { openMvcc } from '../../../src/store/mvcc/index.js';
import { Bucket } from '../../../src/store/storage/backend/index.js';
import { plainTxn } from './support/answers.js';
import type { TestStore } from './support/harness.js';
import { numbers } from './support/indexes.js';
import { compare, del, opDel, opPut, opRange, opTxn, put, range, txn, watch } from './support/requests.js';
import { answersOf, compact, contentOf, keyOfRow, restart, storeAfter, tell, textOf } from './support/stories.js';
import { plainEvent, RecordingSink } from './support/watch-log.js';

const stateOf = ({ backend }: TestStore, row: string) => decodeKeyValue(backend.get(Bucket.key, keyOfRow(row))!);

/** The key `a` has the value 1 and the lease 7, at revision 2. The lease 8 has no key. */
function leased(): TestStore {
  const subject = storeAfter('');
  for (const id of [7n, 8n]) subject.apply((_, lessor) => lessor.grant(id, 60));
  subject.apply((store) => store.applyPut(put('a', '1', { lease: 7n })));
  return subject;
}

describe('a put', () => {
  it.each([
    ['a new lease', put('a', '2', { lease: 8n }), '2', 8n],
    ['no lease', put('a', '2'), '2', 0n],
    ['the old value', put('a', '', { ignoreValue: true, lease: 8n }), '1', 8n],
    ['the old lease', put('a', '2', { ignoreLease: true }), '2', 7n],
  ])('with %s stores that, and tells the lessor', (_, request, value, lease) => {
    const subject = leased();
    expect(subject.store.applyPut(request)).toEqual({ revision: 3, prevKv: null });
    const state = { key: 'a', createRevision: 2, modRevision: 3, version: 2, value: Buffer.from(value), lease };
    expect([stateOf(subject, '3.0'), subject.lessor.leaseOf('a')]).toEqual([state, lease]);
  });

  it.each([
    [put('a', '', { lease: 9n }), 'lease-not-found'],
    [put('b', '', { lease: 9n, ignoreValue: true }), 'lease-not-found'],
    [put('b', '', { ignoreValue: true }), 'key-not-found'],
    [put('b', '', { ignoreLease: true }), 'key-not-found'],
  ])('that is refused changes nothing, alone or nested in a transaction: %#', (request, refusal) => {
    const { store } = leased();
    const op: RequestOp = { kind: OpKind.PUT, request };
    expect(store.applyPut(request)).toBe(refusal);
    expect(store.applyTxn(txn({ success: [opDel('z'), opTxn({}), opPut('c'), opTxn({ success: [op] })] }))).toBe(
      refusal,
    );
    expect(store.currentRev).toBe(2);
  });

  it('keeps a lease that has ended in its row, without attaching the key to it', () => {
    const subject = leased();
    vi.spyOn(subject.lessor, 'exists').mockReturnValue(false);
    subject.store.applyPut(put('a', '2', { ignoreLease: true }));
    expect([stateOf(subject, '3.0').lease, subject.lessor.leaseOf('a')]).toEqual([7n, 0n]);
  });

  it('after a deletion in the same transaction creates the key, and has nothing to keep', () => {
    const subject = leased();
    const keeping = opPut('a', '', { ignoreValue: true, ignoreLease: true });
    subject.store.applyTxn(txn({ success: [opDel('a', '\0'), keeping] }));
    expect(stateOf(subject, '3.1')).toMatchObject({ createRevision: 3, version: 1, value: Buffer.alloc(0), lease: 0n });
    expect(subject.lessor.leaseOf('a')).toBe(0n);
  });

  it('in a store without a lessor may not name a lease', () => {
    const subject = storeAfter('');
    const store = answersOf(subject, (cb) => openMvcc(subject.backend, {}, cb))[0]![1] as MvccStore;
    expect(store.applyPut(put('a', '', { lease: 7n }))).toBe('lease-not-found');
    store.applyPut(put('a'));
    store.applyPut(put('a'));
    expect(store.applyDeleteRange(del('a'))).toEqual({ revision: 4, deleted: 1, prevKvs: [] });
  });
});

describe('the response to a write', () => {
  it('has previous rows only if they were asked for and a client waits', () => {
    const { store } = storeAfter('a=1,b=1,c=1,d=1');
    expect(store.applyPut(put('a', '2', { prevKv: true }), false)).toEqual({ revision: 3, prevKv: null });
    expect(textOf([(store.applyPut(put('a', '3', { prevKv: true })) as { prevKv: Buffer }).prevKv])).toBe('a=2');
    expect(store.applyPut(put('new', '', { prevKv: true }))).toEqual({ revision: 5, prevKv: null });
    expect(store.beginDeleteRange(del('b', '', true), false)).toEqual({ revision: 6, deleted: 1, prevKvs: [] });
    expect(store.applyDeleteRange(del('c'))).toEqual({ revision: 7, deleted: 1, prevKvs: [] });
    expect(textOf(store.applyDeleteRange(del('d', '', true)).prevKvs)).toBe('d=1');
    const { parts } = store.beginTxn(txn({ success: [opRange({ key: 'a' })] }), false) as TxnResult;
    expect(parts).toEqual([{ kind: OpKind.RANGE, revision: 8, kvs: [], more: false, count: 0 }]);
  });

  it('has a part for each operation of the chosen branches', () => {
    const subject = storeAfter('a=1 b=1');
    const fails = [compare({ key: 'a' })];
    const success = [
      opRange({ key: 'a', rangeEnd: 'c', limit: 1 }),
      opTxn({ success: [opDel('a', 'c', true)] }),
      { kind: OpKind.NONE, request: null },
      opTxn({ compare: fails, success: [opPut('x')], failure: [opPut('y'), opDel('z')] }),
    ];
    const deleted = { op: 'delete', revision: 4, deleted: 2, prevs: [{ key: 'a' }, { key: 'b' }] };
    expect(plainTxn(subject.apply((store) => store.applyTxn(txn({ success }))))).toMatchObject({
      revision: 4,
      succeeded: true,
      parts: [
        { op: 'range', result: { revision: 3, kvs: [{ key: 'a' }], more: true, count: 2 } },
        { op: 'txn', succeeded: true, parts: [deleted] },
        { op: 'txn', succeeded: false, parts: [{ op: 'put' }, { op: 'delete', deleted: 0, prevs: [] }] },
      ],
    });
    expect(contentOf(subject)).toBe('y');
  });

  it.each([
    [0, true],
    [2, 'compacted'],
    [3, true],
    [4, true],
    [5, 'future'],
  ])('that also reads at revision %i is: %s', (revision, answer) => {
    const subject = storeAfter('a b c');
    compact(subject, 3);
    const result = subject.store.applyTxn(txn({ success: [opPut('d'), opRange({ key: 'a', revision })] }));
    expect(typeof result === 'string' ? result : result.succeeded).toBe(answer);
  });
});

describe('the turns of a write', () => {
  it('are more than one if its puts read large values in order to keep them', () => {
    const { store } = storeAfter([...'abc'].map((key) => `${key}=${'v'.repeat(10_000)}`).join(), { txnSliceKeys: 2 });
    const puts = [...'abc'].map((key) => opPut(key, '', { ignoreValue: true }));
    expect(store.beginTxn(txn({ success: [opDel('z'), ...puts] }))).toBeNull();
  });

  it('that ends a lease delete its live keys in order, and then remove the lease once', () => {
    const subject = storeAfter('a,b,c,d,e -d', { txnSliceKeys: 2 });
    const { store } = subject;
    const order: string[] = [];
    let result = store.beginDeleteKeys([...'cxeadba'], () => order.push(`lease at ${store.currentRev}`));
    store.whenReadable(() => order.push('read'));
    while (result === null) result = store.continueTxn();
    expect(result).toEqual({ revision: 4, deleted: 4, prevKvs: [] });
    expect(numbers(0, 4).map((sub) => stateOf(subject, `4.${sub}t`).key)).toEqual([...'abce']);
    store.applyDeleteRange(del('a'));
    expect(order).toEqual(['lease at 4', 'read']);
  });

  it('let neither another write nor a snapshot in between', () => {
    const { store } = storeAfter('a,b', { txnSliceKeys: 1 });
    store.beginDeleteKeys(['a', 'b'], () => {});
    expect(() => store.applyPut(put('c'))).toThrow('a transaction within a transaction');
    expect(() => store.suspend()).toThrow('replaced within a transaction');
  });
});

describe('the row of a write', () => {
  /** Whether a read of the key is answered from the cache, once the rows are flushed. */
  function isCached(subject: TestStore, key: string, revision = 0): boolean {
    subject.flush();
    let isAnswered = false;
    subject.store.rangeLater(range({ key, revision }), () => {
      isAnswered = true;
    });
    return isAnswered;
  }

  it('takes the place of the previous one in the cache, and is not cached otherwise', () => {
    const subject = storeAfter('a,b,c');
    restart(subject);
    for (const key of 'ac') subject.store.range(range({ key }));
    tell(subject, 'a,b,-c');
    expect([isCached(subject, 'a'), isCached(subject, 'b')]).toEqual([true, false]);
    expect([isCached(subject, 'a', 2), isCached(subject, 'c', 2)]).toEqual([false, false]);
  });

  it.each([
    [2047, true, true],
    [2048, true, false],
    [2047, false, false],
  ])('of %i bytes, for a watcher that wants previous rows: %s, is cached: %s', (bytes, prevKv, expected) => {
    const subject = storeAfter('a');
    subject.store.watch.openStream(new RecordingSink()).create(watch({ key: 'a', prevKv }));
    // The row has 12 bytes beside its value.
    tell(subject, `a=${'v'.repeat(bytes - 12)}`);
    expect([subject.store.rowBytes('a'), isCached(subject, 'a')]).toEqual([bytes, expected]);
  });

  it('reaches watchers with the state before the transaction as its previous one', () => {
    const [subject, sink] = [storeAfter('a=1,b=1'), new RecordingSink()];
    subject.store.watch.openStream(sink).create(watch({ key: 'a', rangeEnd: 'z', prevKv: true }));
    tell(subject, '-x a=2,a=3,b=2,-b');
    const events = sink.take().flatMap((part) => part.events.map(plainEvent));
    expect(events.map(({ type, key, prev }) => `${type} ${key} ${prev}`)).toEqual([
      'put a 1',
      'put a 1',
      'put b 1',
      'delete b 1',
    ]);
  });

  it('is named if the backend has lost it', () => {
    const subject = storeAfter('a,b');
    subject.backend.del(Bucket.key, keyOfRow('2.1'));
    expect(() => contentOf(subject)).toThrow('no row at revision 2.1');
  });
});
