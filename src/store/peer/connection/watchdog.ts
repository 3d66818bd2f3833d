import type { TimerHandle, Timers } from '../../../base/util/interfaces/env.js';

/** Number of checks within one time limit. */
const CHECKS = 3;

/**
 * Ends a wait that makes no progress. It counts its own checks rather than elapsed time. After a pause of this process, timers run before
 * the sockets are read, so elapsed time would make the other side look silent.
 */
export class Watchdog {
  readonly #timers: Timers;
  readonly #onStall: () => void;
  #timer: TimerHandle | null = null;
  #quietChecks = 0;

  constructor(timers: Timers, onStall: () => void) {
    this.#timers = timers;
    this.#onStall = onStall;
  }

  /** Calls `onStall` once there was no progress for `limitMs`, or up to a third longer. Replaces an earlier limit. */
  start(limitMs: number): void {
    this.stop();
    this.#quietChecks = 1;
    const check = (): void => {
      this.#timer = null;
      if (this.#quietChecks++ >= CHECKS) this.#onStall();
      else this.#timer = this.#timers.set(limitMs / CHECKS, check);
    };
    this.#timer = this.#timers.set(limitMs / CHECKS, check);
  }

  progress(): void {
    this.#quietChecks = 0;
  }

  stop(): void {
    if (this.#timer !== null) this.#timers.clear(this.#timer);
    this.#timer = null;
  }
}
