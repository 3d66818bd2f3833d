import type { Reservation, Semaphore } from '../../../base/memory/index.js';
import type { CostMeter } from '../../../base/util/cost-meter.js';
import type { BackendError, BackendView } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import { Fetch } from './fetch.js';
import type { ReadLimits, RowPiece, StoredRow } from './piece.js';
import { cutPieces, pieceOf } from './piece.js';
import { bytesToReadAhead, ReadAhead } from './read-ahead.js';
import type { RowList } from './row-list.js';

/** Work of a read. A plain `yield` lets other work run; after `yield WAIT` a callback makes the read go on. */
export type Work<T> = Generator<typeof WAIT | undefined, T>;
export const WAIT = 'wait';

export interface FetchOwner {
  readonly limits: ReadLimits;
  /** Memory for the plans of reads, and for the rows that they read ahead. */
  readonly plans: Semaphore;
  /** Counts a fetch from the backend that begins (1) or ends (-1). */
  fetching(change: 1 | -1): void;
}

/** Fetches the rows of one large read, piece by piece. */
export class RowSource {
  /** Takes the backend's place once that may have lost the rows. The scheduler sets it, and `release` closes it. */
  view: BackendView | null = null;
  fillsCache = false;
  work: CostMeter | undefined;
  readonly #space: Keyspace;
  readonly #owner: FetchOwner;
  readonly #onFetched: (err: BackendError | null) => void;
  #ahead: ReadAhead | null = null;
  #aheadMemory: Reservation | null = null;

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
    wanted.reportTo(this.work);
    if (wanted.isComplete) return wanted.rows;
    this.#owner.fetching(1);
    wanted.complete(this.view ?? space.backend, { fillCache: this.fillsCache && this.view === null }, (err) => {
      this.#owner.fetching(-1);
      this.#onFetched(err);
    });
    yield WAIT;
    return wanted.rows;
  }

  /** Fetches the rows of at most one slice, and holds only a piece of them at a time. */
  *fetchEach<T extends StoredRow>(wanted: readonly T[], visit: (row: Buffer, of: T) => void): Work<void> {
    let at = 0;
    // A variable of this generator would keep the last rows alive until the read's next turn, and no reservation counts that.
    const visitAll = (rows: readonly Buffer[]): void => {
      for (const row of rows) visit(row, wanted[at++]!);
    };
    for (const piece of cutPieces(pieceOf(wanted), this.#owner.limits)) {
      visitAll(yield* this.fetch(piece));
      // A plan must end in a step of the store, which then sees that a compaction may begin.
      yield;
    }
  }

  /**
   * Takes the first rows off a list and fetches them. If they are scattered, it reads the next ones ahead. So a list must be
   * taken to its end before another is begun.
   */
  *fetchFirst(list: RowList, bytesMax = this.#owner.limits.readPieceBytes): Work<Buffer[]> {
    const piece = list.takePiece(bytesMax, this.#ahead?.rowsOfNextPiece ?? this.#owner.limits.readSliceKeys);
    if (this.#ahead === null) yield* this.#readAhead(piece, list);
    if (this.#ahead === null) return yield* this.fetch(piece);
    const rows = this.#ahead.take(piece);
    if (this.#ahead.rowsOfNextPiece === 0) this.#dropAhead();
    return rows;
  }

  *#readAhead(first: RowPiece, rest: RowList): Work<void> {
    const { plans, limits } = this.#owner;
    const bytes = bytesToReadAhead(first, rest, limits);
    this.#aheadMemory = bytes === 0 ? null : plans.acquireSpare(bytes);
    if (this.#aheadMemory === null) return;
    this.#ahead = new ReadAhead(first, rest, bytes, limits);
    plans.makeReclaimable(this.#aheadMemory, () => {
      this.#ahead = null;
      return true;
    });
    const fill = (rows: readonly Buffer[]): void => this.#ahead?.fill(rows);
    for (;;) {
      const piece: RowPiece | undefined = this.#ahead?.toFetch.next().value;
      if (piece === undefined) return;
      fill(yield* this.fetch(piece));
      yield;
    }
  }

  #dropAhead(): void {
    this.#ahead = null;
    this.#owner.plans.release(this.#aheadMemory);
  }

  release(): void {
    this.view?.close();
    this.view = null;
    this.#dropAhead();
  }
}
