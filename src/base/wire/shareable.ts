/** Which calls may share a request of Keel.Batch. The client and the member both ask here. */
import { BatchMethod } from './batch.js';
import type { Rpc } from './services.js';
import { KV } from './services.js';
import type { RequestOp, TxnRequest } from './txn.js';
import { makeRequestOp, OpKind } from './txn.js';

/** The rpc of each BatchMethod. The methods have the numbers of OpKind. */
export const BATCH_RPCS: ReadonlyMap<number, Rpc> = new Map([
  [BatchMethod.RANGE, KV.Range],
  [BatchMethod.PUT, KV.Put],
  [BatchMethod.DELETE_RANGE, KV.DeleteRange],
  [BatchMethod.TXN, KV.Txn],
] as [number, Rpc][]);

export type Shareable = 'read' | 'write';

/**
 * A call may be shared if it names single keys, and either writes nothing or returns no values. A large response is refused, so that
 * its call comes again singly, and only a read can be repeated.
 * @param request the decoded request of the method's rpc
 * @returns null if the call must go singly
 */
export function shareableAs(method: number, request: unknown): Shareable | null {
  if (method !== BatchMethod.TXN) return kindOf(makeRequestOp(method, request as RequestOp['request']));
  const { compare, success, failure } = request as TxnRequest;
  if (compare.some(({ rangeEnd }) => rangeEnd !== '')) return null;
  const first = success[0] ?? failure[0];
  const kind = first === undefined ? 'read' : kindOf(first);
  const isAlike = (op: RequestOp): boolean => kindOf(op) === kind;
  return success.every(isAlike) && failure.every(isAlike) ? kind : null;
}

function kindOf({ kind, request }: RequestOp): Shareable | null {
  switch (kind) {
    case OpKind.RANGE:
      return request.rangeEnd === '' ? 'read' : null;
    case OpKind.PUT:
      return request.prevKv ? null : 'write';
    case OpKind.DELETE_RANGE:
      return request.prevKv || request.rangeEnd !== '' ? null : 'write';
    default:
      return null;
  }
}
