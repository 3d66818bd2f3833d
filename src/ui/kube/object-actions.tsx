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

const RESTARTED = ['apps/deployments', 'apps/statefulsets', 'apps/daemonsets'];
const MERGE = 'application/merge-patch+json';

export function ObjectActions({ kind, path, place, object }: Props): JSX.Element {
  const [asks, setAsks] = useState<'scale' | 'restart' | 'delete' | null>(null);
  const end = (): void => setAsks(null);
  const replicas = object.spec?.replicas;
  return (
    <>
      {kind.canScale && replicas !== undefined && (
        <button type="button" onClick={() => setAsks('scale')}>
          Scale
        </button>
      )}
      {RESTARTED.includes(idOf(kind)) && (
        <button type="button" onClick={() => setAsks('restart')}>
          Restart
        </button>
      )}
      {kind.verbs.includes('delete') && (
        <button type="button" onClick={() => setAsks('delete')}>
          Delete
        </button>
      )}
      {asks === 'scale' && (
        <Question
          label="Scale"
          onEnd={end}
          onYes={(form) => patch(`${path}/scale`, { spec: { replicas: Number(form.get('replicas')) } })}
        >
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
            await call(path, { method: 'DELETE' });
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
  return (
    <Dialog label={label} onClose={onEnd}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          onYes(new FormData(event.currentTarget)).then(onEnd, (err: Error) => setError(err.message));
        }}
      >
        {children}
        {error !== '' && <p role="alert">{error}</p>}
        <div class="actions">
          <button type="submit" class={label === 'Delete' ? 'main danger' : 'main'}>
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
