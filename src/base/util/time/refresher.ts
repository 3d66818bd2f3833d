import type { Timers } from '../interfaces/env.js';

/** Time for which callers wait for a read before they go on without it, ms. */
const REFRESH_TIMEOUT_MS = 3000;

type Waiter = (isFresh: boolean) => void;

const NODE_TIMERS: Pick<Timers, 'set' | 'clear'> = {
  set: (ms, fn) => setTimeout(fn, ms),
  clear: (handle) => clearTimeout(handle as NodeJS.Timeout),
};

/** Repeats a read that may hang, on demand and one at a time. While a read is overdue, nobody waits for it. */
export class Refresher {
  readonly #read: (done: () => void) => void;
  readonly #onOverdue: (err: Error) => void;
  readonly #timers: Pick<Timers, 'set' | 'clear'>;
  readonly #waiting: Waiter[] = [];
  #state: 'idle' | 'reading' | 'overdue' = 'idle';

  constructor(read: (done: () => void) => void, onOverdue: (err: Error) => void, timers = NODE_TIMERS) {
    this.#read = read;
    this.#onOverdue = onOverdue;
    this.#timers = timers;
  }

  /** Calls back after a read that began after this call, since an earlier one may have missed a change. */
  refresh(cb: Waiter): void {
    if (this.#state === 'overdue') return cb(false);
    this.#waiting.push(cb);
    this.#begin();
  }

  #begin(): void {
    if (this.#state !== 'idle' || this.#waiting.length === 0) return;
    this.#state = 'reading';
    const served = this.#waiting.splice(0);
    const timer = this.#timers.set(REFRESH_TIMEOUT_MS, () => {
      this.#state = 'overdue';
      this.#onOverdue(new Error(`no answer for ${REFRESH_TIMEOUT_MS / 1000} s; check the mount`));
      for (const cb of [...served.splice(0), ...this.#waiting.splice(0)]) cb(false);
    });
    this.#read(() => {
      this.#timers.clear(timer);
      this.#state = 'idle';
      for (const cb of served) cb(true);
      this.#begin();
    });
  }
}
