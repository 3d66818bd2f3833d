import type { CostMeter } from '../../../base/store/cost-meter.js';
import { scratchKeyValue } from '../../../base/wire/key-value.js';
import type { RangeRequest } from '../../../base/wire/range.js';
import { SortTarget } from '../../../base/wire/range.js';
import type { HitList } from '../keys/key-index.js';
import type { Keyspace } from '../keyspace.js';
import { rangeEndOf } from '../keyspace.js';
import type { Slices } from '../slices.js';
import type { RangeResult } from '../types.js';
import type { PlannedRow, ReadLimits } from './chunk.js';
import { ROW_BYTES } from './chunk.js';
import type { Fetch } from './fetch.js';
import { Ranking } from './ranking.js';
import { RowList } from './row-list.js';
import type { ReadTask, RowSource } from './row-source.js';
import {
  choosesByDetails,
  fetchLimit,
  isInKeyOrder,
  isPlain,
  needsDetails,
  passesFilters,
  passesModFilter,
  signOf,
  sortKeyOf,
  withinLimit,
} from './select.js';
import type { KeyState } from './states.js';
import { FoundRows, FoundStates } from './states.js';
import { VALUE_ORDER_ROW_BYTES, ValueOrder } from './value-order.js';

const ALL = Number.POSITIVE_INFINITY;
/**
 * A sort with a limit is trimmed when it holds twice the limit plus this many slices of rows. A sort by value gets more slices, so that
 * it can read ahead.
 */
const SLACK_SLICES = 1;
const VALUE_SLACK_SLICES = 16;
const NO_STATES: readonly KeyState[] = [];

interface Walked {
  readonly found: FoundStates;
  readonly next: string | undefined;
}

/** The store at a revision, after the first `subs` changes of that revision. */
interface Moment {
  readonly revision: number;
  readonly subs: number;
}

export interface PlanOptions {
  /** If the request names no revision, the plan is of `currentRev` after its first `subs` changes. */
  readonly currentRev: number;
  readonly subs?: number | undefined;
  /** See `Caller.pageSize`. */
  readonly pageSize?: number | undefined;
  /** Limit in bytes for the key-only rows that the `RangePlan` keeps in memory. A row that is kept need not be fetched later. */
  readonly readyBytesMax?: number;
  /** Fetch of a small read. A plain range adds its rows straight to this fetch, and the plan's list only counts them. */
  readonly fetch?: Fetch | undefined;
}

/**
 * The rows of a range's response, as the index names them. The plan applies the filters, the order and the limit, so it knows
 * the size of the response before any value is read. Its owner calls `nextSlice` and `add` until it is complete, and then `sort`.
 */
export class RangePlan {
  readonly req: RangeRequest;
  /** Number of all keys in the range. */
  count = 0;
  more = false;
  /** Whether the walk over the index has ended. */
  isComplete = false;
  /** Whether the plan has not kept some encoded rows of a response with keys_only, which must then be made again. */
  hasDroppedRows = false;
  readonly #space: Keyspace;
  readonly #limits: ReadLimits;
  readonly #moment: Moment;
  readonly #limit: number;
  readonly #readyBytesMax: number;
  readonly #pageBytes: number;
  readonly #fetch: Fetch | undefined;
  #slicesLeft: number;
  /** Key at which the walk continues. In a complete plan it is the first key of the next page, if there is one. */
  #next: string | undefined;
  /** The number of keys that have passed the filters, and the number of keys that the walk may still look at. */
  #passed = 0;
  #wanted: number;
  /** Total stored size of the keys that have passed the filters, plus ROW_BYTES for each. */
  #passedBytes = 0;
  #largestStoredBytes = 0;
  #rows = new RowList();
  /** Holds the rows until they are sorted. It is null if the rows are already in the order of the response. */
  #ranking: Ranking | null = null;
  /** Keys in the last slice, and those among them whose states were read. */
  #sliceCount = 0;
  #sliceStates = 0;

  constructor(space: Keyspace, req: RangeRequest, limits: ReadLimits, options: PlanOptions) {
    this.req = req;
    this.#space = space;
    this.#limits = limits;
    const current = { revision: options.currentRev, subs: options.subs ?? ALL };
    this.#moment = req.revision <= 0 ? current : { revision: req.revision, subs: ALL };
    this.#limit = req.limit > 0 ? req.limit : ALL;
    this.#readyBytesMax = options.readyBytesMax ?? 0;
    this.#fetch = options.fetch;
    this.#slicesLeft = options.pageSize ?? ALL;
    this.#pageBytes = this.#slicesLeft * limits.readChunkBytes;
    this.#next = req.key;
    this.#wanted = fetchLimit(req);
    if (!isInKeyOrder(req) && !req.countOnly) this.#ranking = new Ranking(this.#limit);
  }

  get isByValue(): boolean {
    return this.req.sortTarget === SortTarget.VALUE;
  }

  get needsSort(): boolean {
    return this.#ranking !== null;
  }

  /** Rows of the response that were not taken yet. Before the sort, the list may also have rows beyond the limit. */
  get rows(): RowList {
    return this.#ranking?.rows ?? this.#rows;
  }

  /** Bytes of the response's rows as fields of a RangeResponse. Before the sort it is an upper bound. */
  get bytes(): number {
    const { bytes, length, largestBytes } = this.rows;
    return Math.min(bytes, Math.min(length, this.#limit) * largestBytes);
  }

  /** Estimates the memory of the range's stored rows, including the rows of its later pages. */
  get rangeBytes(): number {
    return this.#passed === 0 ? 0 : (this.#passedBytes / this.#passed) * this.count;
  }

  get memoryBytes(): number {
    if (this.#ranking === null) return this.#rows.memoryBytes;
    return this.#ranking.memoryBytes + (this.isByValue ? this.rows.length * VALUE_ORDER_ROW_BYTES : 0);
  }

  /** Upper bound of the one value that a pending sort by value holds between its turns. */
  get pivotBytes(): number {
    return this.isByValue && this.needsSort ? this.#largestStoredBytes : 0;
  }

  /** Walks one slice of the range from `from`, ignoring the filters. @returns up to `statesMax` states, and the next slice's first key */
  walkFrom(from: string, statesMax: number): Walked {
    const found = this.#newStates();
    const next = this.#walkAt(this.#moment, from, statesMax, found);
    return { found, next };
  }

  /** Walks one slice at the store's current revision. Finds nothing once a snapshot has replaced the plan's keyspace. */
  currentStatesFrom(from: string, statesMax: number): readonly KeyState[] {
    if (this.#space.retired) return NO_STATES;
    const found = this.#newStates();
    this.#walkAt({ revision: this.#space.currentRev, subs: ALL }, from, statesMax, found);
    return found.states;
  }

  #newStates(): FoundStates {
    return new FoundStates(this.#space, { withKeys: this.req.keysOnly });
  }

  /** @returns the first key of the next slice, or undefined at the end of the range */
  #walkAt({ revision, subs }: Moment, from: string, hitsMax: number, hits: HitList): string | undefined {
    const { key, rangeEnd } = this.req;
    const end = rangeEndOf(rangeEnd) ?? `${key}\0`;
    return this.#space.index.walk(from, end, revision, hitsMax, this.#limits.readSliceKeys, hits, subs);
  }

  /** Walks the next slice. @returns its states, for `add`. A plain range has none, since its rows are added at once. */
  nextSlice(): readonly KeyState[] {
    const found = isPlain(this.req) ? new FoundRows(this) : this.#newStates();
    const isFull = this.more && !this.needsSort;
    this.#next = this.#walkAt(this.#moment, this.#next!, isFull ? 0 : this.#wanted, found);
    this.#wanted -= found.length;
    this.count += found.count;
    this.#sliceCount = found.count;
    this.#sliceStates = found.length;
    if (found instanceof FoundRows) return NO_STATES;
    return this.#canPreselect(found.states) ? this.#preselect(found.states) : found.states;
  }

  #canPreselect(states: readonly KeyState[]): boolean {
    if (this.#ranking === null || this.isByValue || states.length <= this.#limit) return false;
    return !choosesByDetails(this.req) || states.every(({ knownFrom }) => knownFrom !== null);
  }

  /** Drops the states that rank beyond the limit even within their own slice, so that their rows are neither read nor encoded. */
  #preselect(states: readonly KeyState[]): readonly KeyState[] {
    const passing = states.filter((state) => passesFilters(this.req, state));
    const kept = withinLimit(this.req, passing);
    this.#passed += passing.length - kept.length;
    this.#passedBytes += memoryOfRows(passing) - memoryOfRows(kept);
    return kept;
  }

  /** Charges a meter for the work on the last slice. */
  reportTo(meter: CostMeter | undefined): void {
    if (meter === undefined) return;
    meter.add('index-walk', 1);
    // Beyond its limit, a range counts whole leaves of the index without a look at their keys.
    meter.add('index-step', Math.min(this.#sliceCount, this.#limits.readSliceKeys));
    if (this.req.countOnly) meter.add('key-counted', this.#sliceCount);
    else meter.add('key-read', this.#sliceStates);
    // With keys_only the plan encodes the rows itself, so they are charged here as fetched.
    if (this.req.keysOnly) meter.add('row-fetched', this.#sliceStates);
    if (!isInKeyOrder(this.req)) meter.add('key-sorted', this.#sliceStates);
  }

  /** Returns the states whose create revision, version and lease must be read from their rows before `add`. */
  lacking(states: readonly KeyState[]): readonly KeyState[] {
    const { req } = this;
    if (!needsDetails(req)) return NO_STATES;
    return states.filter((state) => state.knownFrom === null && passesModFilter(req, state));
  }

  add(states: readonly KeyState[]): void {
    const { req } = this;
    const ranking = this.#ranking;
    for (const state of states) {
      if (!passesFilters(req, state)) continue;
      this.#pass(state.storedBytes);
      if (ranking !== null) {
        this.#largestStoredBytes = Math.max(this.#largestStoredBytes, state.storedBytes);
        const sortKey = signOf(req) * sortKeyOf(req, state, this.#passed);
        if (ranking.admits(sortKey)) ranking.add(this.#rowOf(state), sortKey);
      } else if (this.more) {
        break;
      } else {
        this.#rows.add(this.#rowOf(state));
      }
    }
    this.isComplete = this.#next === undefined || --this.#slicesLeft === 0 || this.#isPageFull;
  }

  /** Adds a row of a plain range, unless the response is full. */
  addPlain(main: number, sub: number, storedBytes: number): void {
    if (this.more) return;
    this.#pass(storedBytes);
    if (this.more) return;
    if (this.#fetch === undefined) {
      this.#rows.add({ main, sub, storedBytes, bytes: storedBytes, ready: null });
      return;
    }
    this.#rows.count(storedBytes);
    this.#fetch.addRow(main, sub, storedBytes);
  }

  /** Counts a key that has passed the filters. */
  #pass(storedBytes: number): void {
    this.#passedBytes += storedBytes + ROW_BYTES;
    this.more = ++this.#passed > this.#limit || this.#isPageFull;
  }

  /** Drops the rows that a sort with a limit no longer needs. */
  *trim(source: RowSource): ReadTask<void> {
    const ranking = this.#ranking;
    const slackRows = (this.isByValue ? VALUE_SLACK_SLICES : SLACK_SLICES) * this.#limits.readSliceKeys;
    if (ranking === null || ranking.rows.length < 2 * this.#limit + slackRows) return;
    if (!this.isByValue) {
      this.#ranking = yield* ranking.trimmed();
      return;
    }
    const order = yield* this.#orderByValue(ranking, source);
    this.#ranking = yield* ranking.rankingOf(order.subarray(0, this.#limit));
  }

  /** Sorts the rows into the order of the response. A sort by value uses `sortByValue` instead. */
  *sort(): Slices<void> {
    const ranking = this.#ranking;
    if (ranking !== null) yield* this.#endSort(ranking, yield* ranking.order());
  }

  *sortByValue(source: RowSource): ReadTask<void> {
    const ranking = this.#ranking;
    if (ranking !== null) yield* this.#endSort(ranking, yield* this.#orderByValue(ranking, source));
  }

  /** @param revision of the store, for the header */
  result(revision: number, kvs: readonly Buffer[]): RangeResult {
    const result = { revision, kvs, more: this.more, count: this.count };
    return this.#next === undefined ? result : { ...result, next: this.#next };
  }

  *#orderByValue(ranking: Ranking, source: RowSource): ReadTask<Uint32Array> {
    const values = new ValueOrder(ranking, { sign: signOf(this.req), limit: this.#limit });
    yield* values.sort(source);
    return values.order;
  }

  *#endSort(ranking: Ranking, order: Uint32Array): Slices<void> {
    this.#rows = yield* ranking.listOf(order.subarray(0, this.#limit));
    this.#ranking = null;
  }

  get #isPageFull(): boolean {
    return this.#rows.bytes >= this.#pageBytes;
  }

  /** The result is valid until the next message is encoded. */
  #rowOf(state: KeyState): PlannedRow {
    const { main, sub, storedBytes } = state;
    if (!this.req.keysOnly) return { main, sub, storedBytes, bytes: storedBytes, ready: null };
    const row = scratchKeyValue(state);
    // In key order a second walk finds the row again, so a long list need not hold it.
    const isEasyToFind = this.#ranking === null && state.knownFrom === 'index';
    const { readChunkBytes } = this.#limits;
    const isKept = this.rows.bytes < Math.max(readChunkBytes, isEasyToFind ? 0 : this.#readyBytesMax);
    this.hasDroppedRows ||= !isKept;
    return { main, sub, storedBytes, bytes: row.length, ready: isKept ? row : null };
  }
}

function memoryOfRows(states: readonly KeyState[]): number {
  return states.reduce((sum, { storedBytes }) => sum + storedBytes + ROW_BYTES, 0);
}
