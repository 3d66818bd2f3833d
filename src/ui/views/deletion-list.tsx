import type { JSX } from 'preact';
import type { Bytes } from '../api/bytes.js';
import { shown } from '../api/bytes.js';
import { rangeOf } from '../api/kv.js';
import type { Deletion, DeletionSearch } from '../state/deletions.js';
import { DELETIONS_MAX, useDeletions } from '../state/deletions.js';
import { useKeyExists } from '../state/keys.js';
import { openKey } from '../state/place.js';
import { grouped } from './number-formats.js';
import { Revision } from './revision.js';
import { UndoCommand, withUndoLines } from './undo-command.js';
import { Window } from './window.js';

const ROW_HEIGHT = 26;

/** Lists the deletions below a prefix, as far back as the store's history goes. */
export function DeletionList({ prefix }: { readonly prefix: Bytes }): JSX.Element {
  const search = useDeletions(rangeOf(prefix));
  const deletions = search.found.value.toReversed();
  const newest = deletions[0]?.revision ?? 0;
  return (
    <>
      <SearchNote search={search}>
        {deletions.length === 0
          ? 'No deletion has been found so far.'
          : 'Open a key to put it back, or to see its versions.'}
      </SearchNote>
      {deletions.length === DELETIONS_MAX && (
        <p class="note">
          These are the last {grouped(DELETIONS_MAX)} deletions. Search for a longer prefix to see others.
        </p>
      )}
      <Window
        role="group"
        aria-label="Deletions, newest first"
        items={withUndoLines(deletions, () => true)}
        rowHeight={ROW_HEIGHT}
        row={(row) =>
          'undoRevision' in row ? (
            <UndoCommand key={row.undoRevision} revision={row.undoRevision} newest={newest} />
          ) : (
            <Row key={`${row.revision} ${row.key}`} deletion={row} newest={newest} />
          )
        }
      />
    </>
  );
}

function Row({ deletion, newest }: { readonly deletion: Deletion; readonly newest: number }): JSX.Element {
  const { key, revision } = deletion;
  const isBack = useKeyExists(key);
  return (
    <button type="button" class="row change deleted" onClick={() => openKey(key)}>
      <Revision of={revision} newest={newest} />
      <span class="kind">deleted</span>
      <span title={shown(key)}>{shown(key)}</span>
      {isBack && <span class="back">is back</span>}
    </button>
  );
}

/** Shows a sentence about the result of a search and how far back the search goes, or else why it has failed. */
export function SearchNote({
  search,
  children,
}: {
  readonly search: DeletionSearch;
  readonly children: string;
}): JSX.Element {
  const [error, compactRevision] = [search.error.value, search.compactRevision.value];
  if (error !== '') {
    return (
      <p class="note" role="alert">
        {/denied/.test(error) ? 'Deletions appear here when you search for a prefix that you may read.' : error}
      </p>
    );
  }
  return (
    <p class="note">
      {children} {compactRevision > 0 && `The history before revision ${grouped(compactRevision)} was compacted.`}
    </p>
  );
}
