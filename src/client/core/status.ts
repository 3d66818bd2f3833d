/** gRPC status codes (grpc.github.io, "Status codes and their use in gRPC"). */
export const GrpcCode = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

/** Result of a request. A value, not an Error: most failures are retried and never reported. */
export interface Status {
  /** A gRPC status code; 0 is success. */
  readonly code: number;
  /** etcd's text, or the transport's. */
  readonly message: string;
  /**
   * False if the request certainly never reached a server (no connection).
   * Only then may a write be retried after a transport error.
   */
  readonly sent: boolean;
  /** The limit that the request has exceeded, if a Keel member has told it. */
  readonly limit?: number;
  /** Failure of the last attempt, if a deadline or close ended the retries. */
  readonly cause?: Status;
  /** @internal set if an earlier attempt of an idempotent write may be applied, whatever became of the last attempt. */
  readonly hasUnsettledAttempt?: true;
}

export const OK: Status = Object.freeze({ code: GrpcCode.OK, message: '', sent: true });

/** The caller cancelled; the text is Go's, as etcd's client reports it. */
export const CANCELED: Status = Object.freeze({ code: GrpcCode.CANCELLED, message: 'context canceled', sent: true });

/** The client was closed. */
export const CLOSED: Status = Object.freeze({
  code: GrpcCode.CANCELLED,
  message: 'grpc: the client connection is closing',
  sent: true,
});

export function makeStatus(code: number, message: string, { sent = true } = {}): Status {
  return { code, message, sent };
}

/**
 * @param sent false if no attempt can have been executed
 * @param cause failure of the last attempt, if it was being retried
 */
export function deadlineExceeded({ sent, cause }: { sent: boolean; cause: Status | null }): Status {
  const status = { code: GrpcCode.DEADLINE_EXCEEDED, message: 'context deadline exceeded', sent };
  return cause === null ? status : { ...status, cause };
}

/**
 * When a call is retried. A `read` is always retried, and a `write` only if the first attempt was certainly not executed.
 * An `idempotent` write is retried like a read, so an attempt may be applied after the call has ended.
 */
export type Repeat = 'read' | 'idempotent' | 'write';

/** Next step after a failed attempt. */
export type Verdict = 'final' | 'retry' | 'authenticate';

/** A learner's answer to most requests: another member can serve them. */
export const NOT_FOR_LEARNERS = 'etcdserver: rpc not supported for learner';

/** Errors of requests that were refused before they were proposed: no write was executed. */
const REFUSED_UNPROPOSED = new Set([
  'etcdserver: no leader',
  'etcdserver: not capable',
  NOT_FOR_LEARNERS,
  'raft proposal dropped',
  'keel: this member has diverged from the majority; use another member',
  'keel: this member has lost its data directory; use another member',
]);

/** Whether a reachable member cannot serve now, as a learner or one without a leader. Others are then preferred. */
export function cannotServe(status: Status): boolean {
  return status.sent && (status.code === GrpcCode.UNAVAILABLE || status.message === NOT_FOR_LEARNERS);
}

type AuthRefusal = 'invalid token' | 'old revision' | 'no user';

/** Refusals of the auth store that need not be final. `AuthRetries` decides that. */
const AUTH_REFUSALS = new Map<string, AuthRefusal>([
  ['etcdserver: invalid auth token', 'invalid token'],
  ['etcdserver: revision of auth store is old', 'old revision'],
  ['etcdserver: user name is empty', 'no user'],
  // The maintenance calls of etcd 3.5 pass on the texts of its auth store.
  ['auth: invalid auth token', 'invalid token'],
  ['auth: revision in header is old', 'old revision'],
  ['auth: user name is empty', 'no user'],
]);

export function authRefusalOf(message: string): AuthRefusal | undefined {
  return AUTH_REFUSALS.get(message);
}

/**
 * Retry policy of a unary call.
 *
 * A write with an unknown result (lost connection, `request timed out`, `server stopped`) is never retried: it may
 * have been applied, or may still be.
 */
export function judge(status: Status, repeat: Repeat): Verdict {
  if (!status.sent) return 'retry';
  if (REFUSED_UNPROPOSED.has(status.message)) return 'retry';
  if (AUTH_REFUSALS.has(status.message)) return 'authenticate';
  if (repeat === 'write') return 'final';
  return status.code === GrpcCode.UNAVAILABLE || isBrokenStream(status) || isDeadline(status) ? 'retry' : 'final';
}

/**
 * Retry policy of a long-lived stream (watch, keepalive), which can always be resumed. Canceled is retried too: a
 * stopping member ends its watch streams with that code. Streams that we cancel ourselves are not judged.
 */
export function judgeStream(status: Status): Verdict {
  if (AUTH_REFUSALS.has(status.message)) return 'authenticate';
  if (!status.sent || REFUSED_UNPROPOSED.has(status.message)) return 'retry';
  switch (status.code) {
    case GrpcCode.OK:
    case GrpcCode.CANCELLED:
    case GrpcCode.UNKNOWN:
    case GrpcCode.INTERNAL:
    case GrpcCode.UNAVAILABLE:
      return 'retry';
    default:
      return 'final';
  }
}

/** Whether a login failed for want of a member that answers, so that those who wait for its token should go on waiting. */
export function isLoginDelayed(status: Status): boolean {
  return isDeadline(status) || status.message === 'etcdserver: too many requests';
}

/** Whether a deadline has passed. It may be the member's own, long before the client's. Older releases of etcd report that as Unknown. */
export function isDeadline({ code, message }: Pick<Status, 'code' | 'message'>): boolean {
  return code === GrpcCode.DEADLINE_EXCEEDED || (code === GrpcCode.UNKNOWN && message === 'context deadline exceeded');
}

/** An HTTP/2 reset during a call: grpc-js reports Internal, grpc-go Unavailable. */
function isBrokenStream(status: Status): boolean {
  return status.code === GrpcCode.INTERNAL && status.message.includes('RST_STREAM');
}
