/** Largest part of an allowance that one share counts for, so that a huge one leaves room for small ones. */
const SHARE_PART_MAX = 3 / 4;
/** Part of an allowance up to which a share may pass larger ones that wait. */
const PASSING_PART = 1 / 16;

interface Account {
  readonly client: string;
  used: number;
  readonly waiting: Set<Share>;
}

/** Part of an allowance that a read holds or waits for. Only the allowance changes it. */
export interface Share {
  readonly account: Account;
  readonly onGranted: () => void;
  amount: number;
  isGranted: boolean;
}

/** Bounded resource that reads take shares of. Clients take turns, and the reads of one client keep their order. */
export class Allowance {
  readonly max: number;
  readonly #clientMax: number;
  #used = 0;
  readonly #accounts = new Map<string, Account>();
  /** Accounts with waiting shares; the first has the next turn. */
  readonly #line = new Set<Account>();

  /** @param clientMax bound for one client, except for '', which stands for all that have no address */
  constructor(max: number, clientMax: number) {
    this.max = max;
    this.#clientMax = clientMax;
  }

  /** @param onGranted called when the share is granted, which may be within this call */
  ask(client: string, amount: number, onGranted: () => void): Share {
    const account = this.#accounts.get(client) ?? { client, used: 0, waiting: new Set() };
    this.#accounts.set(client, account);
    const share = { account, onGranted, amount: this.#counted(amount), isGranted: false };
    account.waiting.add(share);
    this.#line.add(account);
    this.#grant();
    return share;
  }

  /** Corrects the estimate of a granted share. */
  resize(share: Share, amount: number): void {
    const change = this.#counted(amount) - share.amount;
    this.#use(share.account, change);
    share.amount += change;
    this.#grant();
  }

  /** Gives a share back, or stops waiting for it. Called once for each share. */
  release(share: Share): void {
    const { account } = share;
    if (share.isGranted) this.#use(account, -share.amount);
    else account.waiting.delete(share);
    if (account.waiting.size === 0) {
      this.#line.delete(account);
      if (account.used === 0 && this.#accounts.get(account.client) === account) this.#accounts.delete(account.client);
    }
    this.#grant();
  }

  /** Whether a client waits for the shares of others. */
  get isShort(): boolean {
    for (const account of this.#line) if (this.isWithinClientMax(firstOf(account))) return true;
    return false;
  }

  /** Whether the client of a waiting share may have it beside those that it holds. */
  isWithinClientMax({ account, amount }: Share): boolean {
    return account.client === '' || account.used === 0 || account.used + amount <= this.#clientMax;
  }

  #grant(): void {
    let largest = this.max;
    // An account that is added again is visited again.
    for (const account of this.#line) {
      if (this.#used >= this.max) return;
      const share = firstOf(account);
      if (share.amount > largest || !this.isWithinClientMax(share)) continue;
      if (this.#used + share.amount > this.max) {
        largest = this.max * PASSING_PART;
        continue;
      }
      account.waiting.delete(share);
      this.#line.delete(account);
      if (account.waiting.size > 0) this.#line.add(account);
      this.#use(account, share.amount);
      share.isGranted = true;
      share.onGranted();
    }
  }

  #counted(amount: number): number {
    return Math.ceil(Math.min(amount, this.max * SHARE_PART_MAX));
  }

  #use(account: Account, change: number): void {
    account.used += change;
    this.#used += change;
  }
}

function firstOf(account: Account): Share {
  return account.waiting.values().next().value as Share;
}
