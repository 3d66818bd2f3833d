import type { QuotaRule, QuotaUse } from '../../../base/store/quota-rules.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { MvccStore } from '../../mvcc/index.js';
import type { PrefixQuotasApi, RuleFigures } from '../api.js';
import type { Use } from './accounts.js';
import { Accounts } from './accounts.js';

/** Prefixes, and keys that belong to none, that a count looks at in one turn. */
const SLICE_STEPS = 1000;

/** The quotas of prefixes that a member enforces, and the reports of their use. */
export class PrefixQuotas implements PrefixQuotasApi {
  readonly accounts: Accounts;
  readonly #env: Env;
  readonly #mvcc: MvccStore;
  #rules: readonly QuotaRule[] = [];
  /** The highest use of each pattern at the last complete count for metrics. */
  #highest = new Map<string, Use>();
  #isCounting = false;

  constructor({ env, mvcc }: { readonly env: Env; readonly mvcc: MvccStore }) {
    this.accounts = new Accounts(mvcc, env.clock);
    this.#env = env;
    this.#mvcc = mvcc;
  }

  get hasRules(): boolean {
    return this.#rules.length > 0;
  }

  setRules(rules: readonly QuotaRule[]): void {
    this.#rules = [...rules];
    this.accounts.setRules(rules);
  }

  uses(): QuotaUse[] {
    return [...this.#walk()].filter((use) => use !== null);
  }

  fullest(max: number, cb: (uses: QuotaUse[], count: number) => void): void {
    const kept: QuotaUse[] = [];
    let count = 0;
    const cut = (): void => void kept.sort((a, b) => shareOf(b) - shareOf(a) || b.bytes - a.bytes).splice(max);
    const visit = (use: QuotaUse): void => {
      count++;
      if (kept.push(use) > 2 * max) cut();
    };
    this.#inSlices(this.#walk(), visit, () => {
      cut();
      cb(kept, count);
    });
  }

  figures(): RuleFigures[] {
    if (!this.#isCounting) this.#countHighest();
    return this.#rules.map((rule) => {
      const { bytes = 0, keys = 0 } = this.#highest.get(rule.pattern.toString('latin1')) ?? {};
      return { rule, bytes, keys, rejected: this.accounts.rejectedBy(rule) };
    });
  }

  #countHighest(): void {
    this.#isCounting = true;
    const highest = new Map<string, Use>();
    const visit = (use: QuotaUse): void => {
      const pattern = use.rule.pattern.toString('latin1');
      const { bytes, keys } = highest.get(pattern) ?? use;
      highest.set(pattern, { bytes: Math.max(bytes, use.bytes), keys: Math.max(keys, use.keys) });
    };
    this.#inSlices(this.#walk(), visit, () => {
      this.#highest = highest;
      this.#isCounting = false;
    });
  }

  #inSlices(walk: Iterator<QuotaUse | null>, visit: (use: QuotaUse) => void, done: () => void): void {
    for (let step = 0; step < SLICE_STEPS; step++) {
      const next = walk.next();
      if (next.done === true || this.#mvcc.closed) return done();
      if (next.value !== null) visit(next.value);
    }
    this.#env.timers.defer(() => this.#inSlices(walk, visit, done));
  }

  /** Yields each prefix's use, and null for a step that has found none. A pattern's prefixes are those with keys or with rejected writes. */
  *#walk(): Generator<QuotaUse | null> {
    const { accounts } = this;
    const { tree } = accounts;
    const useOf = (prefix: string, rule: QuotaRule): QuotaUse => {
      const account = accounts.find(prefix);
      const { bytes, keys } = account ?? accounts.count(prefix);
      return { rule, prefix: Buffer.from(prefix, 'latin1'), bytes, keys, rejected: account?.rejected ?? 0 };
    };
    for (const rule of this.#rules) {
      const [head = '', ...rest] = rule.pattern.toString('latin1').split('*');
      for (const prefix of this.#expand(head, rest)) {
        const use = prefix !== null && tree.ruleOf(prefix) === rule ? useOf(prefix, rule) : null;
        yield use !== null && (use.keys > 0 || rest.length === 0) ? use : null;
      }
    }
    for (const { prefix, rule, rejected } of accounts.all()) {
      const use = rejected > 0 && rule.pattern.includes('*') ? useOf(prefix, rule) : null;
      yield use?.keys === 0 ? use : null;
    }
  }

  /** Puts each segment that follows `head` in some key between `head` and the next of `rest`, which are the pieces between a pattern's stars. */
  *#expand(head: string, rest: readonly string[]): Generator<string | null> {
    if (rest.length === 0) return yield head;
    for (let key = this.#mvcc.index.keyFrom(head); key?.startsWith(head); ) {
      const slash = key.indexOf('/', head.length);
      if (slash >= 0) yield* this.#expand(key.slice(0, slash) + rest[0], rest.slice(1));
      if (slash < 0 || rest.length > 1) yield null;
      // '0' follows '/'.
      key = this.#mvcc.index.keyFrom(slash < 0 ? `${key}\0` : `${key.slice(0, slash)}0`);
    }
  }
}

/** Returns the share of its quota that a prefix uses, in bytes or in keys, whichever is higher. */
function shareOf({ rule, bytes, keys }: QuotaUse): number {
  const share = (use: number, quota: number | null): number =>
    quota === null ? 0 : quota === 0 ? use + 1 : use / quota;
  return Math.max(share(bytes, rule.bytes), share(keys, rule.keys));
}
