import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { RequestOp } from '../../../src/base/wire/index.js';
import { decodeRequest, OpKind, TxnRequest } from '../../../src/base/wire/index.js';
import {
  checkDeleteRange,
  checkPut,
  checkRange,
  checkTxn,
  isTxnReadonly,
  isTxnSerializable,
} from '../../../src/store/mvcc/index.js';
import { check as checkProperty } from '../../support/vitest/fc.js';
import { compare, del, opDel, opPut, opRange, opTxn, put, range, txn } from './support/requests.js';

describe('checks of single requests without the store', () => {
  it('refuse a Range without a key, and unknown sort options', () => {
    expect(checkRange(range({ key: '' }))).toBe('empty-key');
    expect(checkRange(range({ key: '', sortOrder: 9 }))).toBe('empty-key');
    for (const bad of [{ sortOrder: 3 }, { sortOrder: -1 }, { sortTarget: 5 }, { sortTarget: -1 }]) {
      expect(checkRange(range({ key: 'a', ...bad }))).toBe('invalid-sort-option');
    }
    expect(checkRange(range({ key: '\0', rangeEnd: '\0', sortOrder: 2, sortTarget: 4 }))).toBe(null);
  });

  it('refuse a Put without a key, and a value or lease that is also to be kept', () => {
    expect(checkPut(put('', '1', { ignoreValue: true }))).toBe('empty-key');
    expect(checkPut(put('a', '1', { ignoreValue: true, ignoreLease: true, lease: 1n }))).toBe('value-provided');
    expect(checkPut(put('a', '', { ignoreValue: true, ignoreLease: true, lease: 1n }))).toBe('lease-provided');
    expect(checkPut(put('a', '', { ignoreValue: true, ignoreLease: true }))).toBe(null);
  });

  it('refuse a DeleteRange without a key, but not an empty range', () => {
    expect(checkDeleteRange(del(''))).toBe('empty-key');
    expect(checkDeleteRange(del('a', 'a'))).toBe(null);
  });
});

describe('checks of a transaction without the store', () => {
  const ranges = (n: number): RequestOp[] => Array.from({ length: n }, () => opRange({ key: 'a' }));

  it('limit the longest of its lists, and give a nested transaction what is left', () => {
    expect(checkTxn(txn({ success: ranges(128), failure: ranges(128) }), 128)).toBe(null);
    expect(checkTxn(txn({ failure: ranges(129) }), 128)).toBe('too-many-ops');
    expect(checkTxn(txn({ compare: Array.from({ length: 129 }, () => compare({ key: 'a' })) }), 128)).toBe(
      'too-many-ops',
    );
    const nested = (n: number): RequestOp => opTxn({ success: ranges(n) });
    expect(checkTxn(txn({ success: [nested(126), nested(126)] }), 128)).toBe(null);
    expect(checkTxn(txn({ success: [nested(127), nested(1)] }), 128)).toBe('too-many-ops');
  });

  it('look at counts, then comparisons, then operations, then duplicates', () => {
    const everything = { compare: [compare({ key: '' })], success: [opPut('', '1'), opPut('a'), opPut('a')] };
    expect(checkTxn(txn(everything), 2)).toBe('too-many-ops');
    expect(checkTxn(txn(everything), 3)).toBe('empty-key');
    expect(
      checkTxn(txn({ success: [opPut('a'), opPut('a')], failure: [opPut('b', '1', { ignoreValue: true })] }), 9),
    ).toBe('value-provided');
    expect(checkTxn(txn({ success: [{ kind: OpKind.NONE, request: null }] }), 9)).toBe('key-not-found');
  });

  const cases: [string, RequestOp[], boolean][] = [
    ['two puts of a key', [opPut('a'), opPut('a')], true],
    ['a put in a deleted range', [opPut('b'), opDel('a', 'c')], true],
    ['the same the other way round', [opDel('a', 'c'), opPut('b')], true],
    ['a put at the end of a deleted range', [opDel('a', 'c'), opPut('c')], false],
    ['two deletes of a key', [opDel('a'), opDel('a')], false],
    ['a range and a put', [opRange({ key: 'a' }), opPut('a')], false],
    ['a put in both branches of a nested one', [opTxn({ success: [opPut('a')], failure: [opPut('a')] })], false],
    ['a nested put and an outer one', [opTxn({ success: [opPut('a')] }), opPut('a')], true],
    ['a nested put and an outer delete', [opTxn({ failure: [opPut('a')] }), opDel('a')], true],
    ['a nested delete and an outer put', [opPut('a'), opTxn({ failure: [opDel('a')] })], true],
    ['puts of two nested ones', [opTxn({ success: [opPut('a')] }), opTxn({ failure: [opPut('a')] })], true],
    ['a nested delete, then a nested put', [opTxn({ success: [opDel('a')] }), opTxn({ success: [opPut('a')] })], true],
    // As in etcd; differential.test.ts compares with a real one.
    ['a nested put, then a nested delete', [opTxn({ success: [opPut('a')] }), opTxn({ success: [opDel('a')] })], false],
    ['two puts within a single nested transaction', [opTxn({ success: [opPut('a'), opPut('a')] })], true],
    ['a put in an open delete', [opDel('a', '\0'), opPut('b')], false],
    ['a put at an empty delete', [opDel('a', 'a'), opPut('a')], false],
  ];
  for (const [what, ops, duplicate] of cases) {
    it(`${duplicate ? 'refuse' : 'accept'} ${what}`, () => {
      expect(checkTxn(txn({ success: ops }), 128)).toBe(duplicate ? 'duplicate-key' : null);
      expect(checkTxn(txn({ failure: ops }), 128)).toBe(duplicate ? 'duplicate-key' : null);
    });
  }
});

describe('the search for duplicate keys', () => {
  const leaves = (op: RequestOp): RequestOp[] =>
    op.kind === OpKind.TXN ? [...op.request.success, ...op.request.failure].flatMap(leaves) : [op];

  /** Compares each put with each other write that can run with it. */
  function conflicts(ops: readonly RequestOp[]): boolean {
    return ops.some((op, i) => {
      if (op.kind === OpKind.TXN && (conflicts(op.request.success) || conflicts(op.request.failure))) return true;
      const keys = leaves(op).flatMap(({ kind, request }) => (kind === OpKind.PUT ? [request.key] : []));
      const others = ops.filter(
        (other, j) => j < i || (j > i && (op.kind !== OpKind.TXN || other.kind !== OpKind.TXN)),
      );
      return others.flatMap(leaves).some(({ kind, request }) => {
        if (kind === OpKind.PUT) return keys.includes(request.key);
        if (kind !== OpKind.DELETE_RANGE) return false;
        return keys.some((key) =>
          request.rangeEnd === '' ? key === request.key : request.key <= key && key < request.rangeEnd,
        );
      });
    });
  }

  it('agrees with a comparison of all pairs', () => {
    const key = fc.constantFrom(...'abcdefgh');
    const puts = key.map((name) => opPut(name));
    const deletes = fc.tuple(key, fc.constantFrom('', '', '\0', 'c', 'f')).map(([name, end]) => opDel(name, end));
    const branch = (depth: number): fc.Arbitrary<RequestOp[]> => {
      const nested =
        depth === 0 ? puts : fc.record({ success: branch(depth - 1), failure: branch(depth - 1) }).map(opTxn);
      return fc.array(fc.oneof(puts, deletes, nested, nested), { maxLength: 3 });
    };
    checkProperty(
      fc.property(fc.array(branch(2), { minLength: 10, maxLength: 10 }), (branches) => {
        for (const success of branches)
          expect(checkTxn(txn({ success }), 128)).toBe(conflicts(success) ? 'duplicate-key' : null);
      }),
    );
  });

  it('checks 20,000 deletes and as many puts in a deeply nested transaction', () => {
    let success = Array.from({ length: 40_000 }, (_, i) => (i % 2 === 0 ? opPut(`k${i}`) : opDel(`k${i}`)));
    for (let depth = 0; depth < 200; depth++) success = [opTxn({ success, failure: [opPut('k1')] })];
    expect(checkTxn(txn({ success }), 1e6)).toBeNull();
  });
});

describe('a transaction that skips the log', () => {
  it('has only ranges on both branches, and nothing nested', () => {
    expect(isTxnReadonly(txn({}))).toBe(true);
    expect(isTxnReadonly(txn({ success: [opRange({ key: 'a' })], failure: [opRange({ key: 'a' })] }))).toBe(true);
    expect(isTxnReadonly(txn({ failure: [opPut('a')] }))).toBe(false);
    expect(isTxnReadonly(txn({ success: [opDel('a')] }))).toBe(false);
    expect(isTxnReadonly(txn({ success: [opTxn({})] }))).toBe(false);
  });

  it('is serializable only if every range is', () => {
    expect(isTxnSerializable(txn({}))).toBe(true);
    expect(isTxnSerializable(txn({ success: [opRange({ key: 'a', serializable: true })] }))).toBe(true);
    expect(
      isTxnSerializable(
        txn({ success: [opRange({ key: 'a', serializable: true })], failure: [opRange({ key: 'a' })] }),
      ),
    ).toBe(false);
  });
});

it('a transaction that is decoded under the limit on operations is whole, or is rejected for the same reason', () => {
  const list = <T>(item: fc.Arbitrary<T>) => fc.array(item, { maxLength: 4 });
  const anyTxn = (depth: number): fc.Arbitrary<TxnRequest> => {
    const leaf = fc.constantFrom(opRange({ key: 'a' }), opRange({ key: 'b' }), opPut('a'), opTxn({}));
    const op = depth === 0 ? leaf : fc.oneof(leaf, anyTxn(depth - 1).map(opTxn));
    const compares = list(fc.nat(9).map((n) => compare({ key: n === 0 ? '' : 'a' })));
    return fc.record({ compare: compares, success: list(op), failure: list(op) });
  };
  checkProperty(
    fc.property(anyTxn(2), fc.nat(12), (request, opsMax) => {
      const bytes = TxnRequest.encode(request);
      const decoded = decodeRequest(TxnRequest, bytes, { maxTxnOps: opsMax, maxTxnItems: Infinity });
      const refusal = checkTxn(request, opsMax);
      expect(checkTxn(decoded, opsMax)).toBe(refusal);
      if (refusal === null) expect(TxnRequest.encode(decoded)).toEqual(bytes);
      expect(decoded.success.length).toBeLessThanOrEqual(opsMax + 1);
    }),
  );
});
