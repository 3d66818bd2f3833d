import { messageOf } from '../../../base/util/thrown.js';

/**
 * Errors of reading and writing a file. Codes are stable; messages are bbolt's own where it has one, since etcdutl
 * prints them.
 *
 * - ERR_FORMAT: not a bbolt file, or not one of etcd's schema.
 * - ERR_CORRUPT: pages that contradict each other, lie outside of the file, or are shared.
 * - ERR_CLOSED: used after close.
 * - ERR_IO: the store failed; `cause` has its error.
 */
export type BboltErrorCode = 'ERR_FORMAT' | 'ERR_CORRUPT' | 'ERR_CLOSED' | 'ERR_IO';

export class BboltError extends Error {
  override readonly name = 'BboltError';
  readonly code: BboltErrorCode;

  constructor(code: BboltErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }

  /** Wraps an error of the store; a BboltError stays as it is. */
  static from(err: unknown): BboltError {
    if (err instanceof BboltError) return err;
    return new BboltError('ERR_IO', messageOf(err), err);
  }
}
