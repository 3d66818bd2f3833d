import type { RequestOp, TxnRequest } from '../../../base/wire/index.js';
import { decodeTxnRequest, encodeTxnRequest, OpKind } from '../../../base/wire/index.js';

interface Bounds {
  readonly key: string;
  rangeEnd: string;
}

/** Finds the compares, reads and deletes of a transaction whose range ends before it begins, in all branches and at any depth. */
export function reversedRangesOf(txn: TxnRequest, found: Bounds[] = []): Bounds[] {
  for (const compare of txn.compare) if (isReversed(compare)) found.push(compare);
  addOps(txn.success, found);
  addOps(txn.failure, found);
  return found;
}

function addOps(ops: readonly RequestOp[], found: Bounds[]): void {
  for (const { kind, request } of ops) {
    if (kind === OpKind.TXN) reversedRangesOf(request, found);
    else if ((kind === OpKind.RANGE || kind === OpKind.DELETE_RANGE) && isReversed(request)) found.push(request);
  }
}

function isReversed({ key, rangeEnd }: Bounds): boolean {
  return rangeEnd !== '' && rangeEnd !== '\0' && rangeEnd < key;
}

/**
 * Returns the bytes to propose for a transaction: each reversed range ends at its own key there. It holds no key either way, but etcd
 * permits a reversed range by chance, and an empty one as Keel does, by the permission for that key.
 * @param raw the bytes of `txn`
 */
export function withoutReversedRanges(txn: TxnRequest, raw: Buffer): Buffer {
  if (reversedRangesOf(txn).length === 0) return raw;
  const copy = decodeTxnRequest(raw);
  for (const range of reversedRangesOf(copy)) range.rangeEnd = range.key;
  return encodeTxnRequest(copy);
}
