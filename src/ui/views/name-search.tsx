import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { shown } from '../api/bytes.js';
import { needsLogin } from '../api/call.js';
import type { NameSearch } from '../api/name-search.js';
import { searchOn } from '../api/name-search.js';
import { openKey } from '../state/place.js';
import { Dialog } from './dialog.js';
import { MAY_NOT_READ, useJob } from './job.js';
import { grouped } from './number-formats.js';
import type { ToolProps } from './tool-parts.js';
import { keyCount, ToolHeading } from './tool-parts.js';

/** Finds the keys of a prefix by any part of their names. The store has no index for that, so the search goes in steps. */
export function NameSearchDialog({ prefix, onEnd }: ToolProps): JSX.Element {
  const [search, setSearch] = useState<NameSearch | null>(null);
  const job = useJob('read', MAY_NOT_READ);
  const goOn = (from: NameSearch): void =>
    job.run(async (stop) => {
      for await (const state of searchOn(prefix, from, stop)) setSearch(state);
    });
  const start = (event: SubmitEvent): void => {
    event.preventDefault();
    const text = String(new FormData(event.currentTarget as HTMLFormElement).get('text'));
    job.stop();
    setSearch(null);
    goOn({ text, matches: [], looked: 0, last: null, left: 0 });
  };
  return (
    <Dialog label="Find in names" onClose={onEnd} isAway={needsLogin.value}>
      <ToolHeading title="Find keys in" prefix={prefix} />
      <form class="bar" onSubmit={start}>
        <input
          name="text"
          type="search"
          aria-label="Any part of the name"
          placeholder="Any part of the name"
          required
          spellcheck={false}
          autocomplete="off"
        />
        <button type="submit" class="main">
          Find
        </button>
      </form>
      <ol class="results">
        {search?.matches.map((key) => (
          <li key={key}>
            <button type="button" class="link" onClick={() => openKey(key)}>
              {shown(key)}
            </button>
          </li>
        ))}
      </ol>
      {search !== null && <Progress {...search} />}
      {job.error !== '' && <p role="alert">{job.error}</p>}
      <div class="actions">
        {search !== null && search.left > 0 && (
          <button type="button" onClick={() => (job.isRunning ? job.stop() : goOn(search))}>
            {job.isRunning ? 'Stop' : 'Look further'}
          </button>
        )}
        <button type="button" onClick={onEnd}>
          Close
        </button>
      </div>
    </Dialog>
  );
}

function Progress({ text, matches, looked, last, left }: NameSearch): JSX.Element {
  const reach =
    left === 0
      ? `all ${keyCount(looked)}`
      : `${grouped(looked)} of ${keyCount(looked + left)}, up to ${shown(last ?? '')}`;
  return (
    <p class="faint">
      Found {keyCount(matches.length)} with “{text}”. Looked at {reach}.
    </p>
  );
}
