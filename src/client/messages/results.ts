import { isUtf8 } from 'node:buffer';
import type * as wire from '../../base/wire/index.js';
import { OpKind } from '../../base/wire/index.js';
import { fromKey } from './bytes.js';

/** State of the store, part of every response. */
export interface Header {
  readonly clusterId: bigint;
  /** The member that responded. */
  readonly memberId: bigint;
  /** Store revision when the request was handled; 0 in responses about the cluster. */
  readonly revision: number;
  readonly raftTerm: number;
}

/** A key with its value and history. */
export interface KeyValue {
  readonly key: Buffer;
  /** View into the received message: a small value kept for long keeps the whole message in memory, unless copied. */
  readonly value: Buffer;
  /** Revision of the last creation. */
  readonly createRevision: number;
  /** Revision of the last change. */
  readonly modRevision: number;
  /** Number of puts since creation, from 1. */
  readonly version: number;
  /** 0n for none. */
  readonly lease: bigint;
}

/** Result of a put. */
export interface PutResult {
  readonly header: Header;
  /** Previous value, if requested and present; else null. */
  readonly prevKv: KeyValue | null;
}

/** Result of a get. */
export interface RangeResult {
  readonly header: Header;
  readonly kvs: KeyValue[];
  /** Whether `limit` left out keys. */
  readonly more: boolean;
  /** Number of keys in the range, regardless of the limit. */
  readonly count: number;
}

/** Result of a delete. */
export interface DeleteResult {
  readonly header: Header;
  readonly deleted: number;
  /** Deleted keys, if requested. */
  readonly prevKvs: KeyValue[];
}

/** Result of a transaction. */
export interface TxnResult {
  readonly header: Header;
  /** Whether all comparisons held and the success operations ran. */
  readonly succeeded: boolean;
  /** Results of the operations that ran, in order. */
  readonly responses: OpResult[];
}

/** Result of an operation in a transaction. */
export type OpResult =
  | ({ readonly type: 'range' } & RangeResult)
  | ({ readonly type: 'put' } & PutResult)
  | ({ readonly type: 'delete' } & DeleteResult)
  | ({ readonly type: 'txn' } & TxnResult);

/** A change of one key. */
export interface WatchEvent {
  readonly type: 'put' | 'delete';
  /** For a deletion, only key and modRevision are set. */
  readonly kv: KeyValue;
  readonly prevKv: KeyValue | null;
}

/**
 * Lets JSON.stringify take a result: ids become decimal strings, and bytes that are UTF-8 become text. The method is
 * hidden, so that results still compare equal to plain objects.
 */
export function withJson<T extends object>(result: T): T {
  return Object.defineProperty(result, 'toJSON', TO_JSON);
}

const TO_JSON = {
  configurable: true,
  value(this: object) {
    return Object.fromEntries(Object.entries(this).map(([name, value]) => [name, forJson(value)]));
  },
};

function forJson(value: unknown): unknown {
  if (typeof value === 'bigint' || (Buffer.isBuffer(value) && isUtf8(value))) return value.toString();
  return Array.isArray(value) ? value.map(forJson) : value;
}

const NO_HEADER: Header = Object.freeze(withJson({ clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 }));

export function toHeader(header: wire.ResponseHeader | null): Header {
  return header === null ? NO_HEADER : withJson(header);
}

/** @param cut length of the namespace's prefix, here and below */
export function toKeyValue(kv: wire.KeyValue, cut: number): KeyValue {
  return withJson({
    key: fromKey(kv.key.slice(cut)),
    value: kv.value,
    createRevision: kv.createRevision,
    modRevision: kv.modRevision,
    version: kv.version,
    lease: kv.lease,
  });
}

export function toPutResult(r: wire.PutResponse, cut: number): PutResult {
  return { header: toHeader(r.header), prevKv: r.prevKv === null ? null : toKeyValue(r.prevKv, cut) };
}

export function toRangeResult(r: wire.RangeResponse, cut: number): RangeResult {
  return { header: toHeader(r.header), kvs: r.kvs.map((kv) => toKeyValue(kv, cut)), more: r.more, count: r.count };
}

export function toDeleteResult(r: wire.DeleteRangeResponse, cut: number): DeleteResult {
  return { header: toHeader(r.header), deleted: r.deleted, prevKvs: r.prevKvs.map((kv) => toKeyValue(kv, cut)) };
}

export function toTxnResult(r: wire.TxnResponse, cut: number): TxnResult {
  const responses = r.responses.map((response) => toOpResult(response, cut));
  return { header: toHeader(r.header), succeeded: r.succeeded, responses };
}

function toOpResult(r: wire.ResponseOp, cut: number): OpResult {
  switch (r.kind) {
    case OpKind.RANGE:
      return { type: 'range', ...toRangeResult(r.response, cut) };
    case OpKind.PUT:
      return { type: 'put', ...toPutResult(r.response, cut) };
    case OpKind.DELETE_RANGE:
      return { type: 'delete', ...toDeleteResult(r.response, cut) };
    case OpKind.TXN:
      return { type: 'txn', ...toTxnResult(r.response, cut) };
    case OpKind.NONE:
      throw new TypeError('an operation without a response');
  }
}

export function toEvent(e: wire.Event, cut: number): WatchEvent {
  const kv = e.kv === null ? NO_KV : toKeyValue(e.kv, cut);
  return { type: e.type === 1 ? 'delete' : 'put', kv, prevKv: e.prevKv === null ? null : toKeyValue(e.prevKv, cut) };
}

const NO_KV: KeyValue = Object.freeze(
  withJson({
    key: Buffer.alloc(0),
    value: Buffer.alloc(0),
    createRevision: 0,
    modRevision: 0,
    version: 0,
    lease: 0n,
  }),
);
