import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { useUnsaved } from '../state/unsaved.js';
import { edit, isEdited } from './edit.js';
import { KindList } from './kind-list.js';
import { kinds, loadKinds } from './kinds.js';
import { logOut } from './log-in.js';
import { ANONYMOUS, login } from './login.js';
import { LoginForm } from './login-form.js';
import { ObjectList } from './object-list.js';
import { ObjectPanel } from './object-panel.js';
import { chosen, closeObject, idOf, isKnown, kind, namespace, podTable } from './place.js';
import { isInTrouble } from './pod-state.js';
import { recoveries, serverTrouble } from './server-state.js';

/** Custom resources may be added at any time. */
const KINDS_MS = 30_000;

export function App(): JSX.Element {
  useUnsaved(isEdited.value);
  const now = login.value;
  const isAnonymous = now?.user?.username === ANONYMOUS;
  return (
    <>
      <header>
        <Headline />
        {now !== null && (
          <nav aria-label="Login">
            <span class="faint">{now.user?.username}</span>
            {(now.token !== '' || isAnonymous) && (
              <button type="button" onClick={logOut}>
                {isAnonymous ? 'Log in' : 'Log out'}
              </button>
            )}
          </nav>
        )}
      </header>
      {/* The state of all views ends with the login, and so do their logs and shells. */}
      {now === null ? <LoginForm /> : <Cluster />}
    </>
  );
}

function Cluster(): JSX.Element {
  useEffect(() => {
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
  useEffect(() => {
    const load = (): void => {
      // A kind that is missing from the new list would hide an open edit.
      if (edit.peek() !== null && kinds.peek().length > 1) return;
      // Without the list of kinds there are still pods.
      loadKinds().catch(() => {});
    };
    load();
    const timer = setInterval(load, KINDS_MS);
    return () => clearInterval(timer);
  }, [recoveries.value]);
  const place = chosen.value;
  return (
    <main class={place === null ? 'kube' : 'kube has-object'}>
      <KindList />
      {!isKnown.value ? (
        <p class="empty">{kinds.value.length > 1 ? 'The server has no such kind.' : 'Loading'}</p>
      ) : place === null ? (
        <ObjectList />
      ) : (
        <ObjectPanel key={`${idOf(kind.value)} ${place.namespace}/${place.name}`} kind={kind.value} place={place} />
      )}
    </main>
  );
}

function Headline(): JSX.Element {
  const [tone, text] = judge();
  return (
    <h1 class="health">
      <span class={`dot ${tone}`} aria-hidden="true" />
      <span role="status">{text}</span>
    </h1>
  );
}

/** Says in a sentence whether all pods run. */
function judge(): [tone: string, text: string] {
  if (login.value === null) return ['none', 'Not logged in'];
  const { rows, columns, error, isForbidden, isLive } = podTable.value;
  const where = namespace.value === '' ? '' : ` in ${namespace.value}`;
  if (serverTrouble.value !== '') return ['bad', serverTrouble.value];
  if (isForbidden.value) return ['none', `You may not list the pods${where || ' of all namespaces'}`];
  if (error.value !== '') return ['bad', error.value];
  const all = rows.value;
  if (all === null || !isLive.value) return ['none', 'Connecting'];
  if (all.length === 0) return ['none', `No pods yet${where}`];
  const bad = all.filter((row) => isInTrouble(row, columns.value)).length;
  if (bad > 0) return ['warn', `${bad} of ${all.length} pods ${bad === 1 ? 'does' : 'do'} not run${where}`];
  return ['good', `${all.length === 1 ? 'The pod is' : `All ${all.length} pods are`} well${where}`];
}

function onKey(event: KeyboardEvent): void {
  const isTyping = event.target instanceof Element && event.target.matches('input, textarea, select');
  if (event.key === '/' && !isTyping && !event.ctrlKey && !event.metaKey && !event.altKey) {
    event.preventDefault();
    document.getElementById('search')?.focus();
  }
  if (event.key === 'Escape' && !isTyping && document.querySelector('dialog[open]') === null) closeObject();
}
