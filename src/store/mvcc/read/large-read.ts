import type { Reservation, Semaphore } from '../../../base/memory/index.js';
import { BackendError } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import type { Caller, LargeRows, ReadAbortReason, ReadCallback, ReadRefusal, RowsCallback } from '../types.js';
import { sumOf } from './chunk.js';
import type { Replaced } from './reading.js';
import type { FetchOwner, ReadTask } from './row-source.js';
import { RowSource, WAIT } from './row-source.js';
import type { SmallReads } from './single-key.js';

/** A plan of at most this size needs no reservation, since it is no larger than the objects of its call. */
export const FREE_PLAN_BYTES = 2 << 10;
/** Number of long plans that can be built at the same time while memory is short. */
const PLANNERS_MAX = 8;
/** A response of at most this many full chunks, such as a page, does not queue behind longer responses. */
const SHORT_RESPONSE_CHUNKS = 16;

/** The scheduler as its reads see it. */
export interface ReadOwner extends FetchOwner, SmallReads {
  /** Memory for the chunks that are being fetched or sent, and the size that a chunk should have now. */
  readonly chunks: Semaphore;
  readonly chunkBytes: number;
  /** Asks for a call of the read's `step`. */
  ready(read: LargeRead): void;
  ended(read: LargeRead): void;
}

/**
 * The lifecycle and the memory of a read that takes several turns. The subclass in range-read.ts defines what is read.
 *
 *   pin --> plan --> deliver, chunk by chunk
 *    ^        | no memory for the plan
 *    `------ wait, without plan, pin or reservation
 */
export abstract class LargeRead<Plan = unknown, Result = unknown> implements LargeRows {
  readonly sizes: number[] = [];
  readonly source: RowSource;
  /** Lowest revision that the read still needs; Infinity while it waits for memory for its plan. */
  oldest = Number.POSITIVE_INFINITY;
  /** Whether the plan is complete, so that the read no longer needs the index. */
  isPlanned = false;
  hasResponded = false;
  isSlow = false;
  protected readonly space: Keyspace;
  protected readonly caller: Caller;
  protected readonly owner: ReadOwner;
  /** Receives the result. The subclass knows the result's type, so a set of mixed reads need not know it. */
  readonly #cb: ReadCallback<never>;
  #task: ReadTask<void> | null = null;
  protected planMemory: Reservation | null = null;
  #chunkMemory: Reservation | null = null;
  #onRows: RowsCallback | null = null;
  /** Whether the response has more than SHORT_RESPONSE_CHUNKS; undefined until its first chunk. */
  #isLong: boolean | undefined;
  /** Error that ended the read after its response. */
  #failure: BackendError | null = null;

  constructor(space: Keyspace, caller: Caller, owner: ReadOwner, cb: ReadCallback<Result | Replaced>) {
    this.space = space;
    this.caller = caller;
    this.owner = owner;
    this.#cb = cb;
    this.source = new RowSource(space, owner, (err) => (err === null ? this.step() : this.end(err, null)));
    this.source.meter = caller.meter;
  }

  /** Records the store's current and compact revisions for the next plan. @returns the lowest revision that this plan may need */
  protected abstract pin(): number;
  /** Walks the index, and calls `maybeReserve` as the plan grows. @returns null as soon as a reservation fails */
  protected abstract plan(): ReadTask<Plan | ReadRefusal | ReadAbortReason | null>;
  /** Fetches the rows, and then either finishes with `end` or continues with `stream`. */
  protected abstract deliver(plan: Plan): ReadTask<void>;

  begin(): void {
    this.oldest = this.pin();
    this.#task = this.#run();
    this.owner.ready(this);
  }

  *#run(): ReadTask<void> {
    let plan = yield* this.plan();
    while (plan === null) {
      // No read holds memory while it waits for more, so reads cannot block each other.
      this.unpin();
      yield* this.#granted(this.planMemory!);
      this.oldest = this.pin();
      plan = yield* this.plan();
    }
    if (typeof plan === 'string') return this.end(null, plan as ReadRefusal | ReadAbortReason);
    this.isPlanned = true;
    yield* this.deliver(plan);
  }

  // --- called by the scheduler ---

  /** Address of the client's connection; '' if it has none. */
  get client(): string {
    return this.caller.remote ?? '';
  }

  get isAbandoned(): boolean {
    return !this.hasResponded && this.caller.isOver === true;
  }

  /** Does one slice. */
  step(): void {
    if (this.isAbandoned) return this.end(null, 'abandoned');
    try {
      const next = this.#task?.next();
      if (next?.done === false && next.value !== WAIT) this.owner.ready(this);
    } catch (err) {
      // A spilled plan that cannot be read ends only its own call.
      if (!(err instanceof BackendError) || !this.hasResponded) throw err;
      this.end(err, null);
    }
  }

  /** Ends the read and calls back. If the read has already responded, the caller learns only of an error. */
  end(err: BackendError | null, result: Result | Replaced | ReadRefusal | ReadAbortReason | null): void {
    if (this.#task === null) return;
    this.close();
    if (!this.hasResponded) return this.#cb(err, result as never);
    this.#failure = err;
    this.#onRows?.(err, []);
  }

  // --- called by the receiver of the response ---

  get isWanted(): boolean {
    return this.planMemory?.isGranted === true && this.owner.plans.hasWaiters;
  }

  get pinsRows(): boolean {
    return this.source.view !== null;
  }

  next(cb: RowsCallback): void {
    if (this.#failure !== null) return cb(this.#failure, []);
    this.#onRows = cb;
    this.owner.chunks.release(this.#chunkMemory);
    this.owner.ready(this);
  }

  makeReclaimable(drop: () => void): void {
    this.owner.chunks.makeReclaimable(this.#chunkMemory!, () => {
      drop();
      return true;
    });
  }

  close(): void {
    if (this.#task === null) return;
    this.#task = null;
    this.unpin();
    this.owner.plans.release(this.planMemory);
    this.owner.chunks.release(this.#chunkMemory);
    this.owner.ended(this);
  }

  // --- for subclasses ---

  /** Releases what the read holds for fetching rows: its pinned revision, its view and its read-ahead memory. */
  protected unpin(): void {
    this.oldest = Number.POSITIVE_INFINITY;
    this.source.release();
  }

  /** Reserves memory for the plan, or enlarges the reservation. @returns false if the read must wait */
  protected maybeReserve(bytes: number, { isComplete, isBulk }: { isComplete: boolean; isBulk: boolean }): boolean {
    const { plans } = this.owner;
    if (bytes <= (this.planMemory?.bytes ?? FREE_PLAN_BYTES)) return true;
    if (this.planMemory !== null && plans.maybeResize(this.planMemory, bytes)) return true;
    const acquire = (wanted: number, asBulk: boolean): boolean => {
      plans.release(this.planMemory);
      this.planMemory = plans.acquire(this.client, wanted, asBulk ? { isBulk: true } : undefined);
      return this.planMemory.isGranted;
    };
    if (acquire(bytes, isBulk)) return true;
    // The plan is rebuilt after each wait, so a read that must wait asks for ample memory. It waits as a bulk reservation, so that a
    // backlog of long lists leaves the semaphore's reserve to new reads.
    return !isComplete && acquire(Math.max(2 * bytes, plans.capacity / PLANNERS_MAX), true);
  }

  /** Waits for the memory of the next chunk. */
  protected *reserveChunk(bytes: number): ReadTask<void> {
    const { chunks, limits } = this.owner;
    this.#isLong ??= sumOf(this.sizes, Number) > SHORT_RESPONSE_CHUNKS * limits.readChunkBytes;
    this.#chunkMemory = chunks.acquire(this.client, bytes, { isBulk: this.#isLong || this.isSlow });
    yield* this.#granted(this.#chunkMemory);
  }

  *#granted(reservation: Reservation): ReadTask<void> {
    reservation.onGranted = () => this.owner.ready(this);
    if (!reservation.isGranted) yield WAIT;
  }

  /** Responds with a result that has this read as `large`, and then with a chunk for each call of `next`. */
  protected *stream(result: Result, fetchNext: () => ReadTask<Buffer[]>): ReadTask<void> {
    this.hasResponded = true;
    this.#cb(null, { ...result, large: this } as never);
    for (;;) {
      yield WAIT;
      this.#hand(yield* fetchNext());
    }
  }

  #hand(rows: Buffer[]): void {
    const bytes = sumOf(rows, ({ length }) => length);
    this.owner.chunks.maybeResize(this.#chunkMemory!, bytes);
    const onRows = this.#onRows!;
    this.#onRows = null;
    onRows(null, rows);
  }
}
