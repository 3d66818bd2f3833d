import type { RequestOp, TxnRequest } from '../../base/wire/txn.js';
import { OpKind } from '../../base/wire/txn.js';
import type { CheckRefusal } from './check-range.js';
import { checkDeleteRange, checkPut, checkRange } from './check-range.js';

/**
 * Runs the checks of a transaction that need no store, in etcd's order (server/etcdserver/api/v3rpc/key.go).
 * @param maxTxnOps --max-txn-ops
 */
export function checkTxn(req: TxnRequest, maxTxnOps: number): CheckRefusal | null {
  const refusal = checkOps(req, maxTxnOps);
  if (refusal !== null) return refusal;
  if (hasDuplicates(req.success) || hasDuplicates(req.failure)) return 'duplicate-key';
  return null;
}

/** Checks the number of operations, and each operation. A nested transaction's limit is its parent's limit minus its parent's count. */
function checkOps(req: TxnRequest, maxOps: number): CheckRefusal | null {
  const ops = Math.max(req.compare.length, req.success.length, req.failure.length);
  if (ops > maxOps) return 'too-many-ops';
  for (const compare of req.compare) if (compare.key === '') return 'empty-key';
  for (const op of req.success) {
    const refusal = checkOp(op, maxOps - ops);
    if (refusal !== null) return refusal;
  }
  for (const op of req.failure) {
    const refusal = checkOp(op, maxOps - ops);
    if (refusal !== null) return refusal;
  }
  return null;
}

function checkOp(op: RequestOp, maxOps: number): CheckRefusal | null {
  switch (op.kind) {
    case OpKind.RANGE:
      return checkRange(op.request);
    case OpKind.PUT:
      return checkPut(op.request);
    case OpKind.DELETE_RANGE:
      return checkDeleteRange(op.request);
    case OpKind.TXN:
      return checkOps(op.request, maxOps);
    default:
      return 'key-not-found';
  }
}

/** Keys that a list of operations may put, and intervals that it may delete. */
interface Touched {
  readonly puts: Set<string>;
  readonly dels: Interval[];
}

/** key <= x < end. */
interface Interval {
  readonly key: string;
  readonly end: string;
}

function hasDuplicates(ops: readonly RequestOp[]): boolean {
  // Most branches have one operation, which can conflict with itself only if it is a transaction.
  return (ops.length > 1 || ops[0]?.kind === OpKind.TXN) && touchedBy(ops) === null;
}

/**
 * Collects what a list of operations puts and deletes, to find a key that is put twice, or put and deleted. The two branches of a nested
 * transaction exclude each other. As in etcd, the deletes of a nested transaction conflict with the puts of the list itself and of later
 * nested transactions, but not with the puts of earlier nested transactions.
 * @returns null if a key conflicts
 */
function touchedBy(ops: readonly RequestOp[]): Touched | null {
  const puts = new Set<string>();
  const dels: Interval[] = [];
  for (const op of ops) if (op.kind === OpKind.DELETE_RANGE) dels.push(interval(op.request.key, op.request.rangeEnd));
  for (const op of ops) {
    if (op.kind !== OpKind.TXN) continue;
    const then = touchedBy(op.request.success);
    const otherwise = touchedBy(op.request.failure);
    if (then === null || otherwise === null) return null;
    for (const key of then.puts) {
      if (puts.has(key) || covers(dels, key)) return null;
      puts.add(key);
    }
    for (const key of otherwise.puts) {
      if ((puts.has(key) && !then.puts.has(key)) || covers(dels, key)) return null;
      puts.add(key);
    }
    dels.push(...then.dels, ...otherwise.dels);
  }
  for (const op of ops) {
    if (op.kind !== OpKind.PUT) continue;
    const key = op.request.key;
    if (puts.has(key) || covers(dels, key)) return null;
    puts.add(key);
  }
  return { puts, dels };
}

/**
 * Interval of a DeleteRange. An open end (`\0`) sorts below the key, so that the interval holds nothing: a delete
 * from-key and a put of one of its keys are accepted together, as in etcd.
 */
function interval(key: string, rangeEnd: string): Interval {
  return { key, end: rangeEnd === '' ? `${key}\0` : rangeEnd };
}

function covers(dels: readonly Interval[], key: string): boolean {
  for (const del of dels) if (del.key <= key && key < del.end) return true;
  return false;
}

/** Whether a transaction only reads, and so skips the log. A nested transaction never qualifies. */
export function isTxnReadonly(req: TxnRequest): boolean {
  return onlyRanges(req.success, false) && onlyRanges(req.failure, false);
}

/** Whether every operation is a serializable range, which needs no confirmation from the leader. */
export function isTxnSerializable(req: TxnRequest): boolean {
  return onlyRanges(req.success, true) && onlyRanges(req.failure, true);
}

function onlyRanges(ops: readonly RequestOp[], serializable: boolean): boolean {
  for (const op of ops) {
    if (op.kind !== OpKind.RANGE) return false;
    if (serializable && !op.request.serializable) return false;
  }
  return true;
}
