import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { unsaved } from '../state/unsaved.js';
import { needsToken, useToken } from './call.js';
import { KindList } from './kind-list.js';
import { kinds, loadKinds } from './kinds.js';
import { ObjectList } from './object-list.js';
import { ObjectPanel } from './object-panel.js';
import { chosen, closeObject, isKnown, kind, podTable } from './place.js';
import { isInTrouble } from './pod-state.js';
import { isStoreAway } from './store-state.js';

/** Custom resources may be added at any time. */
const KINDS_MS = 30_000;

export function App(): JSX.Element {
  useEffect(() => {
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
  const asks = needsToken.value;
  useEffect(() => {
    if (asks) return;
    // Without the list of kinds there are still pods.
    // A kind that is missing from the new list would take an open edit with it.
    const load = (): void => void (unsaved.peek() === 0 && loadKinds().catch(() => {}));
    load();
    const timer = setInterval(load, KINDS_MS);
    return () => clearInterval(timer);
  }, [asks]);
  const place = chosen.value;
  const hasKinds = kinds.value.length > 1;
  return (
    <>
      <header>
        <Headline />
      </header>
      {asks && <TokenForm />}
      {/* An edit waits, hidden, for the next token. */}
      {(!asks || unsaved.value > 0) && (
        <main class={place === null ? 'kube' : 'kube has-object'}>
          <KindList />
          {!isKnown.value ? (
            <p class="empty">{hasKinds ? 'The server has no such kind.' : 'Loading'}</p>
          ) : place === null ? (
            <ObjectList />
          ) : (
            <ObjectPanel
              key={`${kind.value.plural} ${place.namespace}/${place.name}`}
              kind={kind.value}
              place={place}
            />
          )}
        </main>
      )}
    </>
  );
}

/** Whether all pods run, in a sentence. */
function Headline(): JSX.Element {
  const { rows, columns, error, isWhole } = podTable.value;
  const all = isWhole.value ? rows.value : null;
  const bad = all?.filter((row) => isInTrouble(row, columns.value)).length ?? 0;
  const trouble = isStoreAway.value
    ? 'The store has no quorum or does not respond: this is the last known state'
    : error.value;
  const [tone, text] = needsToken.value
    ? ['none', 'Not logged in']
    : trouble !== ''
      ? ['bad', trouble]
      : all === null
        ? ['none', 'Connecting']
        : all.length === 0
          ? ['none', 'No pods yet']
          : bad === 0
            ? ['good', all.length === 1 ? 'The pod is well' : `All ${all.length} pods are well`]
            : ['warn', `${bad} of ${all.length} pods ${bad === 1 ? 'does' : 'do'} not run`];
  return (
    <h1 class="health">
      <span class={`dot ${tone}`} aria-hidden="true" />
      <span role="status">{text}</span>
    </h1>
  );
}

function TokenForm(): JSX.Element {
  return (
    <main class="login">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          useToken(String(new FormData(event.currentTarget).get('token')));
        }}
      >
        <p>
          The server wants to know who you are. Either run <code>kubectl proxy</code> and open this page at its address,
          or paste a token, as <code>kubectl create token NAME</code> makes them. Its account needs the role{' '}
          <code>view</code> to look, or <code>edit</code> to make changes.
        </p>
        <label>
          Token
          <input name="token" type="password" autocomplete="off" required autofocus />
        </label>
        <button type="submit" class="main">
          Log in
        </button>
      </form>
    </main>
  );
}

function onKey(event: KeyboardEvent): void {
  const isTyping = event.target instanceof Element && event.target.matches('input, textarea, select');
  if (event.key === '/' && !isTyping && !event.ctrlKey && !event.metaKey && !event.altKey) {
    event.preventDefault();
    document.getElementById('search')?.focus();
  }
  if (event.key === 'Escape' && !isTyping && document.querySelector('dialog[open]') === null) closeObject();
}
