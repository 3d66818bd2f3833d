import { messageOf } from '../../../base/util/thrown.js';

/**
 * Errors of sending and receiving a snapshot. Codes are stable, messages are not.
 *
 * - ERR_CORRUPT: a chunk is damaged, cut, repeated or out of order, or the rows do not match the sender's counts.
 * - ERR_FORMAT: not a snapshot of Keel, or one of a newer version.
 * - ERR_INCOMPLETE: the stream ended before its end marker.
 * - ERR_ABORTED: used after abort.
 * - ERR_IO: the store failed; `cause` has its error.
 */
export type SnapshotErrorCode = 'ERR_CORRUPT' | 'ERR_FORMAT' | 'ERR_INCOMPLETE' | 'ERR_ABORTED' | 'ERR_IO';

export class SnapshotError extends Error {
  override readonly name = 'SnapshotError';
  readonly code: SnapshotErrorCode;

  constructor(code: SnapshotErrorCode, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
  }

  /** Wraps an error of the store; a SnapshotError stays as it is. */
  static from(err: unknown): SnapshotError {
    if (err instanceof SnapshotError) return err;
    return new SnapshotError('ERR_IO', `snapshot: ${messageOf(err)}`, err);
  }
}
