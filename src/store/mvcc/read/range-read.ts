import type { Compare } from '../../../base/wire/compare.js';
import { rowFieldBytes, stripValue } from '../../../base/wire/key-value.js';
import { makeRangeRequest, SortTarget } from '../../../base/wire/range.js';
import { holdsForNone, holdsForRow } from '../compare.js';
import type { Keyspace } from '../keyspace.js';
import type { Caller, ReadAbortReason, ReadCallback, ReadRefusal } from '../types.js';
import type { Loan } from './budget.js';
import type { Need, ReadOwner } from './large-read.js';
import { LargeRead } from './large-read.js';
import { gatherPieces, joinPieces, MESSAGE_BYTES_MAX, PLANNED_ROW_BYTES, ROW_BYTES, STRIDE, sumOf } from './piece.js';
import type { Reading, ReadingResult, Revisions } from './plan.js';
import { planBranch, RangePlan } from './plan.js';
import type { Work } from './row-source.js';
import { Selection } from './select.js';

/** A read of more than this part of the cache, or a page of such a list, adds nothing to it. It would evict the rows that are read often. */
const CACHE_PART = 1 / 8;
/** Estimated memory of a row in a Selection, and of a row without its value. */
const SELECTED_ROW_BYTES = 64;
const KEY_ROW_BYTES = 250;

/** Large read of the ranges of a `Reading`. After a wait it begins again, at the revision that is current then. */
export class LargeRangeRead extends LargeRead<RangePlan[], ReadingResult> {
  readonly #reading: Reading;
  #at!: Revisions;
  #succeeded = true;
  /** Rows of the answer that were fetched for a Selection, by plan. The last row comes first. */
  readonly #kept = new Map<RangePlan, Loan<(Buffer | null)[]>>();

  constructor(space: Keyspace, reading: Reading, caller: Caller, owner: ReadOwner, cb: ReadCallback<ReadingResult>) {
    super(space, caller, owner, cb);
    this.#reading = reading;
  }

  protected pin(): number {
    const { currentRev, compactRev } = this.space;
    const { success, failure, within } = this.#reading;
    this.#at = { currentRev, compactRev };
    let oldest = within === null ? currentRev : within.main - 1;
    for (const { revision } of [...success, ...failure])
      if (revision > 0 && revision >= compactRev) oldest = Math.min(oldest, revision);
    return oldest;
  }

  protected override unpin(): void {
    super.unpin();
    for (const loan of this.#kept.values()) this.owner.budget.repay(loan);
  }

  /** Compares, and plans the ranges of the chosen branch. */
  protected *plan(): Work<RangePlan[] | ReadRefusal | ReadAbortReason | null> {
    const { limits } = this.owner;
    this.#succeeded = true;
    for (const compare of this.#reading.compare) if (this.#succeeded) this.#succeeded = yield* this.#holds(compare);
    const plans = planBranch(this.#reading, this.#succeeded, this.#at, this.caller.pageSize);
    if (typeof plans === 'string') return plans;
    for (const plan of plans) {
      while (!plan.isComplete) {
        plan.walk(this.space.index, limits);
        if (sumOf(plans, leastBytesOf) > MESSAGE_BYTES_MAX) return 'too-large';
        if (this.memoryOf(needOf(plans)) > limits.oneReadBytesMax) return 'no-memory';
        if (plans.at(-1)!.isComplete) break;
        if (!this.maybeHold(needOf(plans), false)) return null;
        yield;
      }
    }
    const isSmall = !this.hasShare && this.owner.admitSmall(sumOf(plans, ({ bytes }) => bytes));
    return isSmall || this.maybeHold(needOf(plans), true) ? plans : null;
  }

  *#holds(compare: Compare): Work<boolean> {
    const { key, rangeEnd } = compare;
    const plan = new RangePlan({ ...makeRangeRequest(), key, rangeEnd }, this.#at.currentRev);
    let holds = true;
    while (holds && !plan.isComplete) {
      plan.walk(this.space.index, this.owner.limits);
      do {
        const piece = plan.pieces.shift();
        if (piece !== undefined) holds = (yield* this.source.fetch(piece)).every((row) => holdsForRow(compare, row));
        yield;
      } while (holds && plan.pieces.length > 0);
    }
    return plan.count > 0 ? holds : holdsForNone(compare);
  }

  protected *deliver(plans: RangePlan[]): Work<void> {
    this.source.fillsCache = sumOf(plans, listBytesOf) <= this.space.cache.bytesMax * CACHE_PART;
    for (const plan of plans) {
      if (plan.needsSelection) yield* this.#select(plan);
      this.sizes.push(plan.bytes);
    }
    if (sumOf(this.sizes, Number) > MESSAGE_BYTES_MAX) return this.end(null, 'too-large');
    this.shrink(needOf(plans));
    const revision = this.#at.currentRev;
    const kvs = plans.map((): Buffer[] => []);
    const result = {
      revision,
      succeeded: this.#succeeded,
      ranges: plans.map((plan, i) => plan.result(revision, kvs[i]!)),
    };
    const unsent = (): RangePlan | undefined => plans.find(({ pieces }) => pieces.length > 0);
    const isDone = (): boolean => unsent() === undefined;
    if (this.hasShare && this.caller.delivery !== undefined && !isDone())
      return yield* this.stream(result, () => this.#fetchFirst(unsent()!), isDone);
    for (const [i, plan] of plans.entries()) {
      while (plan.pieces.length > 0) {
        kvs[i]!.push(...(yield* this.#fetchFirst(plan)));
        if (plan.pieces.length > 0) yield;
      }
    }
    this.end(null, result);
  }

  /** Fetches all rows of a range that is filtered, sorted or without values, and plans the rows of its answer instead. */
  *#select(plan: RangePlan): Work<void> {
    const { budget, limits } = this.owner;
    const planned = joinPieces(plan.pieces);
    const selection = new Selection(plan.req);
    const sizes = new Uint32Array(plan.rows);
    const kept = budget.borrow(rowBytesOf(plan), (): (Buffer | null)[] => []);
    this.#kept.set(plan, kept);
    let [at, keptBytes] = [0, 0];
    // A variable of this generator would keep the last row alive until the read's next turn, and no share counts that.
    const add = (rows: readonly Buffer[]): void => {
      for (const row of rows) {
        const answered = selection.add(row);
        keptBytes += sizes[at++] = answered?.length ?? 0;
        kept.value?.push(answered);
      }
      // Long keys take more than was estimated.
      if (keptBytes > kept.bytes) budget.repay(kept);
    };
    for (; plan.pieces.length > 0; yield) add(yield* this.source.fetchFirst(plan.pieces));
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

  /** Takes the first piece off a plan. @returns its rows as the answer has them */
  *#fetchFirst(plan: RangePlan): Work<Buffer[]> {
    const kept = this.#kept.get(plan)?.value;
    if (kept) return (kept.splice(-plan.pieces.shift()!.length / STRIDE) as Buffer[]).reverse();
    const rows = yield* this.source.fetchFirst(plan.pieces);
    return plan.req.keysOnly ? rows.map((row) => stripValue(row)) : rows;
  }
}

function needOf(plans: readonly RangePlan[]): Need {
  return { planBytes: sumOf(plans, planBytesOf), rowBytes: sumOf(plans, rowBytesOf) };
}

/** Estimates the memory of a plan and of its Selection. Only an order by value holds the rows themselves. */
function planBytesOf(plan: RangePlan): number {
  if (!plan.needsSelection) return plan.rows * PLANNED_ROW_BYTES;
  const sorted = plan.req.sortTarget === SortTarget.VALUE ? storedBytesOf(plan) : 0;
  return plan.rows * (PLANNED_ROW_BYTES + SELECTED_ROW_BYTES) + sorted;
}

function storedBytesOf({ bytes, rows }: RangePlan): number {
  return bytes + rows * ROW_BYTES;
}

/** Estimates the memory of a plan's rows as the answer has them. */
function rowBytesOf(plan: RangePlan): number {
  const stored = storedBytesOf(plan);
  return plan.req.keysOnly && plan.needsSelection ? Math.min(stored, plan.rows * KEY_ROW_BYTES) : stored;
}

/** Bytes that count against the largest message while a Selection may still drop rows or values. */
function leastBytesOf({ needsSelection, rows, bytes }: RangePlan): number {
  return needsSelection ? rows * PLANNED_ROW_BYTES : bytes;
}

/** Estimates the bytes of a range with all its later pages. */
function listBytesOf(plan: RangePlan): number {
  return (storedBytesOf(plan) * plan.count) / Math.max(1, plan.rows);
}
