import type { CheckRefusal } from '../mvcc/index.js';
import type { ServerError, ServerErrorCode } from '../server/index.js';

/** Result of a call: gRPC's code, and the text of `grpc-message`. */
export interface Status {
  readonly code: number;
  readonly message: string;
  /** The limit that the request has exceeded. */
  readonly exceeded?: number;
}

/** gRPC's status codes. */
export const Code = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

export const OK: Status = { code: Code.OK, message: '' };

function etcd(code: number, text: string): Status {
  return { code, message: `etcdserver: ${text}` };
}

/**
 * Status of each error of a member, with etcd's code and text. ERR_TOO_MANY_REQUESTS and ERR_NOT_ENOUGH_STARTED are Unknown:
 * etcd defines other codes for them, but does not send them. docs/reference/errors.md is generated from this table.
 */
export const SERVER_STATUS: Readonly<Record<ServerErrorCode, Status>> = {
  ERR_NO_LEADER: etcd(Code.UNAVAILABLE, 'no leader'),
  ERR_LEADER_CHANGED: etcd(Code.UNAVAILABLE, 'leader changed'),
  ERR_NOT_LEADER: etcd(Code.FAILED_PRECONDITION, 'not leader'),
  ERR_STOPPED: etcd(Code.UNAVAILABLE, 'server stopped'),
  ERR_TIMEOUT: etcd(Code.UNAVAILABLE, 'request timed out'),
  ERR_TIMEOUT_LEADER_FAIL: etcd(Code.UNAVAILABLE, 'request timed out, possibly due to previous leader failure'),
  ERR_TIMEOUT_CONNECTION_LOST: etcd(Code.UNAVAILABLE, 'request timed out, possibly due to connection lost'),
  ERR_TIMEOUT_WAIT_APPLIED: etcd(Code.UNAVAILABLE, 'request timed out, waiting for the applied index took too long'),
  ERR_TIMEOUT_LEADER_TRANSFER: etcd(Code.UNKNOWN, 'request timed out, leader transfer took too long'),
  ERR_DEADLINE: { code: Code.DEADLINE_EXCEEDED, message: 'context deadline exceeded' },
  ERR_CANCELED: { code: Code.CANCELLED, message: 'context canceled' },
  ERR_TOO_MANY_REQUESTS: etcd(Code.UNKNOWN, 'too many requests'),
  ERR_REQUEST_TOO_LARGE: etcd(Code.INVALID_ARGUMENT, 'request is too large'),
  ERR_RESPONSE_TOO_LARGE: {
    code: Code.RESOURCE_EXHAUSTED,
    message: 'grpc: trying to send message larger than max (2 GiB): read the range in pages, with a limit',
  },
  ERR_WRITE_TOO_LARGE: {
    code: Code.RESOURCE_EXHAUSTED,
    message:
      "keel: the write does not fit the member's memory budget: delete or rewrite fewer keys at a time, as `keelctl del --in-parts` does, which is not atomic",
  },
  ERR_LEASE_TOO_LARGE: {
    code: Code.RESOURCE_EXHAUSTED,
    message: "keel: the end of this lease would not fit the member's memory budget: put further keys on another lease",
  },
  ERR_READ_TOO_LARGE: {
    code: Code.RESOURCE_EXHAUSTED,
    message: "keel: the answer does not fit the member's memory budget: read fewer keys at a time",
  },
  ERR_APPLIED_WITHOUT_ANSWER: {
    code: Code.RESOURCE_EXHAUSTED,
    message: "keel: the write was applied, but its answer exceeds 2 GiB or the member's memory budget",
  },
  ERR_NO_SPACE: etcd(Code.RESOURCE_EXHAUSTED, 'mvcc: database space exceeded'),
  // After RESOURCE_EXHAUSTED or UNKNOWN, npm's etcd3 takes the member for broken, and fails its other calls too.
  ERR_QUOTA_EXCEEDED: { code: Code.FAILED_PRECONDITION, message: '' },
  ERR_CORRUPT: etcd(Code.DATA_LOSS, 'corrupt cluster'),
  ERR_NOT_CAPABLE: etcd(Code.FAILED_PRECONDITION, 'not capable'),
  ERR_NOT_SUPPORTED_FOR_LEARNER: etcd(Code.FAILED_PRECONDITION, 'rpc not supported for learner'),
  ERR_NO_BACKUP: { code: Code.FAILED_PRECONDITION, message: 'keel: this member has no --backup-url' },
  ERR_INTERNAL: { code: Code.UNKNOWN, message: '' },

  ERR_EMPTY_KEY: etcd(Code.INVALID_ARGUMENT, 'key is not provided'),
  ERR_KEY_NOT_FOUND: etcd(Code.INVALID_ARGUMENT, 'key not found'),
  ERR_VALUE_PROVIDED: etcd(Code.INVALID_ARGUMENT, 'value is provided'),
  ERR_LEASE_PROVIDED: etcd(Code.INVALID_ARGUMENT, 'lease is provided'),
  ERR_TOO_MANY_OPS: etcd(Code.INVALID_ARGUMENT, 'too many operations in txn request'),
  ERR_DUPLICATE_KEY: etcd(Code.INVALID_ARGUMENT, 'duplicate key given in txn request'),
  ERR_INVALID_SORT_OPTION: etcd(Code.INVALID_ARGUMENT, 'invalid sort option'),
  ERR_COMPACTED: etcd(Code.OUT_OF_RANGE, 'mvcc: required revision has been compacted'),
  ERR_FUTURE_REV: etcd(Code.OUT_OF_RANGE, 'mvcc: required revision is a future revision'),

  ERR_LEASE_NOT_FOUND: etcd(Code.NOT_FOUND, 'requested lease not found'),
  ERR_LEASE_EXIST: etcd(Code.FAILED_PRECONDITION, 'lease already exists'),
  ERR_LEASE_TTL_TOO_LARGE: etcd(Code.OUT_OF_RANGE, 'too large lease TTL'),
  ERR_NOT_PRIMARY_LESSOR: { code: Code.UNKNOWN, message: 'not a primary lessor' },

  ERR_MEMBER_NOT_FOUND: etcd(Code.NOT_FOUND, 'member not found'),
  ERR_MEMBER_EXIST: etcd(Code.FAILED_PRECONDITION, 'member ID already exist'),
  ERR_PEER_URL_EXIST: etcd(Code.FAILED_PRECONDITION, 'Peer URLs already exists'),
  ERR_MEMBER_BAD_URLS: etcd(Code.INVALID_ARGUMENT, 'given member URLs are invalid'),
  ERR_MEMBER_NOT_LEARNER: etcd(Code.FAILED_PRECONDITION, 'can only promote a learner member'),
  ERR_LEARNER_NOT_READY: etcd(
    Code.FAILED_PRECONDITION,
    'can only promote a learner member which is in sync with leader',
  ),
  ERR_TOO_MANY_LEARNERS: etcd(Code.FAILED_PRECONDITION, 'too many learner members in cluster'),
  ERR_NOT_ENOUGH_STARTED: etcd(Code.UNKNOWN, 're-configuration failed due to not enough started members'),
  ERR_UNHEALTHY: etcd(Code.UNAVAILABLE, 'unhealthy cluster'),
  ERR_BAD_LEADER_TRANSFEREE: etcd(Code.FAILED_PRECONDITION, 'bad leader transferee'),
  ERR_CLUSTER_ID_MISMATCH: etcd(Code.FAILED_PRECONDITION, 'cluster ID mismatch'),

  ERR_ROOT_USER_NOT_EXIST: etcd(Code.FAILED_PRECONDITION, 'root user does not exist'),
  ERR_ROOT_ROLE_NOT_EXIST: etcd(Code.FAILED_PRECONDITION, 'root user does not have root role'),
  ERR_USER_EMPTY: etcd(Code.INVALID_ARGUMENT, 'user name is empty'),
  ERR_USER_EXIST: etcd(Code.FAILED_PRECONDITION, 'user name already exists'),
  ERR_USER_NOT_FOUND: etcd(Code.FAILED_PRECONDITION, 'user name not found'),
  ERR_ROLE_EMPTY: etcd(Code.INVALID_ARGUMENT, 'role name is empty'),
  ERR_ROLE_EXIST: etcd(Code.FAILED_PRECONDITION, 'role name already exists'),
  ERR_ROLE_NOT_FOUND: etcd(Code.FAILED_PRECONDITION, 'role name not found'),
  ERR_NAME_TOO_LONG: {
    code: Code.INVALID_ARGUMENT,
    message: 'keel: the name of a user or role is longer than 32768 bytes',
  },
  ERR_ROOT_PASSWORD_EMPTY: {
    code: Code.INVALID_ARGUMENT,
    message: 'keel: the new password of root is empty, and root could not log in with it; give a password',
  },
  ERR_AUTH_FAILED: etcd(Code.INVALID_ARGUMENT, 'authentication failed, invalid user ID or password'),
  ERR_NO_PASSWORD_USER: {
    code: Code.UNKNOWN,
    message: 'auth: authentication failed, password was given for no password user',
  },
  ERR_PERMISSION_DENIED: etcd(Code.PERMISSION_DENIED, 'permission denied'),
  ERR_PERMISSION_NOT_GIVEN: etcd(Code.INVALID_ARGUMENT, 'permission not given'),
  ERR_ROLE_NOT_GRANTED: etcd(Code.FAILED_PRECONDITION, 'role is not granted to the user'),
  ERR_PERMISSION_NOT_GRANTED: etcd(Code.FAILED_PRECONDITION, 'permission is not granted to the role'),
  ERR_AUTH_NOT_ENABLED: etcd(Code.FAILED_PRECONDITION, 'authentication is not enabled'),
  ERR_INVALID_AUTH_TOKEN: etcd(Code.UNAUTHENTICATED, 'invalid auth token'),
  ERR_INVALID_AUTH_MGMT: etcd(Code.INVALID_ARGUMENT, 'invalid auth management'),
  ERR_AUTH_OLD_REVISION: etcd(Code.INVALID_ARGUMENT, 'revision of auth store is old'),
  ERR_UNKNOWN_PERMISSION_TYPE: {
    code: Code.INVALID_ARGUMENT,
    message: 'keel: the permission has an unknown type; use READ (0), WRITE (1) or READWRITE (2)',
  },

  ERR_DOWNGRADE_VERSION_FORMAT: etcd(Code.INVALID_ARGUMENT, 'wrong downgrade target version format'),
  ERR_DOWNGRADE_TARGET: etcd(Code.INVALID_ARGUMENT, 'invalid downgrade target version'),
  ERR_DOWNGRADE_IN_PROCESS: etcd(Code.FAILED_PRECONDITION, 'cluster has a downgrade job in progress'),
  ERR_DOWNGRADE_OLDER_KEEL: {
    code: Code.FAILED_PRECONDITION,
    message:
      'keel: a member is a Keel that reports 3.6, which cannot read the start or end of a downgrade; upgrade it first',
  },
  ERR_DOWNGRADE_REFUSED: {
    code: Code.FAILED_PRECONDITION,
    message:
      'keel: no downgrade below 3.5: an older etcd cannot read the entries of a Keel; replace the Keels by etcd 3.5 first',
  },
  ERR_CLUSTER_VERSION_UNAVAILABLE: etcd(Code.FAILED_PRECONDITION, 'cluster version not found during downgrade'),
  ERR_UNKNOWN_METHOD: etcd(Code.UNKNOWN, 'unknown method'),

  ERR_NOT_BUILT: { code: Code.UNIMPLEMENTED, message: '' },
};

/** Status of each failed validation, before the member is called. */
export const CHECK_STATUS: Readonly<Record<CheckRefusal, Status>> = {
  'empty-key': SERVER_STATUS.ERR_EMPTY_KEY,
  'invalid-sort-option': SERVER_STATUS.ERR_INVALID_SORT_OPTION,
  'value-provided': SERVER_STATUS.ERR_VALUE_PROVIDED,
  'lease-provided': SERVER_STATUS.ERR_LEASE_PROVIDED,
  'too-many-ops': SERVER_STATUS.ERR_TOO_MANY_OPS,
  'duplicate-key': SERVER_STATUS.ERR_DUPLICATE_KEY,
  'key-not-found': SERVER_STATUS.ERR_KEY_NOT_FOUND,
};

/** Errors that do not come from a member. */
export const RPC_STATUS = {
  txnTooLarge: {
    code: Code.RESOURCE_EXHAUSTED,
    message: "keel: the transaction does not fit the member's memory budget: nest fewer operations in it",
  },
  invalidClientApiVersion: etcd(Code.INVALID_ARGUMENT, 'invalid client api version'),
  watchCanceled: etcd(Code.CANCELLED, 'watch canceled'),
  /** After exactly this text, Go's client repeats even a write (`isSafeRetryMutableRPC` in etcd's client/v3/retry.go). */
  sentAway: { code: Code.UNAVAILABLE, message: 'there is no connection available' },
  /** Keel's client repeats even a write after this text. */
  diverged: { code: Code.UNAVAILABLE, message: 'keel: this member has diverged from the majority; use another member' },
  /** Keel's client repeats even a write after this text. */
  pathLost: { code: Code.UNAVAILABLE, message: 'keel: this member has lost its data directory; use another member' },
  unknownHealthService: { code: Code.NOT_FOUND, message: 'unknown service' },
} as const;

/** Returns the status of a member's error. An empty text in the table means the error's own message. */
export function statusOf(err: ServerError): Status {
  const status = SERVER_STATUS[err.code];
  if (status === undefined) return { code: Code.UNKNOWN, message: err.message };
  if (err.limit !== undefined) return { ...status, exceeded: err.limit };
  return status.message === '' ? { code: status.code, message: err.message } : status;
}

/** Status of a unary request that cannot be decoded, with grpc-go's text. @param reason the decoder's text */
export function undecodable(reason: string): Status {
  return { code: Code.INTERNAL, message: `grpc: error unmarshalling request: ${worded(reason)}` };
}

/** Status of an undecodable message in a stream, with grpc-go's text. */
export function undecodableInStream(reason: string): Status {
  return { code: Code.INTERNAL, message: `grpc: failed to unmarshal the received message: ${worded(reason)}` };
}

/** Returns etcd's single text for malformed bytes. The reasons for a wrong wire type, deep nesting and invalid UTF-8 are kept. */
function worded(reason: string): string {
  return /wrong wireType|recursion|UTF-8/.test(reason) ? reason : 'proto: cannot parse invalid wire-format data';
}

/** Status of a server-streaming call whose client half-closed it without sending the request. */
export const NO_REQUEST: Status = {
  code: Code.INTERNAL,
  message: 'cardinality violation: received no request message from non-client-streaming RPC',
};

/** Status of a unary call that was half-closed without a message. */
export const NO_MESSAGE: Status = { code: Code.UNKNOWN, message: 'EOF' };

/** @param path `/package.Service/Method` as the client sent it */
export function unknownPath(path: string, isService: (name: string) => boolean): Status {
  const slash = path.lastIndexOf('/');
  if (!path.startsWith('/') || slash <= 0) {
    return { code: Code.UNIMPLEMENTED, message: `malformed method name: ${JSON.stringify(path)}` };
  }
  const service = path.slice(1, slash);
  const method = path.slice(slash + 1);
  const message = isService(service) ? `unknown method ${method} for service ${service}` : `unknown service ${service}`;
  return { code: Code.UNIMPLEMENTED, message };
}

/** Status under which a stream is counted and logged if its client has left. */
export const CLIENT_LEFT: Status = { code: Code.CANCELLED, message: 'context canceled' };
