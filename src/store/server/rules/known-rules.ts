import { LIMITS_MAX } from '../../../base/store/client-limits.js';
import type { QuotaRule } from '../../../base/store/quota-rules.js';
import { QUOTA_RULES_MAX } from '../../../base/store/quota-rules.js';
import type { Clock } from '../../../base/util/interfaces/env.js';
import type { RuleNews } from '../../peer/index.js';
import type { TimedLimit } from '../api.js';
import type { Change } from './change.js';
import { isNewer, isRemoval, parseChange } from './change.js';

/** Number of settled removals that a member remembers. They defeat a write that arrives after the key was deleted. */
const REMOVALS_MAX = 2000;

/** A change, and what this member has learned about it. */
export interface Known {
  readonly change: Change;
  /** End of a limit in ms on the monotonic clock. Infinity for a quota or a removal. */
  endsAt: number;
  /** Whether `endsAt` goes back to the member that has set the limit. Otherwise it rests on this member's wall clock. */
  isTimed: boolean;
  /** Whether every member has once confirmed this removal. */
  isSettled: boolean;
}

/** The newest change of each limit and quota that this member has heard of, from a client, a peer or the store. */
export class KnownRules {
  /** Rises whenever the rules in force may have changed. */
  version = 0;
  readonly #clock: Clock;
  /** In the order of learning. */
  readonly #byKey = new Map<string, Known>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#byKey.size;
  }

  get(key: string): Known | undefined {
    return this.#byKey.get(key);
  }

  all(): Known[] {
    return [...this.#byKey.values()];
  }

  isInForce({ change, endsAt }: Known): boolean {
    return !isRemoval(change) && endsAt > this.#clock.now();
  }

  /**
   * Keeps a change unless a newer one is known.
   * @param msLeft the rest of a limit's time, if it was measured from the start
   */
  learn(
    change: Change,
    { msLeft = null, isSettled = false }: Partial<Pick<RuleNews, 'msLeft' | 'isSettled'>> = {},
  ): void {
    let known = this.#byKey.get(change.key);
    if (known !== undefined && isNewer(known.change, change)) return;
    const { rule } = change;
    const now = this.#clock.now();
    if (known === undefined || isNewer(change, known.change)) {
      const left = rule.kind === 'limit' ? Math.min(rule.until - this.#clock.wall(), 1000 * rule.seconds) : Infinity;
      known = { change, endsAt: now + left, isTimed: false, isSettled: false };
      this.#byKey.delete(change.key);
      this.#byKey.set(change.key, known);
      this.version++;
    }
    if (rule.kind === 'limit' && msLeft !== null && !known.isTimed) {
      known.endsAt = now + msLeft;
      known.isTimed = true;
      this.version++;
    }
    known.isSettled ||= isSettled && rule.kind === 'removal';
  }

  /** Learns what a peer knows. @returns the valid changes among the news */
  hear(news: readonly RuleNews[]): Change[] {
    return news.flatMap((one) => {
      const change = parseChange(one.key, one.value);
      if (change !== null) this.learn(change, one);
      return change ?? [];
    });
  }

  /** Describes what is known about some keys, for a peer. */
  tell(keys: Iterable<string>): RuleNews[] {
    const now = this.#clock.now();
    return [...keys].flatMap((key) => {
      const known = this.#byKey.get(key);
      if (known === undefined) return [];
      const { change, endsAt, isTimed, isSettled } = known;
      return { key, value: change.value, msLeft: isTimed ? Math.max(0, endsAt - now) : null, isSettled };
    });
  }

  /** Forgets the oldest removals beyond REMOVALS_MAX, among those that need no more work. */
  prune(isDone: (known: Known) => boolean): void {
    if (this.#byKey.size <= REMOVALS_MAX) return;
    const done = this.all().filter((known) => known.isSettled && isDone(known));
    for (const { change } of done.slice(0, -REMOVALS_MAX)) this.#byKey.delete(change.key);
  }

  /** Lists the rules in force. Changes at several members at once can exceed a maximum, and then the oldest rules hold. */
  inForce(): { readonly limits: TimedLimit[]; readonly quotas: QuotaRule[] } {
    const limits: TimedLimit[] = [];
    const quotas: QuotaRule[] = [];
    const inForce = this.all().filter((known) => this.isInForce(known));
    inForce.sort(({ change: a }, { change: b }) => a.stamp - b.stamp || (a.key < b.key ? -1 : 1));
    for (const { change, endsAt } of inForce) {
      const { rule } = change;
      if (rule.kind === 'quota') quotas.push(rule.quota);
      else if (rule.kind === 'limit') limits.push({ rule: rule.limit, endsAt });
    }
    return { limits: limits.slice(0, LIMITS_MAX), quotas: quotas.slice(0, QUOTA_RULES_MAX) };
  }
}
