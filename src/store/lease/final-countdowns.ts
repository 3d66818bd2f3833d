import type { Countdown, CountdownBatch, OwnCountdown } from './types.js';

/** Whether a former leader's countdown, taken at `index`, may replace ours. It may not if we have renewed the lease, or granted it anew. */
export function supersedes(index: number, own: OwnCountdown): boolean {
  return own.isRestarted && own.grantIndex <= index;
}

/**
 * The countdowns of all leases at the end of this member's leadership, until the next leader has taken them.
 *
 * Leadership may move on faster than the countdowns. So those that this member had only restarted are held back, and are replaced as the
 * previous leader's arrive.
 */
export class FinalCountdowns {
  readonly #index: number;
  readonly #ready: Countdown[] = [];
  readonly #restarted = new Map<bigint, OwnCountdown>();
  #isSorted = false;

  /** @param index the applied index */
  constructor(leases: Iterable<OwnCountdown>, index: number) {
    this.#index = index;
    for (const { id, expiry, hasHadGrace, postponedMs, grantIndex, isRestarted } of leases) {
      const copy = { id, expiry, hasHadGrace, postponedMs, grantIndex, isRestarted };
      if (isRestarted) this.#restarted.set(id, copy);
      else this.#ready.push(copy);
    }
  }

  /** Whether `take` would return any countdown. */
  get hasReady(): boolean {
    return this.#ready.length > 0;
  }

  adopt({ index, countdowns }: CountdownBatch): void {
    for (const countdown of countdowns) {
      const own = this.#restarted.get(countdown.id);
      if (own === undefined || !supersedes(index, own)) continue;
      this.#restarted.delete(countdown.id);
      this.#ready.push(countdown);
      this.#isSorted = false;
    }
  }

  /** Lets the restarted countdowns be taken, since the previous leader sends no more. */
  releaseRestarted(): void {
    for (const countdown of this.#restarted.values()) this.#ready.push(countdown);
    this.#restarted.clear();
    this.#isSorted = false;
  }

  /** Removes and returns up to `limit` countdowns. Those that end first come first, so that they reach a leader in time. */
  take(limit: number): CountdownBatch {
    if (!this.#isSorted) this.#ready.sort((a, b) => b.expiry - a.expiry);
    this.#isSorted = true;
    return { index: this.#index, countdowns: this.#ready.splice(Math.max(0, this.#ready.length - limit)) };
  }
}
