import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { fromText, toText } from '../api/bytes.js';
import { needsLogin } from '../api/call.js';
import { writeKey } from '../api/kv.js';
import { openKey, selection } from '../state/place.js';
import { useUnsaved } from '../state/unsaved.js';
import { Dialog } from './dialog.js';
import { MAY_NOT_WRITE, useJob } from './job.js';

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
  const job = useJob('write', MAY_NOT_WRITE);
  const valueBox = useRef<HTMLTextAreaElement>(null);
  const [isChanged, setChanged] = useState(false);
  const saved = useUnsaved(isChanged);
  const { kind, bytes } = selection.value;
  const prefix = kind === 'below' ? bytes : bytes.slice(0, bytes.lastIndexOf('/') + 1);
  const create = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const key = fromText(String(form.get('key')));
    // Forms send lines as CRLF.
    const value = fromText(String(form.get('value')).replaceAll('\r\n', '\n'));
    job.run(async () => {
      const result = await writeKey(key, value, null);
      if (!result.done) throw new Error('There is a key of this name already.');
      saved();
      onEnd();
      openKey(key);
    });
  };
  // The name is filled in, so a second Enter on the button "New key" would create an empty key.
  const toValue = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' || event.isComposing) return;
    event.preventDefault();
    if (!event.repeat) valueBox.current?.focus();
  };
  return (
    <Dialog label="New key" onClose={onEnd} isChanged={isChanged} isBusy={job.isRunning} isAway={needsLogin.value}>
      <form onInput={() => setChanged(true)} onSubmit={create}>
        <label>
          Key
          <input
            name="key"
            required
            spellcheck={false}
            autocomplete="off"
            defaultValue={toText(prefix) ?? ''}
            onKeyDown={toValue}
          />
        </label>
        <label>
          Value
          <textarea ref={valueBox} name="value" rows={8} spellcheck={false} />
        </label>
        {job.error !== '' && <p role="alert">{job.error}</p>}
        <div class="actions">
          <button type="submit" class="main">
            Create
          </button>
          <button type="button" disabled={job.isRunning} onClick={onEnd}>
            Cancel
          </button>
        </div>
      </form>
    </Dialog>
  );
}
