import type { KubeClock } from '../../../src/kube/kit/api.js';

/** Time that stands still until a test lets it pass. */
export class HandClock implements KubeClock {
  #passed = 0;
  #wall = 1_000_000;
  readonly #timers = new Map<object, { readonly at: number; readonly fn: () => void }>();

  now(): number {
    return this.#wall + this.#passed;
  }

  elapsed(): number {
    return this.#passed;
  }

  /** Number of timers that are waiting. */
  get timers(): number {
    return this.#timers.size;
  }

  /** Somebody sets the wall's clock. */
  set(byMs: number): void {
    this.#wall += byMs;
  }

  setTimeout(fn: () => void, ms: number): unknown {
    const handle = {};
    this.#timers.set(handle, { at: this.#passed + ms, fn });
    return handle;
  }

  clearTimeout(handle: unknown): void {
    this.#timers.delete(handle as object);
  }

  /** Timers ring in their order, and what each of them brings about is done before the next. */
  async pass(ms: number): Promise<void> {
    for (const end = this.#passed + ms; ; ) {
      await new Promise((resolve) => setImmediate(resolve));
      const [next] = [...this.#timers].sort(([, a], [, b]) => a.at - b.at);
      if (next === undefined || next[1].at > end) {
        this.#passed = end;
        return;
      }
      this.#passed = next[1].at;
      this.#timers.delete(next[0]);
      next[1].fn();
    }
  }
}
