import { expect, test } from 'vitest';
import type { TxnRequest } from '../../../src/base/wire/index.js';
import type { MvccStore } from '../../../src/store/mvcc/index.js';
import { compare, del, opDel, opPut, opRange, opTxn, put, range, txn } from './support/requests.js';
import { restart, storeAfter } from './support/stories.js';

const HOLDS = compare({ key: 'missing' });
const FAILS = compare({ key: 'a' });
const GET = opRange({ key: 'a' });
const applied = (init: Partial<TxnRequest>) => (store: MvccStore) => store.applyTxn(txn(init));
const read = (init: Partial<TxnRequest>) => (store: MvccStore) => store.txnLater(txn(init), () => {});

test.each<[string, (store: MvccStore) => unknown, object]>([
  ['a range', (store) => store.rangeLater(range({ key: 'a' }), () => {}), { ranges: 1 }],
  ['a blocking range', (store) => store.range(range({ key: 'a' })), { ranges: 1 }],
  ['a put', (store) => store.applyPut(put('key', 'value')), { puts: 1, putBytes: 8 }],
  ['a refused put', (store) => store.applyPut(put('key', 'value', { lease: 9n })), {}],
  ...(['prevKv', 'ignoreValue', 'ignoreLease'] as const).map(
    (flag): [string, (store: MvccStore) => unknown, object] => [
      `a put with ${flag}`,
      (store) => store.applyPut(put('a', '', { [flag]: true })),
      { puts: 1, putBytes: 1, ranges: 1, txns: 1 },
    ],
  ),
  ['the deletion of a range', (store) => store.applyDeleteRange(del('a', 'z')), { deletes: 1 }],
  ['a deletion with prevKv', (store) => store.applyDeleteRange(del('a', '', true)), { deletes: 1, ranges: 1, txns: 1 }],
  ['the end of a lease with one key', (store) => store.applyDeleteKeys(['a'], () => {}), { deletes: 1 }],
  ['the end of a lease with two keys', (store) => store.applyDeleteKeys(['a', 'b'], () => {}), { deletes: 2, txns: 1 }],
  ['a guarded put', applied({ compare: [HOLDS], success: [opPut('c')] }), { ranges: 1, puts: 1, putBytes: 1 }],
  [
    'two comparisons and two writes',
    applied({ compare: [HOLDS, HOLDS], success: [opPut('c'), opDel('a')] }),
    { ranges: 2, puts: 1, putBytes: 1, deletes: 1, txns: 2 },
  ],
  [
    'a failed comparison, which is taken to be the first',
    applied({ compare: [FAILS, HOLDS], success: [opPut('c')], failure: [GET] }),
    { ranges: 2 },
  ],
  [
    'a nested transaction',
    applied({ success: [GET, opTxn({ compare: [FAILS], success: [opPut('c')], failure: [opDel('a')] })] }),
    { ranges: 2, deletes: 1, txns: 1 },
  ],
  ['a read-only transaction of one range', read({ success: [GET] }), { ranges: 1 }],
  ['a guarded range', read({ compare: [HOLDS], success: [GET] }), { ranges: 2, txns: 1 }],
])('the metrics count %s as etcd does', (_, request, counts) => {
  const subject = storeAfter('a b');
  restart(subject);
  request(subject.store);
  subject.loop.run();
  expect({ ...subject.store.traffic }).toEqual({ puts: 0, putBytes: 0, deletes: 0, ranges: 0, txns: 0, ...counts });
});
