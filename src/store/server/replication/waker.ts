import type { Env } from '../../../base/util/interfaces/env.js';

/**
 * Runs the pump at the end of a turn, once for all parts that have work for it. Created first, because these parts need
 * it before there is a pump.
 */
export class Waker {
  /** Set by the pump. */
  run: () => void = () => {};
  readonly #env: Env;
  #scheduled = false;
  #stopped = false;

  constructor(env: Env) {
    this.#env = env;
  }

  /** Schedules a run at the end of this turn. */
  readonly wake = (): void => {
    if (this.#scheduled || this.#stopped) return;
    this.#scheduled = true;
    this.#env.timers.defer(() => {
      this.#scheduled = false;
      if (this.#stopped) return;
      try {
        this.run();
      } catch (err) {
        this.#env.fatal(err as Error);
      }
    });
  };

  get stopped(): boolean {
    return this.#stopped;
  }

  stop(): void {
    this.#stopped = true;
  }
}
