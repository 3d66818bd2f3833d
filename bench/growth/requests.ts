/** The sizes of one request. */
import { deepStrictEqual } from 'node:assert';
import type { RequestOp, TxnRequest } from '../../src/base/wire/index.js';
import { Compare, CompareResult, CompareTarget, KV, SortOrder } from '../../src/base/wire/index.js';
import type { Growth, Session } from './session.js';
import { del, get, list, put, times, txn } from './session.js';

const OPS = 2000;
/** V8 hashes a string of more than 16,383 characters by its length alone. */
export const LONG_KEY = 17_000;

/** A transaction on a store that has as many keys as the transaction has operations. */
function transaction(name: string, make: (s: Session, n: number) => Partial<TxnRequest>): Growth {
  return {
    name: `transaction: ${name}`,
    size: OPS,
    async prepare(s, n) {
      await s.fill(n);
      return async () => deepStrictEqual((await s.ask(KV.Txn, make(s, n))).succeeded, true);
    },
  };
}

const operations = (name: string, op: (s: Session, i: number) => RequestOp): Growth =>
  transaction(name, (s, n) => ({ success: list(n, (i) => op(s, i)) }));

const compares = (name: string, fields: (s: Session, i: number) => Partial<Compare>): Growth =>
  transaction(name, (s, n) => ({
    compare: list(n, (i) => Compare.make({ result: CompareResult.GREATER, key: s.key(i), ...fields(s, i) })),
    success: [put({ key: s.prefix })],
  }));

const narrow = (s: Session, i: number) => ({ key: s.key(i), rangeEnd: `${s.key(i)}z` });

function json(name: string, size: number, path: string, wanted: 'served' | 'rejected', body: (n: number) => string) {
  const prepare = (s: Session, n: number) => () => s.post(path, body(n), wanted);
  return { name: `JSON: ${name}`, size, prepare };
}

const repeated = (n: number, item: string): string => `[${list(n, () => item)}]`;

export const REQUESTS: readonly Growth[] = [
  operations('gets', (s, i) => get({ key: s.key(i) })),
  operations('gets of missing keys', (s, i) => get({ key: `${s.key(i)}-` })),
  operations('sorted ranges of keys only', (s, i) =>
    get({ ...narrow(s, i), keysOnly: true, sortOrder: SortOrder.DESCEND }),
  ),
  operations('puts with previous values', (s, i) => put({ key: s.key(i), prevKv: true })),
  operations('deletes of ranges with previous values', (s, i) => del({ ...narrow(s, i), prevKv: true })),
  operations('puts, deletes and ranges in turn', (s, i) =>
    i % 3 === 0 ? put({ key: s.key(i) }) : i % 3 === 1 ? del(narrow(s, i)) : get(narrow(s, i - 2)),
  ),
  operations('deletes of one range', (s) => del(s.all)),
  operations('nested transactions', (s, i) =>
    txn({ success: [put({ key: s.key(i) })], failure: [del({ key: s.key(i) })] }),
  ),
  compares('compares of values', () => ({ target: CompareTarget.VALUE })),
  compares('compares of ranges', narrow),
  {
    name: 'transaction: depth of nesting',
    size: 20,
    prepare(s, n) {
      const nest = (depth: number): RequestOp[] =>
        depth === 0 ? [] : [...list(10, (i) => put({ key: s.key(10 * depth + i) })), txn({ success: nest(depth - 1) })];
      return () => times(20, () => s.ask(KV.Txn, { success: nest(n) }), 1);
    },
  },
  {
    name: 'transaction: puts of long keys',
    size: 40,
    prepare: (s, n) => () => s.ask(KV.Txn, { success: list(n, (i) => put({ key: s.key(i, LONG_KEY) })) }),
  },
  {
    name: 'length of a key',
    size: 100_000,
    prepare: (s, n) => async () => {
      await s.fill(40, {}, n);
      await times(40, (i) => s.ask(KV.Range, { key: s.key(i, n) }), 1);
      await s.ask(KV.DeleteRange, s.all);
    },
  },
  {
    name: 'length of a value',
    size: 100_000,
    prepare: (s, n) => async () => {
      await s.fill(40, { value: Buffer.alloc(n, 'v') });
      await s.ask(KV.Range, s.all);
    },
  },
  json('gets in a transaction', OPS, 'kv/txn', 'served', (n) => {
    return `{"success":${repeated(n, '{"request_range":{"key":"YQ=="}}')}}`;
  }),
  json('length of a value', 700_000, 'kv/put', 'served', (n) => `{"key":"YQ==","value":"${'A'.repeat(n)}"}`),
  json('escapes in a string', 390_000, 'kv/range', 'served', (n) => `{"key":"YQ==","a":"${'\\n'.repeat(n)}"}`),
  json('unknown fields', 130_000, 'kv/range', 'served', (n) => `{${'"a":0,'.repeat(n)}"key":"YQ=="}`),
  json('too many operations', 260_000, 'kv/txn', 'rejected', (n) => `{"success":${repeated(n, '{}')}}`),
  json('too many compares', 100_000, 'kv/txn', 'rejected', (n) => `{"compare":${repeated(n, '{}')}}`),
  json('spaces before an error', 780_000, 'kv/range', 'rejected', (n) => `{${' '.repeat(n)}"key":1}`),
  json('digits of a number', 780_000, 'kv/range', 'rejected', (n) => `{"limit":1${'0'.repeat(n)}e-1}`),
];
