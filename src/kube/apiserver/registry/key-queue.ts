import type { KubeClock } from '../../util/clock.js';
import { sleep } from '../../util/clock.js';

/**
 * Orders the writers that lost a race for a key, so that they do not starve each other. Correctness does not depend on
 * it: the Txn decides, and a writer that waits too long goes ahead.
 */
export class KeyQueue {
  readonly #clock: KubeClock;
  readonly #maxWaitMs: number;
  /** Last writer in the queue, by key. */
  readonly #tails = new Map<string, Promise<void>>();

  constructor(clock: KubeClock, maxWaitMs: number) {
    this.#clock = clock;
    this.#maxWaitMs = maxWaitMs;
  }

  /** Whether writers queue for the key. A new one should join, or they lose again. */
  busy(key: string): boolean {
    return this.#tails.has(key);
  }

  /** @returns function that leaves the queue. Call it exactly once. */
  async enter(key: string): Promise<() => void> {
    const before = this.#tails.get(key);
    let leave!: () => void;
    const left = new Promise<void>((resolve) => {
      leave = resolve;
    });
    const tail = before === undefined ? left : Promise.all([before, left]).then(() => undefined);
    this.#tails.set(key, tail);
    if (before !== undefined) await Promise.race([before, sleep(this.#clock, this.#maxWaitMs)]);
    return () => {
      leave();
      if (this.#tails.get(key) === tail) this.#tails.delete(key);
    };
  }
}
