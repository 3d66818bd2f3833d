/**
 * Bytes of the rows that a request writes without having them in it. Such a request is tiny in the log, but nothing of an entry
 * can be flushed before all of it is applied, so every member must hold its rows in memory.
 */
import type { DeleteRangeRequest, RequestOp, TxnRequest } from '../../../base/wire/index.js';
import { OpKind } from '../../../base/wire/index.js';

export interface StoredSizes {
  rowBytes(key: string): number;
  measureKeys(key: string, rangeEnd: string): { readonly count: number; readonly bytes: number };
}

/** Memory of a tombstone beside its key. */
const TOMBSTONE_BYTES = 60;

export function deleteBytes({ key, rangeEnd }: DeleteRangeRequest, store: StoredSizes): number {
  if (rangeEnd === '') return 0;
  const { count, bytes } = store.measureKeys(key, rangeEnd);
  return bytes + count * TOMBSTONE_BYTES;
}

/** Counts the deletes, and the values that puts with ignore_value write again, in the more expensive branch. */
export function txnBytes({ success, failure }: TxnRequest, store: StoredSizes): number {
  return Math.max(branchBytes(success, store), branchBytes(failure, store));
}

function branchBytes(ops: readonly RequestOp[], store: StoredSizes): number {
  let bytes = 0;
  for (const { kind, request } of ops) {
    if (kind === OpKind.TXN) bytes += txnBytes(request, store);
    else if (kind === OpKind.DELETE_RANGE) bytes += deleteBytes(request, store);
    else if (kind === OpKind.PUT && request.ignoreValue) bytes += store.rowBytes(request.key);
  }
  return bytes;
}
