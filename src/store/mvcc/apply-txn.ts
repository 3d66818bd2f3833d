import { decodeKeyValue } from '../../base/wire/key-value.js';
import type { PutRequest } from '../../base/wire/put.js';
import type { RequestOp, ResponsePart, TxnRequest } from '../../base/wire/txn.js';
import { OpKind, txnPart } from '../../base/wire/txn.js';
import { refuseRevision } from './check-range.js';
import { evaluate, evaluateSlices, isQuick } from './compare.js';
import { deleteRange } from './deletion.js';
import type { Keyspace } from './keyspace.js';
import type { PutResponseFields } from './response-rows.js';
import type { Slices, Turn } from './slices.js';
import type { LeaseAttachments, TxnResult, WriteRefusal } from './types.js';
import type { WriteTxn } from './write-txn.js';

/** The branches taken by a transaction and by the transactions nested in it. All comparisons see the state before the first change. */
export interface TxnPath {
  readonly succeeded: boolean;
  readonly ops: readonly RequestOp[];
  /** Paths of the nested transactions among `ops`, in the same order. */
  readonly nested: readonly TxnPath[];
}

/** Reading this many bytes of a stored row counts as one key in a turn's budget. */
const BYTES_PER_KEY = 1 << 10;
const NO_NESTED: readonly TxnPath[] = [];
const NO_ROWS: readonly Buffer[] = [];

export function* choosePath(space: Keyspace, req: TxnRequest, turn: Turn): Slices<TxnPath> {
  const succeeded = yield* evaluateSlices(space, req.compare, turn);
  const ops = succeeded ? req.success : req.failure;
  let nested: TxnPath[] | null = null;
  for (const op of ops) if (op.kind === OpKind.TXN) (nested ??= []).push(yield* choosePath(space, op.request, turn));
  return { succeeded, ops, nested: nested ?? NO_NESTED };
}

/**
 * Chooses the path at once, without a generator, for a transaction that only compares single keys, puts and reads. Most transactions are
 * of this kind, and a generator would make them 5% slower.
 * @returns null if the transaction does anything else
 */
export function chooseSimplePath(space: Keyspace, req: TxnRequest): TxnPath | null {
  if (!isQuick(req.compare)) return null;
  const succeeded = evaluate(space, req.compare);
  const ops = succeeded ? req.success : req.failure;
  return ops.every(isSimple) ? { succeeded, ops, nested: NO_NESTED } : null;
}

/** Checks all operations of a path, in their order, before the first one runs. */
export function refusePath(space: Keyspace, leases: LeaseAttachments | null, path: TxnPath): WriteRefusal | null {
  let next = 0;
  for (const op of path.ops) {
    let refusal: WriteRefusal | null = null;
    if (op.kind === OpKind.PUT) refusal = refusePut(space, leases, op.request);
    else if (op.kind === OpKind.RANGE)
      refusal = refuseRevision(op.request.revision, space.currentRev, space.compactRev);
    else if (op.kind === OpKind.TXN) refusal = refusePath(space, leases, path.nested[next++] as TxnPath);
    if (refusal !== null) return refusal;
  }
  return null;
}

/** Executes a checked path of `chooseSimplePath`. */
export function executeSimple(txn: WriteTxn, path: TxnPath): TxnResult {
  const parts = path.ops.map((op) => executeOne(txn, op as SimpleOp));
  return { revision: txn.revision, succeeded: path.succeeded, parts };
}

/** Executes any checked path. */
export function* execute(txn: WriteTxn, path: TxnPath, turn: Turn): Slices<TxnResult> {
  const parts: ResponsePart[] = [];
  let next = 0;
  for (const op of path.ops) {
    if (op.kind === OpKind.DELETE_RANGE) {
      parts.push(
        yield* deleteRange(txn, op.request, turn, { kind: op.kind, revision: 0, deleted: 0, prevKvs: NO_ROWS }),
      );
    } else if (op.kind === OpKind.TXN) {
      const inner = yield* execute(txn, path.nested[next++] as TxnPath, turn);
      parts.push(txnPart(inner.succeeded, inner.parts));
    } else if (op.kind !== OpKind.NONE) {
      if (op.kind === OpKind.PUT && readsRow(op.request)) {
        if (turn.keys <= 0) yield;
        turn.keys -= Math.floor(txn.space.index.rowBytes(op.request.key) / BYTES_PER_KEY);
      }
      parts.push(executeOne(txn, op));
    }
  }
  return { revision: txn.revision, succeeded: path.succeeded, parts };
}

type SimpleOp = Extract<RequestOp, { kind: typeof OpKind.PUT | typeof OpKind.RANGE }>;

function isSimple(op: RequestOp): boolean {
  return (op.kind === OpKind.PUT && !readsRow(op.request)) || op.kind === OpKind.RANGE;
}

/** Whether a put needs the stored row, which may be far larger than the request. */
function readsRow(req: PutRequest): boolean {
  return req.ignoreValue || req.ignoreLease;
}

function executeOne(txn: WriteTxn, op: SimpleOp): ResponsePart {
  if (op.kind === OpKind.PUT) return executePut(txn, op.request, { kind: op.kind, revision: 0, prevKv: null });
  const part = { kind: op.kind, revision: txn.revision, kvs: NO_ROWS, more: false, count: 0 };
  txn.responseRows?.add(txn, op.request, part);
  return part;
}

/** Checks a put: its lease first, then its key, as etcd does. */
export function refusePut(space: Keyspace, leases: LeaseAttachments | null, req: PutRequest): WriteRefusal | null {
  if (req.lease !== 0n && !leaseExists(leases, req.lease)) return 'lease-not-found';
  if ((req.ignoreValue || req.ignoreLease) && !exists(space, req.key)) return 'key-not-found';
  return null;
}

const EMPTY = Buffer.alloc(0);

/** Puts a key, and fills in the response. */
export function executePut<T extends PutResponseFields>(txn: WriteTxn, req: PutRequest, response: T): T {
  if (req.prevKv) txn.responseRows?.addPrevious(txn, req.key, '', response);
  let { value, lease } = req;
  if (readsRow(req)) {
    const entry = txn.space.index.get(req.key);
    // The key existed at the check, but a delete from-key earlier in the same transaction may have removed it: the
    // check for duplicates misses that case (check-txn.ts). etcd panics here. Keel stores an empty value without a lease.
    const kv = entry?.isLive ? decodeKeyValue(txn.space.row(entry.main, entry.sub)) : null;
    if (req.ignoreValue) value = kv?.value ?? EMPTY;
    if (req.ignoreLease) lease = kv?.lease ?? 0n;
  }
  txn.put(req.key, value, lease);
  response.revision = txn.revision;
  return response;
}

function exists(space: Keyspace, key: string): boolean {
  return space.index.has(key);
}

function leaseExists(leases: LeaseAttachments | null, id: bigint): boolean {
  return leases?.exists(id) ?? false;
}
