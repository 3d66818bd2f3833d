import type { JSX } from 'preact';
import type { Bytes } from '../api/bytes.js';
import { shown } from '../api/bytes.js';
import { needsLogin } from '../api/call.js';
import type { WriteResult } from '../api/kv.js';
import { Dialog } from './dialog.js';
import { useJob } from './job.js';

interface Props {
  readonly name: Bytes;
  readonly onDelete: () => Promise<WriteResult>;
  readonly onEnd: () => void;
}

export function DeleteQuestion({ name, onDelete, onEnd }: Props): JSX.Element {
  const { run, isRunning, error } = useJob('write', 'You may not delete this key.');
  const answer = async (): Promise<void> => {
    const result = await onDelete();
    if (result.done) onEnd();
    else throw new Error('Nothing was deleted: somebody changed this key meanwhile. Look at it first.');
  };
  return (
    <Dialog label="Delete a key" onClose={onEnd} isBusy={isRunning} isAway={needsLogin.value}>
      <p>
        Delete <code>{shown(name)}</code>?
      </p>
      <p class="faint">You can put it back until the next compaction, unless it has a lease.</p>
      {error !== '' && <p role="alert">{error}</p>}
      <div class="actions">
        {error === '' && (
          <button type="button" class="main danger" disabled={isRunning} onClick={() => run(answer)}>
            Delete
          </button>
        )}
        <button type="button" disabled={isRunning} onClick={onEnd}>
          {error === '' ? 'Keep it' : 'Close'}
        </button>
      </div>
    </Dialog>
  );
}
