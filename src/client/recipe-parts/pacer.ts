import type { ClientEnv } from '../core/env.js';

/** Far below the 50 ms that a live map promises, since a slice may follow the decoding of a page or a garbage collection. */
const SLICE_MS = 5;

/** Cuts long work into slices, between which the event loop turns: `if (pacer.isDue) await pacer.rest()`. */
export class Pacer {
  readonly #env: ClientEnv;
  #sliceEnd: number;

  constructor(env: ClientEnv) {
    this.#env = env;
    this.#sliceEnd = env.clock.now() + SLICE_MS;
  }

  get isDue(): boolean {
    return this.#env.clock.now() >= this.#sliceEnd;
  }

  async rest(): Promise<void> {
    await new Promise<void>((resolve) => this.#env.timers.defer(resolve));
    this.#sliceEnd = this.#env.clock.now() + SLICE_MS;
  }
}
