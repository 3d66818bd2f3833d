import type { Clock } from '../util/interfaces/env.js';

/** Tokens that return with time and with calls. A client that runs out of them is abusive. */
export class Budget {
  readonly #max: number;
  readonly #perMs: number;
  #tokens: number;
  #at: number;

  constructor(max: number, perSecond: number, now: number) {
    this.#max = max;
    this.#perMs = perSecond / 1000;
    this.#tokens = max;
    this.#at = now;
  }

  /** @returns false: not enough tokens left */
  take(clock: Clock, tokens = 1): boolean {
    if (this.#tokens < tokens) {
      const at = clock.now();
      this.#tokens = Math.min(this.#max, this.#tokens + (at - this.#at) * this.#perMs);
      this.#at = at;
      if (this.#tokens < tokens) return false;
    }
    this.#tokens -= tokens;
    return true;
  }

  give(tokens: number): void {
    if (this.#tokens < this.#max) this.#tokens = Math.min(this.#max, this.#tokens + tokens);
  }
}
