import { assert } from '../../base/util/assert.js';
import type { Compare } from '../../base/wire/compare.js';
import { rowFieldBytes } from '../../base/wire/key-value.js';
import type { RangeRequest } from '../../base/wire/range.js';
import { makeRangeRequest } from '../../base/wire/range.js';
import type { BackendError, BackendView } from '../storage/backend/index.js';
import type { Allowance, Share } from './allowance.js';
import { refuseRevision } from './apply-txn.js';
import { holdsForNone, holdsForRow } from './compare.js';
import type { Keyspace } from './keyspace.js';
import type { Piece } from './range-plan.js';
import { PIECE_STRIDE, piecesOf, RangePlan } from './range-plan.js';
import { RangeRows, ROW_BYTES, stripsFirst } from './range-rows.js';
import type { ReadAhead } from './read-ahead.js';
import { isScattered } from './read-ahead.js';
import { RowFetch } from './row-fetch.js';
import type { Slices } from './slices.js';
import type { SmallReads } from './small-read.js';
import { SMALL_BYTES } from './small-read.js';
import type { Caller, LargeRows, RangeResult, ReadCallback, ReadRefusal, RowsCallback } from './types.js';

/** Part of the cache that one read may fill, so that it does not evict everything else. */
const CACHE_PART = 1 / 8;
/** Part of the allowance for plans that a read takes while it plans and its size is unknown. */
const PLANNING_PART = 1 / 8;
/** Pieces from which it pays to read ahead. */
const AHEAD_PIECES_MIN = 4;
/** Estimated memory of a job besides its plans. */
const JOB_BYTES = 4 << 10;
/** Estimated memory of a row without its value. */
const KEY_ROW_BYTES = 400;
/** Bytes of rows in one answer: gRPC's largest message in etcd, less room for the other fields. */
const ANSWER_BYTES_MAX = 2 ** 31 - (1 << 20);

/** Read-only transaction. A range is one without comparisons. */
export interface Reading {
  readonly compare: readonly Compare[];
  readonly success: readonly RangeRequest[];
  readonly failure: readonly RangeRequest[];
}

export interface ReadingResult {
  readonly revision: number;
  readonly succeeded: boolean;
  /** Their `kvs` are empty if there is `large`. */
  readonly ranges: readonly RangeResult[];
  readonly large?: LargeRows;
}

export interface ReadJobOwner {
  /** Bytes of plans; bytes of rows that are held whole; answers that are being sent; reads of the backend. */
  readonly plans: Allowance;
  readonly rows: Allowance;
  readonly sending: Allowance;
  readonly disk: Allowance;
  readonly small: SmallReads;
  /** Lends memory to read ahead in, until the job ends. @returns null if other jobs have it all */
  lend(job: ReadJob): ReadAhead | null;
  /** Called when the job can go on: call `step` soon. */
  ready(job: ReadJob): void;
  ended(job: ReadJob): void;
}

/**
 * Read that is too large for one turn. It plans its ranges, reads the rows of those that must be filtered, sorted or
 * answered whole, and then answers. The other rows are read as the caller asks for them.
 */
export class ReadJob implements LargeRows {
  readonly caller: Caller;
  readonly sizes: number[] = [];
  /** Lowest revision that it reads. */
  oldest = 0;
  /** Whether the job's plans are complete, so that it no longer needs the index. */
  isPlanned = false;
  isAnswered = false;
  /** The job's share of `plans`; null: small so far. */
  planShare: Share | null = null;
  /** Source of its rows once the backend may have lost them. Set by the owner. */
  view: BackendView | null = null;
  readonly #space: Keyspace;
  readonly #reading: Reading;
  readonly #owner: ReadJobOwner;
  readonly #cb: ReadCallback<ReadingResult>;
  readonly #shares = new Map<Allowance, Share>();
  #work: Slices<void> | null;
  /** Revisions of the store at which the read takes place. */
  #currentRev = 0;
  #compactRev = 0;
  #succeeded = true;
  #fetchedBytes = 0;
  #ahead: ReadAhead | null = null;
  #onRows: RowsCallback | null = null;
  /** Error that ended the job after its answer. */
  #failure: BackendError | null = null;
  readonly #ready = (): void => this.#owner.ready(this);

  constructor(space: Keyspace, reading: Reading, caller: Caller, owner: ReadJobOwner, cb: ReadCallback<ReadingResult>) {
    this.#space = space;
    this.#reading = reading;
    this.caller = caller;
    this.#owner = owner;
    this.#cb = cb;
    this.#pin();
    this.#work = this.#run();
  }

  get isAbandoned(): boolean {
    return !this.isAnswered && this.caller.isOver === true;
  }

  get isWanted(): boolean {
    for (const allowance of this.#shares.keys()) if (allowance !== this.#owner.disk && allowance.isShort) return true;
    return false;
  }

  /** Does one slice. */
  step(): void {
    if (this.isAbandoned) this.end(null, 'abandoned');
    else this.#work?.next();
  }

  next(cb: RowsCallback): void {
    if (this.#failure !== null) return cb(this.#failure, []);
    this.#onRows = cb;
    this.#ready();
  }

  /** Ends the job and tells its caller. Once the job has answered, only an error can be told. */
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
    for (const [allowance, share] of this.#shares) allowance.release(share);
    this.#shares.clear();
    this.#owner.ended(this);
  }

  #pin(): void {
    const { currentRev, compactRev } = this.#space;
    this.#currentRev = currentRev;
    this.#compactRev = compactRev;
    this.oldest = currentRev;
    for (const { revision } of [...this.#reading.success, ...this.#reading.failure])
      if (revision > 0 && revision >= compactRev) this.oldest = Math.min(this.oldest, revision);
  }

  *#run(): Slices<void> {
    const owner = this.#owner;
    let plans = yield* this.#plan();
    while (plans === null) {
      // The wait for the share holds no memory. A compaction may pass the read meanwhile: it then takes place later.
      yield;
      if (this.oldest < this.#space.cutRev) this.#pin();
      plans = yield* this.#plan();
    }
    if (typeof plans === 'string') return this.end(null, plans);
    this.isPlanned = true;
    this.#resize(owner.plans, JOB_BYTES + sumOf(plans, (plan) => plan.weight));
    const { delivery } = this.caller;
    const isStreamed = (plan: RangePlan): boolean => plan.isPlain && delivery === 'streamed';
    const wholeBytes = sumOf(plans, (plan) => (isStreamed(plan) ? 0 : wholeBytesOf(plan)));
    const isSmall = this.planShare === null && owner.small.admit(sumOf(plans, ({ bytes }) => bytes));
    const holdsRows = !isSmall && wholeBytes > 0;
    if (holdsRows) yield* this.#take(owner.rows, wholeBytes);
    const ranges: RangeResult[] = [];
    let heldBytes = 0;
    for (const plan of plans) {
      const isLeft = plan.isPlain && delivery !== undefined && !isSmall;
      const range = isLeft ? this.#resultOf(plan, [], plan.more) : yield* this.#readWhole(plan);
      const bytes = isLeft ? plan.bytes : sumOf(range.kvs, (row) => rowFieldBytes(row.length));
      ranges.push(range);
      this.sizes.push(bytes);
      if (!isStreamed(plan)) heldBytes += bytes + range.kvs.length * ROW_BYTES;
      if (sumOf(this.sizes, Number) > ANSWER_BYTES_MAX) return this.end(null, 'too-large');
    }
    const result = { revision: this.#currentRev, succeeded: this.#succeeded, ranges };
    const isRead = plans.every(({ pieces }) => pieces.length === 0);
    if (delivery === undefined || isSmall || (isRead && owner.small.admit(sumOf(this.sizes, Number))))
      return this.end(null, result);
    if (holdsRows) this.#resize(owner.rows, heldBytes + SMALL_BYTES);
    else yield* this.#take(owner.sending, 1);
    this.isAnswered = true;
    this.#cb(null, { ...result, ranges: ranges.map((range) => ({ ...range, kvs: [] })), large: this });
    for (const [i, { pieces }] of plans.entries()) {
      for (const rows of piecesOf(ranges[i]!.kvs)) {
        yield;
        this.#give(rows);
      }
      for (let at = 0; at < pieces.length; at++) {
        yield;
        this.#give(yield* this.#stream(pieces, at));
      }
    }
  }

  /** Reads the rows of one piece, and if they are scattered those of the following pieces too. */
  *#stream(pieces: readonly Piece[], at: number): Slices<Buffer[]> {
    const piece = pieces[at]!;
    if (this.#ahead?.hasRows) return this.#ahead.take(piece);
    if (pieces.length - at < AHEAD_PIECES_MIN || !isScattered(piece)) return yield* this.#fetch(piece);
    const ahead = (this.#ahead ??= this.#owner.lend(this));
    if (ahead === null) return yield* this.#fetch(piece);
    ahead.begin(pieces, at);
    for (const sorted of ahead.pieces()) ahead.fill(yield* this.#fetch(sorted));
    return ahead.take(piece);
  }

  /** Compares, and plans the ranges of the chosen branch. @returns null if they are large and must wait their turn */
  *#plan(): Slices<RangePlan[] | ReadRefusal | 'too-large' | null> {
    const { compare, success, failure } = this.#reading;
    this.#succeeded = true;
    for (const one of compare) if (this.#succeeded) this.#succeeded = yield* this.#holds(one);
    const requests = this.#succeeded ? success : failure;
    for (const { revision } of requests) {
      const refusal = refuseRevision(revision, this.#currentRev, this.#compactRev);
      if (refusal !== null) return refusal;
    }
    const plans = requests.map((req) => new RangePlan(req, this.#currentRev, this.caller.pageSize));
    for (const plan of plans) {
      while (!plan.isComplete) {
        plan.walk(this.#space.index);
        if (this.planShare === null && sumOf(plans, ({ bytes }) => bytes) > this.#owner.small.bytesMax) {
          this.planShare = this.#ask(this.#owner.plans, this.#owner.plans.max * PLANNING_PART);
          if (!this.planShare.isGranted) return null;
        }
        if (sumOf(plans, (one) => (one.isPlain ? one.bytes : one.weight)) > ANSWER_BYTES_MAX) return 'too-large';
        yield* this.#turn();
      }
    }
    return plans;
  }

  *#holds(compare: Compare): Slices<boolean> {
    const plan = new RangePlan(
      { ...makeRangeRequest(), key: compare.key, rangeEnd: compare.rangeEnd },
      this.#currentRev,
    );
    while (!plan.isComplete) {
      plan.walk(this.#space.index);
      for (const piece of plan.pieces.splice(0))
        if (!(yield* this.#fetch(piece)).every((row) => holdsForRow(compare, row))) return false;
      yield* this.#turn();
    }
    return plan.count > 0 || holdsForNone(compare);
  }

  *#readWhole(plan: RangePlan): Slices<RangeResult> {
    const rows = new RangeRows(plan.req);
    for (const piece of plan.pieces.splice(0)) rows.take(yield* this.#fetch(piece));
    while (!rows.step()) yield* this.#turn();
    return this.#resultOf(plan, rows.rows, plan.isPlain ? plan.more : rows.more);
  }

  #resultOf({ count, next }: RangePlan, kvs: readonly Buffer[], more: boolean): RangeResult {
    return { revision: this.#currentRev, kvs, more, count, ...(next !== undefined && { next }) };
  }

  /** Reads the rows of a piece, and takes at least one turn. */
  *#fetch(piece: Piece): Slices<Buffer[]> {
    const space = this.#space;
    const wanted = new RowFetch(space);
    const fillCache = this.#fetchedBytes < space.cache.bytesMax * CACHE_PART;
    addAll(wanted, piece);
    if (wanted.isComplete) {
      yield* this.#turn();
    } else {
      const { disk } = this.#owner;
      yield* this.#take(disk, 1);
      const done = (err: BackendError | null): void => {
        if (err !== null) return this.end(err, null);
        if (this.#work === null) return;
        disk.release(this.#shares.get(disk) as Share);
        this.#shares.delete(disk);
        this.#ready();
      };
      wanted.complete(this.view ?? space.backend, fillCache && this.view === null, done);
      yield;
    }
    this.#fetchedBytes += checkedBytes(piece, wanted.rows);
    return wanted.rows;
  }

  #give(rows: Buffer[]): void {
    const cb = this.#onRows as RowsCallback;
    this.#onRows = null;
    cb(null, rows);
  }

  *#turn(): Slices<void> {
    this.#ready();
    yield;
  }

  /** Asks for a share. If it is not granted at once, the job is made ready when it is. */
  #ask(allowance: Allowance, amount: number): Share {
    let waits = false;
    const share = allowance.ask(this.caller.remote ?? '', amount, () => waits && this.#ready());
    waits = true;
    this.#shares.set(allowance, share);
    return share;
  }

  *#take(allowance: Allowance, amount: number): Slices<void> {
    if (!this.#ask(allowance, amount).isGranted) yield;
  }

  #resize(allowance: Allowance, amount: number): void {
    const share = this.#shares.get(allowance);
    if (share !== undefined) allowance.resize(share, amount);
  }
}

function addAll(wanted: RowFetch, piece: Piece): void {
  for (let at = 0; at < piece.length; at += PIECE_STRIDE) wanted.add(piece[at]!, piece[at + 1]!);
}

/** Checks the rows of a piece against it. @returns their memory */
function checkedBytes(piece: Piece, rows: readonly Buffer[]): number {
  let bytes = 0;
  for (let i = 0; i < rows.length; i++) {
    assert(rows[i]!.length === piece[i * PIECE_STRIDE + 2], 'mvcc: a row differs in size from its entry in the index');
    bytes += rows[i]!.length + ROW_BYTES;
  }
  return bytes;
}

/** Estimates the memory of a range's rows when all of them are read. */
function wholeBytesOf({ req, bytes, rows }: RangePlan): number {
  const all = bytes + rows * ROW_BYTES;
  return stripsFirst(req) ? Math.min(all, rows * KEY_ROW_BYTES) : all;
}

function sumOf<T>(items: readonly T[], of: (item: T) => number): number {
  let sum = 0;
  for (const item of items) sum += of(item);
  return sum;
}
