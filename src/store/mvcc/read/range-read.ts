import type { Compare } from '../../../base/wire/compare.js';
import { makeRangeRequest } from '../../../base/wire/range.js';
import type { Revisions } from '../check-range.js';
import { holdsForNone, holdsForRow } from '../compare.js';
import type { Keyspace } from '../keyspace.js';
import type { Caller, ReadAbortReason, ReadCallback, ReadRefusal } from '../types.js';
import { MESSAGE_BYTES_MAX, sumOf } from './chunk.js';
import { KeysOnlyRows } from './keys-only.js';
import type { ReadOwner } from './large-read.js';
import { FREE_PLAN_BYTES, LargeRead } from './large-read.js';
import { RangePlan } from './plan.js';
import { PlanTotals } from './plan-totals.js';
import type { Reading, ReadingResult, Replaced } from './reading.js';
import { planBranch } from './reading.js';
import type { ReadTask } from './row-source.js';
import { memoryOfState } from './states.js';

/** A range larger than this fraction of the cache is not cached, nor are its pages: it would evict the rows that are read often. */
const CACHE_PART = 1 / 8;
/** The limit for a sort by value is higher, because such a sort reads most of its rows a second time. */
const SORTED_CACHE_PART = 3 / 4;
const ALL = Number.POSITIVE_INFINITY;

/** Large read of the ranges of a `Reading`. After a wait it begins again, at the revision that is current then. */
export class LargeRangeRead extends LargeRead<RangePlan[], ReadingResult> {
  readonly #reading: Reading;
  #at!: Revisions;
  #succeeded = true;
  /** Whether the response is small enough to be returned whole instead of streamed. */
  #isSmall = false;
  /** The plans that are being streamed, and the position of the one from which the newest chunk was taken. */
  #streamed: readonly RangePlan[] = [];
  #current = 0;
  /** Number of the rows that the next chunk repeats; 0 if it has new ones. */
  #repeatedRows = 0;
  #chunkBytes = 0;
  readonly #keysOnly = new Map<RangePlan, KeysOnlyRows>();

  constructor(
    space: Keyspace,
    reading: Reading,
    caller: Caller,
    owner: ReadOwner,
    cb: ReadCallback<ReadingResult | Replaced>,
  ) {
    super(space, caller, owner, cb);
    this.#reading = reading;
  }

  protected pin(): number {
    const { currentRev, compactRev, skips } = this.space;
    const { success, failure, within } = this.#reading;
    this.#at = { currentRev, compactRev, skips };
    let oldest = within === null ? currentRev : within.main - 1;
    for (const { revision } of [...success, ...failure])
      if (revision > 0 && revision >= compactRev) oldest = Math.min(oldest, revision);
    return oldest;
  }

  /** Compares, and plans the ranges of the chosen branch. */
  protected *plan(): ReadTask<RangePlan[] | ReadRefusal | ReadAbortReason | null> {
    const { limits } = this.owner;
    this.#succeeded = true;
    for (const compare of this.#reading.compare) if (this.#succeeded) this.#succeeded = yield* this.#holds(compare);
    const options = { succeeded: this.#succeeded, at: this.#at, limits, pageSize: this.caller.pageSize };
    const plans = planBranch(this.space, this.#reading, options);
    if (typeof plans === 'string') return plans;
    const totals = new PlanTotals(plans);
    for (const plan of plans) {
      while (!plan.isComplete) {
        if (!(yield* this.#maybeWalk(plan, totals))) return null;
        if (totals.certainBytes > MESSAGE_BYTES_MAX) return 'too-large';
        if (this.#memoryOf(totals) > limits.oneReadBytesMax) return 'no-memory';
        if (totals.isComplete) break;
        const mayBeSmall = totals.memoryBytes + totals.rowBytes <= limits.readChunkBytes;
        if (!mayBeSmall && !this.#maybeReserveFor(totals)) return null;
        yield;
      }
      totals.finishOne();
    }
    const responseBytes = sumOf(plans, ({ bytes }) => bytes);
    this.#isSmall = this.planMemory === null && this.owner.admitSmall(responseBytes);
    return this.#isSmall || this.#maybeReserveFor(totals) ? plans : null;
  }

  /** A sort holds its memory for long, so it counts as bulk. */
  #maybeReserveFor(totals: PlanTotals, sliceBytes = 0): boolean {
    const bytes = this.#memoryOf(totals) + totals.pivotBytes + sliceBytes;
    return this.maybeReserve(bytes, { isComplete: totals.isComplete, isBulk: totals.needsSort });
  }

  /** Counts the bytes that the plans take. The rows count too if the caller does not stream, since it then gets them all at once. */
  #memoryOf({ memoryBytes, rowBytes }: PlanTotals): number {
    return memoryBytes + (this.caller.delivery === undefined ? rowBytes : 0);
  }

  /** Adds the next slice to one of the plans. @returns false if there is no memory for the slice, or for the pivot of its sort */
  *#maybeWalk(plan: RangePlan, totals: PlanTotals): ReadTask<boolean> {
    const states = plan.nextSlice();
    plan.reportTo(this.caller.meter);
    const lacking = plan.lacking(states);
    if (lacking.length > 0 && !this.#maybeReserveFor(totals, sumOf(states, memoryOfState))) return false;
    yield* this.source.fetchEach(lacking, (row, state) => state.learnFrom(row));
    plan.add(states);
    if (plan.pivotBytes > FREE_PLAN_BYTES && !this.#maybeReserveFor(totals)) return false;
    yield* plan.trim(this.source);
    return true;
  }

  *#holds(compare: Compare): ReadTask<boolean> {
    const { key, rangeEnd } = compare;
    const req = { ...makeRangeRequest(), key, rangeEnd };
    const plan = new RangePlan(this.space, req, this.owner.limits, { currentRev: this.#at.currentRev });
    let holds = true;
    let from: string | undefined = key;
    let count = 0;
    while (holds && from !== undefined) {
      const { found, next } = plan.walkFrom(from, ALL);
      this.caller.meter?.add('key-read', found.count);
      yield* this.source.fetchEach(found.states, (row) => {
        holds &&= holdsForRow(compare, row);
      });
      count += found.count;
      from = next;
      yield;
    }
    return count > 0 ? holds : holdsForNone(compare);
  }

  protected *deliver(plans: RangePlan[]): ReadTask<void> {
    const { limits } = this.owner;
    this.source.fillsCache = fitsCache(plans, this.space.cache.bytesMax);
    for (const plan of plans) {
      yield* plan.isByValue ? plan.sortByValue(this.source) : plan.sort();
      this.sizes.push(plan.bytes);
      if (plan.req.keysOnly) this.#keysOnly.set(plan, new KeysOnlyRows(plan, this.source));
    }
    if (sumOf(this.sizes, Number) > MESSAGE_BYTES_MAX) return this.end(null, 'too-large');
    if (this.planMemory !== null)
      this.owner.plans.maybeResize(this.planMemory, this.#memoryOf(PlanTotals.ofComplete(plans)));
    const revision = this.#at.currentRev;
    const kvs = plans.map((): Buffer[] => []);
    const result = {
      revision,
      succeeded: this.#succeeded,
      ranges: plans.map((plan, i) => plan.result(revision, kvs[i]!)),
    };
    if (!this.#isSmall && this.caller.delivery !== undefined && plans.some(({ rows }) => rows.length > 0)) {
      this.#streamed = plans;
      if (this.planMemory !== null) this.owner.plans.makeReclaimable(this.planMemory, () => this.#maybeSpill());
      return yield* this.stream(result, () => this.#nextChunk());
    }
    for (const [i, plan] of plans.entries()) {
      while (plan.rows.length > 0) {
        kvs[i]!.push(...(yield* this.#fetchFirst(plan, limits.readChunkBytes)));
        if (plan.rows.length > 0) yield;
      }
    }
    this.end(null, result);
  }

  /** Spills the plans to disk when other reads need the memory. A plan cannot be dropped, since it cannot be rebuilt after a compaction. */
  #maybeSpill(): boolean {
    const { spill } = this.owner.limits;
    return spill !== null && this.#streamed.every(({ rows }) => rows.memoryBytes === 0 || rows.maybeSpill(spill));
  }

  rewind(): void {
    const plan = this.#streamed[this.#current]!;
    this.#repeatedRows = plan.rows.rewind();
    this.#keysOnly.get(plan)?.rewind();
  }

  override close(): void {
    super.close();
    for (const { rows } of this.#streamed) rows.close();
  }

  *#nextChunk(): ReadTask<Buffer[]> {
    while (this.#streamed[this.#current]!.rows.length === 0) this.#current++;
    const plan = this.#streamed[this.#current]!;
    const count = this.#repeatedRows;
    this.#repeatedRows = 0;
    if (count === 0) this.#chunkBytes = this.owner.chunkBytes;
    yield* this.reserveChunk(Math.min(plan.bytes, Math.max(this.#chunkBytes, plan.rows.largestBytes)));
    if (count === 0) return yield* this.#fetchFirst(plan, this.#chunkBytes);
    const keysOnly = this.#keysOnly.get(plan);
    return yield* keysOnly?.make(plan.rows.take(ALL, count)) ?? this.source.fetch(plan.rows.takeChunk(ALL, count));
  }

  /** Takes the first rows off a plan. @returns these rows, encoded for the response */
  #fetchFirst(plan: RangePlan, bytesMax: number): ReadTask<Buffer[]> {
    const keysOnly = this.#keysOnly.get(plan);
    if (keysOnly === undefined) return this.source.fetchFirst(plan.rows, bytesMax);
    return keysOnly.make(plan.rows.take(bytesMax, this.owner.limits.readSliceKeys));
  }
}

function fitsCache(plans: readonly RangePlan[], cacheBytes: number): boolean {
  const readsTwice = plans.some(({ isByValue, req, count }) => isByValue && (req.limit <= 0 || 2 * req.limit >= count));
  return sumOf(plans, ({ rangeBytes }) => rangeBytes) <= cacheBytes * (readsTwice ? SORTED_CACHE_PART : CACHE_PART);
}
