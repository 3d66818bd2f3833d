import { Histogram } from '../histogram.js';
import { requestsAt } from '../options.js';

const OFFSETS = 1021;
const LATENESS_SAMPLES_PER_SECOND = 2000;

/**
 * The moments at which the requests of a fixed rate are due. The n-th request is due at a random moment of the n-th interval, so that two
 * stores are not loaded in lockstep. A moment is computed from its number, so a backlog takes no memory.
 */
export class Schedule {
  readonly count: number;
  /** From the moment at which a request was due until the generator noticed it. The wait for a free client is not part of it. */
  readonly lateness = new Histogram();
  readonly #offsets = Float64Array.from({ length: OFFSETS }, Math.random);
  readonly #began: number;
  readonly #intervalMs: number;
  readonly #stride: number;
  #noticed = 0;

  constructor(began: number, rate: number, durationMs: number) {
    this.count = requestsAt(rate, durationMs);
    this.#began = began;
    this.#intervalMs = durationMs / this.count;
    this.#stride = Math.ceil(rate / LATENESS_SAMPLES_PER_SECOND);
  }

  /** @returns Infinity beyond the last request */
  dueAt(n: number): number {
    return n < this.count ? this.#began + (n + this.#offsets[n % OFFSETS]!) * this.#intervalMs : Infinity;
  }

  /** @returns the number of requests whose interval has passed */
  countUntil(now: number): number {
    return Math.min(this.count, Math.floor((now - this.#began) / this.#intervalMs));
  }

  /** Records the lateness of the requests that have become due. @returns when to call this again */
  notice(now: number): number {
    for (; this.dueAt(this.#noticed) <= now; this.#noticed += this.#stride)
      this.lateness.record(now - this.dueAt(this.#noticed));
    return this.dueAt(this.#noticed);
  }
}
