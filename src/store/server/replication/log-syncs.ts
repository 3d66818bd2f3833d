import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { Clock } from '../../../base/util/interfaces/env.js';

/** A sync is overdue once it has waited this much longer than the last one explains, ms. */
const OVERDUE_MS = 200;

/** Times the syncs of this member's log, to tell how long its vote would take. */
export class LogSyncs {
  readonly #clock: Clock;
  /** The times at which the pending syncs were asked for. They end in this order. */
  readonly #pending = new RingBuffer<number>();
  #lastMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  began(now: number): void {
    this.#pending.push(now);
  }

  ended(): void {
    this.#lastMs = this.#clock.now() - this.#pending.shift()!;
  }

  /** The time that the last sync has taken. It is Infinity while a sync is overdue, since nobody knows when that will end. */
  get expectedMs(): number {
    const now = this.#clock.now();
    const waitedMs = now - (this.#pending.peek() ?? now);
    // A sync may wait for the one before it, and so take twice as long.
    return waitedMs > 2 * this.#lastMs + OVERDUE_MS ? Number.POSITIVE_INFINITY : this.#lastMs;
  }
}
