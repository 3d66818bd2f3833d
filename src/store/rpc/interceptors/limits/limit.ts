import type { LimitRule } from '../../../../base/util/client-limits.js';
import { clientText } from '../../../../base/util/client-limits.js';
import type { ClientLimit } from '../../../../base/wire/index.js';
import type { Status } from '../../errors.js';
import { SERVER_STATUS } from '../../errors.js';

/** A client that is cut off can still log in so often, since it needs a token to renew its leases. */
const LOGINS_PER_SECOND_MIN = 1;

/** etcd's `too many requests`, with the limit that is its cause, for the audit log. */
export interface LimitedStatus extends Status {
  readonly limit: string;
}

/** Token bucket that holds the calls of one second. */
export class Allowance {
  readonly #perSecond: number;
  #calls: number;
  #filledAt: number;

  constructor(perSecond: number, now: number) {
    this.#perSecond = perSecond;
    this.#calls = perSecond;
    this.#filledAt = now;
  }

  hasCall(now: number): boolean {
    const earned = ((now - this.#filledAt) / 1000) * this.#perSecond;
    this.#calls = Math.min(this.#perSecond, this.#calls + earned);
    this.#filledAt = now;
    return this.#calls >= 1;
  }

  takeCall(): void {
    this.#calls--;
  }
}

/** Limit on one user or address at this member. */
export class Limit {
  readonly rule: LimitRule;
  /** ms on the monotonic clock; Infinity for a standing limit. */
  readonly endsAt: number;
  /** Logins have an allowance of their own, so that a flood of other calls cannot leave its client without a token. */
  readonly allowances: { readonly call: Allowance; readonly login: Allowance };
  readonly status: LimitedStatus;
  refused = 0;

  constructor(rule: LimitRule, now: number, endsAt: number) {
    const { callsPerSecond } = rule;
    this.rule = rule;
    this.endsAt = endsAt;
    this.allowances = {
      call: new Allowance(callsPerSecond, now),
      login: new Allowance(Math.max(callsPerSecond, LOGINS_PER_SECOND_MIN), now),
    };
    this.status = { ...SERVER_STATUS.ERR_TOO_MANY_REQUESTS, limit: `${clientText(rule)}=${callsPerSecond}` };
  }

  get cutsOff(): boolean {
    return this.rule.callsPerSecond === 0;
  }

  describe(now: number): ClientLimit {
    const isStanding = this.endsAt === Number.POSITIVE_INFINITY;
    return {
      client: clientText(this.rule),
      callsPerSecond: this.rule.callsPerSecond,
      secondsLeft: isStanding ? 0 : Math.max(1, Math.ceil((this.endsAt - now) / 1000)),
      refused: this.refused,
    };
  }
}
