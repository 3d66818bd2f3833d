import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { preview } from '../api/bytes.js';
import type { Entry } from '../api/kv.js';
import { getKey } from '../api/kv.js';
import { grouped } from './number-formats.js';

interface Props {
  readonly newest: Entry;
  /** Revision whose value is on the screen. */
  readonly shown: Entry;
  readonly onPick: (entry: Entry) => void;
}

/** Revisions loaded at a time. */
const STEP = 10;

/** Earlier values of a key, back to its creation or to the last compaction. */
export function History({ newest, shown, onPick }: Props): JSX.Element {
  const [entries, setEntries] = useState<readonly Entry[]>([newest]);
  const [end, setEnd] = useState('');
  const goBack = async (from: readonly Entry[], isWanted: () => boolean): Promise<void> => {
    setEnd('Loading');
    for (let found = from, i = 0; i < STEP; i++) {
      const last = found.at(-1) as Entry;
      const before = last.version === 1 ? null : await getKey(last.key, last.modRevision - 1).catch(errorText);
      if (!isWanted()) return;
      if (before === null || typeof before === 'string') return setEnd(before ?? 'The key was created here.');
      found = [...found, before];
      setEntries(found);
    }
    setEnd('');
  };
  useEffect(() => {
    let wanted = true;
    // A change of the key adds to what is known.
    const known = entries[0]?.modRevision === newest.modRevision ? entries : [newest];
    setEntries(known);
    void goBack(known, () => wanted);
    return () => {
      wanted = false;
    };
  }, [newest.modRevision]);
  const digits = grouped(newest.modRevision).length;
  return (
    <div class="history">
      <h3>History</h3>
      <ol>
        {entries.map((entry) => (
          <li key={entry.modRevision}>
            <button
              type="button"
              class="row"
              aria-current={entry.modRevision === shown.modRevision ? 'true' : undefined}
              onClick={() => onPick(entry.modRevision === newest.modRevision ? newest : entry)}
            >
              <span class="revision" style={{ width: `${digits}ch` }}>
                {grouped(entry.modRevision)}
              </span>
              <span class="value">{entry.value === '' ? '(empty)' : preview(entry.value, 160)}</span>
            </button>
          </li>
        ))}
      </ol>
      {end === '' ? (
        <button type="button" onClick={() => void goBack(entries, () => true)}>
          Older values
        </button>
      ) : (
        <p class="note">{end}</p>
      )}
    </div>
  );
}

function errorText({ message }: Error): string {
  return /compacted/.test(message) ? 'Older values were compacted.' : message;
}
