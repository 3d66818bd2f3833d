import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { owner } from '../api/call.js';
import { logIn } from '../state/login.js';
import { unsaved } from '../state/unsaved.js';

export function Login(): JSX.Element {
  const [error, setError] = useState('');
  const [isBusy, setBusy] = useState(false);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    setBusy(true);
    try {
      await logIn(String(form.get('name')), String(form.get('password')));
    } catch (err) {
      setError((err as Error).message);
      setBusy(false);
    }
  };
  return (
    <main class="login">
      <form onSubmit={(event) => void submit(event)}>
        <p>{owner.value ? `The login of ${owner.value} has ended.` : 'This cluster has users.'}</p>
        {unsaved.value > 0 && (
          <p>
            {owner.value
              ? `The unsaved changes are kept only if ${owner.value} logs in again.`
              : 'A login drops the unsaved changes.'}
          </p>
        )}
        <label>
          Name
          <input name="name" autocomplete="username" required autofocus />
        </label>
        <label>
          Password
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
        <button type="submit" class="main" disabled={isBusy}>
          Log in
        </button>
        {error !== '' && <p role="alert">{error}</p>}
      </form>
    </main>
  );
}
