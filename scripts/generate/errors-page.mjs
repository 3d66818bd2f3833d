/** Makes the page of errors from the member's table of statuses, and the client's tables of codes. */
import { code, importBuilt, page, table } from './pages.mjs';

/** Meanings of the client's codes that no text of etcd explains. */
const MEANINGS = {
  ERR_CANCELED: 'Your signal fired, or you called `close()`. If the signal was a timeout, the message says so.',
  ERR_COUNT_MISMATCH: 'A semaphore is in use with another count, or its queue has a key that no semaphore wrote.',
  ERR_DATA_LOSS: 'The server reports damaged data.',
  ERR_DEADLINE_EXCEEDED:
    'No member responded within the timeout. If none was reached, the message ends with the reason.',
  ERR_ELECTION_NOT_LEADER: '`proclaim` was called on an Election that does not lead.',
  ERR_FAILED_PRECONDITION: 'The server rejects the request in its present state.',
  ERR_GUARD_FAILED: 'The `guard` of a write did not hold, so nothing was written.',
  ERR_INTERNAL: 'The transport failed, or the response could not be decoded.',
  ERR_INVALID_ARGUMENT: 'An argument or an option is wrong. The message names it.',
  ERR_INVALID_VALUE:
    'A value is not text, is not JSON, does not fit its schema, or would lose fields in an update. For `once`, the key of the job holds other data.',
  ERR_ITERABLE_FAILED:
    'The iterable of `putAll` has thrown an error, which is the `cause`. The entries before it were written.',
  ERR_LEASE_LOST: 'A lease was not renewed for its whole TTL.',
  ERR_LOCKED:
    'Somebody else held the lock, or all slots of the semaphore, during all of `waitMs`, or when you called `tryLock`.',
  ERR_NOT_FOUND: 'The server does not have what the request names.',
  ERR_NOT_LOCKED: '`guard` was called on a Mutex that is not locked.',
  ERR_OUT_OF_RANGE: 'A number in the request is outside the range that the server accepts.',
  ERR_PERMISSION_DENIED: 'The user lacks the permission for this request.',
  ERR_QUOTA_EXCEEDED: 'A write would exceed the quota of a prefix, and has no effect. The message names both.',
  ERR_RESOURCE_EXHAUSTED:
    'A request or a response is larger than its limit, or the server has reached a limit of its own.',
  ERR_SESSION_EXPIRED: 'The lease of a lock or election is gone, or its session was closed.',
  ERR_UNAUTHENTICATED: 'Your password function failed, or a proxy rejected the credentials.',
  ERR_UNAVAILABLE: 'The connection was lost during a write or a stream, or could not be made for a stream.',
  ERR_UNIMPLEMENTED: 'The server does not implement this method. It may be an older etcd, or no etcd at all.',
  ERR_UNKNOWN: 'No other code fits. Read the message.',
};

async function clientTables() {
  const { CODE_BY_TEXT, CODE_BY_GRPC, OWN_CODES } = await importBuilt('src/client/errors.ts');
  const meaning = (name) => {
    if (!Object.hasOwn(MEANINGS, name)) throw new Error(`${name} needs a line in MEANINGS of ${import.meta.url}`);
    return [code(name), MEANINGS[name]];
  };
  const byText = Object.entries(CODE_BY_TEXT).map(([text, name]) => [code(name), code(text)]);
  return {
    own: table(['`KeelError.code`', 'meaning'], [...Object.values(CODE_BY_GRPC), ...OWN_CODES].sort().map(meaning)),
    texts: table(['`KeelError.code`', 'text'], byText.sort()),
  };
}

export async function errorsPage() {
  const errors = await importBuilt('src/store/rpc/errors.ts');
  const { tooLarge } = await importBuilt('src/base/h2/grpc/texts.ts');
  const names = new Map(Object.entries(errors.Code).map(([name, number]) => [number, name]));
  const row = ([subject, status]) => [
    subject,
    `${status.code} ${names.get(status.code)}`,
    code(status.message) || "the error's own",
  ];
  const member = Object.entries(errors.SERVER_STATUS).map(([name, status]) => [code(name), status]);
  const request = [
    ['the metadata `client-api-version` is not UTF-8', errors.RPC_STATUS.invalidClientApiVersion],
    ["a request from Go's client to a member that is cut off", errors.RPC_STATUS.sentAway],
    ['any request at a member that has diverged', errors.RPC_STATUS.diverged],
    ['any request at a member that has lost its data directory', errors.RPC_STATUS.pathLost],
    ['an unknown health service', errors.RPC_STATUS.unknownHealthService],
    ['no message', errors.NO_MESSAGE],
    ['an invalid message', errors.undecodable('unexpected EOF')],
    ['an invalid message in a stream', errors.undecodableInStream('unexpected EOF')],
    ['a message above `--max-request-bytes` + 512 KiB', tooLarge(2_200_010, 2_097_152)],
    ['an unknown service', errors.unknownPath('/a.B/C', () => false)],
    ['an unknown method', errors.unknownPath('/etcdserverpb.KV/Nope', () => true)],
  ];
  return page('errors', {
    ...(await clientTables()),
    member: table(['error of a member (`ServerError.code`)', 'gRPC status', 'text'], member.map(row)),
    request: table(['request', 'gRPC status', 'text'], request.map(row)),
  });
}
