import type { Clock } from '../../../base/util/interfaces/env.js';
import type { CallContext } from '../api.js';

/** Deadlines of calls that may wait for another member: the client's deadline, capped by the member's request timeout. */
export class Deadlines {
  readonly #clock: Clock;
  readonly #timeoutMs: number;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** @returns ms, monotonic */
  of(ctx: CallContext): number {
    const own = this.#clock.now() + this.#timeoutMs;
    return ctx.deadline > 0 ? Math.min(ctx.deadline, own) : own;
  }
}
