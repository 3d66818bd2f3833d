import type { MemberListRequest, RangeRequest, Rpc, TxnRequest } from '../../../../base/wire/index.js';
import { Auth, Cluster, KV, Lease } from '../../../../base/wire/index.js';
import { isTxnReadonly, isTxnSerializable } from '../../../mvcc/index.js';
import type { StreamCall, UnaryCall } from '../../call.js';

/**
 * Whether the caller tries its next endpoint when it is sent away. Only etcd's Go client does that for a write. A caller that
 * sets `hasleader` has asked for the error `no leader` instead.
 */
export function retriesElsewhere(call: UnaryCall | StreamCall): boolean {
  return (
    call.metadata('client-api-version') !== undefined &&
    call.metadata('user-agent')?.includes('grpc-go/') === true &&
    call.metadata('hasleader') !== 'true'
  );
}

/** Whether a unary call is an application's, and cannot be served without a leader. An operator's calls are meant for this member. */
export function needsLeader(rpc: Rpc, request: unknown): boolean {
  switch (rpc.path) {
    case KV.Range.path:
      return !(request as RangeRequest).serializable;
    case KV.Txn.path:
      return !(isTxnReadonly(request as TxnRequest) && isTxnSerializable(request as TxnRequest));
    case Cluster.MemberList.path:
      return (request as MemberListRequest).linearizable;
    case KV.Put.path:
    case KV.DeleteRange.path:
    case KV.Compact.path:
    case Lease.LeaseGrant.path:
    case Lease.LeaseRevoke.path:
    case Lease.LeaseTimeToLive.path:
    case Auth.Authenticate.path:
      return true;
    default:
      return false;
  }
}
