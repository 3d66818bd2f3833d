import type { RequestOp, TxnRequest } from '../../../base/wire/index.js';
import { OpKind } from '../../../base/wire/index.js';

/**
 * Returns the bytes of the stored values that a transaction writes again, in its more expensive branch. A put with ignore_value
 * is tiny in the log, but every member must hold all rows of the transaction in memory until it is applied.
 */
export function keptValueBytes({ success, failure }: TxnRequest, store: { rowBytes(key: string): number }): number {
  const bytesOf = (ops: readonly RequestOp[]): number => {
    let bytes = 0;
    for (const { kind, request } of ops) {
      if (kind === OpKind.TXN) bytes += keptValueBytes(request, store);
      else if (kind === OpKind.PUT && request.ignoreValue) bytes += store.rowBytes(request.key);
    }
    return bytes;
  };
  return Math.max(bytesOf(success), bytesOf(failure));
}
