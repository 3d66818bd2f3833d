import type { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from '../../base/wire/index.js';
import { OpKind } from '../../base/wire/index.js';
import { isTxnReadonly } from './check-txn.js';
import type { TxnResult } from './types.js';

/** Operations since the start, and the bytes of the keys and values that were put. */
export type StoreTraffic = Readonly<Pick<OpCounts, 'puts' | 'deletes' | 'putBytes' | 'ranges' | 'txns'>>;

/**
 * Counts operations for the metrics, as etcd does (storage/mvcc/metrics_txn.go). Comparisons and reads of previous values count
 * as ranges, the deletion of a range counts once, and any request with more than one operation counts as a transaction.
 */
export class OpCounts {
  puts = 0;
  deletes = 0;
  putBytes = 0;
  ranges = 0;
  txns = 0;
  /** Comparisons of the transaction that is being counted. */
  #compares = 0;

  put(request: PutRequest): void {
    this.#endGroup(this.#put(request));
  }

  deleteRange(request: DeleteRangeRequest): void {
    this.#endGroup(this.#deleteRange(request));
  }

  /** Counts the keys of a lease, which etcd deletes one by one. */
  deleteKeys(count: number): void {
    this.deletes += count;
    this.#endGroup(count);
  }

  txn(request: TxnRequest, result: Pick<TxnResult, 'succeeded' | 'parts'>): void {
    this.#compares = 0;
    const ops = this.#branch(request, result);
    const compares = this.#compares;
    this.ranges += compares;
    // If the request may write, etcd evaluates the comparisons in a separate transaction.
    if (isTxnReadonly(request)) return this.#endGroup(compares + ops);
    this.#endGroup(compares);
    this.#endGroup(ops);
  }

  /** @returns the number of operations */
  #branch(request: TxnRequest, { succeeded, parts }: Pick<TxnResult, 'succeeded' | 'parts'>): number {
    // etcd stops at the first comparison that fails. For a failed transaction, assume that its first comparison failed.
    this.#compares += succeeded ? request.compare.length : 1;
    const ops: readonly RequestOp[] = succeeded ? request.success : request.failure;
    let count = 0;
    for (let i = 0; i < ops.length; i++) {
      const op = ops[i] as RequestOp;
      const part = parts[i];
      if (op.kind === OpKind.PUT) count += this.#put(op.request);
      else if (op.kind === OpKind.DELETE_RANGE) count += this.#deleteRange(op.request);
      else if (op.kind === OpKind.RANGE) count += this.#rangeIf(true);
      else if (op.kind === OpKind.TXN && part?.kind === OpKind.TXN) count += this.#branch(op.request, part);
    }
    return count;
  }

  #put({ key, value, prevKv, ignoreValue, ignoreLease }: PutRequest): number {
    this.puts++;
    this.putBytes += key.length + value.length;
    return 1 + this.#rangeIf(prevKv || ignoreValue || ignoreLease);
  }

  #deleteRange({ prevKv }: DeleteRangeRequest): number {
    this.deletes++;
    return 1 + this.#rangeIf(prevKv);
  }

  #rangeIf(reads: boolean): number {
    if (reads) this.ranges++;
    return reads ? 1 : 0;
  }

  #endGroup(operations: number): void {
    if (operations > 1) this.txns++;
  }
}
