import type { TxnRequest } from '../../base/wire/index.js';
import * as wire from '../../base/wire/index.js';
import {
  CompareResult,
  CompareTarget,
  makeCompare,
  makeDeleteRangeRequest,
  makePutRequest,
  makeRangeRequest,
  makeRequestOp,
  makeTxnRequest,
  OpKind,
  SortOrder,
  SortTarget,
  TargetUnion,
} from '../../base/wire/index.js';
import { KeelError } from '../errors.js';
import type { Bytes, KeyRange } from './bytes.js';
import { resolveRange, toBuffer, toKey } from './bytes.js';
import { checked, wrongType } from './encode.js';
import { checkGuard, comparisonsOf, conditionAliases } from './guard.js';
import { optionsOf, RANGE_ALIASES, RANGE_NAMES } from './option-names.js';
import { CLEAR_RANGE } from './option-values.js';

/** ID of a lease, a signed 64-bit integer. 0n means no lease. */
export type LeaseId = bigint;

/** Options of `put` and `Op.put`. */
export interface PutOptions {
  /** Attach the key to this lease; 0n detaches it. */
  readonly lease?: LeaseId | undefined;
  /** Return the previous value. */
  readonly prevKv?: boolean | undefined;
  /** Keep the current value: only the lease changes. The key must exist. */
  readonly ignoreValue?: boolean | undefined;
  /** Keep the current lease. The key must exist. */
  readonly ignoreLease?: boolean | undefined;
}

/** Options of `get` and `Op.get`: which keys to read, at which revision, and in which order. */
export interface GetOptions extends KeyRange {
  /** Maximum number of keys; 0 is all. */
  readonly limit?: number | undefined;
  /** Read as of this revision; 0 is now. */
  readonly revision?: number | undefined;
  readonly sortOrder?: 'none' | 'ascend' | 'descend' | undefined;
  readonly sortTarget?: 'key' | 'version' | 'create' | 'mod' | 'value' | undefined;
  /** Read one member's state, which may lag, without a quorum. Default false: linearizable. */
  readonly serializable?: boolean | undefined;
  readonly keysOnly?: boolean | undefined;
  readonly countOnly?: boolean | undefined;
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

/** Options of `delete` and `Op.delete`. With `prevKv`, the result has the deleted keys and values. */
export interface DeleteOptions extends KeyRange {
  readonly prevKv?: boolean | undefined;
}

export const PUT_NAMES = { lease: true, prevKv: true, ignoreValue: true, ignoreLease: true } as const;
export const PUT_ALIASES = {
  leaseId: 'lease',
  withLease: 'lease',
  withPrevKv: 'prevKv',
};

export const GET_NAMES = {
  ...RANGE_NAMES,
  limit: true,
  revision: true,
  sortOrder: true,
  sortTarget: true,
  serializable: true,
  keysOnly: true,
  countOnly: true,
  minModRevision: true,
  maxModRevision: true,
  minCreateRevision: true,
  maxCreateRevision: true,
} as const;
export const GET_ALIASES = {
  ...RANGE_ALIASES,
  rev: 'revision',
  withRev: 'revision',
  startRevision: 'revision',
  withLimit: 'limit',
  order: 'sortOrder',
  sort: 'sortTarget and sortOrder',
  sortBy: 'sortTarget',
  sortField: 'sortTarget',
  consistency: 'serializable, which is true or false',
};

export const DELETE_NAMES = { ...RANGE_NAMES, prevKv: true } as const;
export const DELETE_ALIASES = { ...RANGE_ALIASES, withPrevKv: 'prevKv' };

export const IN_TXN_ALIASES = { guard: 'Txn.if(...)', ...conditionAliases('Txn.if(...)') };

const readPutOptions = optionsOf<PutOptions>('Op.put', PUT_NAMES, {
  ...PUT_ALIASES,
  ...IN_TXN_ALIASES,
  ttl: 'lease (see lease.grant)',
});
const readGetOptions = optionsOf<GetOptions>('Op.get', GET_NAMES, GET_ALIASES);
const readDeleteOptions = optionsOf<DeleteOptions>(
  'Op.delete',
  DELETE_NAMES,
  { ...DELETE_ALIASES, ...IN_TXN_ALIASES },
  CLEAR_RANGE,
);
const readRangeOptions = optionsOf<KeyRange>('Compare', RANGE_NAMES, RANGE_ALIASES);
const checkTxn = optionsOf<TxnInput>(
  'txn',
  { compare: true, success: true, failure: true },
  {
    if: 'compare',
    // biome-ignore lint/suspicious/noThenProperty: the word of Go's client; nothing awaits this table.
    then: 'success',
    do: 'success',
    guard: 'compare',
    else: 'failure',
    idempotent: 'txn(txn, { idempotent })',
  },
);

/**
 * Operation of a transaction, made with `Op.get`, `Op.put`, `Op.delete` or `Op.txn`. Frozen and reusable.
 */
export type Op = Readonly<wire.RequestOp>;

/** Condition of a transaction, made with `Compare.version(key, '=', 0)` and the like. Frozen and reusable. */
export type Compare = Readonly<wire.Compare>;

/** Runs `success` if all of `compare` hold, else `failure`, atomically in one revision. */
export interface TxnSpec {
  readonly compare?: readonly Compare[];
  readonly success?: readonly Op[];
  readonly failure?: readonly Op[];
}

/** A transaction as `txn` takes it. A condition may also be a list of conditions, as the option `guard` may. */
export interface TxnInput {
  readonly compare?: readonly (Compare | readonly Compare[])[] | undefined;
  readonly success?: readonly Op[] | undefined;
  readonly failure?: readonly Op[] | undefined;
}

/** Makes the operations of a transaction. */
export const Op = Object.freeze({
  get(key: Bytes, options: GetOptions = {}): Op {
    options = readGetOptions(options);
    return freezeOp(OpKind.RANGE, rangeRequest(key, options));
  },
  put(key: Bytes, value: Bytes, options: PutOptions = {}): Op {
    options = readPutOptions(options);
    return freezeOp(OpKind.PUT, putRequest(key, value, options));
  },
  delete(key: Bytes, options: DeleteOptions = {}): Op {
    options = readDeleteOptions(options);
    return freezeOp(OpKind.DELETE_RANGE, deleteRequest(key, options));
  },
  /** Nested transaction. */
  txn(txn: TxnInput): Op {
    return freezeOp(OpKind.TXN, txnRequest(txn));
  },
});

/** Operator of a condition. The stored value is on its left, and your value on its right. */
export type Comparison = '=' | '!=' | '<' | '>';

const RESULT: Readonly<Record<Comparison, number>> = {
  '=': CompareResult.EQUAL,
  '!=': CompareResult.NOT_EQUAL,
  '<': CompareResult.LESS,
  '>': CompareResult.GREATER,
};

/**
 * Makes conditions. A missing key has version, revisions and lease 0. It has no value: no comparison of values holds
 * for it, not even `!=`. With a range, the condition must hold for every key in it.
 */
export const Compare = Object.freeze({
  version: (key: Bytes, is: Comparison, version: number, range: KeyRange = {}): Compare =>
    freezeCompare(key, range, is, { target: CompareTarget.VERSION, targetUnion: TargetUnion.VERSION, version }),
  createRevision: (key: Bytes, is: Comparison, createRevision: number, range: KeyRange = {}): Compare =>
    freezeCompare(key, range, is, {
      target: CompareTarget.CREATE,
      targetUnion: TargetUnion.CREATE_REVISION,
      createRevision,
    }),
  modRevision: (key: Bytes, is: Comparison, modRevision: number, range: KeyRange = {}): Compare =>
    freezeCompare(key, range, is, { target: CompareTarget.MOD, targetUnion: TargetUnion.MOD_REVISION, modRevision }),
  value: (key: Bytes, is: Comparison, value: Bytes, range: KeyRange = {}): Compare =>
    freezeCompare(key, range, is, {
      target: CompareTarget.VALUE,
      targetUnion: TargetUnion.VALUE,
      value: toBuffer(value),
    }),
  lease: (key: Bytes, is: Comparison, lease: LeaseId, range: KeyRange = {}): Compare =>
    freezeCompare(key, range, is, { target: CompareTarget.LEASE, targetUnion: TargetUnion.LEASE, lease }),
  /** The key exists. */
  exists: (key: Bytes): Compare => Compare.createRevision(key, '>', 0),
  /** The key does not exist. */
  missing: (key: Bytes): Compare => Compare.createRevision(key, '=', 0),
});

/**
 * Builds a transaction. Each call returns a new frozen value.
 *
 *   const txn = Txn.if(Compare.missing('k')).do(Op.put('k', 'v')).else(Op.get('k'));
 *   await client.txn(txn);
 */
export interface Txn extends Required<TxnSpec> {
  /** Adds conditions, which must all hold. */
  if(...compare: (Compare | readonly Compare[])[]): Txn;
  /** Adds operations that run if all conditions hold. */
  do(...success: Op[]): Txn;
  /** Adds operations that run if a condition does not hold. */
  else(...failure: Op[]): Txn;
}

function makeTxn(compare: readonly Compare[], success: readonly Op[], failure: readonly Op[]): Txn {
  return Object.freeze({
    compare: Object.freeze(compare),
    success: Object.freeze(success),
    failure: Object.freeze(failure),
    if: (...more: (Compare | readonly Compare[])[]) =>
      makeTxn([...compare, ...expanded(more, conditionsOf)], success, failure),
    do: (...more: Op[]) => makeTxn(compare, [...success, ...more], failure),
    else: (...more: Op[]) => makeTxn(compare, success, [...failure, ...more]),
  });
}

/** The empty transaction, from which `if`, `do` and `else` build others. */
export const Txn: Txn = makeTxn([], [], []);

export function putRequest(key: Bytes, value: Bytes, options: PutOptions): wire.PutRequest {
  const request = makePutRequest();
  request.key = toKey(key);
  request.value = toBuffer(value);
  request.lease = options.lease ?? 0n;
  request.prevKv = options.prevKv ?? false;
  request.ignoreValue = options.ignoreValue ?? false;
  request.ignoreLease = options.ignoreLease ?? false;
  return typeof request.lease === 'bigint' ? request : checked(wire.PutRequest, request);
}

export function rangeRequest(key: Bytes, options: GetOptions): wire.RangeRequest {
  const request = makeRangeRequest();
  const range = resolveRange(key, options);
  request.key = range.key;
  request.rangeEnd = range.rangeEnd;
  request.limit = options.limit ?? 0;
  request.revision = options.revision ?? 0;
  request.sortOrder = SORT_ORDER[options.sortOrder ?? 'none'];
  request.sortTarget = SORT_TARGET[options.sortTarget ?? 'key'];
  request.serializable = options.serializable ?? false;
  request.keysOnly = options.keysOnly ?? false;
  request.countOnly = options.countOnly ?? false;
  request.minModRevision = options.minModRevision ?? 0;
  request.maxModRevision = options.maxModRevision ?? 0;
  request.minCreateRevision = options.minCreateRevision ?? 0;
  request.maxCreateRevision = options.maxCreateRevision ?? 0;
  // Hot path: `checked` looks at every field, so it is called only to name the invalid one.
  const isValid =
    areWhole(request.limit, request.revision, request.sortOrder, request.sortTarget) &&
    areWhole(request.minModRevision, request.maxModRevision, request.minCreateRevision, request.maxCreateRevision);
  return isValid ? request : checked(wire.RangeRequest, request);
}

function areWhole(a: number, b: number, c: number, d: number): boolean {
  return Number.isSafeInteger(a) && Number.isSafeInteger(b) && Number.isSafeInteger(c) && Number.isSafeInteger(d);
}

const SORT_ORDER = { none: SortOrder.NONE, ascend: SortOrder.ASCEND, descend: SortOrder.DESCEND };
const SORT_TARGET = {
  key: SortTarget.KEY,
  version: SortTarget.VERSION,
  create: SortTarget.CREATE,
  mod: SortTarget.MOD,
  value: SortTarget.VALUE,
};

/** Options with which a read leaves keys out, or a command changes nothing. A delete that ignored one would delete too much. */
const NARROWING_NAMES = [
  ...['limit', 'revision', 'countOnly', 'dryRun', 'filter', 'lease'],
  ...['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision'],
];

/** @throws KeelError */
export function deleteRequest(key: Bytes, options: DeleteOptions): wire.DeleteRangeRequest {
  const narrowing = NARROWING_NAMES.find((name) => (options as Record<string, unknown>)[name]);
  if (narrowing !== undefined) {
    const message = `delete has no option "${narrowing}": read the keys first, and then delete those that you mean`;
    throw new KeelError('ERR_INVALID_ARGUMENT', message);
  }
  const request = makeDeleteRangeRequest();
  const range = resolveRange(key, options);
  request.key = range.key;
  request.rangeEnd = range.rangeEnd;
  request.prevKv = options.prevKv ?? false;
  return request;
}

/** @throws KeelError */
export function txnRequest(txn: TxnInput): TxnRequest {
  if (typeof txn !== 'object' || txn === null || Array.isArray(txn))
    throw wrongType('a transaction', '{ compare, success, failure }', txn);
  if (typeof (txn as Txn).if !== 'function') checkTxn(txn);
  const request = makeTxnRequest();
  const conditions = Array.isArray(txn.compare) ? expanded(txn.compare, conditionsOf) : txn.compare;
  request.compare = expanded(parts('compare', 'Compare', conditions as Compare[] | undefined), comparisonsOf);
  request.success = parts('success', 'Op', txn.success);
  request.failure = parts('failure', 'Op', txn.failure);
  return request;
}

function conditionsOf(guard: Compare | readonly Compare[]): readonly Compare[] {
  if (!Array.isArray(guard)) return [guard as Compare];
  checkGuard(guard);
  return guard;
}

/** Does what `flatMap` does, which is slow in V8. Every transaction comes through here. */
function expanded<T>(list: readonly T[], expand: (one: T) => readonly Compare[]): Compare[] {
  const all: Compare[] = [];
  for (const one of list) for (const compare of expand(one)) all.push(compare);
  return all;
}

function parts<T>(name: string, maker: 'Compare' | 'Op', given: readonly T[] = []): T[] {
  if (!Array.isArray(given)) throw wrongType(name, 'an array', given);
  for (const part of given) {
    const isOne = part instanceof Object && (maker === 'Op' ? 'request' : 'targetUnion') in part;
    if (!isOne) throw wrongType(`each part of ${name}`, `made by ${maker}`, part);
  }
  return [...given];
}

/** Whether neither branch can change anything. */
export function isReadOnly(txn: TxnRequest): boolean {
  return txn.success.every(isReadOp) && txn.failure.every(isReadOp);
}

function isReadOp(op: wire.RequestOp): boolean {
  return op.kind === OpKind.RANGE || (op.kind === OpKind.TXN && isReadOnly(op.request));
}

function freezeOp(kind: number, request: wire.RequestOp['request']): Op {
  return Object.freeze(makeRequestOp(kind, Object.freeze(request)));
}

function freezeCompare(key: Bytes, range: KeyRange, is: Comparison, fields: Partial<wire.Compare>): Compare {
  range = readRangeOptions(range);
  const compare = Object.assign(makeCompare(), resolveRange(key, range), fields);
  compare.result = RESULT[is];
  const isValid =
    typeof compare.lease === 'bigint' &&
    areWhole(compare.version, compare.createRevision, compare.modRevision, compare.result);
  return Object.freeze(isValid ? compare : checked(wire.Compare, compare));
}
