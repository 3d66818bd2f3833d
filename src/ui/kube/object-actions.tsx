import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Dialog } from '../views/dialog.js';
import { call } from './call.js';
import type { AnyObject, Kind } from './kinds.js';
import type { ObjectPlace } from './place.js';
import { closeObject, idOf } from './place.js';

interface Props {
  readonly kind: Kind;
  readonly path: string;
  readonly place: ObjectPlace;
  readonly object: AnyObject;
}

type Action = 'scale' | 'restart' | 'delete';

const RESTARTED = ['apps/deployments', 'apps/statefulsets', 'apps/daemonsets'];
const MERGE = 'application/merge-patch+json';

export function ObjectActions({ kind, path, place, object }: Props): JSX.Element {
  /** An open question is about the object as it was when the question opened. */
  const [question, setQuestion] = useState<{ readonly asks: Action; readonly about: AnyObject } | null>(null);
  const ask = (asks: Action): void => setQuestion({ asks, about: object });
  const end = (): void => setQuestion(null);
  const { asks, about = object } = question ?? {};
  const replicas = about.spec?.replicas;
  const scale = async (form: FormData): Promise<void> => {
    const wanted = Number(form.get('replicas'));
    // Writing the same number again would undo a change by somebody else.
    if (wanted !== replicas) await patch(`${path}/scale`, { spec: { replicas: wanted } });
  };
  return (
    <>
      {kind.canScale && replicas !== undefined && (
        <button type="button" onClick={() => ask('scale')}>
          Scale
        </button>
      )}
      {RESTARTED.includes(idOf(kind)) && (
        <button type="button" onClick={() => ask('restart')}>
          Restart
        </button>
      )}
      {kind.verbs.includes('delete') && (
        <button type="button" onClick={() => ask('delete')}>
          Delete
        </button>
      )}
      {asks === 'scale' && (
        <Question label="Scale" onEnd={end} onYes={scale}>
          <label>
            Pods of {place.name}
            <input name="replicas" type="number" min={0} defaultValue={replicas} required />
          </label>
        </Question>
      )}
      {asks === 'restart' && (
        <Question label="Restart" onEnd={end} onYes={() => patch(path, restarted())}>
          <p>
            Replace the pods of <code>{place.name}</code> by new ones?
          </p>
        </Question>
      )}
      {asks === 'delete' && (
        <Question
          label="Delete"
          onEnd={end}
          onYes={async () => {
            // A StatefulSet gives a new pod the name of the old one.
            const body = JSON.stringify({ preconditions: { uid: about.metadata.uid } });
            await call(path, { method: 'DELETE', type: 'application/json', body });
            closeObject();
          }}
        >
          <p>
            Delete {kind.name} <code>{place.name}</code>?
          </p>
        </Question>
      )}
    </>
  );
}

/** Annotation by which `kubectl rollout restart` starts a rollout. */
function restarted(): object {
  const annotations = { 'kubectl.kubernetes.io/restartedAt': new Date().toISOString() };
  return { spec: { template: { metadata: { annotations } } } };
}

async function patch(path: string, change: object): Promise<void> {
  await call(path, { method: 'PATCH', type: MERGE, body: JSON.stringify(change) });
}

interface QuestionProps {
  readonly label: string;
  readonly onYes: (form: FormData) => Promise<void>;
  readonly onEnd: () => void;
  readonly children: JSX.Element;
}

function Question({ label, onYes, onEnd, children }: QuestionProps): JSX.Element {
  const [error, setError] = useState('');
  const [isBusy, setBusy] = useState(false);
  return (
    <Dialog label={label} onClose={onEnd}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          setBusy(true);
          onYes(new FormData(event.currentTarget)).then(onEnd, (err: Error) => {
            setError(err.message);
            setBusy(false);
          });
        }}
      >
        {children}
        {error !== '' && <p role="alert">{error}</p>}
        <div class="actions">
          <button type="submit" class={label === 'Delete' ? 'main danger' : 'main'} disabled={isBusy}>
            {label}
          </button>
          <button type="button" onClick={onEnd}>
            Cancel
          </button>
        </div>
      </form>
    </Dialog>
  );
}
