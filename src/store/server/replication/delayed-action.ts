import type { Env } from '../../../base/util/interfaces/env.js';

/**
 * Runs an action `ms` after schedule(), unless cancelled. Nearly every scheduled run is cancelled, so all runs share one timer, which is
 * not cleared and set again each time.
 */
export class DelayedAction {
  readonly #env: Env;
  readonly #ms: number;
  readonly #act: () => void;
  /** When schedule() was called, in ms on the monotonic clock, or -1 if the action is not scheduled. */
  #since = -1;
  #armed = false;

  constructor(env: Env, ms: number, act: () => void) {
    this.#env = env;
    this.#ms = ms;
    this.#act = act;
  }

  /** Schedules the action; keeps the earlier time if the action is already scheduled. */
  schedule(now: number): void {
    if (this.#since < 0) this.#since = now;
    if (!this.#armed) this.#arm(this.#ms);
  }

  cancel(): void {
    this.#since = -1;
  }

  #arm(delay: number): void {
    this.#armed = true;
    this.#env.timers.set(delay, () => {
      this.#armed = false;
      if (this.#since < 0) return;
      const left = this.#since + this.#ms - this.#env.clock.now();
      // Timers may fire slightly early.
      if (left >= 1) return this.#arm(left);
      this.#since = -1;
      this.#act();
    });
  }
}
