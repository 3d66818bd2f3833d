import type { Signal } from '@preact/signals';
import { effect, signal } from '@preact/signals';

export interface User {
  readonly username: string;
  readonly uid?: string;
}

export const ANONYMOUS = 'system:anonymous';

export interface Login {
  /** Kept in memory only, so that it ends with the tab. It is empty behind `kubectl proxy`, which has its own credentials. */
  readonly token: string;
  /** Null if the server did not say who this is. */
  readonly user: User | null;
  /** Ends every request of this login. */
  readonly end: AbortController;
}

/** Null: nobody is logged in, and the page shows nothing of the cluster. */
export const login = signal<Login | null>(null);

/** Why the page asks for a token, or '' if that needs no explanation. */
export const loginNote = signal('');

export function endLogin(note = ''): void {
  login.peek()?.end.abort();
  loginNote.value = note;
  login.value = null;
}

/** Makes a signal that returns to its first value whenever a login begins or ends. */
export function loginSignal<T>(first: T): Signal<T> {
  const state = signal(first);
  effect(() => {
    void login.value;
    state.value = first;
  });
  return state;
}
