import type {
  DeleteRangeRequest,
  LeaseRevokeRequest,
  ResignRequest,
  Rpc,
  TxnRequest,
  UnlockRequest,
} from '../../../../base/wire/index.js';
import { Election, KV, Lease, Lock, OpKind } from '../../../../base/wire/index.js';
import type { MemberApi } from '../../../server/index.js';

/** What a client holds: a lease, given by its ID, or a position in the queue of a lock or an election, given by its key. */
export type Held = bigint | string;

/** Returns the lease or key that a call would release, if the call does nothing else. Returns null for all other calls. */
export function givenBackBy(rpc: Rpc, request: unknown): Held | null {
  switch (rpc) {
    case Lease.LeaseRevoke:
      return (request as LeaseRevokeRequest).id;
    case Lock.Unlock:
      return (request as UnlockRequest).key;
    case Election.Resign:
      return (request as ResignRequest).leader?.key ?? null;
    case KV.DeleteRange:
      return singleKeyOf(request as DeleteRangeRequest);
    // Go's Election.Resign and Keel's own client release their key in a transaction, which checks that it was not created again.
    case KV.Txn: {
      const { compare, success, failure } = request as TxnRequest;
      if (success.length !== 1 || failure.length > 0 || success[0]?.kind !== OpKind.DELETE_RANGE) return null;
      const key = singleKeyOf(success[0].request as DeleteRangeRequest);
      return compare.every((one) => singleKeyOf(one) === key) ? key : null;
    }
    default:
      return null;
  }
}

/** Whether the lease exists, or the key ends in the ID of its own lease. The ID is in hex, or in decimal from the package etcd3. */
export function isHeld(held: Held, { lessor }: MemberApi): boolean {
  if (typeof held === 'bigint') return lessor.exists(held);
  const lease = lessor.leaseOf(held);
  return lease !== 0n && (held.endsWith(lease.toString(16)) || held.endsWith(lease.toString()));
}

function singleKeyOf({ key, rangeEnd }: { readonly key: string; readonly rangeEnd: string }): string | null {
  return rangeEnd === '' ? key : null;
}
