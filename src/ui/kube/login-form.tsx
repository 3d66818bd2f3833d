import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { logIn } from './log-in.js';
import { loginNote } from './login.js';

export function LoginForm(): JSX.Element {
  const [isBusy, setBusy] = useState(false);
  return (
    <main class="login">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          setBusy(true);
          void logIn(String(new FormData(event.currentTarget).get('token')).trim()).then(() => setBusy(false));
        }}
      >
        <p>
          The server wants to know who you are. Either run <code>kubectl proxy</code> and open this page at its address,
          or paste a token, as <code>kubectl create token NAME</code> makes them. Its account needs the role{' '}
          <code>view</code> to look, or <code>edit</code> to make changes.
        </p>
        <label>
          Token
          <input name="token" type="password" autocomplete="off" required ref={focus} />
        </label>
        {loginNote.value !== '' && <p role="alert">{loginNote}</p>}
        <button type="submit" class="main" disabled={isBusy}>
          Log in
        </button>
      </form>
    </main>
  );
}

/** `autofocus` works only once in a page. */
function focus(input: HTMLInputElement | null): void {
  queueMicrotask(() => input?.focus());
}
