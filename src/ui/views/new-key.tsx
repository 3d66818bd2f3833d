import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { fromText, toText } from '../api/bytes.js';
import { needsLogin } from '../api/call.js';
import { writeKey } from '../api/kv.js';
import { openKey, selection } from '../state/place.js';
import { useUnsaved } from '../state/unsaved.js';
import { Dialog } from './dialog.js';

/** Button that asks for a new key and its value. */
export function NewKey(): JSX.Element {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        New key
      </button>
      {isOpen && <Form onEnd={() => setOpen(false)} />}
    </>
  );
}

function Form({ onEnd }: { readonly onEnd: () => void }): JSX.Element {
  const [error, setError] = useState('');
  const [isChanged, setChanged] = useState(false);
  const saved = useUnsaved(isChanged);
  const { kind, bytes } = selection.value;
  const prefix = kind === 'below' ? bytes : bytes.slice(0, bytes.lastIndexOf('/') + 1);
  const create = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const key = fromText(String(form.get('key')));
    // Forms send lines as CRLF.
    const value = fromText(String(form.get('value')).replaceAll('\r\n', '\n'));
    try {
      const result = await writeKey(key, value, null);
      if (!result.done) return setError('There is a key of this name already.');
      saved();
      onEnd();
      openKey(key);
    } catch (err) {
      setError((err as Error).message);
    }
  };
  return (
    <Dialog label="New key" onClose={onEnd} isChanged={isChanged} isAway={needsLogin.value}>
      <form onInput={() => setChanged(true)} onSubmit={(event) => void create(event)}>
        <label>
          Key
          <input name="key" required spellcheck={false} autocomplete="off" defaultValue={toText(prefix) ?? ''} />
        </label>
        <label>
          Value
          <textarea name="value" rows={8} spellcheck={false} />
        </label>
        {error !== '' && <p role="alert">{error}</p>}
        <div class="actions">
          <button type="submit" class="main">
            Create
          </button>
          <button type="button" onClick={onEnd}>
            Cancel
          </button>
        </div>
      </form>
    </Dialog>
  );
}
