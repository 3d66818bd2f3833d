/** Part of the budget that one client may hold in several shares. */
const CLIENT_PART = 1 / 4;
/** Largest part that one share counts for. Two huge reads never run together, and a huge one leaves room for others. */
const SHARE_PART_MAX = 5 / 8;
/** Part up to which a share may pass larger shares that wait. */
const PASSING_PART = 1 / 16;
/** Part that may be spent on what only makes reads faster. The rest is kept for further clients. */
const SPARE_PART = 1 / 2;

interface Account {
  readonly name: string;
  readonly isBrief: boolean;
  used: number;
  readonly waiting: Set<Share>;
}

/** Memory that a large read needs, and holds or waits for. */
export interface Share {
  readonly account: Account;
  bytes: number;
  isGranted: boolean;
  /** Set by a read that waits. */
  onGranted: (() => void) | null;
}

/** Memory that only makes a read faster. The budget sets `value` to null when a share needs the room. */
export interface Loan<T> {
  readonly bytes: number;
  value: T | null;
}

/**
 * The memory of all large reads. Clients take turns, and the reads of one client keep their order. Reads with a brief answer,
 * such as pages, never wait for long lists: they have accounts of their own, and one of them may run beyond the budget.
 */
export class Budget {
  readonly #max: number;
  #used = 0;
  #usedByBrief = 0;
  #lent = 0;
  readonly #loans = new Set<Loan<unknown>>();
  readonly #accounts = new Map<string, Account>();
  /** Accounts with waiting shares; the first has the next turn. */
  #line = new Set<Account>();

  constructor(bytes: number) {
    this.#max = bytes;
  }

  /** @param client its address; '' stands for all callers without one, and has no bound of its own */
  ask(client: string, bytes: number, isBrief: boolean): Share {
    const name = isBrief && client !== '' ? `${client} brief` : client;
    const account = this.#accounts.get(name) ?? { name, isBrief: name !== client, used: 0, waiting: new Set() };
    this.#accounts.set(name, account);
    const share = { account, bytes: this.#counted(bytes), isGranted: false, onGranted: null };
    account.waiting.add(share);
    this.#line.add(account);
    this.#grant();
    return share;
  }

  /** Enlarges a granted share if there is room. */
  maybeGrow(share: Share, bytes: number): boolean {
    const more = this.#counted(bytes) - share.bytes;
    if (more <= 0) return true;
    if (this.#used + more > this.#max || !this.#isWithinClientMax(share, more)) return false;
    this.resize(share, bytes);
    return true;
  }

  /** Sets a granted share to what its read holds now. */
  resize(share: Share, bytes: number): void {
    const change = this.#counted(bytes) - share.bytes;
    share.bytes += change;
    this.#use(share.account, change);
    this.#grant();
  }

  /** Gives a share back, or stops waiting for it. Called once for each share. */
  release(share: Share): void {
    const { account } = share;
    if (share.isGranted) this.#use(account, -share.bytes);
    else account.waiting.delete(share);
    if (account.waiting.size === 0) {
      this.#line.delete(account);
      if (account.used === 0) this.#accounts.delete(account.name);
    }
    this.#grant();
  }

  /** Whether a share may take so many bytes more for the sake of speed. Unlike a loan, they cannot be taken back. */
  hasSpare(bytes: number): boolean {
    return this.#used + bytes <= this.#max * SPARE_PART;
  }

  /** Lends memory that no share needs now. Without such memory the loan's value is null from the start. */
  borrow<T>(bytes: number, make: () => T): Loan<T> {
    if (this.#lent + bytes > Math.min(this.#max - this.#used, this.#max * SPARE_PART)) return { bytes, value: null };
    const loan = { bytes, value: make() };
    this.#loans.add(loan);
    this.#lent += bytes;
    return loan;
  }

  repay(loan: Loan<unknown> | null): void {
    if (loan === null || !this.#loans.delete(loan)) return;
    loan.value = null;
    this.#lent -= loan.bytes;
  }

  /** Whether a client waits for the shares of other clients. */
  get isShort(): boolean {
    for (const account of this.#line) if (this.#isWithinClientMax(firstOf(account))) return true;
    return false;
  }

  #isWithinClientMax({ account, bytes, isGranted }: Share, more = bytes): boolean {
    const isAlone = account.used === (isGranted ? bytes : 0);
    return account.name === '' || isAlone || account.used + more <= this.#max * CLIENT_PART;
  }

  #grant(): void {
    let largest = this.#max;
    // An account that is added again is visited again.
    for (const account of this.#line) {
      const share = firstOf(account);
      const passes = account.isBrief && this.#usedByBrief === 0;
      const isTooLarge = share.bytes > largest || !this.#isWithinClientMax(share);
      if (!passes && isTooLarge) continue;
      if (!passes && this.#used + share.bytes > this.#max) {
        largest = this.#max * PASSING_PART;
        continue;
      }
      account.waiting.delete(share);
      this.#line.delete(account);
      if (account.waiting.size > 0) this.#line.add(account);
      this.#use(account, share.bytes);
      share.isGranted = true;
      share.onGranted?.();
    }
  }

  #counted(bytes: number): number {
    return Math.ceil(Math.min(bytes, this.#max * SHARE_PART_MAX));
  }

  #use(account: Account, change: number): void {
    account.used += change;
    this.#used += change;
    if (account.isBrief) this.#usedByBrief += change;
    for (const loan of this.#loans) if (this.#used + this.#lent > this.#max) this.repay(loan);
  }
}

function firstOf(account: Account): Share {
  return account.waiting.values().next().value as Share;
}
