import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useLayoutEffect, useState } from 'preact/hooks';
import { shown } from '../api/bytes.js';
import type { ChangeRow } from '../state/change-log.js';
import { BACK } from '../state/change-log.js';
import { model } from '../state/keys.js';
import { openKey, selection } from '../state/place.js';
import { DeletionList } from './deletion-list.js';
import { LiveLabel } from './live-label.js';
import { clock } from './number-formats.js';
import { Revision } from './revision.js';
import { UndoCommand, withUndoLines } from './undo-command.js';
import { Window } from './window.js';

const ROW_HEIGHT = 26;

/** Whether the list shows the deletions of the whole history instead of the last changes. */
const showsDeletions = signal(false);

/** Last changes below the selected prefix, and new ones as they come. */
export function ChangeList(): JSX.Element {
  const keys = model.value.shown.value;
  const { bytes } = selection.value;
  const isLive = keys.state === 'live';
  const isDenied = keys.state === 'denied';
  const [paused, setPaused] = useState<readonly ChangeRow[] | null>(null);
  useLayoutEffect(() => setPaused(null), [bytes, isDenied]);
  const changes = paused ?? keys.changes;
  const newest = changes[0]?.revision ?? 0;
  const below = bytes !== '' && (
    <>
      {' '}
      below <code>{shown(bytes)}</code>
    </>
  );
  if (showsDeletions.value) {
    return (
      <section class="changes" aria-label="Deletions">
        <div class="bar">
          <h2>Deletions{below}</h2>
          <button type="button" onClick={toggleDeletions}>
            Last changes
          </button>
        </div>
        <DeletionList prefix={bytes} />
      </section>
    );
  }
  return (
    <section class="changes" aria-label="Changes">
      <div class="bar">
        <h2>Last changes{below}</h2>
        {paused ? <span class="state">paused</span> : <LiveLabel of={keys} />}
        <button type="button" aria-pressed={paused !== null} onClick={() => setPaused(paused ? null : changes)}>
          {paused ? 'Go on' : 'Pause'}
        </button>
        <button type="button" onClick={toggleDeletions}>
          Deletions
        </button>
      </div>
      {changes.length === 0 ? (
        <p class="empty">
          {isDenied && 'Changes appear here when you search for a prefix that you may read.'}
          {isLive && `None of the last ${BACK} changes was made here. New ones appear as they are made.`}
        </p>
      ) : (
        <Window
          role="group"
          aria-label="Changes, newest first"
          items={withUndoLines(changes, ({ type }) => type === 'delete')}
          rowHeight={ROW_HEIGHT}
          row={(row) =>
            'undoRevision' in row ? (
              <UndoCommand key={row.undoRevision} revision={row.undoRevision} newest={newest} />
            ) : (
              <Row key={`${row.revision} ${row.key}`} row={row} newest={newest} />
            )
          }
        />
      )}
    </section>
  );
}

function toggleDeletions(): void {
  showsDeletions.value = !showsDeletions.value;
}

function Row({ row, newest }: { readonly row: ChangeRow; readonly newest: number }): JSX.Element {
  const { type, isNew, key, preview, revision, at } = row;
  const kind = type === 'delete' ? 'deleted' : isNew ? 'new' : 'changed';
  return (
    <button type="button" class={`row change ${kind}`} onClick={() => openKey(key)}>
      <Revision of={revision} newest={newest} />
      <span class="kind">{kind}</span>
      <span class="name" title={shown(key)}>
        {shown(key)}
      </span>
      <span class="value">{preview}</span>
      {at !== 0 && <span class="time">at {clock(at)}</span>}
    </button>
  );
}
