import type { Compare } from '../base/wire/index.js';
import { shareClass } from './across-packages.js';
import type { Status } from './core/status.js';
import { CANCELED, GrpcCode } from './core/status.js';
import type { WatchEnd } from './core/watcher.js';

/** Codes by etcd's error text (api/v3rpc/rpctypes/error.go). */
export const CODE_BY_TEXT = {
  'etcdserver: key is not provided': 'ERR_EMPTY_KEY',
  'etcdserver: key not found': 'ERR_KEY_NOT_FOUND',
  'etcdserver: value is provided': 'ERR_VALUE_PROVIDED',
  'etcdserver: lease is provided': 'ERR_LEASE_PROVIDED',
  'etcdserver: too many operations in txn request': 'ERR_TOO_MANY_OPS',
  'etcdserver: duplicate key given in txn request': 'ERR_DUPLICATE_KEY',
  'etcdserver: invalid client api version': 'ERR_INVALID_CLIENT_API_VERSION',
  'etcdserver: invalid sort option': 'ERR_INVALID_SORT_OPTION',
  'etcdserver: mvcc: required revision has been compacted': 'ERR_COMPACTED',
  'etcdserver: mvcc: required revision is a future revision': 'ERR_FUTURE_REV',
  'etcdserver: mvcc: database space exceeded': 'ERR_NO_SPACE',
  'etcdserver: requested lease not found': 'ERR_LEASE_NOT_FOUND',
  'etcdserver: lease already exists': 'ERR_LEASE_EXIST',
  'etcdserver: too large lease TTL': 'ERR_LEASE_TTL_TOO_LARGE',
  'etcdserver: watch canceled': 'ERR_WATCH_CANCELED',
  'mvcc: watcher range is empty': 'ERR_EMPTY_WATCHER_RANGE',
  'etcdserver: member ID already exist': 'ERR_MEMBER_EXIST',
  'etcdserver: Peer URLs already exists': 'ERR_PEER_URL_EXIST',
  'etcdserver: re-configuration failed due to not enough started members': 'ERR_MEMBER_NOT_ENOUGH_STARTED',
  'etcdserver: given member URLs are invalid': 'ERR_MEMBER_BAD_URLS',
  'etcdserver: member not found': 'ERR_MEMBER_NOT_FOUND',
  'etcdserver: can only promote a learner member': 'ERR_MEMBER_NOT_LEARNER',
  'etcdserver: can only promote a learner member which is in sync with leader': 'ERR_LEARNER_NOT_READY',
  'etcdserver: too many learner members in cluster': 'ERR_TOO_MANY_LEARNERS',
  'etcdserver: cluster ID mismatch': 'ERR_CLUSTER_ID_MISMATCH',
  'etcdserver: request is too large': 'ERR_REQUEST_TOO_LARGE',
  'etcdserver: too many requests': 'ERR_TOO_MANY_REQUESTS',
  'etcdserver: root user does not exist': 'ERR_ROOT_USER_NOT_EXIST',
  'etcdserver: root user does not have root role': 'ERR_ROOT_ROLE_NOT_GRANTED',
  'etcdserver: user name already exists': 'ERR_USER_EXIST',
  'etcdserver: user name is empty': 'ERR_USER_EMPTY',
  'etcdserver: user name not found': 'ERR_USER_NOT_FOUND',
  'etcdserver: role name already exists': 'ERR_ROLE_EXIST',
  'etcdserver: role name not found': 'ERR_ROLE_NOT_FOUND',
  'etcdserver: role name is empty': 'ERR_ROLE_EMPTY',
  'etcdserver: authentication failed, invalid user ID or password': 'ERR_AUTH_FAILED',
  'etcdserver: permission not given': 'ERR_PERMISSION_NOT_GIVEN',
  'etcdserver: permission denied': 'ERR_PERMISSION_DENIED',
  'etcdserver: role is not granted to the user': 'ERR_ROLE_NOT_GRANTED',
  'etcdserver: permission is not granted to the role': 'ERR_PERMISSION_NOT_GRANTED',
  'etcdserver: authentication is not enabled': 'ERR_AUTH_NOT_ENABLED',
  'etcdserver: invalid auth token': 'ERR_INVALID_AUTH_TOKEN',
  'etcdserver: invalid auth management': 'ERR_INVALID_AUTH_MGMT',
  'etcdserver: revision of auth store is old': 'ERR_AUTH_OLD_REVISION',
  'etcdserver: no leader': 'ERR_NO_LEADER',
  'etcdserver: not leader': 'ERR_NOT_LEADER',
  'etcdserver: leader changed': 'ERR_LEADER_CHANGED',
  'etcdserver: not capable': 'ERR_NOT_CAPABLE',
  'etcdserver: server stopped': 'ERR_STOPPED',
  'etcdserver: request timed out': 'ERR_TIMEOUT',
  'etcdserver: request timed out, possibly due to previous leader failure': 'ERR_TIMEOUT',
  'etcdserver: request timed out, possibly due to connection lost': 'ERR_TIMEOUT',
  'etcdserver: request timed out, waiting for the applied index took too long': 'ERR_TIMEOUT',
  'etcdserver: unhealthy cluster': 'ERR_UNHEALTHY',
  'etcdserver: corrupt cluster': 'ERR_CORRUPT',
  'etcdserver: rpc not supported for learner': 'ERR_NOT_SUPPORTED_FOR_LEARNER',
  'etcdserver: bad leader transferee': 'ERR_BAD_LEADER_TRANSFEREE',
  'etcdserver: cluster version not found during downgrade': 'ERR_CLUSTER_VERSION_UNAVAILABLE',
  'etcdserver: wrong downgrade target version format': 'ERR_WRONG_DOWNGRADE_VERSION_FORMAT',
  'etcdserver: invalid downgrade target version': 'ERR_INVALID_DOWNGRADE_TARGET',
  'etcdserver: cluster has a downgrade job in progress': 'ERR_DOWNGRADE_IN_PROCESS',
  'etcdserver: no inflight downgrade job': 'ERR_NO_INFLIGHT_DOWNGRADE',
} as const;

/** Codes for texts that are not etcd's, by gRPC status code. */
export const CODE_BY_GRPC = {
  [GrpcCode.CANCELLED]: 'ERR_CANCELED',
  [GrpcCode.INVALID_ARGUMENT]: 'ERR_INVALID_ARGUMENT',
  [GrpcCode.DEADLINE_EXCEEDED]: 'ERR_DEADLINE_EXCEEDED',
  [GrpcCode.NOT_FOUND]: 'ERR_NOT_FOUND',
  [GrpcCode.PERMISSION_DENIED]: 'ERR_PERMISSION_DENIED',
  [GrpcCode.RESOURCE_EXHAUSTED]: 'ERR_RESOURCE_EXHAUSTED',
  [GrpcCode.FAILED_PRECONDITION]: 'ERR_FAILED_PRECONDITION',
  [GrpcCode.OUT_OF_RANGE]: 'ERR_OUT_OF_RANGE',
  [GrpcCode.UNIMPLEMENTED]: 'ERR_UNIMPLEMENTED',
  [GrpcCode.INTERNAL]: 'ERR_INTERNAL',
  [GrpcCode.UNAVAILABLE]: 'ERR_UNAVAILABLE',
  [GrpcCode.DATA_LOSS]: 'ERR_DATA_LOSS',
  [GrpcCode.UNAUTHENTICATED]: 'ERR_UNAUTHENTICATED',
} as const;

/** Codes that no gRPC status stands for. */
export const OWN_CODES = [
  'ERR_COUNT_MISMATCH',
  'ERR_ELECTION_NOT_LEADER',
  'ERR_GUARD_FAILED',
  'ERR_INVALID_VALUE',
  'ERR_ITERABLE_FAILED',
  'ERR_LEASE_LOST',
  'ERR_LOCKED',
  'ERR_NOT_LOCKED',
  'ERR_QUOTA_EXCEEDED',
  'ERR_SESSION_EXPIRED',
  'ERR_UNKNOWN',
] as const;

/** Every `code` of a KeelError. docs/reference/errors.md is generated from these three tables. */
export type ErrorCode =
  | (typeof CODE_BY_TEXT)[keyof typeof CODE_BY_TEXT]
  | (typeof CODE_BY_GRPC)[keyof typeof CODE_BY_GRPC]
  | (typeof OWN_CODES)[number];

const CODES = new Map<string, ErrorCode>(Object.entries(CODE_BY_TEXT));
const GRPC_CODES: Readonly<Record<number, ErrorCode>> = CODE_BY_GRPC;

export interface KeelErrorDetail {
  readonly grpcCode?: number;
  readonly cause?: unknown;
  readonly compactRevision?: number;
  readonly mayHaveHappened?: boolean;
  readonly key?: string | undefined;
  readonly modRevision?: number | undefined;
  readonly user?: string | undefined;
  readonly limit?: number | undefined;
  readonly condition?: Readonly<Compare> | undefined;
}

/**
 * Error of every failed request or method of the client.
 *
 * `code` is stable and meant for programs; `message` is etcd's own text (or the transport's) and may change.
 */
export class KeelError extends Error {
  override readonly name = 'KeelError';
  /** Kind of the failure, for programs. */
  readonly code: ErrorCode;
  /** From `putAll`: this many entries at the start of the iterable were written. To resume, skip them. */
  declare readonly written?: number;
  /** From `putAll`: each of this many entries after the written ones may have been written. No later entry was. */
  declare readonly inDoubt?: number;
  /** gRPC status code; 2 (Unknown) for errors of the client itself. */
  readonly grpcCode: number;
  /** With ERR_COMPACTED: the oldest revision that can still be read or watched. It is 0 if no member has told it. */
  readonly compactRevision: number;
  /**
   * False if the request certainly changed nothing (a read, or a write that was rejected or never sent). True after a
   * deadline, a cancel or a lost connection: a write may have been applied, or may still be.
   */
  readonly mayHaveHappened: boolean;
  /** The key that the error is about, or the start of its range, without the prefix of the namespace. Undefined if there are several. */
  readonly key: string | undefined;
  /** With ERR_INVALID_VALUE for a stored value: the revision of that value, which can guard its replacement. */
  readonly modRevision: number | undefined;
  /** With ERR_PERMISSION_DENIED: the name in the client's option `auth`. Undefined for a token or a certificate. */
  readonly user: string | undefined;
  /** The limit that a request or response has exceeded: bytes, or operations with ERR_TOO_MANY_OPS. Undefined if the server does not tell it. */
  readonly limit: number | undefined;
  /** With ERR_GUARD_FAILED: the first condition of the guard that did not hold, as the object that you passed. */
  readonly condition: Readonly<Compare> | undefined;

  constructor(code: ErrorCode | (string & {}), message: string, detail: KeelErrorDetail = {}) {
    super(message, detail.cause === undefined ? undefined : { cause: detail.cause });
    this.code = code as ErrorCode;
    this.grpcCode = detail.grpcCode ?? GrpcCode.UNKNOWN;
    this.compactRevision = detail.compactRevision ?? 0;
    this.mayHaveHappened = detail.mayHaveHappened ?? false;
    this.key = detail.key;
    this.modRevision = detail.modRevision;
    this.user = detail.user;
    this.limit = detail.limit;
    this.condition = detail.condition;
  }

  /** @internal returns a copy with other details, since subscribers or other calls may hold this error */
  with(detail: KeelErrorDetail): KeelError {
    const copy = new KeelError(this.code, this.message, { ...this, cause: this.cause, ...detail });
    if (this.stack !== undefined) copy.stack = this.stack;
    return copy;
  }

  /** @internal names the user, if this is a denial */
  deniedTo(user: string | undefined): KeelError {
    return this.code === 'ERR_PERMISSION_DENIED' ? this.with({ user }) : this;
  }

  /** @internal takes the stack of `origin`, made when the program called; its own shows only the connection's events */
  calledAt(origin: Error | undefined): this {
    const frames = origin?.stack?.indexOf('\n') ?? -1;
    if (frames >= 0) this.stack = `${this.name}: ${this.message}${origin?.stack?.slice(frames)}`;
    return this;
  }

  /** @internal */
  static fromStatus(status: Status, cause?: unknown): KeelError {
    const because = cause ?? (status.cause === undefined ? undefined : KeelError.fromStatus(status.cause));
    // If no member was reached, the message tells why.
    const message = status.cause?.sent === false ? `${status.message}: ${status.cause.message}` : status.message;
    const hasTimedOut = status.code === GrpcCode.CANCELLED && isTimeout(cause);
    return new KeelError(codeOf(status), hasTimedOut ? 'the signal of the call timed out' : message, {
      grpcCode: status.code,
      cause: because,
      limit: status.limit ?? limitIn(status.message),
      mayHaveHappened:
        status.hasUnsettledAttempt || (status.sent && (UNCERTAIN.has(status.code) || status.message === NO_SPACE)),
    });
  }

  /** @internal */
  static fromWatchEnd(end: WatchEnd): KeelError {
    return new KeelError(codeOf(end), end.message, { grpcCode: end.code, compactRevision: end.compactRevision });
  }

  /** @internal `sent` is false if the call has certainly written nothing */
  static canceled(reason: unknown, { sent = true } = {}): KeelError {
    return KeelError.fromStatus({ ...CANCELED, sent }, reason);
  }
}

shareClass(KeelError, 'KeelError');

/** Whether the reason of an abort is that of `AbortSignal.timeout`. */
export function isTimeout(reason: unknown): boolean {
  return (reason as Error | null | undefined)?.name === 'TimeoutError';
}

/**
 * A helper's signal ends the helper, but a program that passes a timeout most often means to limit only the start.
 * @returns the error that says so, or null if the signal is no timeout
 */
export function timedOut(signal: AbortSignal | undefined, subject: string): KeelError | null {
  if (!isTimeout(signal?.reason)) return null;
  const message = `the signal of ${subject} timed out: it limits the whole lifetime, not only the start`;
  return new KeelError('ERR_CANCELED', message, { grpcCode: GrpcCode.CANCELLED, cause: signal?.reason });
}

/** Refuses a write. But etcd, and Keel up to 0.12.0, also respond with it to the writes that filled the database and were applied. */
const NO_SPACE = 'etcdserver: mvcc: database space exceeded';

/** Statuses after which a request may have been executed. */
const UNCERTAIN: ReadonlySet<number> = new Set([
  GrpcCode.CANCELLED,
  GrpcCode.UNKNOWN,
  GrpcCode.DEADLINE_EXCEEDED,
  GrpcCode.INTERNAL,
  GrpcCode.UNAVAILABLE,
]);

/** grpc-go, grpc-js and Keel all write `larger than max (SIZE vs. LIMIT)`, with or without the dot. */
function limitIn(message: string): number | undefined {
  const limit = /larger than max \(\d+ vs\.? (\d+)\)/.exec(message)?.[1];
  return limit === undefined ? undefined : Number(limit);
}

function codeOf(status: { code: number; message: string }): ErrorCode {
  if (status.message.startsWith('keel: quota exceeded: ')) return 'ERR_QUOTA_EXCEEDED';
  return CODES.get(status.message) ?? GRPC_CODES[status.code] ?? 'ERR_UNKNOWN';
}
