import { KeelError } from '../../../client/index.js';
import { ApiError, expired, internalError, serviceUnavailable, timeout, tooManyRequests } from '../../api/api-error.js';

/** Temporary failures: 503 with Retry-After. */
const UNAVAILABLE = new Set([
  'ERR_UNAVAILABLE',
  'ERR_NO_LEADER',
  'ERR_NOT_LEADER',
  'ERR_LEADER_CHANGED',
  'ERR_NOT_CAPABLE',
  'ERR_STOPPED',
  'ERR_UNHEALTHY',
  'ERR_CANCELED',
]);

export const LIST_TOO_OLD = 'The resourceVersion for the provided list is too old.';

/** Translates a KeelError for clients of the API. ApiErrors and bugs pass unchanged. */
export function storeError(err: unknown): unknown {
  if (!(err instanceof KeelError)) return err;
  if (UNAVAILABLE.has(err.code)) return serviceUnavailable(err.message);
  // API users are not told the store's address or why it is unreachable.
  if (err.code === 'ERR_DEADLINE_EXCEEDED') return Object.assign(timeout('context deadline exceeded'), { cause: err });
  if (err.code === 'ERR_TIMEOUT') return timeout(err.message);
  if (isTooLarge(err)) return new ApiError(413, 'RequestEntityTooLarge', err.message);
  if (err.code === 'ERR_TOO_MANY_REQUESTS') return tooManyRequests(err.message, 1);
  // Kubernetes rejects a write beyond a ResourceQuota with this status too.
  if (err.code === 'ERR_QUOTA_EXCEEDED') return new ApiError(403, 'Forbidden', err.message);
  if (err.code === 'ERR_COMPACTED') return expired(LIST_TOO_OLD);
  return internalError(err.message);
}

/** Awaits a request to the store and throws its KeelErrors as ApiErrors. */
export async function asApiError<T>(request: Promise<T>): Promise<T> {
  try {
    return await request;
  } catch (err) {
    throw storeError(err);
  }
}

export function isCompacted(err: unknown): boolean {
  return err instanceof KeelError && err.code === 'ERR_COMPACTED';
}

export function isFuture(err: unknown): boolean {
  return err instanceof KeelError && err.code === 'ERR_FUTURE_REV';
}

/** Whether a member, or the client before sending, refused the request for its size. */
function isTooLarge(err: KeelError): boolean {
  return (
    err.code === 'ERR_REQUEST_TOO_LARGE' ||
    (err.code === 'ERR_RESOURCE_EXHAUSTED' && /larger than max/.test(err.message))
  );
}

/** 504 for a revision that the store did not reach in time. */
export function tooLargeResourceVersion(asked: number, current: number): ApiError {
  return timeout(`Too large resource version: ${asked}, current: ${current}`, {
    causes: [{ reason: 'ResourceVersionTooLarge', message: 'Too large resource version' }],
    retryAfterSeconds: 1,
  });
}

/** 410 for a watch that starts before the events kept. */
export function tooOldResourceVersion(asked: number, oldest: number): ApiError {
  return expired(`too old resource version: ${asked} (${oldest})`);
}
