import type { InternalRequest, Permission, RequestOp, TxnRequest } from '../../../base/wire/index.js';
import {
  AlarmRequest,
  AuthRoleGrantPermissionRequest,
  decodeTxnRequest,
  InternalKind,
  OpKind,
} from '../../../base/wire/index.js';
import type { AuthStore } from '../../auth/index.js';
import { isKnownType, isValidRange, narrows, rangeOf } from '../../auth/index.js';
import type { MvccStore } from '../../mvcc/index.js';
import { refuseRevision } from '../../mvcc/index.js';
import type { ServerError } from '../errors.js';
import { refusal } from '../errors.js';
import type { Alarms } from './alarms.js';
import { AlarmAction } from './alarms.js';
import type { CheckedState } from './auth-checks.js';
import { checkEntry, checkTxn } from './auth-checks.js';
import { authRefusal } from './auth-errors.js';
import { txnCost } from './quota.js';
import { reversedRangesOf } from './reversed-ranges.js';

/** A kind of entry after which some versions of etcd have a different state from Keel's. */
export interface Dispute {
  /** Description for error messages. It completes the sentence "entry 7 is ...". */
  readonly what: string;
  /** First versions that agree with Keel, at most one for each minor version, ascending. Later minor versions agree too. */
  readonly agreedSince: readonly string[];
  /** The etcd that proposed the entry agrees with Keel, whatever its version. */
  readonly proposerAgrees?: true;
}

const UNCHECKED_PUT: Dispute = {
  what: 'a transaction whose user lacks a permission for prev_kv, a lease or a nested transaction',
  agreedSince: ['3.5.30', '3.6.11'],
};
const UNCHECKED_READ: Dispute = {
  what: 'a transaction that writes, with a read that fails',
  agreedSince: ['3.7.0'],
  proposerAgrees: true,
};
const NESTED_PUT: Dispute = {
  what: 'a nested put during the alarm NOSPACE',
  agreedSince: ['3.5.33', '3.6.14', '3.7.1'],
};
const UNCHECKED_IN_ALARM: Dispute = { what: 'a request without permission during an alarm', agreedSince: ['3.6.0'] };
const EMPTY_RANGE: Dispute = { what: 'the grant of a permission for an empty range', agreedSince: ['3.5.8'] };
const UNKNOWN_ACTION: Dispute = { what: 'an alarm request with an unknown action', agreedSince: [] };
/** Keel's apply reads an unknown type as READWRITE, and etcd's as no access. */
const UNKNOWN_TYPE: Dispute = { what: 'the grant of a permission with an unknown type', agreedSince: [] };
const NARROWING_GRANT: Dispute = {
  what: 'a grant that narrows a permission, in a role with another permission for the same key',
  agreedSince: [],
};
const REVERSED_RANGE: Dispute = {
  what: 'a transaction that writes, and needs a permission for a range that ends before it begins',
  agreedSince: [],
};

/** The disputes that an update of etcd settles. */
export const DISPUTES: readonly Dispute[] = [
  UNCHECKED_PUT,
  UNCHECKED_READ,
  NESTED_PUT,
  UNCHECKED_IN_ALARM,
  EMPTY_RANGE,
];

export interface DisputedState extends CheckedState {
  readonly auth: AuthStore;
  readonly alarms: Alarms;
  readonly mvcc: Pick<MvccStore, 'compactRev' | 'currentRev' | 'refusalOf'>;
}

export interface Disputed {
  readonly dispute: Dispute;
  /** The error that Keel returns to a client that sends this request. Null if Keel proposes it in a form that etcd applies alike. */
  readonly refusal: ServerError | null;
}

/**
 * Finds out whether some etcd would apply a request differently from Keel in this state.
 * @param inAnyBranch whether a read that fails counts also in the branch that a transaction would not take now
 */
export function disputeOf(state: DisputedState, request: InternalRequest, inAnyBranch: boolean): Disputed | null {
  const { kind, body } = request;
  const { auth, alarms } = state;
  const txn = kind === InternalKind.TXN ? decodeTxnRequest(body) : null;
  const who = { username: request.username, revision: request.authRevision };
  const forbidden = !auth.enabled ? null : txn === null ? checkEntry(state, request) : checkTxn(state, who, txn);
  if (forbidden !== null) {
    const disputed = (dispute: Dispute): Disputed => ({ dispute, refusal: authRefusal(forbidden) });
    if (txn !== null && checkTxn(state, who, only(txn, plainOp)) === null) return disputed(UNCHECKED_PUT);
    if (txn !== null && checkTxn(state, who, only(txn, plainWrite)) === null) return disputed(UNCHECKED_READ);
    // While an alarm is active, etcd 3.5 skips its permission checks.
    return (alarms.noSpace || alarms.corrupt) && changesDespiteAlarms(alarms, kind, txn)
      ? disputed(UNCHECKED_IN_ALARM)
      : null;
  }
  if (txn !== null) {
    const disputed = txnDispute(state, txn, inAnyBranch);
    return disputed ?? (etcdMayDeny(auth, who.username, txn) ? { dispute: REVERSED_RANGE, refusal: null } : null);
  }
  if (kind === InternalKind.AUTH_ROLE_GRANT_PERMISSION) return grantDispute(state, body);
  if (kind !== InternalKind.ALARM || ACTIONS.includes(AlarmRequest.decode(body).action)) return null;
  return { dispute: UNKNOWN_ACTION, refusal: refusal('ERR_UNKNOWN_METHOD') };
}

const ACTIONS: readonly number[] = Object.values(AlarmAction);

function grantDispute({ auth }: DisputedState, body: Buffer): Disputed | null {
  const { name, perm } = AuthRoleGrantPermissionRequest.decode(body);
  if (perm === null) return null;
  const invalid = authRefusal('invalid-management');
  if (!isValidRange(perm.key, perm.rangeEnd)) return { dispute: EMPTY_RANGE, refusal: invalid };
  const held = auth.permissionsOf(name);
  if (held === null) return null;
  if (!isKnownType(perm.permType)) return { dispute: UNKNOWN_TYPE, refusal: refusal('ERR_UNKNOWN_PERMISSION_TYPE') };
  return etcdMayKeepAccess(held, perm) ? { dispute: NARROWING_GRANT, refusal: null } : null;
}

/**
 * Whether a grant takes away access that etcd may keep. etcd compares a grant only with the role's first permission for that key, and
 * adds a duplicate if their ranges differ (RoleGrantPermission in server/auth/store.go).
 *
 * The position in Keel's list proves nothing, because etcd's sort is not stable, and its list may hold duplicates from earlier grants.
 * Nor does it help if another permission covers the same keys, because that permission can be revoked later.
 */
function etcdMayKeepAccess(held: readonly Permission[], granted: Permission): boolean {
  const ofKey = held.filter(({ key }) => key === granted.key);
  return ofKey.length > 1 && ofKey.some((one) => narrows(granted, one));
}

/**
 * Whether etcd may deny a transaction that writes, and that Keel permits. etcd looks for the permission of a reversed range's key in an
 * interval tree, and skips all below a permission that lies between the range's two ends (visit in pkg/adt/interval_tree.go).
 */
function etcdMayDeny(auth: AuthStore, username: string, txn: TxnRequest): boolean {
  const reversed = auth.enabled && !auth.permissions.isRoot(username) ? reversedRangesOf(txn) : [];
  if (reversed.length === 0 || !writes(txn)) return false;
  const held = (auth.user(username)?.roles ?? []).flatMap((role) => auth.permissionsOf(role) ?? []);
  return held.some((permission) => {
    const { begin, end } = rangeOf(permission.key, permission.rangeEnd);
    return end !== null && reversed.some(({ key, rangeEnd }) => rangeEnd <= begin && end <= key);
  });
}

function writes({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some((op) =>
    op.kind === OpKind.TXN ? writes(op.request) : op.kind !== OpKind.RANGE,
  );
}

function txnDispute({ alarms, mvcc }: DisputedState, txn: TxnRequest, inAnyBranch: boolean): Disputed | null {
  if (alarms.corrupt) return null;
  if (alarms.noSpace && txnCost(txn) > 0) {
    return txnCost(only(txn, plainOp)) > 0 ? null : { dispute: NESTED_PUT, refusal: refusal('ERR_NO_SPACE') };
  }
  const failures = [...txn.success, ...txn.failure].map(({ kind, request }) =>
    kind === OpKind.RANGE ? refuseRevision(request.revision, mvcc.currentRev, mvcc.compactRev) : null,
  );
  const first = failures.find((failure) => failure !== null);
  const failure = first === undefined || inAnyBranch ? first : mvcc.refusalOf(txn);
  if (failure !== 'future' && failure !== 'compacted') return null;
  return { dispute: UNCHECKED_READ, refusal: refusal(failure === 'future' ? 'ERR_FUTURE_REV' : 'ERR_COMPACTED') };
}

/** Requests that need a permission and change nothing, or that every alarm refuses. */
const NO_CHANGE: ReadonlySet<number> = new Set([
  InternalKind.PUT,
  InternalKind.RANGE,
  InternalKind.AUTH_ENABLE,
  InternalKind.AUTH_USER_LIST,
  InternalKind.AUTH_ROLE_LIST,
]);

function changesDespiteAlarms(alarms: Alarms, kind: number, txn: TxnRequest | null): boolean {
  if (NO_CHANGE.has(kind)) return false;
  if (kind >= InternalKind.AUTH_ENABLE) return true;
  return alarms.noSpace && (txn === null || txnCost(only(txn, plainOp)) === 0);
}

function only(txn: TxnRequest, keep: (op: RequestOp) => RequestOp[]): TxnRequest {
  return { compare: txn.compare, success: txn.success.flatMap(keep), failure: txn.failure.flatMap(keep) };
}

/** Reduces an operation to the parts that an older etcd looks at. */
function plainOp(op: RequestOp): RequestOp[] {
  if (op.kind === OpKind.PUT) return [{ ...op, request: { ...op.request, prevKv: false, lease: 0n } }];
  return op.kind === OpKind.TXN ? [] : [op];
}

/** As `plainOp`, on an etcd that did not propose the entry: it drops the reads before any check. */
function plainWrite(op: RequestOp): RequestOp[] {
  return op.kind === OpKind.RANGE ? [] : plainOp(op);
}

/** Whether an etcd of this version agrees with Keel. */
export function agrees({ agreedSince }: Pick<Dispute, 'agreedSince'>, version: string): boolean {
  const [minor, patch] = minorAndPatch(version);
  const since = agreedSince.map(minorAndPatch).findLast(([first]) => first <= minor);
  return since !== undefined && (since[0] < minor || since[1] <= patch);
}

function minorAndPatch(version: string): [number, number] {
  const [, minor = 0, patch = 0] = version.split('.').map((part) => Number.parseInt(part, 10));
  return [minor, patch];
}
