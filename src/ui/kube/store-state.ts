import { signal } from '@preact/signals';
import { whileVisible } from '../state/while-visible.js';
import { call, KubeError } from './call.js';

/** Set while the server cannot read its store. Its watches stay open then, and show the last known state. */
export const isStoreAway = signal(false);

const POLL_MS = 2000;

export function followStore(): void {
  whileVisible(POLL_MS, async () => {
    isStoreAway.value = await call('/readyz')
      .then(
        (answer) => answer.text().then(() => false),
        (err) => err instanceof KubeError && err.message.includes('[-]etcd'),
      )
      .catch(() => false);
  });
}
