import type { BackendError, BackendView } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import type { Budget, Loan } from './budget.js';
import { Fetch } from './fetch.js';
import type { ReadLimits, RowPiece } from './piece.js';
import { bytesOf, sumOf } from './piece.js';
import { piecesToReadAhead, ReadAhead } from './read-ahead.js';

/** Work of a read. A plain `yield` lets other work run; after `yield WAIT` a callback makes the read go on. */
export type Work<T> = Generator<typeof WAIT | undefined, T>;
export const WAIT = 'wait';

export interface FetchOwner {
  readonly limits: ReadLimits;
  readonly budget: Budget;
  /** Counts a fetch from the backend that begins (1) or ends (-1). */
  fetching(change: 1 | -1): void;
}

/** Fetches the rows of one large read, piece by piece. */
export class RowSource {
  /** Takes the backend's place once that may have lost the rows. The scheduler sets it, and `release` closes it. */
  view: BackendView | null = null;
  fillsCache = false;
  readonly #space: Keyspace;
  readonly #owner: FetchOwner;
  readonly #onFetched: (err: BackendError | null) => void;
  #ahead: Loan<ReadAhead> | null = null;

  /** @param onFetched ends a `WAIT` */
  constructor(space: Keyspace, owner: FetchOwner, onFetched: (err: BackendError | null) => void) {
    this.#space = space;
    this.#owner = owner;
    this.#onFetched = onFetched;
  }

  *fetch(piece: RowPiece): Work<Buffer[]> {
    const space = this.#space;
    const wanted = new Fetch(space);
    wanted.add(piece);
    if (wanted.isComplete) return wanted.rows;
    this.#owner.fetching(1);
    wanted.complete(this.view ?? space.backend, this.fillsCache && this.view === null, (err) => {
      this.#owner.fetching(-1);
      this.#onFetched(err);
    });
    yield WAIT;
    return wanted.rows;
  }

  /** Takes the first piece off the list and returns its rows. If they are scattered, it reads the next pieces ahead. */
  *fetchFirst(pieces: RowPiece[]): Work<Buffer[]> {
    const { budget, limits } = this.#owner;
    const chosen = this.#ahead?.value ? [] : piecesToReadAhead(pieces, limits);
    if (chosen.length > 1) {
      const loan = (this.#ahead = budget.borrow(sumOf(chosen, bytesOf), () => new ReadAhead(chosen, limits)));
      for (let piece: RowPiece | undefined; (piece = loan.value?.toFetch.next().value) !== undefined; yield) {
        const rows = yield* this.fetch(piece);
        loan.value?.fill(rows);
      }
    }
    const piece = pieces.shift()!;
    const ahead = this.#ahead?.value;
    if (!ahead) return yield* this.fetch(piece);
    const rows = ahead.take(piece);
    if (ahead.isUsedUp) budget.repay(this.#ahead);
    return rows;
  }

  release(): void {
    this.view?.close();
    this.view = null;
    this.#owner.budget.repay(this.#ahead);
  }
}
