import type { TimerHandle } from '../../../../base/util/interfaces/env.js';
import type { LimitsEnv } from './limit-table.js';

const DELAY_MS = 200;
/** Bounds on the number of waiting calls and the total size of their requests. Beyond either, a call is refused at once. */
const CALLS_MAX = 4096;
const BYTES_MAX = 8 << 20;

/**
 * Delays refusals for a moment. A client that floods a member calls again as soon as it has a response, so immediate refusals would keep
 * the member just as busy.
 */
export class SlowRefusals {
  readonly #env: LimitsEnv;
  #waiting: (() => void)[] = [];
  #bytes = 0;
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(env: LimitsEnv) {
    this.#env = env;
  }

  /** Calls `refuse` within DELAY_MS, and well before the deadline: a client that times out would not know that nothing was done. */
  add({ deadline, bytes }: { readonly deadline: number; readonly bytes: number }, refuse: () => void): void {
    const { clock, timers } = this.#env;
    const isUrgent = deadline !== 0 && deadline - clock.now() < 2 * DELAY_MS;
    const isFull = this.#waiting.length >= CALLS_MAX || this.#bytes + bytes > BYTES_MAX;
    if (isUrgent || isFull || this.#isStopped) return refuse();
    this.#waiting.push(refuse);
    this.#bytes += bytes;
    this.#timer ??= timers.set(DELAY_MS, () => this.#refuseAll());
  }

  stop(): void {
    this.#isStopped = true;
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#refuseAll();
  }

  #refuseAll(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#bytes = 0;
    this.#timer = null;
    for (const refuse of waiting) refuse();
  }
}
