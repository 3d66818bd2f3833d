import type { LimitedClient, LimitRule } from '../../../../base/store/client-limits.js';
import { clientText } from '../../../../base/store/client-limits.js';
import type { Clock, TimerHandle, Timers } from '../../../../base/util/interfaces/env.js';
import type { Logger } from '../../../../base/util/interfaces/log.js';
import type { ClientLimit } from '../../../../base/wire/index.js';
import type { TimedLimit } from '../../../server/index.js';
import { Limit } from './limit.js';

/** Longest delay of the timer that expires limits, in ms. For a later expiry, the timer is set again. */
const TIMER_MS_MAX = 3_600_000;

export interface LimitsEnv {
  readonly clock: Pick<Clock, 'now'>;
  readonly timers: Timers;
  readonly log: Logger;
}

/** The limits in force at this member. A temporary limit overrides its client's configured limit (--client-limits) until it ends. */
export class LimitTable {
  /** Called after the limits in force have changed. */
  onChanged: () => void = () => {};
  readonly #env: LimitsEnv;
  /** This map and the next are keyed by `clientText`. */
  readonly #configured = new Map<string, Limit>();
  #temporary = new Map<string, Limit>();
  /** The limits in force, by name. */
  readonly #inForce = { user: new Map<string, Limit>(), address: new Map<string, Limit>() };
  #timer: TimerHandle | null = null;
  #isStopped = false;

  constructor(env: LimitsEnv, configured: readonly LimitRule[]) {
    this.#env = env;
    for (const rule of configured)
      this.#configured.set(clientText(rule), new Limit(rule, env.clock.now(), Number.POSITIVE_INFINITY));
    this.#enforce();
  }

  get size(): number {
    return this.#inForce.user.size + this.#inForce.address.size;
  }

  of(kind: LimitedClient['kind'], name: string): Limit | undefined {
    return this.#inForce[kind].get(name);
  }

  list(): ClientLimit[] {
    const now = this.#env.clock.now();
    const { user, address } = this.#inForce;
    return [...user.values(), ...address.values()].map((limit) => limit.describe(now));
  }

  /** Replaces the temporary limits. A limit that stays keeps its tokens and its count. */
  setTemporary(limits: readonly TimedLimit[]): void {
    const { clock, log } = this.#env;
    const now = clock.now();
    const before = this.#temporary;
    if (before.size === 0 && limits.length === 0) return;
    this.#temporary = new Map();
    for (const { rule, endsAt } of limits) {
      const client = clientText(rule);
      let limit = before.get(client);
      if (limit?.rule !== rule) {
        limit = new Limit(rule, now, endsAt);
        const seconds = Math.round((endsAt - now) / 1000);
        log.info('set a limit on a client', { client, 'calls-per-second': rule.callsPerSecond, seconds });
      }
      limit.endsAt = endsAt;
      this.#temporary.set(client, limit);
    }
    for (const [client, { endsAt }] of before) {
      if (this.#temporary.has(client)) continue;
      log.info(endsAt > now ? 'removed the limit on a client' : 'the limit on a client has ended', { client });
    }
    this.#enforce();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopTimer();
  }

  #enforce(): void {
    this.#inForce.user.clear();
    this.#inForce.address.clear();
    for (const limit of [...this.#configured.values(), ...this.#temporary.values()])
      this.#inForce[limit.rule.kind].set(limit.rule.name, limit);
    this.#startTimer();
    this.onChanged();
  }

  #startTimer(): void {
    this.#stopTimer();
    if (this.#isStopped || this.#temporary.size === 0) return;
    const { clock, timers } = this.#env;
    const firstEnd = Math.min(...[...this.#temporary.values()].map(({ endsAt }) => endsAt));
    const delayMs = Math.max(0, Math.min(firstEnd - clock.now(), TIMER_MS_MAX));
    this.#timer = timers.set(delayMs, () => this.#dropEnded());
  }

  #stopTimer(): void {
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#timer = null;
  }

  #dropEnded(): void {
    const { clock, log } = this.#env;
    this.#timer = null;
    for (const [client, { endsAt }] of this.#temporary) {
      if (endsAt > clock.now()) continue;
      this.#temporary.delete(client);
      log.info('the limit on a client has ended', { client });
    }
    this.#enforce();
  }
}
