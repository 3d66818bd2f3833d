import type { Compare } from '../../../base/wire/compare.js';
import { rowFieldBytes, stripValue } from '../../../base/wire/key-value.js';
import { makeRangeRequest, SortTarget } from '../../../base/wire/range.js';
import type { BackendError, BackendView } from '../../storage/backend/index.js';
import { holdsForNone, holdsForRow } from '../compare.js';
import type { Keyspace } from '../keyspace.js';
import type { Caller, LargeRows, ReadCallback, ReadRefusal, RowsCallback } from '../types.js';
import type { Budget, Loan, Share } from './budget.js';
import { Fetch } from './fetch.js';
import type { Piece, ReadLimits } from './piece.js';
import { bytesOf, gatherPieces, joinPieces, ROW_BYTES, STRIDE, sumOf } from './piece.js';
import type { Reading, ReadingResult } from './plan.js';
import { planBranch, RangePlan } from './plan.js';
import { piecesToReadAhead, ReadAhead } from './read-ahead.js';
import { Selection } from './select.js';

/** A read of more than this part of the cache adds nothing to it, since it would evict the rows that are read often. */
const CACHE_PART = 1 / 8;
/** Bytes of rows in one answer: gRPC's largest message in etcd, less room for the other fields. */
const ANSWER_BYTES_MAX = 2 ** 31 - (1 << 20);
/** Estimated memory of a read without its plans, of a row in a plan, in a Selection, and without its value. */
const READ_BYTES = 4 << 10;
const PLANNED_ROW_BYTES = STRIDE * Float64Array.BYTES_PER_ELEMENT;
const SELECTED_ROW_BYTES = 64;
const KEY_ROW_BYTES = 250;

/** Work of a read. A plain `yield` lets other work run; after `yield WAIT` a callback makes the read go on. */
type Work<T> = Generator<typeof WAIT | undefined, T>;
const WAIT = 'wait';

/** The queue that runs a large read. */
export interface ReadOwner {
  readonly limits: ReadLimits;
  readonly budget: Budget;
  /** Asks for a call of the read's `step`. */
  ready(read: LargeRead): void;
  /** Counts a fetch from the backend that begins (1) or ends (-1). */
  fetching(change: 1 | -1): void;
  /** Answers complete plans that are small. @returns false if they are not, and nothing was done */
  maybeDeliver(space: Keyspace, plans: RangePlan[], head: Head, cb: ReadCallback<ReadingResult>): boolean;
  ended(read: LargeRead): void;
}

export type Head = Pick<ReadingResult, 'revision' | 'succeeded'>;

/** Read that takes several turns. It plans all its rows, and then fetches and delivers them piece by piece. */
export class LargeRead implements LargeRows {
  readonly sizes: number[] = [];
  /** Lowest revision that the read still needs; Infinity while it waits for memory, and after its last fetch. */
  oldest = 0;
  /** Whether the plans are complete, so that the read no longer needs the index. */
  isPlanned = false;
  isAnswered = false;
  /** Source of the rows once the backend may have lost them. The owner sets it, and the read closes it. */
  view: BackendView | null = null;
  readonly #space: Keyspace;
  readonly #reading: Reading;
  readonly #caller: Caller;
  readonly #owner: ReadOwner;
  readonly #cb: ReadCallback<ReadingResult>;
  #work: Work<void> | null;
  /** Revisions of the store at which the read takes place. */
  #currentRev = 0;
  #compactRev = 0;
  #succeeded = true;
  #share: Share | null = null;
  /** Rows of the answer that were fetched for a Selection, by plan. The last row comes first. */
  readonly #kept = new Map<RangePlan, Loan<(Buffer | null)[]>>();
  #ahead: Loan<ReadAhead> | null = null;
  #fillsCache = false;
  #onRows: RowsCallback | null = null;
  /** Error that ended the read after its answer. */
  #failure: BackendError | null = null;

  constructor(space: Keyspace, reading: Reading, caller: Caller, owner: ReadOwner, cb: ReadCallback<ReadingResult>) {
    this.#space = space;
    this.#reading = reading;
    this.#caller = caller;
    this.#owner = owner;
    this.#cb = cb;
    this.#pin();
    this.#work = this.#run();
  }

  get isAbandoned(): boolean {
    return !this.isAnswered && this.#caller.isOver === true;
  }

  get isWanted(): boolean {
    return this.#owner.budget.isShort;
  }

  /** Does one slice. */
  step(): void {
    if (this.isAbandoned) return this.end(null, 'abandoned');
    const next = this.#work?.next();
    if (next?.done === false && next.value !== WAIT) this.#owner.ready(this);
  }

  next(cb: RowsCallback): void {
    if (this.#failure !== null) return cb(this.#failure, []);
    this.#onRows = cb;
    this.#owner.ready(this);
  }

  /** Ends the read and tells its caller. Once the read has answered, only an error can be told. */
  end(...[err, result]: Parameters<ReadCallback<ReadingResult>>): void {
    if (this.#work === null) return;
    this.close();
    if (!this.isAnswered) return this.#cb(err, result);
    this.#failure = err;
    this.#onRows?.(err, []);
  }

  close(): void {
    if (this.#work === null) return;
    this.#work = null;
    this.#unpin();
    if (this.#share !== null) this.#owner.budget.release(this.#share);
    this.#owner.ended(this);
  }

  #pin(): void {
    const { currentRev, compactRev } = this.#space;
    this.oldest = this.#currentRev = currentRev;
    this.#compactRev = compactRev;
    for (const { revision } of [...this.#reading.success, ...this.#reading.failure])
      if (revision > 0 && revision >= compactRev) this.oldest = Math.min(this.oldest, revision);
  }

  /** Gives up all that the read holds in order to fetch rows. */
  #unpin(): void {
    this.oldest = Number.POSITIVE_INFINITY;
    this.view?.close();
    this.view = null;
    for (const loan of [this.#ahead, ...this.#kept.values()]) this.#owner.budget.repay(loan);
  }

  *#run(): Work<void> {
    const owner = this.#owner;
    let plans = yield* this.#plan();
    while (plans === null) {
      // A read waits with empty hands, and begins again at the revision that is current then.
      this.#unpin();
      this.#share!.onGranted = () => owner.ready(this);
      yield WAIT;
      this.#pin();
      plans = yield* this.#plan();
    }
    if (typeof plans === 'string') return this.end(null, plans);
    if (this.#work === null) return;
    this.isPlanned = true;
    const storedBytes = sumOf(plans, ({ bytes, rows }) => bytes + rows * ROW_BYTES);
    this.#fillsCache = storedBytes <= this.#space.cache.bytesMax * CACHE_PART;
    for (const plan of plans) {
      if (plan.needsSelection) yield* this.#select(plan);
      this.sizes.push(plan.bytes);
    }
    if (sumOf(this.sizes, Number) > ANSWER_BYTES_MAX) return this.end(null, 'too-large');
    owner.budget.resize(this.#share!, this.#memoryOf(plans));
    yield* this.#deliver(plans);
  }

  // --- plan ---

  /** Compares, and plans the ranges of the chosen branch. @returns null if the read must wait for its share */
  *#plan(): Work<RangePlan[] | ReadRefusal | 'too-large' | null> {
    const { limits } = this.#owner;
    const { compare, success, failure } = this.#reading;
    this.#succeeded = true;
    for (const one of compare) if (this.#succeeded) this.#succeeded = yield* this.#holds(one);
    const requests = this.#succeeded ? success : failure;
    const plans = planBranch(requests, this.#currentRev, this.#compactRev, this.#caller.pageSize);
    if (typeof plans === 'string') return plans;
    for (const plan of plans) {
      while (!plan.isComplete) {
        plan.walk(this.#space.index, limits);
        if (sumOf(plans, (one) => (one.needsSelection ? one.rows * PLANNED_ROW_BYTES : one.bytes)) > ANSWER_BYTES_MAX)
          return 'too-large';
        if (sumOf(plans, ({ bytes }) => bytes) > limits.readPieceBytes && !this.#maybeHold(plans)) return null;
        if (!plans.at(-1)!.isComplete) yield;
      }
    }
    const head = { revision: this.#currentRev, succeeded: this.#succeeded };
    if (this.#share === null && this.#owner.maybeDeliver(this.#space, plans, head, this.#cb)) this.close();
    else if (!this.#maybeHold(plans)) return null;
    return plans;
  }

  *#holds(compare: Compare): Work<boolean> {
    const { key, rangeEnd } = compare;
    const plan = new RangePlan({ ...makeRangeRequest(), key, rangeEnd }, this.#currentRev);
    let holds = true;
    while (holds && !plan.isComplete) {
      plan.walk(this.#space.index, this.#owner.limits);
      do {
        const piece = plan.pieces.shift();
        if (piece !== undefined) holds = (yield* this.#fetch(piece)).every((row) => holdsForRow(compare, row));
        yield;
      } while (holds && plan.pieces.length > 0);
    }
    return plan.count > 0 ? holds : holdsForNone(compare);
  }

  /** Gets a share for these plans and for selecting their rows. @returns false if the share is in line instead */
  #maybeHold(plans: readonly RangePlan[]): boolean {
    const { budget } = this.#owner;
    const bytes = this.#memoryOf(plans) + sumOf(plans, selectionBytesOf);
    if (this.#share !== null) {
      if (budget.maybeGrow(this.#share, bytes)) return true;
      budget.release(this.#share);
    }
    // The plans may still grow. Asking for twice as much keeps the number of attempts small.
    this.#share = budget.ask(this.#caller.remote ?? '', 2 * bytes);
    return this.#share.isGranted;
  }

  /** Estimates the memory of the plans, and of the rows that the caller holds at a time. */
  #memoryOf(plans: readonly RangePlan[]): number {
    const piecesMax = this.#caller.delivery === 'streamed' ? 2 : Number.POSITIVE_INFINITY;
    const rowBytes = Math.min(sumOf(plans, rowBytesOf), piecesMax * this.#owner.limits.readPieceBytes);
    return READ_BYTES + sumOf(plans, ({ rows }) => rows * PLANNED_ROW_BYTES) + rowBytes;
  }

  /** Fetches all rows of a range that is filtered, sorted or without values, and plans the rows of its answer instead. */
  *#select(plan: RangePlan): Work<void> {
    const { budget, limits } = this.#owner;
    const planned = joinPieces(plan.pieces);
    const selection = new Selection(plan.req);
    const sizes = new Uint32Array(plan.rows);
    const kept = budget.borrow(rowBytesOf(plan), (): (Buffer | null)[] => []);
    this.#kept.set(plan, kept);
    for (let at = 0, keptBytes = 0; plan.pieces.length > 0; yield) {
      for (const row of yield* this.#fetchNext(plan.pieces)) {
        const answered = selection.add(row);
        keptBytes += sizes[at++] = answered?.length ?? 0;
        kept.value?.push(answered);
      }
      // Long keys take more than was estimated.
      if (keptBytes > kept.bytes) budget.repay(kept);
    }
    const positions = yield* selection.finish(limits.readSliceKeys);
    kept.value &&= positions.map((at) => kept.value![at]!).reverse();
    plan.rows = positions.length;
    plan.bytes = sumOf(positions, (at) => rowFieldBytes(sizes[at]!));
    plan.more = selection.more;
    plan.needsSelection = false;
    for (const piece of gatherPieces(planned, positions, limits)) {
      plan.pieces.push(piece);
      yield;
    }
  }

  // --- fetch ---

  /** Takes the first piece off the list and returns its rows. If they are scattered, it reads the next pieces ahead. */
  *#fetchNext(pieces: Piece[]): Work<Buffer[]> {
    const { budget, limits } = this.#owner;
    const chosen = this.#ahead?.value ? [] : piecesToReadAhead(pieces, limits);
    if (chosen.length > 1) {
      const loan = (this.#ahead = budget.borrow(sumOf(chosen, bytesOf), () => new ReadAhead(chosen, limits)));
      for (let piece: Piece | undefined; (piece = loan.value?.toFetch.next().value) !== undefined; yield) {
        const rows = yield* this.#fetch(piece);
        loan.value?.fill(rows);
      }
    }
    const piece = pieces.shift()!;
    const ahead = this.#ahead?.value;
    if (!ahead) return yield* this.#fetch(piece);
    const rows = ahead.take(piece);
    if (ahead.isUsedUp) budget.repay(this.#ahead);
    return rows;
  }

  *#fetch(piece: Piece): Work<Buffer[]> {
    const space = this.#space;
    const wanted = new Fetch(space);
    wanted.add(piece);
    if (wanted.isComplete) return wanted.rows;
    this.#owner.fetching(1);
    wanted.complete(this.view ?? space.backend, this.#fillsCache && this.view === null, (err) => {
      this.#owner.fetching(-1);
      if (err === null) this.step();
      else this.end(err, null);
    });
    yield WAIT;
    return wanted.rows;
  }

  // --- deliver ---

  /** Answers with all rows, or with `LargeRows` and then with a piece for each call of `next`. */
  *#deliver(plans: readonly RangePlan[]): Work<void> {
    const revision = this.#currentRev;
    const kvs = plans.map((): Buffer[] => []);
    const ranges = plans.map((plan, i) => plan.result(revision, kvs[i]!));
    const result = { revision, succeeded: this.#succeeded, ranges };
    let piecesLeft = sumOf(plans, ({ pieces }) => pieces.length);
    this.isAnswered = this.#caller.delivery !== undefined && piecesLeft > 0;
    if (this.isAnswered) this.#cb(null, { ...result, large: this });
    for (const [i, plan] of plans.entries()) {
      while (plan.pieces.length > 0) {
        yield this.isAnswered ? WAIT : undefined;
        const rows = yield* this.#answerRows(plan);
        if (--piecesLeft === 0) this.#unpin();
        const onRows = this.#onRows;
        this.#onRows = null;
        if (onRows === null) kvs[i]!.push(...rows);
        else onRows(null, rows);
      }
    }
    if (!this.isAnswered) this.end(null, result);
  }

  /** Takes the next piece off a plan. @returns its rows as the answer has them */
  *#answerRows(plan: RangePlan): Work<Buffer[]> {
    const kept = this.#kept.get(plan)?.value;
    if (kept) return (kept.splice(-plan.pieces.shift()!.length / STRIDE) as Buffer[]).reverse();
    const rows = yield* this.#fetchNext(plan.pieces);
    return plan.req.keysOnly ? rows.map((row) => stripValue(row)) : rows;
  }
}

/** Estimates the memory of a plan's rows as the answer has them. */
function rowBytesOf({ req, needsSelection, bytes, rows }: RangePlan): number {
  const stored = bytes + rows * ROW_BYTES;
  return req.keysOnly && needsSelection ? Math.min(stored, rows * KEY_ROW_BYTES) : stored;
}

/** Estimates the memory that selecting takes. Only an order by value holds the rows themselves. */
function selectionBytesOf({ req, needsSelection, bytes, rows }: RangePlan): number {
  if (!needsSelection) return 0;
  return rows * SELECTED_ROW_BYTES + (req.sortTarget === SortTarget.VALUE ? bytes + rows * ROW_BYTES : 0);
}
