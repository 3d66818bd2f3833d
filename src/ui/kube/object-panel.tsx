import type { JSX } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { getJson, getYaml, KubeError } from './call.js';
import { withoutMetadata } from './edit.js';
import { Events } from './events.js';
import type { AnyObject, Kind } from './kinds.js';
import { PODS, pathOf } from './kinds.js';
import { LiveTable } from './live-table.js';
import { Logs } from './logs.js';
import { ObjectActions } from './object-actions.js';
import { troubleOf } from './object-state.js';
import { ObjectTable } from './object-table.js';
import type { ObjectPlace } from './place.js';
import { closeObject, follow, idOf, table } from './place.js';
import type { Pod } from './pod-state.js';
import { reasonOf, runningContainers } from './pod-state.js';
import { recoveries } from './server-state.js';
import { Shell } from './shell.js';
import { StaleNote } from './stale-note.js';
import { Yaml } from './yaml.js';

interface Loaded {
  readonly object: AnyObject;
  readonly yaml: string;
}

export function ObjectPanel({ kind, place }: { readonly kind: Kind; readonly place: ObjectPlace }): JSX.Element {
  const path = pathOf(kind, place.namespace, place.name);
  const [loaded, setLoaded] = useState<Loaded | null>(null);
  const [error, setError] = useState('');
  const [hasShell, setShell] = useState(false);
  // The row is a new one whenever the object has changed.
  const row = table.value.rows.value?.find(
    ({ name, namespace }) => name === place.name && namespace === place.namespace,
  );
  const turns = useRef({ asked: 0, shown: 0 }).current;
  useEffect(() => {
    const turn = ++turns.asked;
    /** A slow response must not replace a later one. */
    const isLatest = (): boolean => {
      turns.shown = Math.max(turns.shown, turn);
      return turns.shown === turn;
    };
    Promise.all([getJson<AnyObject>(path), getYaml(path)]).then(
      ([object, yaml]) => {
        if (!isLatest()) return;
        // The bookkeeping of server-side apply is longer than most objects. The server keeps it when an edit leaves it out.
        setLoaded({ object, yaml: withoutMetadata(yaml, /^managedFields$/) });
        setError('');
      },
      (err: Error) => {
        if (!isLatest()) return;
        if (err instanceof KubeError && err.status === 403) setLoaded(null);
        setError(err.message);
      },
    );
  }, [path, row, recoveries.value]);
  const object = loaded?.object;
  const pod = idOf(kind) === idOf(PODS) && object !== undefined ? (object as unknown as Pod) : null;
  const reason = pod === null ? troubleOf(object ?? {}) : reasonOf(pod);
  const running = pod === null ? [] : runningContainers(pod);
  const labels = object?.spec?.template === undefined ? undefined : object.spec.selector?.matchLabels;
  return (
    <section class="key" aria-label="Object">
      <div class="bar">
        <h2>
          {kind.name} <code>{place.namespace === '' ? place.name : `${place.namespace}/${place.name}`}</code>
        </h2>
        {(running.length > 0 || hasShell) && (
          <button type="button" aria-pressed={hasShell} onClick={() => setShell(!hasShell)}>
            Shell
          </button>
        )}
        {object !== undefined && error === '' && (
          <ObjectActions kind={kind} path={path} place={place} object={object} />
        )}
        <button type="button" aria-keyshortcuts="Escape" onClick={closeObject}>
          Close
        </button>
      </div>
      {error !== '' && (
        <p class="empty" role="alert">
          {error}
        </p>
      )}
      {error === '' && loaded !== null && <StaleNote reason={table.value.error.value} />}
      {reason !== '' && <p class="reason">{reason}</p>}
      {hasShell && <Shell path={path} names={running} />}
      {labels !== undefined && <OwnPods labels={labels} namespace={place.namespace} />}
      {object?.metadata.uid !== undefined && <Events uid={object.metadata.uid} namespace={place.namespace} />}
      {pod !== null && <Logs path={path} pod={pod} />}
      <Yaml path={path} yaml={loaded?.yaml} canWrite={kind.verbs.includes('update')} />
    </section>
  );
}

function OwnPods({
  labels,
  namespace,
}: {
  readonly labels: Readonly<Record<string, string>>;
  readonly namespace: string;
}): JSX.Element {
  const selector = Object.entries(labels)
    .map(([name, value]) => `${name}=${value}`)
    .join(',');
  const pods = useMemo(
    () => new LiveTable(pathOf(PODS, namespace), `labelSelector=${encodeURIComponent(selector)}`),
    [namespace, selector],
  );
  useEffect(() => follow(() => pods), [pods]);
  return (
    <div class="part pods">
      <h3>Pods</h3>
      {pods.rows.value !== null && <StaleNote reason={pods.error.value} />}
      <ObjectTable kind={PODS} table={pods} />
    </div>
  );
}
