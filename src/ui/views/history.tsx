import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { Bytes } from '../api/bytes.js';
import { preview, toBase64 } from '../api/bytes.js';
import type { Entry } from '../api/kv.js';
import { useDeletions } from '../state/deletions.js';
import { useVersions } from '../state/versions.js';
import { Comparison } from './comparison.js';
import { SearchNote } from './deletion-list.js';
import { grouped } from './number-formats.js';
import { Revision } from './revision.js';

interface Props {
  readonly name: Bytes;
  /** Null if the key does not exist now. */
  readonly newest: Entry | null;
  /** Revision whose value is on the screen. */
  readonly shown: Entry | null;
  readonly onPick: (entry: Entry) => void;
  readonly onPutBack: (entry: Entry) => void;
}

/** Revisions loaded at a time. */
const STEP = 10;

/** Earlier values and deletions of a key, back to the last compaction. */
export function History({ name, newest, shown, onPick, onPutBack }: Props): JSX.Element {
  const [rows, setRows] = useState(STEP);
  const [isAsked, setAsked] = useState(false);
  // A search makes the store read its whole history, so for a key that exists it waits until the user asks.
  const isSearching = isAsked || newest === null;
  const search = useDeletions({ key: toBase64(name) }, isSearching);
  // The last row is compared with one further version.
  const { versions, end } = useVersions(name, newest, search.found.value, rows + 1);
  const oldest = grouped(versions.at(-1)?.revision ?? 0);
  const lastSeenRevision = useRef(0);
  if (newest !== null) lastSeenRevision.current = newest.modRevision;
  // Until the search has caught up, its last deletion may be an earlier one.
  const [last, previous] = versions;
  const isLastDeletion = last?.entry === null && last.revision > lastSeenRevision.current;
  const deletedValue = shown === null && isLastDeletion ? previous?.entry : null;
  return (
    <div class="history">
      {deletedValue && (
        <p class="offer">
          <button type="button" class="main" onClick={() => onPutBack(deletedValue)}>
            Put back the deleted value
          </button>
        </p>
      )}
      {shown && <Comparison key={shown.modRevision} shown={shown} versions={versions} />}
      <h3>History</h3>
      <ol>
        {versions.slice(0, rows).map(({ revision, entry }) => (
          <li key={revision}>
            <button
              type="button"
              class="row"
              disabled={entry === null}
              aria-current={revision === shown?.modRevision ? 'true' : undefined}
              onClick={() => entry && onPick(entry)}
            >
              <Revision of={revision} newest={versions[0]?.revision ?? 0} />
              {entry === null ? (
                <span class="removed">deleted</span>
              ) : (
                <span class="value">{preview(entry.value, 160) || '(empty)'}</span>
              )}
            </button>
          </li>
        ))}
      </ol>
      {end === 'loading' && <p class="note">Loading</p>}
      {end === 'limit' && (
        <button type="button" onClick={() => setRows(rows + STEP)}>
          Older values
        </button>
      )}
      {end === 'start' && isSearching && (
        <SearchNote search={search}>No earlier version has been found so far.</SearchNote>
      )}
      {end === 'start' && !isSearching && (
        <p class="note">
          The key was created here.{' '}
          <button type="button" onClick={() => setAsked(true)}>
            Look further back
          </button>
        </p>
      )}
      {end instanceof Error && (
        <p class="note">
          {/compacted/.test(end.message) ? `The values before revision ${oldest} were compacted.` : end.message}
        </p>
      )}
    </div>
  );
}
