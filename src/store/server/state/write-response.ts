import type { MvccStore, ReadCallback, WriteResult } from '../../mvcc/index.js';
import { refusal, ServerError } from '../errors.js';
import type { PendingProposal } from './own-proposals.js';

/**
 * Answers a write once the rows of its response are read. The write stays applied whatever happens here. So if the rows are gone, the
 * client gets a timeout, which means an unknown outcome. A refusal would wrongly say that nothing has changed.
 */
export function respondWithRows<T extends WriteResult>(
  mvcc: MvccStore,
  applied: T,
  { done, ctx }: PendingProposal<T>,
): void {
  const onRead: ReadCallback<T> = (err, result) => {
    if (err !== null) done.fail(new ServerError('ERR_INTERNAL', err.message));
    else if (result === 'abandoned') done.fail(refusal('ERR_CANCELED'));
    else if (result === 'too-large' || result === 'no-memory') done.fail(refusal('ERR_APPLIED_WITHOUT_ANSWER'));
    else if (typeof result === 'string') done.fail(refusal('ERR_TIMEOUT'));
    else done.ok(result as T);
  };
  done.applied?.(applied);
  mvcc.readResponseRows(applied, onRead, ctx ?? undefined);
}
