import { TextSet } from '../../base/util/collections/text-map.js';
import type { DeleteRangeRequest } from '../../base/wire/index.js';
import type { RequestOp, TxnRequest } from '../../base/wire/txn.js';
import { OpKind } from '../../base/wire/txn.js';
import type { CheckRefusal } from './check-range.js';
import { checkDeleteRange, checkPut, checkRange } from './check-range.js';
import { IntervalTree } from './watch/interval-tree.js';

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

function hasDuplicates(ops: readonly RequestOp[]): boolean {
  // Most branches have one operation, which can conflict with itself only if it is a transaction.
  if (ops.length <= 1 && ops[0]?.kind !== OpKind.TXN) return false;
  return ops.some(({ kind }) => kind === OpKind.PUT || kind === OpKind.TXN) && !new WriteSet().tryAdd(ops);
}

/** The puts and deletes that can run together with the next operation. It finds a key that is put twice, or put and deleted. */
class WriteSet {
  readonly #puts = new TextSet();
  readonly #deletes = new IntervalTree<RequestOp>();
  /** The results of `#sizeOf`. Only nested transactions need them. */
  #sizes: Map<readonly RequestOp[], number> | undefined;

  /**
   * Adds a list of operations. As in etcd, the deletes of a nested transaction conflict with the puts of the list itself and of later
   * nested transactions, but not with the puts of earlier nested transactions.
   * @returns false if a key conflicts
   */
  tryAdd(ops: readonly RequestOp[]): boolean {
    for (const op of ops) if (op.kind === OpKind.DELETE_RANGE) this.#update('add', op);
    for (const { kind, request } of ops) {
      if (kind !== OpKind.TXN) continue;
      // The two branches exclude each other, so one is taken out while the other is checked. Taking out the smaller branch moves an
      // operation at most log2(n) times, however deep the nesting is.
      const { success, failure } = request;
      const smaller = this.#sizeOf(success) < this.#sizeOf(failure) ? success : failure;
      if (!this.tryAdd(smaller)) return false;
      for (const op of smaller) this.#update('delete', op);
      if (!this.tryAdd(smaller === success ? failure : success)) return false;
      for (const op of smaller) this.#update('add', op);
    }
    for (const { kind, request } of ops) {
      if (kind !== OpKind.PUT) continue;
      if (this.#puts.has(request.key) || this.#deletes.covers(request.key)) return false;
      this.#puts.add(request.key);
    }
    return true;
  }

  /** Adds or takes out all writes of an operation, without a check. */
  #update(action: 'add' | 'delete', op: RequestOp): void {
    if (op.kind === OpKind.PUT) this.#puts[action](op.request.key);
    else if (op.kind === OpKind.DELETE_RANGE) this.#deletes[action](op.request.key, endOf(op.request), op);
    else if (op.kind === OpKind.TXN) {
      for (const nested of op.request.success) this.#update(action, nested);
      for (const nested of op.request.failure) this.#update(action, nested);
    }
  }

  /** Counts the operations, including nested ones. */
  #sizeOf(ops: readonly RequestOp[]): number {
    this.#sizes ??= new Map();
    let size = this.#sizes.get(ops);
    if (size !== undefined) return size;
    size = ops.length;
    for (const { kind, request } of ops) {
      if (kind === OpKind.TXN) size += this.#sizeOf(request.success) + this.#sizeOf(request.failure);
    }
    this.#sizes.set(ops, size);
    return size;
  }
}

/**
 * The exclusive end of a DeleteRange. An open end (`\0`) sorts below the key, so that the interval holds nothing: a delete
 * from-key and a put of one of its keys are accepted together, as in etcd.
 */
function endOf({ key, rangeEnd }: DeleteRangeRequest): string {
  return rangeEnd === '' ? `${key}\0` : rangeEnd;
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
