import { Histogram } from './histogram.js';
import type { Second } from './results/result.js';
import { millis, whole } from './text.js';

const TICK_MS = 100;
/** A shorter remainder after the last whole second has only the answers to the last requests, and no meaningful rate. */
const REMAINDER_MS_MIN = 250;

/** Counts and shows each second by itself. Its clock runs only during the store's own measured slices. */
export class Timeline {
  readonly #seconds: Second[] = [];
  readonly #unit: string;
  readonly #tell: (line: string) => void;
  #latency = new Histogram();
  #failed = 0;
  #elapsedMs = 0;
  /** The value of `performance.now()` that stands for second 0; null while the clock is stopped. */
  #origin: number | null = null;

  constructor(unit: string, tell: (line: string) => void) {
    this.#unit = unit;
    this.#tell = tell;
  }

  async during<T>(slice: () => Promise<T>): Promise<T> {
    this.#origin = performance.now() - this.#elapsedMs;
    const timer = setInterval(() => this.#advance(performance.now()), TICK_MS);
    try {
      return await slice();
    } finally {
      clearInterval(timer);
      this.#advance(performance.now());
      this.#origin = null;
    }
  }

  /** @param latencyMs null for a request that failed */
  record(now: number, latencyMs: number | null): void {
    if (this.#origin === null) return;
    this.#advance(now);
    if (latencyMs === null) this.#failed++;
    else this.#latency.record(latencyMs);
  }

  finish(): Second[] {
    const ms = this.#elapsedMs % 1000;
    const endsStall = this.#latency.max > 1000;
    if (ms >= REMAINDER_MS_MIN || (ms > 0 && (endsStall || this.#seconds.length === 0))) this.#close(ms);
    return this.#seconds;
  }

  #advance(now: number): void {
    this.#elapsedMs = now - this.#origin!;
    while (this.#elapsedMs >= 1000 * (this.#seconds.length + 1)) this.#close(1000);
  }

  #close(ms: number): void {
    const latency = this.#latency;
    const failed = this.#failed;
    const second = Math.ceil(100 * this.#seconds.length + ms / 10) / 100;
    const perSecond = (1000 * latency.count) / ms;
    const [p50Ms, p99Ms] = latency.count === 0 ? [null, null] : [latency.quantile(0.5), latency.quantile(0.99)];
    this.#seconds.push({ second, perSecond, failed, p50Ms, p99Ms });
    const parts = [`${second} s`, `${whole(perSecond)} ${this.#unit}`];
    if (p99Ms !== null) parts.push(`p99 ${millis(p99Ms)} ms`);
    if (failed > 0) parts.push(`${whole(failed)} failed`);
    this.#tell(parts.join(', '));
    this.#latency = new Histogram();
    this.#failed = 0;
  }
}
