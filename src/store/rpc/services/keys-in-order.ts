import type { Compare, KeyValue, RequestOp } from '../../../base/wire/index.js';
import {
  CompareResult,
  CompareTarget,
  decodeKeyValue,
  encodeDeleteRangeRequest,
  encodeTxnRequest,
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
} from '../../../base/wire/index.js';
import type { DeleteRangeResult, TxnResult } from '../../mvcc/index.js';
import { checkDeleteRange, checkTxn } from '../../mvcc/index.js';
import type { CallContext, MemberApi, ServerError } from '../../server/index.js';
import { GRANT_COST, INTERNAL_CALL, txnCost } from '../../server/index.js';
import type { Status } from '../errors.js';
import { CHECK_STATUS, Code, statusOf } from '../errors.js';

/*
 * The requests behind Lock and Election. They are the same that etcd's client library sends, but are made on the member itself. Each
 * session puts a key below `<name>/`. The session with the oldest key holds the lock, or is the leader.
 */

/** The TTL in seconds of the lease that is granted to a session without a lease. */
const SESSION_TTL = 60;

/** @param name latin1 */
export function prefixOf(name: string): { key: string; rangeEnd: string } {
  // '0' follows '/'.
  return { key: `${name}/`, rangeEnd: `${name}0` };
}

/** Key of a session: `<name>/<lease in hexadecimal>`. */
export function sessionKey(name: string, lease: bigint): string {
  return `${name}/${lease.toString(16)}`;
}

/** Returns the status of a failed request. As in etcd, every code of etcd's except DeadlineExceeded and Canceled becomes Unknown. */
export function unknownOf(err: ServerError): Status {
  const { code, message } = statusOf(err);
  if (code === Code.DEADLINE_EXCEEDED || code === Code.CANCELLED || err.code === 'ERR_QUOTA_EXCEEDED')
    return { code, message };
  return { code: Code.UNKNOWN, message };
}

export function unknown(message: string): Status {
  return { code: Code.UNKNOWN, message };
}

/** Requests to the member for one caller. Errors go to `refuse`, never to `next`. */
export class KeyRequests {
  readonly #member: MemberApi;
  readonly #context: CallContext;
  readonly #refuse: (status: Status) => void;

  constructor(member: MemberApi, context: CallContext, refuse: (status: Status) => void) {
    this.#member = member;
    // Leave out the call's `delivery`, since these requests need whole responses instead of chunks.
    const { deadline, token, certificateName, remote, identity, meter } = context;
    this.#context =
      context === INTERNAL_CALL
        ? context
        : {
            deadline,
            token,
            certificateName,
            remote,
            identity,
            meter,
            get isOver() {
              return context.isOver;
            },
          };
    this.#refuse = refuse;
  }

  /** Passes the session's lease to `next`. If the lease is 0, grants a new lease, which is not renewed. */
  session(lease: bigint, next: (lease: bigint) => void): void {
    if (lease !== 0n) return next(lease);
    const done = this.#then<{ id: bigint }>((granted) => next(granted.id));
    if (!this.#member.admits(GRANT_COST, done)) return;
    this.#member.leaseGrant({ id: 0n, ttl: SESSION_TTL }, this.#context, done);
  }

  /** Runs a transaction, validated like a client's. */
  txn(compare: Compare, success: RequestOp[], failure: RequestOp[], next: (result: TxnResult) => void): void {
    const request = { ...makeTxnRequest(), compare: [compare], success, failure };
    const done = this.#then(next);
    if (!this.#member.admits(txnCost(request), done)) return;
    const refused = checkTxn(request, this.#member.limits.maxTxnOps);
    if (refused !== null) return this.#refuse(unknown(CHECK_STATUS[refused].message));
    this.#member.txn(request, encodeTxnRequest(request), this.#context, done);
  }

  /** @param next receives the store's revision, and the key or null */
  get(key: string, next: (revision: number, kv: KeyValue | null) => void): void {
    this.#range({ ...makeRangeRequest(), key }, next);
  }

  /** Finds the oldest key below `name`. */
  first(name: string, next: (revision: number, kv: KeyValue | null) => void): void {
    this.#range({ ...firstOf(name), ...prefixOf(name) }, next);
  }

  /** Finds the newest key below `name` that was created up to `createRevisionMax`. */
  lastBefore(name: string, createRevisionMax: number, next: (revision: number, kv: KeyValue | null) => void): void {
    const request = { ...makeRangeRequest(), ...prefixOf(name), limit: 1, maxCreateRevision: createRevisionMax };
    this.#range({ ...request, sortOrder: SortOrder.DESCEND, sortTarget: SortTarget.CREATE }, next);
  }

  delete(key: string, next: (result: DeleteRangeResult) => void): void {
    const request = { ...makeDeleteRangeRequest(), key };
    const refused = checkDeleteRange(request);
    if (refused !== null) return this.#refuse(unknown(CHECK_STATUS[refused].message));
    const raw = encodeDeleteRangeRequest(request);
    this.#member.deleteRange(request, raw, this.#context, this.#then(next));
  }

  #range(request: ReturnType<typeof makeRangeRequest>, next: (revision: number, kv: KeyValue | null) => void): void {
    const done = this.#then<{ revision: number; kvs: readonly Buffer[] }>(({ revision, kvs }) =>
      next(revision, kvs[0] === undefined ? null : decodeKeyValue(kvs[0])),
    );
    this.#member.range(request, this.#context, done);
  }

  #then<T>(ok: (value: T) => void): { ok(value: T): void; fail(err: ServerError): void } {
    return { ok, fail: (err) => this.#refuse(unknownOf(err)) };
  }
}

function firstOf(name: string): ReturnType<typeof makeRangeRequest> {
  return {
    ...makeRangeRequest(),
    ...prefixOf(name),
    limit: 1,
    sortOrder: SortOrder.ASCEND,
    sortTarget: SortTarget.CREATE,
  };
}

export function createdAt(key: string, createRevision: number): Compare {
  return {
    ...makeCompare(),
    key,
    createRevision,
    result: CompareResult.EQUAL,
    target: CompareTarget.CREATE,
    targetUnion: TargetUnion.CREATE_REVISION,
  };
}

export function putOp(key: string, value: Buffer, lease: bigint): RequestOp {
  return makeRequestOp(OpKind.PUT, { ...makePutRequest(), key, value, lease });
}

export function getOp(key: string): RequestOp {
  return makeRequestOp(OpKind.RANGE, { ...makeRangeRequest(), key });
}

export function firstOp(name: string): RequestOp {
  return makeRequestOp(OpKind.RANGE, firstOf(name));
}

export function deleteOp(key: string): RequestOp {
  return makeRequestOp(OpKind.DELETE_RANGE, { ...makeDeleteRangeRequest(), key });
}

/** Returns the first row of a range within a transaction, or null. */
export function rowOf(result: TxnResult, part: number): KeyValue | null {
  const found = result.parts[part];
  if (found?.kind !== OpKind.RANGE || found.kvs[0] === undefined) return null;
  return decodeKeyValue(found.kvs[0]);
}
