/**
 * Records of what clients did and saw, the input of all checkers.
 *
 * Times are from any strictly increasing clock, virtual or real. Only their order matters, except for TTLs, which use
 * the same unit.
 */
import type { Rule } from './rules.js';

/** A key with its value as the store returns it; `lease` is '0' for none. */
export interface Kv {
  key: string;
  value: string;
  create: number;
  mod: number;
  version: number;
  lease: string;
}

/** A change of one key. A delete carries the key, and the tombstone's revision in `mod`; its other fields are zero. */
export interface KvEvent {
  type: 'put' | 'delete';
  kv: Kv;
}

/** All changes of one revision, in sub-revision order. */
export interface LogRevision {
  revision: number;
  events: KvEvent[];
}

export interface PutOp {
  kind: 'put';
  key: string;
  value: string;
  /** '0' for none. */
  lease: string;
  /** Whether the previous key-value is requested. */
  prev: boolean;
}

export interface RangeOp {
  kind: 'range';
  key: string;
  /** '' for a single key; otherwise as in etcd, where '\0' means no upper bound. */
  rangeEnd: string;
  /** 0 for the current revision. */
  revision: number;
  serializable: boolean;
}

export interface DeleteOp {
  kind: 'delete';
  key: string;
  rangeEnd: string;
  prev: boolean;
}

export interface CompareOp {
  key: string;
  target: 'version' | 'create' | 'mod' | 'value';
  result: '=' | '!=' | '<' | '>';
  /** A number for the first three targets, a string for `value`. */
  operand: number | string;
}

export interface TxnOp {
  kind: 'txn';
  compare: CompareOp[];
  success: InnerOp[];
  failure: InnerOp[];
}

export interface GrantOp {
  kind: 'grant';
  lease: string;
  /** TTL in the unit of the history's times. */
  ttl: number;
}

export interface KeepAliveOp {
  kind: 'keepalive';
  lease: string;
}

export interface RevokeOp {
  kind: 'revoke';
  lease: string;
}

/** A read of the whole log after the run. Only the search uses it, to fix its order to that of the sweep. */
export interface LogOp {
  kind: 'log';
}

export type SimpleOp = PutOp | RangeOp | DeleteOp;
/**
 * Operations within a transaction. All comparisons, nested ones included, use the state before the outermost
 * transaction.
 */
export type InnerOp = SimpleOp | TxnOp;
export type Op = SimpleOp | TxnOp | GrantOp | KeepAliveOp | RevokeOp | LogOp;

/**
 * `revision` is the revision in the response's header. Responses within a transaction have that of their own header;
 * nested transactions have none: 0.
 */
export interface PutResponse {
  kind: 'put';
  revision: number;
  prev: Kv | null;
}

export interface RangeResponse {
  kind: 'range';
  revision: number;
  kvs: Kv[];
}

export interface DeleteResponse {
  kind: 'delete';
  revision: number;
  deleted: number;
  prevs: Kv[];
}

export interface TxnResponse {
  kind: 'txn';
  revision: number;
  succeeded: boolean;
  responses: InnerResponse[];
}

/** Response of a grant, a keepalive (ttl 0: the lease is gone) or a revoke. */
export interface LeaseResponse {
  kind: 'lease';
  revision: number;
  ttl: number;
}

export interface LogResponse {
  kind: 'log';
  revision: number;
  log: LogRevision[];
}

export type SimpleResponse = PutResponse | RangeResponse | DeleteResponse;
export type InnerResponse = SimpleResponse | TxnResponse;
export type Response = SimpleResponse | TxnResponse | LeaseResponse | LogResponse;

/**
 * - `ok`: acknowledged; `response` is set.
 * - `fail`: an error that proves the operation did not happen and never will.
 * - `unknown`: anything else (connection lost, deadline, no leader ...): it may have happened at any time after
 *   `invoke`, once, or not at all.
 */
export type Outcome = 'ok' | 'fail' | 'unknown';

/** An operation of a client. A client has one operation at a time: its next `invoke` is not before this `return`. */
export interface OpRecord {
  id: number;
  client: number;
  /** Member that got the request. */
  member: string;
  op: Op;
  invoke: number;
  /** Infinity for outcome `unknown`: the operation may still take effect later. */
  return: number;
  outcome: Outcome;
  response: Response | null;
  /** Text of the error, for reports. */
  error?: string;
  /** When the client stopped waiting for an unknown outcome, for reports. */
  gaveUp?: number;
}

/** A key, a range of keys or a lease that a call or a failure concerns. */
export interface Subject {
  readonly key?: string;
  readonly rangeEnd?: string;
  readonly lease?: string;
  /** Whether the call may change it. */
  readonly isChanged?: boolean;
}

/** A violation found by a checker. `ops` are record ids, `revisions` those of the log. */
export interface Violation {
  rule: Rule;
  message: string;
  ops: number[];
  revisions: number[];
  /** The watch at fault, and the position of the response among its batches. */
  watch?: { name: string; batch: number };
  /** The requests of the log entries at fault, in words. */
  requests?: string[];
  /** The keys and leases at fault. By default they are those of the calls at fault. */
  subjects?: Subject[];
}

/** @returns whether `key` is in etcd's range (key, rangeEnd) */
export function inRange(key: string, from: string, rangeEnd: string): boolean {
  if (rangeEnd === '') return key === from;
  return key >= from && (rangeEnd === '\0' || key < rangeEnd);
}

/**
 * @returns whether the operation must fit real time. Serializable reads need not, nor keepalives, whose header shows
 *   the applied revision of the member that forwarded them
 */
export function isLinearizable(op: Op): boolean {
  switch (op.kind) {
    case 'range':
      return !op.serializable;
    case 'txn':
      return !isSerializableTxn(op);
    case 'keepalive':
      return false;
    default:
      return true;
  }
}

/**
 * Whether a transaction has only serializable ranges and no nested transaction. The contacted member answers it alone.
 */
function isSerializableTxn(op: TxnOp): boolean {
  const ops = [...op.success, ...op.failure];
  return ops.every((inner) => inner.kind === 'range' && inner.serializable);
}
