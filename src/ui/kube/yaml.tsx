import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { diff } from '../api/diff.js';
import { useUnsaved } from '../state/unsaved.js';
import { DiffLines } from '../views/diff-lines.js';
import { call, KubeError } from './call.js';

interface Props {
  readonly path: string;
  readonly yaml: string;
  readonly canWrite: boolean;
}

const TYPE = 'application/yaml';

/** Object as YAML. An edit is tried first, and shows what it would change. */
export function Yaml({ path, yaml, canWrite }: Props): JSX.Element {
  /** Text as it was when the edit began, and now. */
  const [edit, setEdit] = useState<{ readonly before: string; readonly text: string } | null>(null);
  const [changes, setChanges] = useState<readonly string[] | null>(null);
  const [error, setError] = useState('');
  useUnsaved(edit !== null && edit.text !== edit.before);
  const end = (): void => {
    setEdit(null);
    setChanges(null);
    setError('');
  };
  const send = async (text: string, before: string, isTrial: boolean): Promise<void> => {
    try {
      const query = isTrial ? '?dryRun=All' : '';
      const answer = await call(`${path}${query}`, { method: 'PUT', type: TYPE, accept: TYPE, body: text });
      setError('');
      if (!isTrial) return end();
      const after = withoutBookkeeping(await answer.text());
      setChanges(diff(withoutBookkeeping(before), after));
    } catch (err) {
      const isLate = err instanceof KubeError && err.status === 409;
      setError(
        isLate
          ? 'Nothing was saved: somebody changed this object meanwhile. Cancel, and edit it anew.'
          : (err as Error).message,
      );
    }
  };
  if (edit === null) {
    return (
      <div class="part value-box">
        <h3>
          YAML{' '}
          {canWrite && (
            <button type="button" onClick={() => setEdit({ before: yaml, text: yaml })}>
              Edit
            </button>
          )}
        </h3>
        {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, which the keyboard can do then. */}
        <pre tabIndex={0}>{yaml}</pre>
      </div>
    );
  }
  const { before, text } = edit;
  return (
    <form
      class="part editor"
      onSubmit={(event) => {
        event.preventDefault();
        void send(text, before, changes === null);
      }}
    >
      <h3>YAML</h3>
      <textarea
        aria-label="YAML"
        spellcheck={false}
        autofocus
        rows={24}
        value={text}
        onInput={({ currentTarget }) => {
          setEdit({ before, text: currentTarget.value });
          setChanges(null);
        }}
      />
      {changes !== null && <Changes lines={changes} />}
      {error !== '' && <p role="alert">{error}</p>}
      <div class="actions">
        <button type="submit" class="main" disabled={changes?.length === 0}>
          {changes === null ? 'Show changes' : 'Apply'}
        </button>
        <button type="button" onClick={end}>
          Cancel
        </button>
      </div>
    </form>
  );
}

function Changes({ lines }: { readonly lines: readonly string[] }): JSX.Element {
  if (lines.length === 0) return <p class="faint">Nothing would change.</p>;
  return <DiffLines lines={lines} />;
}

/** Leaves out lines that the server changes with every write. */
function withoutBookkeeping(yaml: string): string {
  return yaml
    .replace(/^ {2}managedFields:\n(?: {2}[ -].*\n)*/m, '')
    .replace(/^ {2}(?:resourceVersion|generation): .*\n/gm, '');
}
