/**
 * Estimates the memory of rows that a request writes but does not contain, such as the tombstones of a range deletion. Such a request is
 * tiny in the log. But an entry is flushed only once it is fully applied, so every member must hold all its rows in memory.
 */
import type { Pools } from '../../../base/memory/index.js';
import type { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from '../../../base/wire/index.js';
import { OpKind } from '../../../base/wire/index.js';

interface KeysSize {
  readonly count: number;
  readonly bytes: number;
}

export interface StoredSizes {
  rowBytes(key: string): number;
  measureKeys(key: string, rangeEnd: string): KeysSize;
}

export interface LeaseSizes {
  leaseOf(key: string): bigint;
  measureKeys(id: bigint): KeysSize;
}

/**
 * A row is in the overlay, a growing batch and LevelDB's write buffer at once. Deletes of keys of 12, 77 and 1,000 bytes were
 * measured to raise a member's peak by 203, 393 and 3,618 bytes for each key. These numbers give 208, 468 and 4,160.
 */
const TOMBSTONE_BYTES = 160;
const KEY_COPIES = 4;
/** A value that a put with ignore_value keeps has one more copy, since it is read first. */
const VALUE_COPIES = 5;

/**
 * Every member accepts a write that needs at most this much memory, however small its budget is. It is twice the memory of the
 * largest request.
 */
export function alwaysFittingBytes(maxRequestBytes: number): number {
  return 2 * VALUE_COPIES * maxRequestBytes;
}

/** Memory of a compare or an operation on its way through a member: as a request, in the apply, and in the response. */
const TXN_ITEM_BYTES = 1024;

/** Compares and operations that fit into one transaction. Without nesting, only --max-txn-ops ever rejects a transaction. */
export function txnItemsMax(maxTxnOps: number, { burst }: Pools): number {
  return Math.max(3 * (maxTxnOps + 1), burst / TXN_ITEM_BYTES);
}

function tombstoneBytes({ count, bytes }: KeysSize): number {
  return KEY_COPIES * bytes + TOMBSTONE_BYTES * count;
}

export function deleteBytes({ key, rangeEnd }: DeleteRangeRequest, store: StoredSizes): number {
  return rangeEnd === '' ? 0 : tombstoneBytes(store.measureKeys(key, rangeEnd));
}

/**
 * The end of a lease deletes all its keys in one entry, and cannot be refused. So the size of that entry is checked when a put adds a key
 * to the lease.
 * @returns the memory that the end of that lease would need before this put; 0 if the put adds no key to a lease
 */
export function leaseEndBytes({ key, lease }: PutRequest, leases: LeaseSizes): number {
  return lease === 0n || leases.leaseOf(key) === lease ? 0 : tombstoneBytes(leases.measureKeys(lease));
}

/**
 * Returns the bytes of the more expensive branch that can run. A condition may change before the entry is applied, so it decides nothing
 * here. A transaction without conditions always succeeds.
 */
function worstBranchBytes(txn: TxnRequest, bytesOf: (ops: readonly RequestOp[]) => number): number {
  const successBytes = bytesOf(txn.success);
  return txn.compare.length === 0 ? successBytes : Math.max(successBytes, bytesOf(txn.failure));
}

/** Returns the largest `leaseEndBytes` of the puts that can run. */
export function txnLeaseEndBytes(txn: TxnRequest, leases: LeaseSizes): number {
  return worstBranchBytes(txn, (ops) => branchLeaseEndBytes(ops, leases));
}

function branchLeaseEndBytes(ops: readonly RequestOp[], leases: LeaseSizes): number {
  let bytes = 0;
  for (const { kind, request } of ops) {
    if (kind === OpKind.TXN) bytes = Math.max(bytes, txnLeaseEndBytes(request, leases));
    else if (kind === OpKind.PUT) bytes = Math.max(bytes, leaseEndBytes(request, leases));
  }
  return bytes;
}

/** Counts the deletes, and the values that puts with ignore_value write again. */
export function txnBytes(txn: TxnRequest, store: StoredSizes): number {
  return worstBranchBytes(txn, (ops) => branchBytes(ops, store));
}

function branchBytes(ops: readonly RequestOp[], store: StoredSizes): number {
  let bytes = 0;
  for (const { kind, request } of ops) {
    if (kind === OpKind.TXN) bytes += txnBytes(request, store);
    else if (kind === OpKind.DELETE_RANGE) bytes += deleteBytes(request, store);
    else if (kind === OpKind.PUT && request.ignoreValue) bytes += VALUE_COPIES * store.rowBytes(request.key);
  }
  return bytes;
}
