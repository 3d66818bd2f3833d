import type { Reservation, Semaphore } from '../../../base/memory/index.js';
import type { CostMeter } from '../../../base/store/cost-meter.js';
import type { BackendError, BackendView } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import type { ReadLimits, RowChunk, StoredRow } from './chunk.js';
import { chunkOf, cutChunks } from './chunk.js';
import { Fetch } from './fetch.js';
import { bytesToReadAhead, ReadAhead } from './read-ahead.js';
import type { RowList } from './row-list.js';

/** A step of a read, written as a generator. A plain `yield` lets other tasks run. After `yield WAIT`, a callback resumes the read. */
export type ReadTask<T> = Generator<typeof WAIT | undefined, T>;
export const WAIT = 'wait';

export interface FetchOwner {
  readonly limits: ReadLimits;
  /** Memory for the plans of reads, and for the rows that they read ahead. */
  readonly plans: Semaphore;
  /** Counts a fetch from the backend that begins (1) or ends (-1). */
  fetching(change: 1 | -1): void;
}

/** Fetches the rows of one large read, chunk by chunk. */
export class RowSource {
  /** Replaces the backend as the source of rows once the backend may have lost them. The scheduler sets it, and `release` closes it. */
  view: BackendView | null = null;
  fillsCache = false;
  meter: CostMeter | undefined;
  readonly #space: Keyspace;
  readonly #owner: FetchOwner;
  readonly #onFetched: (err: BackendError | null) => void;
  #ahead: ReadAhead | null = null;
  #aheadMemory: Reservation | null = null;

  /** @param onFetched resumes the read after a `yield WAIT` */
  constructor(space: Keyspace, owner: FetchOwner, onFetched: (err: BackendError | null) => void) {
    this.#space = space;
    this.#owner = owner;
    this.#onFetched = onFetched;
  }

  *fetch(chunk: RowChunk): ReadTask<Buffer[]> {
    const space = this.#space;
    const wanted = new Fetch(space);
    wanted.add(chunk);
    wanted.reportTo(this.meter);
    if (wanted.isComplete) return wanted.rows;
    this.#owner.fetching(1);
    wanted.complete(this.view ?? space.backend, { fillCache: this.fillsCache && this.view === null }, (err) => {
      this.#owner.fetching(-1);
      this.#onFetched(err);
    });
    yield WAIT;
    return wanted.rows;
  }

  /** Fetches the rows of at most one slice, and holds only a chunk of them at a time. */
  *fetchEach<T extends StoredRow>(wanted: readonly T[], visit: (row: Buffer, of: T) => void): ReadTask<void> {
    let at = 0;
    // Visit the rows in a closure: a variable of this generator would keep them alive until the next turn, outside any reservation.
    const visitAll = (rows: readonly Buffer[]): void => {
      for (const row of rows) visit(row, wanted[at++]!);
    };
    for (const chunk of cutChunks(chunkOf(wanted), this.#owner.limits)) {
      visitAll(yield* this.fetch(chunk));
      // Yield, so that the plan completes within a step of the store. That step then sees that a compaction may begin.
      yield;
    }
  }

  /**
   * Takes the first rows off a list and fetches them. If they are scattered, later rows of the list are read ahead. There is only one
   * read-ahead buffer, so the caller must finish one list before it begins another.
   */
  *fetchFirst(list: RowList, bytesMax = this.#owner.limits.readChunkBytes): ReadTask<Buffer[]> {
    const chunk = list.takeChunk(bytesMax, this.#ahead?.rowsOfNextChunk ?? this.#owner.limits.readSliceKeys);
    if (this.#ahead === null) yield* this.#readAhead(chunk, list);
    if (this.#ahead === null) return yield* this.fetch(chunk);
    const rows = this.#ahead.take(chunk);
    if (this.#ahead.rowsOfNextChunk === 0) this.#dropAhead();
    return rows;
  }

  *#readAhead(first: RowChunk, rest: RowList): ReadTask<void> {
    const { plans, limits } = this.#owner;
    const bytes = bytesToReadAhead(first, rest, limits);
    this.#aheadMemory = bytes === 0 ? null : plans.acquireSpare(Math.min(bytes, limits.readChunkBytes), bytes);
    if (this.#aheadMemory === null) return;
    this.#ahead = new ReadAhead(first, rest, this.#aheadMemory.bytes, limits);
    plans.makeReclaimable(this.#aheadMemory, () => {
      this.#ahead = null;
      return true;
    });
    const fill = (rows: readonly Buffer[]): void => this.#ahead?.fill(rows);
    for (;;) {
      const chunk: RowChunk | undefined = this.#ahead?.toFetch.next().value;
      if (chunk === undefined) return;
      fill(yield* this.fetch(chunk));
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
