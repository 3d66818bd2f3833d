import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { editable, flawOfJson, formatsOf, parsed } from '../api/format.js';
import type { Entry } from '../api/kv.js';
import { writeKey } from '../api/kv.js';
import { edited, fromLines, toLines } from '../api/line-ends.js';
import { askToDrop, useUnsaved } from '../state/unsaved.js';
import { grouped } from './number-formats.js';
import { Value } from './value.js';

interface Props {
  /** Revision whose value is edited. */
  readonly entry: Entry;
  readonly newest: Entry | null;
  readonly onEnd: () => void;
}

/** Edits a value, and saves it only over the revision that the user has seen. */
export function Editor({ entry, newest, onEnd }: Props): JSX.Element {
  const format = formatsOf(entry.value).includes('text') ? 'text' : 'hex';
  const [first] = useState(() => toLines(editable(entry.value, format)));
  const [lines, setLines] = useState(first);
  const isChanged = lines.text !== first.text;
  useUnsaved(isChanged);
  const [seen, setSeen] = useState(newest);
  const [theirs, setTheirs] = useState<Entry | null | undefined>(undefined);
  const [error, setError] = useState('');
  const save = async (over: Entry | null): Promise<void> => {
    const text = fromLines(isChanged ? lines : first);
    const value = parsed(text, format);
    if (value === null) return setError('These are not pairs of hexadecimal digits.');
    const flaw = format === 'text' && over !== null && formatsOf(over.value).includes('json') ? flawOfJson(text) : null;
    if (flaw !== null && !confirm(`The stored value is JSON, and yours is not: ${flaw}\n\nSave it anyway?`)) return;
    try {
      const result = await writeKey(entry.key, value, over);
      if (result.done) return onEnd();
      setTheirs(result.theirs);
      setSeen(result.theirs);
      setError('');
    } catch (err) {
      setError((err as Error).message);
    }
  };
  return (
    <form
      class="editor"
      onSubmit={(event) => {
        event.preventDefault();
        void save(seen);
      }}
      onKeyDown={(event) => {
        if (event.key === 'Escape') {
          event.stopPropagation();
          if (!isChanged || askToDrop()) onEnd();
        }
        if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) void save(seen);
      }}
    >
      <textarea
        aria-label={format === 'hex' ? 'Value, as hexadecimal digits' : 'Value'}
        spellcheck={false}
        autofocus
        value={lines.text}
        onInput={({ currentTarget: { value } }) => setLines((before) => edited(before, value))}
      />
      {theirs !== undefined && (
        <div class="conflict" role="alert">
          <p>
            {theirs === null
              ? 'Nothing was saved: somebody deleted this key meanwhile.'
              : `Nothing was saved: somebody changed this key meanwhile, at revision ${grouped(theirs.modRevision)}. It is now:`}
          </p>
          {theirs !== null && <Value value={theirs.value} />}
        </div>
      )}
      {error !== '' && <p role="alert">{error}</p>}
      <div class="actions">
        <button type="submit" class="main">
          {theirs === undefined ? 'Save' : theirs === null ? 'Create it again' : 'Save mine over it'}
        </button>
        <button type="button" onClick={onEnd}>
          {theirs === undefined ? 'Cancel' : 'Keep theirs'}
        </button>
      </div>
    </form>
  );
}
