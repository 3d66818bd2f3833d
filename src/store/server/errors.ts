/**
 * Error of a member. `code` is stable; src/store/rpc/errors.ts maps it to a gRPC status and etcd's text. Because these errors are frequent,
 * they have no stack trace, and expected errors are shared instances (refusal()).
 */
export class ServerError extends Error {
  override readonly name = 'ServerError';
  readonly code: ServerErrorCode;
  /** The limit that the request has exceeded. */
  declare readonly limit?: number;
  constructor(code: ServerErrorCode, message?: string) {
    const limit = Error.stackTraceLimit;
    Error.stackTraceLimit = 0;
    super(message ?? code);
    Error.stackTraceLimit = limit;
    this.code = code;
  }
}

export const SERVER_ERROR_CODES = [
  // the cluster and time
  'ERR_NO_LEADER',
  'ERR_LEADER_CHANGED',
  'ERR_NOT_LEADER',
  'ERR_STOPPED',
  'ERR_TIMEOUT',
  'ERR_TIMEOUT_LEADER_FAIL',
  'ERR_TIMEOUT_CONNECTION_LOST',
  'ERR_TIMEOUT_WAIT_APPLIED',
  'ERR_TIMEOUT_LEADER_TRANSFER',
  'ERR_DEADLINE',
  'ERR_CANCELED',
  'ERR_TOO_MANY_REQUESTS',
  'ERR_REQUEST_TOO_LARGE',
  'ERR_RESPONSE_TOO_LARGE',
  'ERR_READ_TOO_LARGE',
  'ERR_WRITE_TOO_LARGE',
  'ERR_LEASE_TOO_LARGE',
  'ERR_APPLIED_WITHOUT_ANSWER',
  'ERR_NO_SPACE',
  'ERR_QUOTA_EXCEEDED',
  'ERR_CORRUPT',
  'ERR_NOT_CAPABLE',
  'ERR_NOT_SUPPORTED_FOR_LEARNER',
  'ERR_NO_BACKUP',
  'ERR_INTERNAL',
  // keys
  'ERR_EMPTY_KEY',
  'ERR_KEY_NOT_FOUND',
  'ERR_VALUE_PROVIDED',
  'ERR_LEASE_PROVIDED',
  'ERR_TOO_MANY_OPS',
  'ERR_DUPLICATE_KEY',
  'ERR_INVALID_SORT_OPTION',
  'ERR_COMPACTED',
  'ERR_FUTURE_REV',
  // leases
  'ERR_LEASE_NOT_FOUND',
  'ERR_LEASE_EXIST',
  'ERR_LEASE_TTL_TOO_LARGE',
  'ERR_NOT_PRIMARY_LESSOR',
  // members
  'ERR_MEMBER_NOT_FOUND',
  'ERR_MEMBER_EXIST',
  'ERR_PEER_URL_EXIST',
  'ERR_MEMBER_BAD_URLS',
  'ERR_MEMBER_NOT_LEARNER',
  'ERR_LEARNER_NOT_READY',
  'ERR_TOO_MANY_LEARNERS',
  'ERR_NOT_ENOUGH_STARTED',
  'ERR_UNHEALTHY',
  'ERR_BAD_LEADER_TRANSFEREE',
  'ERR_CLUSTER_ID_MISMATCH',
  // users and roles
  'ERR_ROOT_USER_NOT_EXIST',
  'ERR_ROOT_ROLE_NOT_EXIST',
  'ERR_USER_EMPTY',
  'ERR_USER_EXIST',
  'ERR_USER_NOT_FOUND',
  'ERR_ROLE_EMPTY',
  'ERR_ROLE_EXIST',
  'ERR_ROLE_NOT_FOUND',
  'ERR_NAME_TOO_LONG',
  'ERR_ROOT_PASSWORD_EMPTY',
  'ERR_AUTH_FAILED',
  'ERR_NO_PASSWORD_USER',
  'ERR_PERMISSION_DENIED',
  'ERR_PERMISSION_NOT_GIVEN',
  'ERR_ROLE_NOT_GRANTED',
  'ERR_PERMISSION_NOT_GRANTED',
  'ERR_AUTH_NOT_ENABLED',
  'ERR_INVALID_AUTH_TOKEN',
  'ERR_INVALID_AUTH_MGMT',
  'ERR_AUTH_OLD_REVISION',
  'ERR_UNKNOWN_PERMISSION_TYPE',
  // versions
  'ERR_DOWNGRADE_VERSION_FORMAT',
  'ERR_DOWNGRADE_TARGET',
  'ERR_DOWNGRADE_IN_PROCESS',
  'ERR_DOWNGRADE_OLDER_KEEL',
  'ERR_DOWNGRADE_REFUSED',
  'ERR_CLUSTER_VERSION_UNAVAILABLE',
  'ERR_UNKNOWN_METHOD',
  // not implemented
  'ERR_NOT_BUILT',
] as const;

export type ServerErrorCode = (typeof SERVER_ERROR_CODES)[number];

const codes: ReadonlySet<string> = new Set(SERVER_ERROR_CODES);

/** Whether a code from another member, perhaps of another version, is known here. */
export function isServerCode(code: string): code is ServerErrorCode {
  return codes.has(code);
}

const shared = new Map<ServerErrorCode, ServerError>();

/** Returns the shared error for a code. */
export function refusal(code: ServerErrorCode): ServerError {
  let err = shared.get(code);
  if (err === undefined) {
    err = new ServerError(code);
    shared.set(code, err);
  }
  return err;
}
