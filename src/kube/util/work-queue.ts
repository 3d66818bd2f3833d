import { messageOf } from '../../base/util/thrown.js';
import type { KubeClock } from './clock.js';

/**
 * Queue of keys. A key is queued once, is never processed by two workers, and is processed again if added meanwhile.
 * Rate limits: 5 ms per key, doubling up to 1000 s, and a bucket of 10 per second with a burst of 100 for all keys.
 */
export interface WorkQueue {
  add(key: string): void;
  addAfter(key: string, ms: number): void;
  addRateLimited(key: string): void;
  /** Resets the key's backoff. */
  forget(key: string): void;
  retries(key: string): number;
  readonly length: number;
  /**
   * Calls `work` for each key until shut down. If it rejects, the error is logged and the key added with its rate
   * limit.
   */
  run(workers: number, work: (key: string) => Promise<void>): void;
  /** Resolves when the work in progress has ended. */
  shutDown(): Promise<void>;
}

type Log = { warn(message: string, fields?: Record<string, unknown>): void };

/** First backoff of a failed key, in ms; it doubles with each failure. */
const RETRY_MIN_MS = 5;
const RETRY_MAX_MS = 1_000_000;
/** Token bucket for the retries of all keys: burst, and refill per second. */
const BUCKET = 100;
const BUCKET_PER_S = 10;

/**
 * Work queue. A key is in at most one of these states, but may also have a timer to be added later:
 *
 *   waiting --timer--> queued --taken--> processing --done--> gone, or queued again if it was added meanwhile
 */
export class KeyQueue implements WorkQueue {
  readonly name: string;
  readonly #clock: KubeClock;
  readonly #log: Log;
  #queued = new Set<string>();
  readonly #processing = new Set<string>();
  /** Keys added while being processed. */
  readonly #again = new Set<string>();
  readonly #waiting = new Map<string, { at: number; timer: unknown }>();
  readonly #failures = new Map<string, number>();
  #tokens = BUCKET;
  #refilledAt: number;
  #workers = 0;
  #free = 0;
  #work: ((key: string) => Promise<void>) | null = null;
  #stopped = false;
  #whenIdle: (() => void)[] = [];
  /** Totals since the start. */
  adds = 0;
  retriesTotal = 0;

  constructor(name: string, clock: KubeClock, log: Log) {
    this.name = name;
    this.#clock = clock;
    this.#log = log;
    this.#refilledAt = clock.elapsed();
  }

  get length(): number {
    return this.#queued.size;
  }

  add(key: string): void {
    if (this.#stopped) return;
    this.#unwait(key);
    if (this.#processing.has(key)) {
      this.#again.add(key);
      return;
    }
    if (this.#queued.has(key)) return;
    this.#queued.add(key);
    this.adds++;
    this.#dispatch();
  }

  addAfter(key: string, ms: number): void {
    if (this.#stopped) return;
    if (ms <= 0) return this.add(key);
    const at = this.#clock.elapsed() + ms;
    const waiting = this.#waiting.get(key);
    if (waiting !== undefined && waiting.at <= at) return;
    this.#unwait(key);
    const timer = this.#clock.setTimeout(() => {
      this.#waiting.delete(key);
      this.add(key);
    }, ms);
    this.#waiting.set(key, { at, timer });
  }

  addRateLimited(key: string): void {
    const failures = this.#failures.get(key) ?? 0;
    this.#failures.set(key, failures + 1);
    this.retriesTotal++;
    const own = Math.min(RETRY_MAX_MS, RETRY_MIN_MS * 2 ** Math.min(failures, 30));
    this.addAfter(key, Math.max(own, this.#takeToken()));
  }

  forget(key: string): void {
    this.#failures.delete(key);
  }

  retries(key: string): number {
    return this.#failures.get(key) ?? 0;
  }

  run(workers: number, work: (key: string) => Promise<void>): void {
    this.#work = work;
    this.#workers = workers;
    this.#free = workers;
    this.#dispatch();
  }

  shutDown(): Promise<void> {
    this.#stopped = true;
    for (const { timer } of this.#waiting.values()) this.#clock.clearTimeout(timer);
    this.#waiting.clear();
    this.#queued.clear();
    this.#again.clear();
    if (this.#processing.size === 0) return Promise.resolve();
    return new Promise((resolve) => this.#whenIdle.push(resolve));
  }

  #unwait(key: string): void {
    const waiting = this.#waiting.get(key);
    if (waiting === undefined) return;
    this.#clock.clearTimeout(waiting.timer);
    this.#waiting.delete(key);
  }

  #dispatch(): void {
    const work = this.#work;
    if (work === null) return;
    while (this.#free > 0 && this.#queued.size > 0) {
      const key = this.#queued.values().next().value as string;
      this.#queued.delete(key);
      this.#processing.add(key);
      this.#free--;
      void this.#process(key, work);
    }
  }

  async #process(key: string, work: (key: string) => Promise<void>): Promise<void> {
    const failures = this.retries(key);
    try {
      // Lets the caller of add() finish first: it may change more of the same object.
      await Promise.resolve();
      await work(key);
      // Unless `work` itself asked for a retry.
      if (this.retries(key) <= failures) this.forget(key);
    } catch (err) {
      if (!this.#stopped) {
        this.#log.warn('will try again', { queue: this.name, key, error: messageOf(err) });
        this.addRateLimited(key);
      }
    } finally {
      this.#processing.delete(key);
      this.#free = Math.min(this.#workers, this.#free + 1);
      if (this.#again.delete(key)) this.add(key);
      this.#dispatch();
      if (this.#stopped && this.#processing.size === 0) for (const wake of this.#whenIdle.splice(0)) wake();
    }
  }

  /** @returns wait for the next token, in ms */
  #takeToken(): number {
    const now = this.#clock.elapsed();
    this.#tokens = Math.min(BUCKET, this.#tokens + ((now - this.#refilledAt) / 1000) * BUCKET_PER_S);
    this.#refilledAt = now;
    this.#tokens -= 1;
    return this.#tokens >= 0 ? 0 : (-this.#tokens / BUCKET_PER_S) * 1000;
  }
}
