import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { needsLogin, owner } from '../api/call.js';
import { logOut } from '../state/login.js';
import type { View } from '../state/place.js';
import { close, openView, selection, view } from '../state/place.js';
import { unsaved } from '../state/unsaved.js';
import { AccessView } from './access.js';
import { ChangeList } from './change-list.js';
import { Health } from './health.js';
import { KeyPanel } from './key-panel.js';
import { KeyTree } from './key-tree.js';
import { LeasesView } from './leases.js';
import { Login } from './login.js';
import { MemberTable } from './member-table.js';
import { PrefixTools } from './prefix-tools.js';
import { Timeline } from './timeline.js';
import { TopView } from './top.js';

const VIEWS: readonly (readonly [View, string])[] = [
  ['keys', 'Keys'],
  ['leases', 'Leases'],
  ['access', 'Users'],
  ['top', 'Top'],
];

export function App(): JSX.Element {
  useEffect(() => {
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
  return (
    <>
      <header>
        <Health />
        <nav aria-label="Views">
          {VIEWS.map(([id, name]) => (
            <button
              key={id}
              type="button"
              aria-current={view.value === id ? 'page' : undefined}
              onClick={() => openView(id)}
            >
              {name}
            </button>
          ))}
          {owner.value && (
            <>
              <span class="user">{owner.value}</span>
              <button type="button" onClick={logOut}>
                Log out
              </button>
            </>
          )}
        </nav>
      </header>
      {needsLogin.value && <Login />}
      {/* An edit waits, hidden, for the next login of its user. */}
      {(!needsLogin.value || unsaved.value > 0) && <Body />}
    </>
  );
}

function Body(): JSX.Element {
  const Shown = { keys: Keys, leases: LeasesView, access: AccessView, top: TopView }[view.value];
  return (
    <>
      <MemberTable />
      <Timeline />
      <Shown />
    </>
  );
}

function Keys(): JSX.Element {
  const { kind, bytes } = selection.value;
  return (
    <main class={kind === 'key' ? 'keys has-key' : 'keys'}>
      <KeyTree />
      {kind === 'key' ? <KeyPanel key={bytes} name={bytes} /> : <ChangeList />}
      {kind === 'below' && <PrefixTools prefix={bytes} />}
    </main>
  );
}

function onKey(event: KeyboardEvent): void {
  const isTyping = event.target instanceof Element && event.target.matches('input, textarea, select');
  if (event.key === '/' && !isTyping && !event.ctrlKey && !event.metaKey && !event.altKey) {
    const input = document.getElementById('search');
    if (input === null) return;
    event.preventDefault();
    input.focus();
  }
  if (event.key === 'Escape' && !isTyping && document.querySelector('dialog[open]') === null) close();
}
