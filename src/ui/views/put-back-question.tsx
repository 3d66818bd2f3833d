import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { shown } from '../api/bytes.js';
import { needsLogin } from '../api/call.js';
import type { Entry } from '../api/kv.js';
import { writeKey } from '../api/kv.js';
import { Dialog } from './dialog.js';
import { MAY_NOT_WRITE, useJob } from './job.js';
import { grouped } from './number-formats.js';
import { ValueDiff } from './value-diff.js';

interface Props {
  readonly older: Entry;
  /** Null if the key does not exist now. */
  readonly newest: Entry | null;
  readonly onEnd: (isWritten: boolean) => void;
}

/** Shows what putting back an older value would change, and writes it after a confirmation. */
export function PutBackQuestion({ older, newest, onEnd }: Props): JSX.Element {
  // The watch keeps `newest` current. The diff and the write's guard stay with the state about which the user was asked.
  const [seen] = useState(newest);
  const job = useJob('write', MAY_NOT_WRITE);
  const error = leaseObjection(older, seen) || job.error;
  const putBack = async (): Promise<void> => {
    const { done } = await writeKey(older.key, older.value, seen);
    if (done) onEnd(true);
    else throw new Error('Nothing was written: somebody changed this key meanwhile. Look at it first.');
  };
  return (
    <Dialog label="Put back a version" onClose={() => onEnd(false)} isBusy={job.isRunning} isAway={needsLogin.value}>
      <p>
        Put <code>{shown(older.key)}</code> back to its value of revision {grouped(older.modRevision)}?
      </p>
      <ValueDiff before={seen?.value} after={older.value} />
      {error !== '' && <p role="alert">{error}</p>}
      <div class="actions">
        {error === '' && (
          <button type="button" class="main" disabled={job.isRunning} onClick={() => job.run(putBack)}>
            Put back
          </button>
        )}
        <button type="button" disabled={job.isRunning} onClick={() => onEnd(false)}>
          {error === '' ? 'Cancel' : 'Close'}
        </button>
      </div>
    </Dialog>
  );
}

function leaseObjection(older: Entry, newest: Entry | null): string {
  if (older.lease !== '0') {
    return 'This version had a lease, so it cannot be put back: a lock or a registration must not return without its owner.';
  }
  if (newest !== null && newest.lease !== '0') {
    return 'This key has a lease now, so it is left alone: it belongs to the program that holds the lease.';
  }
  return '';
}
