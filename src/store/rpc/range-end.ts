import type { RequestOp, TxnRequest } from '../../base/wire/index.js';
import { EMPTY_END, OpKind } from '../../base/wire/index.js';
import { isTxnReadonly } from '../mvcc/index.js';

/*
 * A range_end that is present but empty means an open end in etcd's reads. In its writes it means a single key, since they go
 * through the log, which omits empty fields. Keel does the same, and removes the field before a write is proposed.
 */

/** Replaces empty range_ends by their meaning. @returns whether the request must be encoded again */
export function settleTxnEnds(req: TxnRequest): boolean {
  if (!hasEmptyEnd(req)) return false;
  const readonly = isTxnReadonly(req);
  settle(req, readonly ? OPEN_END : '');
  return !readonly;
}

export const OPEN_END = '\0';

function hasEmptyEnd(req: TxnRequest): boolean {
  for (const compare of req.compare) if (compare.rangeEnd === EMPTY_END) return true;
  return req.success.some(opHasEmptyEnd) || req.failure.some(opHasEmptyEnd);
}

function opHasEmptyEnd(op: RequestOp): boolean {
  switch (op.kind) {
    case OpKind.RANGE:
    case OpKind.DELETE_RANGE:
      return op.request.rangeEnd === EMPTY_END;
    case OpKind.TXN:
      return hasEmptyEnd(op.request);
    default:
      return false;
  }
}

function settle(req: TxnRequest, end: string): void {
  for (const compare of req.compare) if (compare.rangeEnd === EMPTY_END) compare.rangeEnd = end;
  for (const ops of [req.success, req.failure]) {
    for (const op of ops) {
      if (op.kind === OpKind.TXN) settle(op.request, end);
      else if (op.kind === OpKind.RANGE || op.kind === OpKind.DELETE_RANGE) {
        if (op.request.rangeEnd === EMPTY_END) op.request.rangeEnd = end;
      }
    }
  }
}
