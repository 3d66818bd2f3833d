import type { BackendError } from '../../storage/backend/index.js';
import type { Keyspace } from '../keyspace.js';
import type { Caller, LargeRows, ReadAbortReason, ReadCallback, ReadRefusal, RowsCallback } from '../types.js';
import type { Share } from './budget.js';
import type { FetchOwner, Work } from './row-source.js';
import { RowSource, WAIT } from './row-source.js';
import type { SmallReads } from './single-key.js';

/** Estimated memory of a read without its plan and rows. */
const READ_BYTES = 4 << 10;
/** Pieces that a client holds at a time if it streams, and pieces up to which an answer is brief. */
const STREAMED_PIECES = 2;
const BRIEF_PIECES = 4;

/** The scheduler as its reads see it. */
export interface ReadOwner extends FetchOwner, SmallReads {
  /** Asks for a call of the read's `step`. */
  ready(read: LargeRead): void;
  ended(read: LargeRead): void;
}

/** Memory that a read needs, as far as it has planned. */
export interface Need {
  /** Bytes of the plan, and of whatever else grows with it. */
  readonly planBytes: number;
  /** Bytes of all rows of the answer. */
  readonly rowBytes: number;
  /** Bytes of the smallest pieces in which the answer can be sent. */
  readonly pieceBytes: number;
}

/**
 * The life of a read that takes several turns, and its share of the budget. range-read.ts says what it reads.
 *
 *   pin --> plan --> deliver, piece by piece
 *    ^        | no room in the budget
 *    `------ wait, without plan, pin or share
 */
export abstract class LargeRead<Plan = unknown, Result = unknown> implements LargeRows {
  readonly sizes: number[] = [];
  readonly source: RowSource;
  /** Lowest revision that the read still needs; Infinity while it waits for memory, and after its last fetch. */
  oldest = Number.POSITIVE_INFINITY;
  /** Whether the plan is complete, so that the read no longer needs the index. */
  isPlanned = false;
  isAnswered = false;
  protected readonly space: Keyspace;
  protected readonly caller: Caller;
  protected readonly owner: ReadOwner;
  /** Gets the result. Its type is that of the subclass, which a set of mixed reads need not know. */
  readonly #cb: ReadCallback<never>;
  #work: Work<void> | null = null;
  #share: Share | null = null;
  #onRows: RowsCallback | null = null;
  /** Error that ended the read after its answer. */
  #failure: BackendError | null = null;

  constructor(space: Keyspace, caller: Caller, owner: ReadOwner, cb: ReadCallback<Result>) {
    this.space = space;
    this.caller = caller;
    this.owner = owner;
    this.#cb = cb;
    this.source = new RowSource(space, owner, (err) => (err === null ? this.step() : this.end(err, null)));
    this.source.work = caller.work;
  }

  /** Notes the store's revisions for the next plan. @returns the lowest revision that this plan may need */
  protected abstract pin(): number;
  /** Walks the index, and calls `maybeHold` as the plan grows. @returns null as soon as that fails */
  protected abstract plan(): Work<Plan | ReadRefusal | ReadAbortReason | null>;
  /** Fetches the rows, and ends with `end`, or goes on with `stream`. */
  protected abstract deliver(plan: Plan): Work<void>;

  begin(): void {
    this.oldest = this.pin();
    this.#work = this.#run();
    this.owner.ready(this);
  }

  *#run(): Work<void> {
    let plan = yield* this.plan();
    while (plan === null) {
      // No read holds memory while it waits for more, so reads cannot block each other.
      this.unpin();
      this.#share!.onGranted = () => this.owner.ready(this);
      yield WAIT;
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
    return !this.isAnswered && this.caller.isOver === true;
  }

  /** Does one slice. */
  step(): void {
    if (this.isAbandoned) return this.end(null, 'abandoned');
    const next = this.#work?.next();
    if (next?.done === false && next.value !== WAIT) this.owner.ready(this);
  }

  /** Ends the read and tells its caller. Once the read has answered, only an error can be told. */
  end(err: BackendError | null, result: Result | ReadRefusal | ReadAbortReason | null): void {
    if (this.#work === null) return;
    this.close();
    if (!this.isAnswered) return this.#cb(err, result as never);
    this.#failure = err;
    this.#onRows?.(err, []);
  }

  // --- called by the receiver of the answer ---

  get isWanted(): boolean {
    return this.owner.budget.isShort;
  }

  next(cb: RowsCallback): void {
    if (this.#failure !== null) return cb(this.#failure, []);
    this.#onRows = cb;
    this.owner.ready(this);
  }

  close(): void {
    if (this.#work === null) return;
    this.#work = null;
    this.unpin();
    if (this.#share !== null) this.owner.budget.release(this.#share);
    this.#share = null;
    this.owner.ended(this);
  }

  // --- for subclasses ---

  /** Gives up all that the read holds in order to fetch rows. */
  protected unpin(): void {
    this.oldest = Number.POSITIVE_INFINITY;
    this.source.release();
  }

  protected get hasShare(): boolean {
    return this.#share !== null;
  }

  /** Gets a share, or enlarges it. A plan needs none while it is that of a small read. @returns false if the read must wait */
  protected maybeHold(need: Need, { isComplete }: { isComplete: boolean }): boolean {
    const { budget, limits } = this.owner;
    const pieces = (need.planBytes + need.rowBytes) / limits.readPieceBytes;
    if (pieces <= 1 && !isComplete) return true;
    const isBrief = pieces <= BRIEF_PIECES;
    const bytes = this.memoryOf(need);
    if (this.#share !== null) {
      const keepsAccount = isBrief || !this.#share.account.isBrief;
      if (keepsAccount && budget.maybeGrow(this.#share, bytes)) return true;
      budget.release(this.#share);
    }
    // Room for twice the plan keeps the number of attempts small.
    this.#share = budget.ask(this.client, bytes + (isComplete ? 0 : this.#growthOf(need)), isBrief);
    return this.#share.isGranted;
  }

  #growthOf({ planBytes, rowBytes }: Need): number {
    return this.caller.delivery === undefined ? planBytes + rowBytes : planBytes;
  }

  /** Sets the share, if there is one, to what the read holds now. */
  protected resize(bytes: number): void {
    if (this.#share !== null) this.owner.budget.resize(this.#share, bytes);
  }

  protected memoryOf({ planBytes, rowBytes, pieceBytes }: Need): number {
    const heldMax = this.caller.delivery === undefined ? rowBytes : STREAMED_PIECES * pieceBytes;
    return READ_BYTES + planBytes + Math.min(rowBytes, heldMax);
  }

  /** Answers with a result that has this read as `large`, and then with a piece for each call of `next`. */
  protected *stream(result: Result, fetchNext: () => Work<Buffer[]>, isDone: () => boolean): Work<void> {
    this.isAnswered = true;
    this.#cb(null, { ...result, large: this } as never);
    while (!isDone()) {
      yield WAIT;
      this.#hand(yield* fetchNext(), isDone());
    }
  }

  #hand(rows: Buffer[], isLast: boolean): void {
    if (isLast) this.unpin();
    const onRows = this.#onRows!;
    this.#onRows = null;
    onRows(null, rows);
  }
}
