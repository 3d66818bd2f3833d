import type { InternalKind, InternalRequest, Permission } from '../../../base/wire/index.js';
import type { DeleteRangeResult, PutResult, TxnResult } from '../../mvcc/index.js';
import type { AlarmMember, CallContext, Completion, LeaseEnd } from '../api.js';
import type { ServerError } from '../errors.js';
import type { PendingProposal } from './own-proposals.js';

/** The result of each kind of entry. The compiler checks both the proposer and the applier of an entry against this table. */
export interface Results extends AuthResults {
  [InternalKind.PUT]: PutResult;
  [InternalKind.DELETE_RANGE]: DeleteRangeResult;
  [InternalKind.TXN]: TxnResult;
  [InternalKind.COMPACTION]: { readonly revision: number };
  [InternalKind.LEASE_GRANT]: { readonly id: bigint; readonly ttl: number };
  [InternalKind.LEASE_REVOKE]: LeaseEnd;
  [InternalKind.ALARM]: AlarmMember[];
  [InternalKind.LEASE_CHECKPOINT]: undefined;
  [InternalKind.CLUSTER_VERSION_SET]: undefined;
  [InternalKind.CLUSTER_MEMBER_ATTR_SET]: undefined;
  [InternalKind.DOWNGRADE_INFO_SET]: undefined;
  [InternalKind.DOWNGRADE_VERSION_TEST]: undefined;
  [InternalKind.RANGE]: undefined;
  [InternalKind.V2]: undefined;
}

export interface AuthResults {
  [InternalKind.AUTH_STATUS]: { readonly enabled: boolean; readonly revision: number };
  [InternalKind.AUTHENTICATE]: string;
  [InternalKind.AUTH_USER_GET]: readonly string[];
  [InternalKind.AUTH_USER_LIST]: readonly string[];
  [InternalKind.AUTH_ROLE_LIST]: readonly string[];
  [InternalKind.AUTH_ROLE_GET]: readonly Permission[];
  [InternalKind.AUTH_ENABLE]: undefined;
  [InternalKind.AUTH_DISABLE]: undefined;
  [InternalKind.AUTH_USER_ADD]: undefined;
  [InternalKind.AUTH_USER_DELETE]: undefined;
  [InternalKind.AUTH_USER_CHANGE_PASSWORD]: undefined;
  [InternalKind.AUTH_USER_GRANT_ROLE]: undefined;
  [InternalKind.AUTH_USER_REVOKE_ROLE]: undefined;
  [InternalKind.AUTH_ROLE_ADD]: undefined;
  [InternalKind.AUTH_ROLE_DELETE]: undefined;
  [InternalKind.AUTH_ROLE_GRANT_PERMISSION]: undefined;
  [InternalKind.AUTH_ROLE_REVOKE_PERMISSION]: undefined;
}

/** Proposes a request, and passes the result of its kind to `done`. */
export type Propose = <K extends keyof Results>(
  kind: K,
  body: Buffer,
  done: Completion<Results[K]>,
  ctx?: CallContext | null,
) => void;

/** The entry is applied, and its proposal will be completed later. */
export const LATER = Symbol('answered later');
/** The entry needs more turns. */
export const UNFINISHED = Symbol('applied in part');

export type Outcome<T> = T | ServerError | typeof LATER | typeof UNFINISHED;

/** Applies the request in the entry at `index`. `pending` is undefined unless a call on this member waits for the result. */
export type Apply<T> = (request: InternalRequest, pending: PendingProposal<T> | undefined, index: number) => Outcome<T>;

/** A function for each kind of entry. Unlike the cases of a switch, each function has a return type of its own. */
export type ApplyTable<R = Results> = { readonly [K in keyof R]: Apply<R[K]> };
