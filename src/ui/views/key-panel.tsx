import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { Bytes } from '../api/bytes.js';
import { shown } from '../api/bytes.js';
import type { Entry } from '../api/kv.js';
import { lastWrite, writeKey } from '../api/kv.js';
import { useKey } from '../state/keys.js';
import { close } from '../state/place.js';
import { DeleteQuestion } from './delete-question.js';
import { Editor } from './editor.js';
import { History } from './history.js';
import { LeaseTime } from './lease-time.js';
import { LiveLabel } from './live-label.js';
import { grouped, size } from './number-formats.js';
import { PutBackQuestion } from './put-back-question.js';
import { Value } from './value.js';

/** A key: its value, its revisions, and what can be done with it. */
export function KeyPanel({ name }: { name: Bytes }): JSX.Element {
  const keys = useKey(name);
  const isDenied = keys.state === 'denied';
  // A new search brings a new model. The key stays as it was until that model has loaded it.
  const known = useRef<Entry | null | undefined>(undefined);
  if (keys.entries.has(name)) known.current = keys.entries.get(name);
  /** Undefined: not loaded yet; null: there is no such key. */
  const newest = isDenied ? undefined : known.current;
  const isOutdated = lastWrite.value.key === name && lastWrite.value.revision > keys.revision;
  const [older, setOlder] = useState<Entry | null>(null);
  /** Held here, so that the editor stays when others change or delete the key. */
  const [inEditor, setInEditor] = useState<Entry | null>(null);
  const isEditing = inEditor !== null;
  /** The watch keeps `newest` current, so the guard of a delete stays with the version about which the user was asked. */
  const [toDelete, setToDelete] = useState<Entry | null>(null);
  const [toPutBack, setToPutBack] = useState<Entry | null>(null);

  const entry = inEditor ?? (isDenied ? null : (older ?? newest));
  return (
    <section class="key" aria-label="Key">
      <div class="bar">
        <h2>
          <code>{shown(name)}</code>
        </h2>
        <LiveLabel of={keys} isOld={Boolean(entry) && entry?.modRevision !== newest?.modRevision} />
        {older && !isEditing && !isDenied && (
          <button type="button" onClick={() => setToPutBack(older)}>
            Put back this version
          </button>
        )}
        {newest && !isEditing && (
          <>
            <button type="button" disabled={isOutdated} onClick={() => setInEditor(older ?? newest)}>
              {older === null ? 'Edit' : 'Edit this one'}
            </button>
            <button type="button" disabled={isOutdated} onClick={() => setToDelete(newest)}>
              Delete
            </button>
          </>
        )}
        <button type="button" aria-keyshortcuts="Escape" onClick={close}>
          Close
        </button>
      </div>
      {isDenied && (
        <p class="empty" role="alert">
          You may not read this key.
        </p>
      )}
      {newest === null && older === null && <p class="empty">There is no such key now.</p>}
      {entry && (
        <>
          <Facts entry={entry} />
          {older !== null && (
            <p class="note">
              This is revision {grouped(older.modRevision)}, not the newest.{' '}
              <button type="button" onClick={() => setOlder(null)}>
                Show the newest
              </button>
            </p>
          )}
          {isEditing ? (
            <Editor
              entry={entry}
              newest={known.current ?? null}
              onEnd={() => {
                setInEditor(null);
                setOlder(null);
              }}
            />
          ) : (
            <Value key={entry.modRevision} value={entry.value} />
          )}
        </>
      )}
      {!isEditing && newest !== undefined && (
        <History
          name={name}
          newest={newest}
          shown={older ?? newest}
          onPick={(one) => setOlder(one.modRevision === newest?.modRevision ? null : one)}
          onPutBack={setToPutBack}
        />
      )}
      {toPutBack && (
        <PutBackQuestion
          older={toPutBack}
          newest={newest ?? null}
          onEnd={(isWritten) => {
            setToPutBack(null);
            if (isWritten) setOlder(null);
          }}
        />
      )}
      {toDelete && (
        <DeleteQuestion name={name} onDelete={() => writeKey(name, null, toDelete)} onEnd={() => setToDelete(null)} />
      )}
    </section>
  );
}

function Facts({ entry }: { entry: Entry }): JSX.Element {
  return (
    <dl class="facts">
      <div>
        <dt>Revision</dt>
        <dd>{grouped(entry.modRevision)}</dd>
      </div>
      <div>
        <dt>Created</dt>
        <dd>at revision {grouped(entry.createRevision)}</dd>
      </div>
      <div>
        <dt>Version</dt>
        <dd>{grouped(entry.version)}</dd>
      </div>
      <div>
        <dt>Size</dt>
        <dd>{size(entry.value.length)}</dd>
      </div>
      {entry.lease !== '0' && (
        <div>
          <dt>Lease</dt>
          <dd>
            <LeaseTime id={entry.lease} />
          </dd>
        </div>
      )}
    </dl>
  );
}
