import type { RangeRequest, Rpc, TxnRequest } from '../../../base/wire/index.js';
import { KV, OpKind } from '../../../base/wire/index.js';
import type { RangeResult, TxnResult } from '../../mvcc/index.js';
import { fetchLimit } from '../../mvcc/index.js';

/** Keys that the store has read for a call. A sorted, filtered or counted range reads all of its keys, whatever its limit. */
export function keysReadBy(rpc: Rpc, request: unknown, result: unknown): number {
  if (result === null) return 0;
  if (rpc === KV.Range) return ofRange(request as RangeRequest, (result as RangeResult).count);
  return rpc === KV.Txn ? ofTxn(request as TxnRequest, result as TxnResult) : 0;
}

function ofRange(request: RangeRequest, count: number): number {
  const readsAll = request.countOnly || fetchLimit(request) === Number.POSITIVE_INFINITY;
  return readsAll ? count : Math.min(count, request.limit);
}

function ofTxn(txn: TxnRequest, { succeeded, parts }: Pick<TxnResult, 'succeeded' | 'parts'>): number {
  const ops = succeeded ? txn.success : txn.failure;
  let keys = 0;
  for (let i = 0; i < parts.length; i++) {
    const [op, part] = [ops[i], parts[i]];
    if (op?.kind === OpKind.RANGE && part?.kind === OpKind.RANGE) keys += ofRange(op.request, part.count);
    else if (op?.kind === OpKind.TXN && part?.kind === OpKind.TXN) keys += ofTxn(op.request, part);
  }
  return keys;
}
