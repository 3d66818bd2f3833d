import type { QuotaRule } from '../../../base/store/quota-rules.js';
import { RESERVED_PREFIX } from '../../../base/store/quota-rules.js';
import { bytePrefixEnd } from '../../../base/util/bytes/prefix-end.js';
import { TextMap } from '../../../base/util/collections/text-map.js';
import type { Clock } from '../../../base/util/interfaces/env.js';
import type { MvccStore, RowListener } from '../../mvcc/index.js';
import { storedBytes } from '../../mvcc/index.js';
import { Account } from './account.js';
import type { Match } from './rule-tree.js';
import { RuleTree } from './rule-tree.js';

/** Memory of all accounts, and of one beside its prefix. */
const MEMORY_BYTES_MAX = 16 << 20;
const ACCOUNT_BYTES = 500;

export interface Use {
  readonly bytes: number;
  readonly keys: number;
}

export type CountedStore = Pick<MvccStore, 'measureKeys' | 'restores' | 'rowListener'>;

/**
 * The accounts of the prefixes that clients have lately written through this member. An account is counted from the index's leaves when it
 * is opened, and then follows the applied rows. So it can be dropped at any time, and tenants that invent prefixes cannot fill the memory.
 */
export class Accounts implements RowListener {
  tree = new RuleTree([]);
  readonly #mvcc: CountedStore;
  readonly #clock: Clock;
  /** The oldest first. */
  readonly #open = new TextMap<Account>();
  #memoryBytes = 0;
  /** Rejected writes by pattern. Unlike an account's count, these are never dropped while their rule exists. */
  #rejected = new Map<string, { bytes: number; keys: number; bytesPerSecond: number }>();

  constructor(mvcc: CountedStore, clock: Clock) {
    this.#mvcc = mvcc;
    this.#clock = clock;
  }

  setRules(rules: readonly QuotaRule[]): void {
    this.tree = new RuleTree(rules);
    this.#rejected = new Map(rules.map((rule) => [rule.pattern.toString('latin1'), this.rejectedBy(rule)]));
    this.#mvcc.rowListener = rules.length === 0 ? null : this;
    for (const account of this.#open.values()) {
      const rule = this.tree.ruleOf(account.prefix);
      if (rule === undefined) this.#drop(account);
      else account.rule = rule;
    }
  }

  rejectedBy({ pattern }: QuotaRule): { bytes: number; keys: number; bytesPerSecond: number } {
    return this.#rejected.get(pattern.toString('latin1')) ?? { bytes: 0, keys: 0, bytesPerSecond: 0 };
  }

  all(): Iterable<Account> {
    return this.#open.values();
  }

  /** Returns a prefix's account, if it is open. */
  find(prefix: string): Account | undefined {
    const account = this.#open.get(prefix);
    return account && this.#counted(account);
  }

  /** Call `trim` when the write that needs the account has begun, or was rejected. */
  open({ prefix, rule }: Match): Account {
    const known = this.find(prefix);
    if (known !== undefined) return known;
    // A slice of a string would keep the whole key in memory.
    const account = new Account(Buffer.from(prefix, 'latin1').toString('latin1'), rule);
    this.#open.set(account.prefix, account);
    this.#memoryBytes += ACCOUNT_BYTES + prefix.length;
    return this.#counted(account);
  }

  /** Drops the oldest accounts if they take too much memory. It frees a quarter, since a Map is slow to skip its deleted entries. */
  trim(): void {
    if (this.#memoryBytes <= MEMORY_BYTES_MAX) return;
    for (const account of this.#open.values()) {
      if (account.isIdle) this.#drop(account);
      if (this.#memoryBytes <= 0.75 * MEMORY_BYTES_MAX) return;
    }
  }

  rowChanged(key: string, revision: number, sizeBefore: number, sizeAfter: number): void {
    if (this.#open.size === 0) return;
    const keys = Math.sign(sizeAfter) - Math.sign(sizeBefore);
    for (const { prefix } of this.tree.matches(key)) {
      const account = this.#open.get(prefix);
      if (account === undefined) continue;
      account.keys += keys;
      account.bytes += storedBytes(keys, sizeAfter - sizeBefore);
      const { bytesPerSecond } = account.rule;
      if (bytesPerSecond === null || sizeAfter === 0) continue;
      const allowance = sizeBefore === 0 ? account.creates : account.updates;
      allowance.charge(storedBytes(1, sizeAfter), revision, bytesPerSecond, this.#clock.now());
    }
  }

  /** Counts a prefix in the index. That adds one number for every hundred keys or more, so it needs no slices. */
  count(prefix: string): Use {
    const all = this.#measure(prefix);
    if (!RESERVED_PREFIX.startsWith(prefix)) return all;
    const reserved = this.#measure(RESERVED_PREFIX);
    return { bytes: all.bytes - reserved.bytes, keys: all.keys - reserved.keys };
  }

  #measure(prefix: string): Use {
    const { count, rowBytes } = this.#mvcc.measureKeys(prefix, bytePrefixEnd(prefix));
    return { bytes: storedBytes(count, rowBytes), keys: count };
  }

  #counted(account: Account): Account {
    const { restores } = this.#mvcc;
    return account.restores === restores ? account : Object.assign(account, this.count(account.prefix), { restores });
  }

  #drop({ prefix }: Account): void {
    this.#open.delete(prefix);
    this.#memoryBytes -= ACCOUNT_BYTES + prefix.length;
  }
}
