import type { TimerHandle, Timers } from '../../../base/util/interfaces/env.js';

const INTERVAL_MS = 30_000;
/** Bytes of a body that must arrive in each interval. */
const BYTES_MIN = 16 << 10;

/** Times out a request body by its rate: an upload over a slow link may take minutes, but one that only trickles is refused. */
export class BodyTimer {
  readonly #timers: Timers;
  readonly #onLate: () => void;
  #timer: TimerHandle;
  #bytes = 0;

  constructor(timers: Timers, onLate: () => void) {
    this.#timers = timers;
    this.#onLate = onLate;
    this.#timer = timers.set(INTERVAL_MS, this.#check);
  }

  received(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Idempotent. */
  stop(): void {
    this.#timers.clear(this.#timer);
  }

  readonly #check = (): void => {
    if (this.#bytes < BYTES_MIN) return this.#onLate();
    this.#bytes = 0;
    this.#timer = this.#timers.set(INTERVAL_MS, this.#check);
  };
}
