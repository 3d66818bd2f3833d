import { FairQueue, Semaphore } from '../../../base/memory/index.js';
import { BackendError, Bucket } from '../../storage/backend/index.js';
import { evaluate, needsRows } from '../compare.js';
import type { Keyspace } from '../keyspace.js';
import type { Caller, ReadCallback } from '../types.js';
import type { ReadLimits } from './chunk.js';
import { Fetch } from './fetch.js';
import type { LargeRead, ReadOwner } from './large-read.js';
import type { RangePlan } from './plan.js';
import { LargeRangeRead } from './range-read.js';
import type { Reading, ReadingResult, Replaced } from './reading.js';
import { planBranch } from './reading.js';
import { isPlain } from './select.js';

/** A read of at most this fraction of a chunk (4 KiB by default) is not counted, and never waits. */
const TINY_PART = 1 / 128;
/** Fraction of the read memory that the small reads of one turn may use. One ReadIndex round may release ten thousand reads. */
const SMALL_PART = 1 / 8;
/**
 * Number of chunks of large reads that the backend reads in parallel. The other threads of the pool stay free for small reads and
 * writes.
 */
const FETCHES_MAX = 2;
/** Once this many reads of one turn have turned out to be large, further reads skip the attempt to plan within their call. */
const LARGE_TRIES_MAX = 32;
const ALL = Number.POSITIVE_INFINITY;

/** Runs all reads. A small read is planned and fetched at once; large reads take turns, connection by connection. */
export class ReadScheduler implements ReadOwner {
  readonly limits: ReadLimits;
  readonly plans: Semaphore;
  readonly chunks: Semaphore;
  readonly #wake: () => void;
  readonly #isOverloaded: () => boolean;
  readonly #reads = new Set<LargeRead>();
  readonly #ready = new FairQueue<LargeRead>();
  #newest: LargeRead | null = null;
  #turns = 0;
  #fetches = 0;
  /** Bytes of the small reads since the last step. After that turn, their connections account for these bytes. */
  #smallBytes = 0;
  /** The part of #smallBytes that needed a backend read. Such a read takes longer than a turn, so it stays counted until the next tick. */
  #smallFetchedBytes = 0;
  /** Reads that were found to be large since the last step. */
  #largeTries = 0;

  /** @param wake called when there is a slice to do: call `step` soon */
  constructor(limits: ReadLimits, wake: () => void, isOverloaded: () => boolean) {
    this.limits = limits;
    this.plans = new Semaphore(() => limits.readMemoryBytes * (1 / 2 - SMALL_PART));
    this.chunks = new Semaphore(() => limits.readMemoryBytes / 2);
    this.#wake = wake;
    this.#isOverloaded = isOverloaded;
  }

  /** Chunks shrink as the number of reads grows, so that every read can hold a chunk. */
  get chunkBytes(): number {
    const { readChunkBytes } = this.limits;
    const equalPart = this.chunks.capacity / 2 / this.#reads.size;
    return Math.min(Math.max(equalPart, readChunkBytes / 16), readChunkBytes);
  }

  /** May call back before it returns. */
  read(space: Keyspace, reading: Reading, caller: Caller, cb: ReadCallback<ReadingResult | Replaced>): void {
    if (this.#largeTries < LARGE_TRIES_MAX && this.#maybeReadAtOnce(space, reading, caller, cb)) return;
    this.#largeTries++;
    this.add(new LargeRangeRead(space, reading, caller, this, cb));
  }

  add(read: LargeRead): void {
    this.#reads.add(read);
    this.#newest = read;
    read.begin();
  }

  admitSmall(bytes: number): boolean {
    const { readChunkBytes, readMemoryBytes } = this.limits;
    if (bytes <= readChunkBytes * TINY_PART) return true;
    const max = readMemoryBytes * SMALL_PART;
    if (bytes > readChunkBytes || this.#smallBytes >= max || this.#isOverloaded()) return false;
    this.#smallBytes += bytes;
    if (this.#smallBytes > max / 4) this.#wake();
    return true;
  }

  #maybeReadAtOnce(
    space: Keyspace,
    reading: Reading,
    caller: Caller,
    cb: ReadCallback<ReadingResult | Replaced>,
  ): boolean {
    for (const compare of reading.compare) {
      if (compare.rangeEnd !== '') return false;
      const needsDisk = needsRows(compare) && !space.isInMemory(compare.key);
      if (needsDisk) return false;
    }
    const succeeded = evaluate(space, reading.compare);
    const revision = space.currentRev;
    const wanted = new Fetch(space);
    const options = { succeeded, at: space, limits: this.limits, pageSize: caller.pageSize, fetch: wanted };
    const plans = planBranch(space, reading, options);
    if (typeof plans === 'string') {
      cb(null, plans);
      return true;
    }
    let keys = 0;
    let bytes = 0;
    const counts: number[] = [];
    for (const plan of plans) {
      if (keys > this.limits.readSliceKeys || !maybePlanAtOnce(plan)) return false;
      keys += plan.count;
      bytes += plan.bytes;
      counts.push(plan.rows.length);
      const listsStoredRows = !isPlain(plan.req) && !plan.req.keysOnly;
      if (listsStoredRows) wanted.add(plan.rows.takeChunk(ALL, ALL));
    }
    if (!this.admitSmall(bytes)) return false;
    for (const plan of plans) plan.reportTo(caller.meter);
    wanted.reportTo(caller.meter);
    const resultOf = (): ReadingResult => {
      const ranges = plans.map((plan, i) => plan.result(revision, rowsOf(plan, counts[i]!, wanted.rows)));
      return { revision, succeeded, ranges };
    };
    if (wanted.isComplete) {
      cb(null, resultOf());
      return true;
    }
    this.#smallFetchedBytes += bytes;
    wanted.complete(space.backend, { fillCache: true }, (err) => {
      if (space.retired) cb(null, 'replaced');
      else cb(err, err === null ? resultOf() : null);
    });
    return true;
  }

  ready(read: LargeRead): void {
    if (!this.#reads.has(read)) return;
    this.#ready.add(read);
    this.#wake();
  }

  fetching(change: 1 | -1): void {
    this.#fetches += change;
    if (change < 0 && !this.#ready.isEmpty) this.#wake();
  }

  ended(read: LargeRead): void {
    this.#reads.delete(read);
    this.#ready.delete(read);
    if (read === this.#newest) this.#newest = null;
    // Wake the store: a compaction may be waiting for this read's plan.
    if (!read.isPlanned) this.#wake();
  }

  /** Does one slice of one read, in turns. @returns whether to call again */
  step(): boolean {
    this.#smallBytes = this.#smallFetchedBytes;
    this.#largeTries = 0;
    if (this.#fetches >= FETCHES_MAX) return false;
    this.#takeNext()?.step();
    return !this.#ready.isEmpty;
  }

  /** Every second turn goes to the newest read, so that a backlog of long reads does not multiply a new read's latency. */
  #takeNext(): LargeRead | undefined {
    const newest = this.#turns++ % 2 === 0 ? this.#newest : null;
    return newest !== null && this.#ready.delete(newest) ? newest : this.#ready.take();
  }

  /** Ends the waiting reads whose callers have left. */
  tick(): void {
    this.#smallBytes = this.#smallFetchedBytes = 0;
    for (const read of this.#reads) if (read.isAbandoned) read.end(null, 'abandoned');
  }

  /**
   * Prepares the reads below a revision for a compaction at that revision: once they are planned, they get a view of the rows. Planning
   * is this member's own work, so no client delays the compaction.
   * @returns false if some of these reads are not planned yet
   */
  detachBelow(space: Keyspace, revision: number): boolean {
    const older = [...this.#reads].filter((read) => read.oldest < revision);
    if (older.some((read) => !read.isPlanned)) return false;
    giveView(space, older);
    return true;
  }

  /**
   * Called before the store's content is replaced. Responses that are being sent continue from a view, and all other reads start
   * again.
   */
  retire(space: Keyspace): void {
    for (const read of this.#reads) if (!read.hasResponded) read.end(null, 'replaced');
    this.detachBelow(space, Number.POSITIVE_INFINITY);
  }

  /** Ends all reads. Only reads whose response is being sent get an error. */
  close(): void {
    for (const read of this.#reads) {
      if (read.hasResponded) read.end(new BackendError('ERR_CLOSED', 'backend: closed'), null);
      else read.close();
    }
  }
}

/** @returns false if the plan needs more than one slice of the index, or any row */
function maybePlanAtOnce(plan: RangePlan): boolean {
  const states = plan.nextSlice();
  if (plan.lacking(states).length > 0) return false;
  plan.add(states);
  if (!plan.isComplete || plan.hasDroppedRows) return false;
  if (!plan.needsSort) return true;
  if (plan.isByValue) return false;
  for (const _ of plan.sort());
  return true;
}

/**
 * Returns the rows of one range of a small read.
 * @param fetched the rows of this range and of later ranges; this range's rows are removed from it
 */
function rowsOf({ req, rows }: RangePlan, count: number, fetched: Buffer[]): Buffer[] {
  return req.keysOnly ? rows.take(ALL, ALL).map(({ ready }) => ready!) : fetched.splice(0, count);
}

/** Opens one shared view for all reads that have no view yet. The last of these reads closes it. */
function giveView(space: Keyspace, reads: readonly LargeRead[]): void {
  const lacking = reads.filter(({ source }) => source.view === null);
  let readers = lacking.length;
  if (readers === 0) return;
  const view = space.backend.view(Bucket.key);
  const close = (): void => {
    if (--readers === 0) view.close();
  };
  for (const { source } of lacking) source.view = { getMany: (...args) => view.getMany(...args), close };
}
