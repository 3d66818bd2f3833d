import type { Limits } from './limits.js';

/** Strikes without consequences. */
const STRIKES_MAX = 2;

/**
 * Limits how often a client may ping, like gRPC for Go: a ping too soon after the last one is a strike, and the third
 * strike ends the connection. The shortest interval depends on whether a call is open. Any HEADERS or DATA that we send
 * clears all strikes, since clients measure bandwidth while they receive.
 */
export class PingRule {
  readonly #limits: Limits;
  #strikes = 0;
  #forgiven = false;
  #lastAt = Number.NEGATIVE_INFINITY;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** Clears all strikes, because we sent HEADERS or DATA. */
  forgive(): void {
    this.#forgiven = true;
  }

  /** @returns false: too many pings */
  onPing(now: number, hasStreams: boolean): boolean {
    const since = now - this.#lastAt;
    this.#lastAt = now;
    if (this.#forgiven) {
      this.#forgiven = false;
      this.#strikes = 0;
      return true;
    }
    if (since < (hasStreams ? this.#limits.pingMinMs : this.#limits.pingMinIdleMs)) this.#strikes++;
    return this.#strikes <= STRIKES_MAX;
  }
}
