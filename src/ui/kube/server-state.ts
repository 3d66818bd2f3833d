import { signal } from '@preact/signals';
import { whileVisible } from '../state/while-visible.js';
import { call, KubeError } from './call.js';
import { login, loginSignal } from './login.js';

/** Why the page is behind although its watches are open, or ''. They stay open while the server or its store is silent. */
export const serverTrouble = loginSignal('');

/** Counts the times that the server has responded again. Streams start anew then, since their connections may be dead. */
export const recoveries = signal(0);

const POLL_MS = 2000;
/** The server itself waits 2 s for its store. */
const PATIENCE_MS = 5000;
const SILENT = 'The server does not respond: this is the last known state';
const NO_STORE = 'The store has no quorum or does not respond: this is the last known state';

/** The poll also finds out that a token has expired or was revoked, which ends no watch. */
export function followServer(): void {
  whileVisible(POLL_MS, async () => {
    const as = login.peek();
    if (as === null) return;
    const trouble = await call('/readyz', { signal: AbortSignal.timeout(PATIENCE_MS) })
      .then((answer) => answer.text())
      .then(() => '', troubleOf);
    if (as !== login.peek()) return;
    if (serverTrouble.peek() === SILENT && trouble !== SILENT) recoveries.value++;
    serverTrouble.value = trouble;
  });
}

function troubleOf(err: unknown): string {
  if (!(err instanceof KubeError) || err.status === 0) return SILENT;
  return err.message.includes('[-]etcd') ? NO_STORE : '';
}
