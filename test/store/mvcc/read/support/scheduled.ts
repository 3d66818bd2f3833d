import type { RangeRequest } from '../../../../../src/base/wire/index.js';
import type { Caller, MvccOptions } from '../../../../../src/store/mvcc/index.js';
import type { Loan, Share } from '../../../../../src/store/mvcc/read/budget.js';
import type { ReadLimits } from '../../../../../src/store/mvcc/read/piece.js';
import type { Reading, ReadingResult } from '../../../../../src/store/mvcc/read/plan.js';
import { ReadScheduler } from '../../../../../src/store/mvcc/read/scheduler.js';
import { range } from '../../support/requests.js';
import { ALL, Asked, ObservedStore } from './observed-store.js';

export const STREAMED: Caller = { remote: 'reader', delivery: 'streamed' };
/** A piece has ten rows of `VALUE`. */
export const LIMITS: ReadLimits = {
  readMemoryBytes: 8_000_000,
  oneReadBytesMax: Number.POSITIVE_INFINITY,
  readSliceKeys: 1000,
  readPieceBytes: 1000,
};

export const ranges = (...inits: Partial<RangeRequest>[]): RangeRequest[] =>
  inits.map((init) => range({ ...ALL, ...init }));

/** A store with a scheduler that is the test's own, so that the test sees its turns and its budget. */
export class Scheduled extends ObservedStore {
  readonly scheduler: ReadScheduler;
  wakes = 0;
  steps = 0;
  /** Bytes of each share at the time at which it was asked for. */
  readonly asks: number[] = [];
  readonly #shares = new Set<Share>();
  readonly #loans: Loan<unknown>[] = [];
  #isWoken = false;

  constructor(options: Partial<ReadLimits> & MvccOptions = {}) {
    super(options);
    this.scheduler = new ReadScheduler({ ...LIMITS, ...options }, () => {
      this.wakes++;
      this.#wake();
    });
    this.#observeBudget();
  }

  /** Bytes of the granted shares. */
  get held(): number {
    return [...this.#shares].reduce((sum, { isGranted, bytes }) => sum + (isGranted ? bytes : 0), 0);
  }

  get lent(): number {
    return this.#loans.reduce((sum, { value, bytes }) => sum + (value === null ? 0 : bytes), 0);
  }

  /** Begins a read-only transaction. By default it reads all keys. */
  begin(reading: Partial<Reading> = {}, caller: Caller = {}): Asked<ReadingResult> {
    const asked = new Asked<ReadingResult>();
    const whole = { compare: [], success: ranges({}), failure: [], within: null, ...reading };
    this.scheduler.read(this.space, whole, caller, asked.cb);
    return asked;
  }

  /** Begins a transaction, and runs the loop until it comes to rest. */
  run(reading: Partial<Reading> = {}, caller: Caller = {}): Asked<ReadingResult> {
    const asked = this.begin(reading, caller);
    this.loop.run();
    return asked;
  }

  /** Lets other clients take all of the budget but `left` bytes. @returns a function that gives it back */
  crowd(left = 0): () => void {
    const { budget, limits } = this.scheduler;
    const half = ((limits.readMemoryBytes * 7) / 8 - this.held - left) / 2;
    const shares = [Math.floor(half), Math.ceil(half)].map((bytes) => budget.ask('', bytes, false));
    this.asks.length -= 2;
    return () => {
      for (const share of shares) budget.release(share);
    };
  }

  #wake(): void {
    if (this.#isWoken) return;
    this.#isWoken = true;
    this.loop.defer(() => {
      this.#isWoken = false;
      this.steps++;
      if (this.scheduler.step()) this.#wake();
    });
  }

  #observeBudget(): void {
    const { budget } = this.scheduler;
    const [ask, release, borrow] = [budget.ask.bind(budget), budget.release.bind(budget), budget.borrow.bind(budget)];
    budget.ask = (...args) => {
      const share = ask(...args);
      this.asks.push(share.bytes);
      this.#shares.add(share);
      return share;
    };
    budget.release = (share) => {
      if (!this.#shares.delete(share)) throw new Error('a share is released twice');
      release(share);
    };
    budget.borrow = (bytes, make) => {
      const loan = borrow(bytes, make);
      this.#loans.push(loan);
      return loan;
    };
  }
}
