import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { shown } from '../api/bytes.js';
import { needsLogin } from '../api/call.js';
import type { Deleted, DeletePlan } from '../api/prefix-delete.js';
import { deletePrefix, planDelete, RESERVED } from '../api/prefix-delete.js';
import { Dialog } from './dialog.js';
import { MAY_NOT_READ, useJob } from './job.js';
import type { ToolProps } from './tool-parts.js';
import { keyCount } from './tool-parts.js';
import { undoCommand } from './undo-command.js';

/** Counts the keys of a prefix, and deletes them after a confirmation. Each count is good for one attempt. */
export function PrefixDeleteQuestion({ prefix, onEnd }: ToolProps): JSX.Element {
  const [plan, setPlan] = useState<DeletePlan | null>(null);
  const [deleted, setDeleted] = useState<Deleted | null>(null);
  const counting = useJob('read', MAY_NOT_READ);
  const deleting = useJob('write', 'You may not delete all of these keys, so nothing was deleted.');
  const count = (): void => {
    deleting.stop();
    setPlan(null);
    counting.run(async (stop) => setPlan(await planDelete(prefix, stop)));
  };
  useEffect(count, []);
  const error = counting.error || deleting.error;
  const isAsking = error === '' && deleted === null && plan?.keys !== 0;
  return (
    <Dialog label="Delete a prefix" onClose={onEnd} isBusy={deleting.isRunning} isAway={needsLogin.value}>
      {deleted !== null ? (
        <p>
          Deleted {keyCount(deleted.keys)}. To take that back before the next compaction, run{' '}
          <code class="command">{undoCommand(deleted.revision)}</code>
        </p>
      ) : plan?.keys === 0 ? (
        <p>
          No key begins with <code>{shown(prefix)}</code> now. The list Deletions shows what was deleted, and how to
          take it back.
        </p>
      ) : (
        <p>
          Delete every key that begins with <code>{shown(prefix)}</code>? {counting.isRunning && 'Counting the keys.'}
        </p>
      )}
      {isAsking && plan !== null && <Consequences {...plan} />}
      {error !== '' && <p role="alert">{error}</p>}
      <div class="actions">
        {isAsking && (
          <button
            type="button"
            class="main danger"
            disabled={plan === null || deleting.isRunning}
            onClick={() => plan && deleting.run(async () => setDeleted(await deletePrefix(plan)))}
          >
            Delete {plan === null ? 'the keys' : keyCount(plan.keys)}
          </button>
        )}
        {error !== '' && !prefix.startsWith(RESERVED) && (
          <button key="count" type="button" onClick={count}>
            Count again
          </button>
        )}
        <button key="end" type="button" disabled={deleting.isRunning} onClick={onEnd}>
          {isAsking ? 'Keep them' : 'Close'}
        </button>
      </div>
    </Dialog>
  );
}

function Consequences({ prefix, keys, leased }: DeletePlan): JSX.Element {
  return (
    <>
      <p>
        This deletes <strong>{keyCount(keys)}</strong>, unless the prefix changes before you confirm.{' '}
        {RESERVED.startsWith(prefix) && `Keel's own keys below ${RESERVED} stay.`}
      </p>
      <p>
        <code>keelctl undo</code> can take the delete back, but only until the next compaction. You get the full command
        afterwards.
      </p>
      {leased === 0 ? (
        <p>None of the keys has a lease, so all would return.</p>
      ) : (
        <p class="full">{keyCount(leased)} with a lease would not return.</p>
      )}
    </>
  );
}
