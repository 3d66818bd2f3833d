import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { diff } from '../api/diff.js';
import { ignoreSecondClick } from '../views/dialog.js';
import { DiffLines } from '../views/diff-lines.js';
import { call, getYaml, KubeError, YAML } from './call.js';
import type { Edit } from './edit.js';
import { edit, withoutMetadata } from './edit.js';

interface Props {
  readonly path: string;
  /** Undefined while the object cannot be read. */
  readonly yaml: string | undefined;
  readonly canWrite: boolean;
}

/** The fields that the server changes with every write. */
const BOOKKEEPING = /^(?:managedFields|resourceVersion|generation)$/;
const VERSION = /^ +"?resourceVersion"?: *["']?[1-9]/m;

/** Object as YAML. */
export function Yaml({ path, yaml, canWrite }: Props): JSX.Element | null {
  if (edit.value !== null) return <Editor path={path} now={edit.value} />;
  if (yaml === undefined) return null;
  const begin = (): void => {
    edit.value = { before: yaml, text: yaml };
  };
  return (
    <div class="part value-box">
      <h3>
        YAML{' '}
        {canWrite && (
          <button type="button" onClick={begin}>
            Edit
          </button>
        )}
      </h3>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, which the keyboard can do then. */}
      <pre tabIndex={0}>{yaml}</pre>
    </div>
  );
}

/** An edit is tried first, and shows what it would change. Only a second button applies it. */
function Editor({ path, now }: { readonly path: string; readonly now: Edit }): JSX.Element {
  const [trial, setTrial] = useState<{ readonly of: Edit; readonly changes: readonly string[] } | null>(null);
  const [error, setError] = useState('');
  const [isApplying, setApplying] = useState(false);
  // The text may have changed while its trial was under way.
  const changes = trial?.of === now ? trial.changes : null;
  const put = { method: 'PUT', type: YAML, body: now.text } as const;
  const fail = (err: Error): void => {
    const isLate = err instanceof KubeError && err.status === 409;
    setTrial(null);
    setApplying(false);
    setError(
      isLate ? 'Nothing was saved: somebody changed this object meanwhile. Cancel, and edit it anew.' : err.message,
    );
  };
  const tryOut = async (): Promise<void> => {
    setError('');
    if (VERSION.test(now.before) && !VERSION.test(now.text)) {
      throw new Error(
        'Keep the line with resourceVersion, because without it you would overwrite the changes of others.',
      );
    }
    const after = await getYaml(`${path}?dryRun=All`, put);
    setTrial({ of: now, changes: diff(withoutMetadata(now.before, BOOKKEEPING), withoutMetadata(after, BOOKKEEPING)) });
  };
  const onApply = (): void => {
    setApplying(true);
    call(path, put).then(() => {
      if (edit.peek() === now) edit.value = null;
    }, fail);
  };
  return (
    <div class="part editor">
      <h3>YAML</h3>
      <textarea
        aria-label="YAML"
        spellcheck={false}
        autofocus
        rows={24}
        value={now.text}
        readOnly={isApplying}
        onInput={({ currentTarget }) => {
          edit.value = { before: now.before, text: currentTarget.value };
        }}
      />
      <div class="actions">
        <button type="button" class={changes === null ? 'main' : ''} onClick={() => tryOut().catch(fail)}>
          Show changes
        </button>
        <button
          type="button"
          onClick={() => {
            edit.value = null;
          }}
        >
          Cancel
        </button>
      </div>
      {error !== '' && (
        <p role="alert" ref={reveal}>
          {error}
        </p>
      )}
      {changes !== null && (
        <div ref={reveal} onClickCapture={ignoreSecondClick}>
          <Changes lines={changes} />
          <div class="actions">
            <button type="button" class="main" disabled={isApplying || changes.length === 0} onClick={onApply}>
              Apply
            </button>
          </div>
        </div>
      )}
    </div>
  );
}

/** In a low window, the response to a button would appear below its edge. */
function reveal(element: HTMLElement | null): void {
  queueMicrotask(() => element?.scrollIntoView({ block: 'nearest' }));
}

function Changes({ lines }: { readonly lines: readonly string[] }): JSX.Element {
  if (lines.length === 0) return <p class="faint">Nothing would change.</p>;
  return <DiffLines lines={lines} />;
}
