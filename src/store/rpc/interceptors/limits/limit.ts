import type { LimitRule } from '../../../../base/store/client-limits.js';
import { clientText } from '../../../../base/store/client-limits.js';
import type { ClientLimit } from '../../../../base/wire/index.js';
import type { Status } from '../../errors.js';
import { SERVER_STATUS } from '../../errors.js';

/**
 * Minimum rate of logins: even a client with a limit of 0 needs auth tokens to renew its leases. Go's client logs in when it connects,
 * and again for each stream.
 */
const LOGINS_PER_SECOND_MIN = 2;
const LOGIN_BURST_MIN = 10;

/** etcd's `too many requests`, with the limit that is its cause, for the audit log. */
export interface LimitedStatus extends Status {
  readonly limit: string;
}

/** The balance is negative while calls wait for tokens that they have taken in advance. */
export class TokenBucket {
  readonly #perSecond: number;
  readonly #burst: number;
  #tokens: number;
  #filledAt: number;

  constructor(perSecond: number, burst: number, now: number) {
    this.#perSecond = perSecond;
    this.#burst = burst;
    this.#tokens = burst;
    this.#filledAt = now;
  }

  /** Returns the time until the next token is there; Infinity at a rate of 0. */
  waitMs(now: number): number {
    const earned = ((now - this.#filledAt) / 1000) * this.#perSecond;
    this.#tokens = Math.min(this.#burst, this.#tokens + earned);
    this.#filledAt = now;
    return Math.max(0, (1000 * (1 - this.#tokens)) / this.#perSecond);
  }

  take(): void {
    this.#tokens--;
  }

  refund(): void {
    this.#tokens++;
  }
}

/** Limit on one user or address at this member. */
export class Limit {
  readonly rule: LimitRule;
  /** Expiry in ms on the monotonic clock. Infinity for a limit from --client-limits, which keelctl shows as `standing`. */
  endsAt: number;
  /** Logins have their own bucket, so that a flood of other calls cannot keep the client from getting an auth token. */
  readonly buckets: { readonly call: TokenBucket; readonly login: TokenBucket };
  readonly status: LimitedStatus;
  refused = 0;

  constructor(rule: LimitRule, now: number, endsAt: number) {
    const { callsPerSecond } = rule;
    this.rule = rule;
    this.endsAt = endsAt;
    this.buckets = {
      call: new TokenBucket(callsPerSecond, callsPerSecond, now),
      login: new TokenBucket(
        Math.max(callsPerSecond, LOGINS_PER_SECOND_MIN),
        Math.max(callsPerSecond, LOGIN_BURST_MIN),
        now,
      ),
    };
    this.status = { ...SERVER_STATUS.ERR_TOO_MANY_REQUESTS, limit: `${clientText(rule)}=${callsPerSecond}` };
  }

  get cutsOff(): boolean {
    return this.rule.callsPerSecond === 0;
  }

  describe(now: number): ClientLimit {
    const isConfigured = this.endsAt === Number.POSITIVE_INFINITY;
    return {
      client: clientText(this.rule),
      callsPerSecond: this.rule.callsPerSecond,
      secondsLeft: isConfigured ? 0 : Math.max(1, Math.ceil((this.endsAt - now) / 1000)),
      refused: this.refused,
    };
  }
}
