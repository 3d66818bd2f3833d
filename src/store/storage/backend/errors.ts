import { messageOf } from '../../../base/util/thrown.js';

/**
 * Errors of a backend. Codes are stable, messages are not.
 *
 * - ERR_CORRUPT: a row, a counter or a file fails its check or is missing; the member must not serve from this store.
 * - ERR_HOLE: a flush is missing between others; the store matches no applied index and must be refetched.
 * - ERR_FORMAT: the folder was written by a newer version, or is not a Keel folder.
 * - ERR_OWNER: the folder belongs to another member or another cluster.
 * - ERR_LOCKED: another process has the folder open.
 * - ERR_IO: the store or the disk failed; `cause` has its error.
 * - ERR_STALE: a snapshot is older than what the member has applied.
 * - ERR_CLOSED: used after close.
 */
export type BackendErrorCode =
  | 'ERR_CORRUPT'
  | 'ERR_HOLE'
  | 'ERR_FORMAT'
  | 'ERR_OWNER'
  | 'ERR_LOCKED'
  | 'ERR_IO'
  | 'ERR_STALE'
  | 'ERR_CLOSED';

/** Maps the store's error codes to the backend's. An unreadable or missing file of the store is corruption, like a damaged row. */
const CODES: ReadonlyMap<unknown, BackendErrorCode> = new Map([
  ['ERR_LOCKED', 'ERR_LOCKED'],
  ['ERR_CORRUPT', 'ERR_CORRUPT'],
  ['ERR_MISSING', 'ERR_CORRUPT'],
  ['ENOENT', 'ERR_CORRUPT'],
]);

export class BackendError extends Error {
  override readonly name = 'BackendError';
  readonly code: BackendErrorCode;

  constructor(code: BackendErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }

  /** Wraps an error of the disk or the store; a BackendError stays as it is. */
  static from(err: unknown, doing: string): BackendError {
    if (err instanceof BackendError) return err;
    const message = messageOf(err);
    const code = CODES.get((err as { code?: unknown } | null)?.code) ?? 'ERR_IO';
    return new BackendError(code, `${doing}: ${message}`, err);
  }
}

export function closed(): BackendError {
  return new BackendError('ERR_CLOSED', 'backend: closed');
}

export function noRoom(purpose: string): BackendError {
  return new BackendError('ERR_IO', `backend: the disk is too full ${purpose}; free some space on it`);
}
