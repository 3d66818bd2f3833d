import { describe, expect, it } from 'vitest';
import type { RequestOp } from '../../../src/base/wire/index.js';
import { checkTxn, isTxnSerializable } from '../../../src/store/mvcc/index.js';
import { compare, opDel, opPut, opRange, opTxn, txn } from './support/requests.js';

const GET = opRange({ key: 'a' });

describe.each(['success', 'failure'] as const)('the %s branch of a transaction', (branch) => {
  it.each<[string, RequestOp[], string | null]>([
    ['a range with an unknown order', [GET, opRange({ key: 'a', sortOrder: 3 })], 'invalid-sort-option'],
    ['a deletion without a key', [GET, opDel('')], 'empty-key'],
    ['a nested comparison', [opTxn({ compare: [compare({ key: 'a' })] })], null],
    ['a nested comparison without a key', [opTxn({ compare: [compare({ key: '' })] })], 'empty-key'],
    ['as many nested operations as the limit leaves', [GET, opTxn({ success: [GET, GET] })], null],
    ['one nested operation more', [GET, opTxn({ success: [GET, GET, GET] })], 'too-many-ops'],
    ['two nested puts of a key', [opTxn({ [branch]: [opPut('a'), opPut('a')] })], 'duplicate-key'],
    ['a put below a deleted range', [opDel('b', 'd'), opPut('a')], null],
    ['a put at the start of a deleted range', [opDel('b', 'd'), opPut('b')], 'duplicate-key'],
  ])('is checked with %s', (_, ops, refusal) => {
    expect(checkTxn(txn({ [branch]: ops }), 4)).toBe(refusal);
  });

  it('needs the leader if one of its ranges is not serializable', () => {
    const local = opRange({ key: 'a', serializable: true });
    expect(isTxnSerializable(txn({ [branch]: [local, local] }))).toBe(true);
    expect(isTxnSerializable(txn({ [branch]: [local, GET] }))).toBe(false);
  });
});
