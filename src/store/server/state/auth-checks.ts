import type {
  DeleteRangeRequest,
  InternalRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from '../../../base/wire/index.js';
import {
  decodeDeleteRangeRequest,
  decodePutRequest,
  decodeRangeRequest,
  decodeTxnRequest,
  InternalKind,
  LeaseRevokeRequest,
  OpKind,
} from '../../../base/wire/index.js';
import type { AuthRefusal, AuthStore, Identity } from '../../auth/index.js';
import type { Lessor } from '../../lease/index.js';

/** Input of the checks: only replicated state, so that every member decides the same. */
export interface CheckedState {
  readonly auth: Pick<AuthStore, 'permissions'>;
  readonly lessor: Lessor;
}

/** Checks the caller's permission for an entry before it is applied, while auth is enabled. */
export function checkEntry(state: CheckedState, request: InternalRequest): AuthRefusal | null {
  const { kind, body } = request;
  const who = { username: request.username, revision: request.authRevision };
  switch (kind) {
    case InternalKind.PUT:
      return checkPut(state, who, decodePutRequest(body));
    case InternalKind.DELETE_RANGE:
      return checkDelete(state, who, decodeDeleteRangeRequest(body));
    case InternalKind.TXN:
      return checkTxn(state, who, decodeTxnRequest(body));
    case InternalKind.RANGE: {
      const { key, rangeEnd } = decodeRangeRequest(body);
      return state.auth.permissions.mayRead(who, key, rangeEnd);
    }
    case InternalKind.LEASE_REVOKE:
      return checkLeaseWrite(state, who, LeaseRevokeRequest.decode(body).id);
    default:
      return ADMIN.has(kind) ? state.auth.permissions.mayAdminister(who) : null;
  }
}

/**
 * Requests that need the root role. UserGet and RoleGet are checked in auth-apply.ts, since users may read their own entries. Authenticate
 * and the remaining auth requests are open to everyone.
 */
const ADMIN: ReadonlySet<number> = new Set([
  InternalKind.AUTH_ENABLE,
  InternalKind.AUTH_DISABLE,
  InternalKind.AUTH_USER_ADD,
  InternalKind.AUTH_USER_DELETE,
  InternalKind.AUTH_USER_CHANGE_PASSWORD,
  InternalKind.AUTH_USER_GRANT_ROLE,
  InternalKind.AUTH_USER_REVOKE_ROLE,
  InternalKind.AUTH_USER_LIST,
  InternalKind.AUTH_ROLE_LIST,
  InternalKind.AUTH_ROLE_ADD,
  InternalKind.AUTH_ROLE_DELETE,
  InternalKind.AUTH_ROLE_GRANT_PERMISSION,
  InternalKind.AUTH_ROLE_REVOKE_PERMISSION,
]);

function checkPut(state: CheckedState, who: Identity, { key, lease, prevKv }: PutRequest): AuthRefusal | null {
  const { permissions } = state.auth;
  return (
    permissions.mayWrite(who, key, '') ??
    (lease === 0n ? null : checkLeaseWrite(state, who, lease)) ??
    (prevKv ? permissions.mayRead(who, key, '') : null)
  );
}

function checkDelete(state: CheckedState, who: Identity, request: DeleteRangeRequest): AuthRefusal | null {
  const { key, rangeEnd, prevKv } = request;
  const { permissions } = state.auth;
  return permissions.mayWrite(who, key, rangeEnd) ?? (prevKv ? permissions.mayRead(who, key, rangeEnd) : null);
}

/** Requires READ on the compared keys, and checks each operation of both branches as if it were a request of its own. */
export function checkTxn(state: CheckedState, who: Identity, txn: TxnRequest): AuthRefusal | null {
  for (const { key, rangeEnd } of txn.compare) {
    const refused = state.auth.permissions.mayRead(who, key, rangeEnd);
    if (refused !== null) return refused;
  }
  return checkOps(state, who, txn.success) ?? checkOps(state, who, txn.failure);
}

function checkOps(state: CheckedState, who: Identity, ops: readonly RequestOp[]): AuthRefusal | null {
  for (const op of ops) {
    const refused = checkOp(state, who, op);
    if (refused !== null) return refused;
  }
  return null;
}

function checkOp(state: CheckedState, who: Identity, op: RequestOp): AuthRefusal | null {
  switch (op.kind) {
    case OpKind.RANGE:
      return state.auth.permissions.mayRead(who, op.request.key, op.request.rangeEnd);
    case OpKind.PUT:
      return checkPut(state, who, op.request);
    case OpKind.DELETE_RANGE:
      return checkDelete(state, who, op.request);
    case OpKind.TXN:
      return checkTxn(state, who, op.request);
    default:
      return null;
  }
}

/** Requires WRITE on every key of a lease, since revoking deletes the keys and renewing keeps them. */
export function checkLeaseWrite(state: CheckedState, who: Identity, id: bigint): AuthRefusal | null {
  return state.auth.permissions.mayAdminister(who) === null ? null : checkLeaseKeys(state, who, id, 'write');
}

/** Requires READ on every key of a lease, to list them. */
export function checkLeaseRead(state: CheckedState, who: Identity, id: bigint): AuthRefusal | null {
  return checkLeaseKeys(state, who, id, 'read');
}

function checkLeaseKeys({ auth, lessor }: CheckedState, who: Identity, id: bigint, kind: 'read' | 'write') {
  if (!lessor.hasKeys(id)) return null;
  return auth.permissions.mayAll(who, (from) => lessor.firstKeyFrom(id, from), kind);
}
