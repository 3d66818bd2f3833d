import type { Compare } from '../../../base/wire/compare.js';
import { makeRangeRequest } from '../../../base/wire/range.js';
import { holdsForNone, holdsForRow } from '../compare.js';
import type { Keyspace } from '../keyspace.js';
import type { Caller, ReadAbortReason, ReadCallback, ReadRefusal } from '../types.js';
import { KeysOnlyRows } from './keys-only.js';
import type { Need, ReadOwner } from './large-read.js';
import { LargeRead } from './large-read.js';
import type { ReadLimits } from './piece.js';
import { MESSAGE_BYTES_MAX, ROW_BYTES, sumOf } from './piece.js';
import { RangePlan } from './plan.js';
import type { Reading, ReadingResult, Revisions } from './reading.js';
import { planBranch } from './reading.js';
import type { Work } from './row-source.js';

/** A read of more than this part of the cache, or a page of such a list, adds nothing to it. It would evict the rows that are read often. */
const CACHE_PART = 1 / 8;
/** The same for a sort by value, which reads most of its rows a second time. */
const SORTED_CACHE_PART = 3 / 4;
/** While memory is short, a piece has this part of the memory of reads, but at least this part of its usual size. */
const SHORT_PIECE_MEMORY_PART = 1 / 512;
const SHORT_PIECE_PART_MIN = 1 / 16;

/** Large read of the ranges of a `Reading`. After a wait it begins again, at the revision that is current then. */
export class LargeRangeRead extends LargeRead<RangePlan[], ReadingResult> {
  /** See `LargeRows.mayBeKept`. */
  mayBeKept = false;
  readonly #reading: Reading;
  #at!: Revisions;
  #succeeded = true;
  /** Bytes of the last piece, which the transport may still hold. */
  #lastPieceBytes = 0;
  readonly #keysOnly = new Map<RangePlan, KeysOnlyRows>();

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

  /** Compares, and plans the ranges of the chosen branch. */
  protected *plan(): Work<RangePlan[] | ReadRefusal | ReadAbortReason | null> {
    const { limits } = this.owner;
    this.#succeeded = true;
    for (const compare of this.#reading.compare) if (this.#succeeded) this.#succeeded = yield* this.#holds(compare);
    const options = { succeeded: this.#succeeded, at: this.#at, limits, pageSize: this.caller.pageSize };
    const plans = planBranch(this.space, this.#reading, options);
    if (typeof plans === 'string') return plans;
    for (const plan of plans) {
      while (!plan.isComplete) {
        yield* this.#walk(plan);
        if (sumOf(plans, certainBytesOf) > MESSAGE_BYTES_MAX) return 'too-large';
        const need = needOf(plans, limits);
        if (this.memoryOf(need) > limits.oneReadBytesMax) return 'no-memory';
        if (plans.at(-1)!.isComplete) break;
        if (!this.maybeHold(need, { isComplete: false })) return null;
        yield;
      }
    }
    const need = needOf(plans, limits);
    const answerBytes = sumOf(plans, ({ bytes }) => bytes);
    const isSmall = !this.hasShare && this.owner.admitSmall(answerBytes, this.caller);
    return isSmall || this.maybeHold(need, { isComplete: true }) ? plans : null;
  }

  *#walk(plan: RangePlan): Work<void> {
    const states = plan.nextSlice();
    plan.reportTo(this.caller.work);
    yield* this.source.fetchEach(plan.lacking(states), (row, state) => state.learnFrom(row));
    plan.add(states);
    yield* plan.trim(this.source);
  }

  *#holds(compare: Compare): Work<boolean> {
    const { key, rangeEnd } = compare;
    const req = { ...makeRangeRequest(), key, rangeEnd };
    const plan = new RangePlan(this.space, req, this.owner.limits, { currentRev: this.#at.currentRev });
    let holds = true;
    let from: string | undefined = key;
    let count = 0;
    while (holds && from !== undefined) {
      const { found, next } = plan.walkFrom(from, Number.POSITIVE_INFINITY);
      this.caller.work?.add('key-read', found.count);
      yield* this.source.fetchEach(found.states, (row) => {
        holds &&= holdsForRow(compare, row);
      });
      count += found.count;
      from = next;
      yield;
    }
    return count > 0 ? holds : holdsForNone(compare);
  }

  protected *deliver(plans: RangePlan[]): Work<void> {
    const { budget, limits } = this.owner;
    this.source.fillsCache = fitsCache(plans, this.space.cache.bytesMax);
    for (const plan of plans) {
      yield* plan.isByValue ? plan.sortByValue(this.source) : plan.sort();
      this.sizes.push(plan.bytes);
      if (plan.req.keysOnly) this.#keysOnly.set(plan, new KeysOnlyRows(plan, this.source));
    }
    if (sumOf(this.sizes, Number) > MESSAGE_BYTES_MAX) return this.end(null, 'too-large');
    const need = needOf(plans, limits);
    this.resize(this.memoryOf(need));
    this.mayBeKept = this.caller.delivery === 'buffered' && budget.hasSpare(need.rowBytes);
    if (this.mayBeKept) this.resize(this.memoryOf(need) + need.rowBytes);
    const revision = this.#at.currentRev;
    const kvs = plans.map((): Buffer[] => []);
    const result = {
      revision,
      succeeded: this.#succeeded,
      ranges: plans.map((plan, i) => plan.result(revision, kvs[i]!)),
    };
    const isDone = (): boolean => plans.every(({ rows }) => rows.length === 0);
    if (this.hasShare && this.caller.delivery !== undefined && !isDone())
      return yield* this.stream(result, () => this.#nextPiece(plans), isDone);
    for (const [i, plan] of plans.entries()) {
      while (plan.rows.length > 0) {
        kvs[i]!.push(...(yield* this.#fetchFirst(plan, limits.readPieceBytes)));
        if (plan.rows.length > 0) yield;
      }
    }
    this.end(null, result);
  }

  /** Fetches a full piece if there is memory to spare, and else a short one, so that many slow clients fit the budget. */
  #nextPiece(plans: readonly RangePlan[]): Work<Buffer[]> {
    const { budget, limits } = this.owner;
    const plan = plans.find(({ rows }) => rows.length > 0)!;
    if (this.mayBeKept) return this.#fetchFirst(plan, limits.readPieceBytes);
    const need = needOf(plans, limits);
    const hasRoom = budget.hasSpare(limits.readPieceBytes) && this.caller.isCrowded !== true;
    const wantedBytes = hasRoom ? limits.readPieceBytes : shortPieceBytes(limits);
    const pieceBytes = Math.min(plan.bytes, Math.max(wantedBytes, plan.rows.largestBytes));
    const heldBytes = need.planBytes + this.#lastPieceBytes + pieceBytes;
    this.resize(Math.max(this.memoryOf(need), heldBytes));
    this.#lastPieceBytes = pieceBytes;
    return this.#fetchFirst(plan, wantedBytes);
  }

  /** Takes the first rows off a plan. @returns them as the answer has them */
  #fetchFirst(plan: RangePlan, bytesMax: number): Work<Buffer[]> {
    const keysOnly = this.#keysOnly.get(plan);
    if (keysOnly === undefined) return this.source.fetchFirst(plan.rows, bytesMax);
    return keysOnly.make(plan.rows.take(bytesMax, this.owner.limits.readSliceKeys));
  }
}

function shortPieceBytes({ readPieceBytes, readMemoryBytes }: ReadLimits): number {
  const wanted = Math.max(readMemoryBytes * SHORT_PIECE_MEMORY_PART, readPieceBytes * SHORT_PIECE_PART_MIN);
  return Math.min(wanted, readPieceBytes);
}

function needOf(plans: readonly RangePlan[], limits: ReadLimits): Need {
  let pieceBytes = shortPieceBytes(limits);
  for (const { rows } of plans) pieceBytes = Math.max(pieceBytes, rows.largestBytes);
  return { planBytes: sumOf(plans, ({ memoryBytes }) => memoryBytes), rowBytes: sumOf(plans, rowBytesOf), pieceBytes };
}

/** Memory of a plan's rows if all of them are held at once. */
function rowBytesOf({ bytes, rows, req }: RangePlan): number {
  return bytes + ROW_BYTES * (req.limit > 0 ? Math.min(req.limit, rows.length) : rows.length);
}

/** Bytes that the answer has at least. A sort with a limit may still drop the large rows. */
function certainBytesOf({ needsSort, req, bytes }: RangePlan): number {
  return needsSort && req.limit > 0 ? 0 : bytes;
}

function fitsCache(plans: readonly RangePlan[], cacheBytes: number): boolean {
  const readsTwice = plans.some(({ isByValue, req, count }) => isByValue && (req.limit <= 0 || 2 * req.limit >= count));
  return sumOf(plans, ({ rangeBytes }) => rangeBytes) <= cacheBytes * (readsTwice ? SORTED_CACHE_PART : CACHE_PART);
}
