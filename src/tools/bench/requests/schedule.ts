import { Histogram } from '../histogram.js';

const OFFSETS = 1021;
const LATENESS_SAMPLES_PER_SECOND = 2000;

/**
 * The moments at which the puts of a fixed rate are due. The n-th put is due at a random moment of the n-th interval, so that two
 * stores are not loaded in lockstep. A moment is computed from its number, so a backlog takes no memory.
 */
export class Schedule {
  readonly count: number;
  /** From the moment at which a put was due until the generator noticed it. The wait for a free client is not part of it. */
  readonly lateness = new Histogram();
  readonly #offsets = Float64Array.from({ length: OFFSETS }, Math.random);
  readonly #began: number;
  readonly #intervalMs: number;
  readonly #stride: number;
  #noticed = 0;

  constructor(began: number, rate: number, durationMs: number) {
    this.count = Math.max(1, Math.round((rate * durationMs) / 1000));
    this.#began = began;
    this.#intervalMs = durationMs / this.count;
    this.#stride = Math.ceil(rate / LATENESS_SAMPLES_PER_SECOND);
  }

  /** @returns Infinity beyond the last put */
  dueAt(n: number): number {
    return n < this.count ? this.#began + (n + this.#offsets[n % OFFSETS]!) * this.#intervalMs : Infinity;
  }

  /** @returns the number of puts whose interval has passed */
  countUntil(now: number): number {
    return Math.min(this.count, Math.floor((now - this.#began) / this.#intervalMs));
  }

  /** Records the lateness of the puts that have become due. @returns when to call this again */
  notice(now: number): number {
    for (; this.dueAt(this.#noticed) <= now; this.#noticed += this.#stride)
      this.lateness.record(now - this.dueAt(this.#noticed));
    return this.dueAt(this.#noticed);
  }
}
