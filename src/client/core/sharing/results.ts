import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { Timers } from '../../../base/util/interfaces/env.js';

/** So many results are always handed over at once. */
const AT_ONCE = 64;

/**
 * Hands a flood of results to the program in parts. The calls that it makes in answer to one part leave before it gets the next, so
 * that it works at the same time as the member. Otherwise each would wait for the other's whole round. A part has at least half of
 * what waits, so that a program with long turns does not fall behind.
 */
export class Results {
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #waiting = new RingBuffer<() => void>(4);
  /** Results that were handed over in this part. */
  #handed = 0;

  constructor(timers: Pick<Timers, 'defer'>) {
    this.#timers = timers;
  }

  add(handOver: () => void): void {
    if (this.#handed >= AT_ONCE || this.#waiting.length > 0) return this.#waiting.push(handOver);
    if (this.#handed++ === 0) this.#awaitNextPart();
    handOver();
  }

  /** The calls gather until the end of this turn, and are written in the next. */
  #awaitNextPart(): void {
    this.#timers.defer(() => this.#timers.defer(this.#nextPart));
  }

  readonly #nextPart = (): void => {
    const count = Math.min(this.#waiting.length, Math.max(AT_ONCE, Math.ceil(this.#waiting.length / 2)));
    this.#handed = count;
    if (count > 0) this.#awaitNextPart();
    for (let left = count; left > 0; left--) this.#waiting.shift()?.();
  };
}
