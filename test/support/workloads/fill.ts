/** The transactions that write a workload's store. Sent one after the other, they give each key the same revisions on any server. */
import type { RequestOp } from '../../../src/base/wire/index.js';
import { DeleteRangeRequest, makeRequestOp, OpKind, TxnRequest } from '../../../src/base/wire/index.js';
import { keyAt, putOp, valueAt } from '../memory/data.js';
import type { Store } from './workload.js';

/** The servers' `--max-txn-ops`. */
export const TXN_OPS_MAX = 1000;
const TXN_BYTES = 500_000;
/** A prime that divides no number of keys, so that its multiples visit every key. */
const STRIDE = 7919;

function keysInTxn({ keyBytes, valueBytes }: Store): number {
  return Math.min(TXN_OPS_MAX, Math.ceil(TXN_BYTES / (keyBytes + valueBytes)));
}

export function revisionsOf(store: Store): number {
  return Math.ceil(store.keys / keysInTxn(store)) + store.revisions;
}

export function* transactionsOf(store: Store): Generator<Buffer> {
  const { keys, keyBytes, valueBytes, leases, leasedKeys, revisions, changes } = store;
  let written = 0;
  const put = (index: number): RequestOp => {
    const lease = BigInt(index < leasedKeys ? 1 + (index % leases) : 0);
    return putOp({ key: keyAt(index, keyBytes), value: valueAt(written++, valueBytes), lease });
  };
  while (written < keys) {
    const length = Math.min(keysInTxn(store), keys - written);
    yield TxnRequest.encode({ success: Array.from({ length }, () => put(written)) });
  }
  for (let revision = 1; revision <= revisions; revision++) {
    const nextIndex = (): number => (written * STRIDE) % keys;
    const success = Array.from({ length: Math.min(changes, keys - 1) }, () => put(nextIndex()));
    const deletion = DeleteRangeRequest.make({ key: keyAt(nextIndex(), keyBytes) });
    if (revision % 5 === 0) success.push(makeRequestOp(OpKind.DELETE_RANGE, deletion));
    yield TxnRequest.encode({ success });
  }
}
