/**
 * Keeps clients' writes away from the keys below RESERVED_PREFIX. It does so before the proposal, because every member, also an etcd, must
 * apply an entry in the same way.
 */
import { RESERVED_END, RESERVED_PREFIX } from '../../../base/store/quota-rules.js';
import type { DeleteRangeRequest, RequestOp, ResponsePart, TxnRequest } from '../../../base/wire/index.js';
import { makeRequestOp, OpKind } from '../../../base/wire/index.js';
import type { DeleteRangeResult, LargeRows, RowHolder, TxnResult } from '../../mvcc/index.js';
import type { Completion } from '../api.js';

/** How a write meets the reserved keys, as a set of bits. */
export const Contact = {
  NONE: 0,
  /** It deletes a range that has reserved keys and others. */
  COVERS: 1,
  /** It puts a reserved key, or deletes only such keys. */
  WRITES: 2,
} as const;

export function contactOfKey(key: string): number {
  return key.startsWith(RESERVED_PREFIX) ? Contact.WRITES : Contact.NONE;
}

export function contactOfDelete({ key, rangeEnd }: DeleteRangeRequest): number {
  if (rangeEnd === '') return contactOfKey(key);
  if (key >= RESERVED_END || (rangeEnd !== '\0' && rangeEnd <= RESERVED_PREFIX)) return Contact.NONE;
  return key < RESERVED_PREFIX || endsAbove(rangeEnd) ? Contact.COVERS : Contact.WRITES;
}

/** Looks at both branches, at any depth. */
export function contactOfTxn({ success, failure }: TxnRequest): number {
  return contactOfOps(success) | contactOfOps(failure);
}

function contactOfOps(ops: readonly RequestOp[]): number {
  let contact: number = Contact.NONE;
  for (const { kind, request } of ops) {
    if (kind === OpKind.PUT) contact |= contactOfKey(request.key);
    else if (kind === OpKind.DELETE_RANGE) contact |= contactOfDelete(request);
    else if (kind === OpKind.TXN) contact |= contactOfTxn(request);
  }
  return contact;
}

function endsAbove(rangeEnd: string): boolean {
  return rangeEnd === '\0' || rangeEnd > RESERVED_END;
}

/** Returns the one or two deletes that leave the reserved keys out of a delete. */
function piecesOf(request: DeleteRangeRequest): DeleteRangeRequest[] {
  if (contactOfDelete(request) !== Contact.COVERS) return [request];
  return [
    ...(request.key < RESERVED_PREFIX ? [{ ...request, rangeEnd: RESERVED_PREFIX }] : []),
    ...(endsAbove(request.rangeEnd) ? [{ ...request, key: RESERVED_END }] : []),
  ];
}

/** Copies a transaction, with each delete that covers the reserved keys split around them. */
export function splitDeletes({ compare, success, failure }: TxnRequest): TxnRequest {
  const split = (op: RequestOp): RequestOp | RequestOp[] => {
    if (op.kind === OpKind.TXN) return makeRequestOp(op.kind, splitDeletes(op.request));
    return op.kind === OpKind.DELETE_RANGE ? piecesOf(op.request).map((piece) => makeRequestOp(op.kind, piece)) : op;
  };
  return { compare, success: success.flatMap(split), failure: failure.flatMap(split) };
}

/** Passes the result of `splitDeletes(txn)` on as the result of `txn`. */
export function joiningTxn(txn: TxnRequest, done: Completion<TxnResult>): Completion<TxnResult> {
  return mapped(done, (result) => join(txn, result));
}

/** The same for a transaction that stands for a single delete. */
export function joiningDelete(txn: TxnRequest, done: Completion<DeleteRangeResult>): Completion<TxnResult> {
  return mapped(done, (result) => {
    const { revision, parts, large } = join(txn, result);
    const { deleted, prevKvs } = parts[0] as DeletePart;
    return { revision, deleted, prevKvs, ...(large !== undefined && { large }) };
  });
}

function mapped<T>(done: Completion<T>, map: (result: TxnResult) => T): Completion<TxnResult> {
  return {
    ok: (result) => done.ok(map(result)),
    fail: (err) => done.fail(err),
    applied: (result) => done.applied?.(map(result)),
  };
}

type DeletePart = Extract<ResponsePart, { kind: typeof OpKind.DELETE_RANGE }>;

function join(txn: TxnRequest, { revision, succeeded, parts, large, streamed = [] }: TxnResult): TxnResult {
  /** The part that each piece has become. */
  const wholes = new Map<object, RowHolder>();
  const joinBranch = (ops: readonly RequestOp[], split: readonly ResponsePart[]): ResponsePart[] => {
    let next = 0;
    return ops.map((op) => {
      const part = split[next++] as ResponsePart;
      if (op.kind === OpKind.TXN && part.kind === OpKind.TXN)
        return { ...part, parts: joinBranch(part.succeeded ? op.request.success : op.request.failure, part.parts) };
      if (op.kind !== OpKind.DELETE_RANGE || piecesOf(op.request).length === 1) return part;
      const [low, high] = [part, split[next++]] as [DeletePart, DeletePart];
      const whole = { ...high, deleted: low.deleted + high.deleted, prevKvs: low.prevKvs.concat(high.prevKvs) };
      wholes.set(low, whole).set(high, whole);
      return whole;
    });
  };
  const result = { revision, succeeded, parts: joinBranch(succeeded ? txn.success : txn.failure, parts) };
  if (large === undefined) return result;
  // The rows of the two pieces follow each other, so they are sent as one range.
  const sizes = new Map<RowHolder, number>();
  for (const [i, piece] of streamed.entries()) {
    const holder = wholes.get(piece) ?? piece;
    sizes.set(holder, (sizes.get(holder) ?? 0) + (large.sizes[i] as number));
  }
  return { ...result, large: withSizes(large, [...sizes.values()]), streamed: [...sizes.keys()] };
}

function withSizes(rows: LargeRows, sizes: readonly number[]): LargeRows {
  return new Proxy(rows, {
    get(_, name: keyof LargeRows) {
      const value = name === 'sizes' ? sizes : rows[name];
      return typeof value === 'function' ? value.bind(rows) : value;
    },
    set: (_, name, value) => Reflect.set(rows, name, value),
  });
}
