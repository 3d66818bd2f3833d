import { setMaxListeners } from 'node:events';
import type { ClientCore } from '../core/client-core.js';

/** Longest time that `close()` waits for functions under locks to end, and for the store to confirm the releases. */
const CLEANUP_MS = 3000;

/** Closes a client in two steps: all waits and calls end at once, and the connections close after the cleanups. */
export class Shutdown {
  readonly #core: ClientCore;
  readonly #begun = new AbortController();
  /** Tasks that will release something, or are doing so. */
  #tasks = 0;
  #finish: (() => void) | null = null;
  #done: Promise<void> | null = null;

  constructor(core: ClientCore) {
    this.#core = core;
    setMaxListeners(0, this.signal);
  }

  /** Fires when the client begins to close. */
  get signal(): AbortSignal {
    return this.#begun.signal;
  }

  /** Runs a task that a closing client waits for. */
  async awaits<T>(task: () => Promise<T>): Promise<T> {
    this.#tasks++;
    try {
      return await task();
    } finally {
      if (--this.#tasks === 0) this.#finish?.();
    }
  }

  close(): Promise<void> {
    if (this.#done !== null) return this.#done;
    const { timers } = this.#core.env;
    this.#done = new Promise((resolve) => {
      const timer = timers.set(CLEANUP_MS, () => this.#finish?.());
      this.#finish = () => {
        this.#finish = null;
        timers.clear(timer);
        this.#core.close();
        resolve();
      };
    });
    this.#begun.abort();
    this.#core.beginClose();
    if (this.#tasks === 0) this.#finish?.();
    return this.#done;
  }
}
