/** Part of the budget that is reserved for small reads. The other parts are fractions of the rest. */
const SMALL_PART = 1 / 8;
/** Part that one client may hold in several shares. */
const CLIENT_PART = 1 / 4;
/** Largest part that one share counts for. Two huge reads never run together, and a huge one leaves room for others. */
const SHARE_PART_MAX = 5 / 8;
/** Part up to which a share may pass larger shares that wait. */
const PASSING_PART = 1 / 16;
/** Part that all loans together may take. */
const LOANS_PART = 1 / 2;

interface Account {
  readonly client: string;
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

/** The memory of all reads. Clients take turns, and the reads of one client keep their order. */
export class Budget {
  readonly #smallMax: number;
  readonly #max: number;
  #small = 0;
  #used = 0;
  #lent = 0;
  readonly #loans = new Set<Loan<unknown>>();
  readonly #accounts = new Map<string, Account>();
  /** Accounts with waiting shares; the first has the next turn. */
  readonly #line = new Set<Account>();

  constructor(bytes: number) {
    this.#smallMax = bytes * SMALL_PART;
    this.#max = bytes - this.#smallMax;
  }

  /** Counts a small read, unless the reserve is used up: a round of ReadIndex may release ten thousand at once. */
  takeSmall(bytes: number): boolean {
    if (this.#small >= this.#smallMax) return false;
    this.#small += bytes;
    return true;
  }

  releaseSmall(bytes: number): void {
    this.#small = Math.max(0, this.#small - bytes);
  }

  /** @param client its address; '' stands for all callers without one, and has no bound of its own */
  ask(client: string, bytes: number): Share {
    const account = this.#accounts.get(client) ?? { client, used: 0, waiting: new Set() };
    this.#accounts.set(client, account);
    const share = { account, bytes: this.#counted(bytes), isGranted: false, onGranted: null };
    account.waiting.add(share);
    this.#line.add(account);
    this.#grant();
    return share;
  }

  /** Enlarges a granted share if there is room. While others wait, only a share that has waited too may grow large. */
  maybeGrow(share: Share, bytes: number): boolean {
    const more = this.#counted(bytes) - share.bytes;
    if (more <= 0) return true;
    if (this.#used + more > this.#max || !this.#isWithinClientMax(share, more)) return false;
    if (share.onGranted === null && bytes > this.#max * PASSING_PART && this.isShort) return false;
    this.resize(share, bytes);
    return true;
  }

  /** Corrects the estimate of a granted share. */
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
      if (account.used === 0) this.#accounts.delete(account.client);
    }
    this.#grant();
  }

  /** Lends memory that no share needs now. Without such memory the loan's value is null from the start. */
  borrow<T>(bytes: number, make: () => T): Loan<T> {
    if (this.#lent + bytes > Math.min(this.#max - this.#used, this.#max * LOANS_PART)) return { bytes, value: null };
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
    return account.client === '' || isAlone || account.used + more <= this.#max * CLIENT_PART;
  }

  #grant(): void {
    let largest = this.#max;
    // An account that is added again is visited again.
    for (const account of this.#line) {
      const share = firstOf(account);
      if (share.bytes > largest || !this.#isWithinClientMax(share)) continue;
      if (this.#used + share.bytes > this.#max) {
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
    for (const loan of this.#loans) if (this.#used + this.#lent > this.#max) this.repay(loan);
  }
}

function firstOf(account: Account): Share {
  return account.waiting.values().next().value as Share;
}
