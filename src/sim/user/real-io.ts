import { createHook } from 'node:async_hooks';
import type { SimProcess } from './sim-process.js';
import { currentProcess } from './sim-process.js';

/** The types of Node's async resources for files, sockets, look-ups, child processes and threads. */
const REAL = /^(FSREQ|TCP|UDP|PIPECONNECT|GETADDRINFO|HTTP|PROCESS|WORKER)/;

/** Reports the real I/O that simulated code starts. The hook slows every promise. @returns the function that removes it */
export function watchRealIo(onIo: (caller: SimProcess, type: string) => void): () => void {
  const hook = createHook({
    init(_id, type) {
      const caller = REAL.test(type) ? currentProcess() : undefined;
      if (caller !== undefined) onIo(caller, type);
    },
  }).enable();
  return () => hook.disable();
}
