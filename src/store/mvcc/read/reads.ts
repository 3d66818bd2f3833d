import type { Compare } from '../../../base/wire/compare.js';
import { CompareTarget } from '../../../base/wire/compare.js';
import { BackendError, Bucket } from '../../storage/backend/index.js';
import { evaluate } from '../compare.js';
import type { Keyspace } from '../keyspace.js';
import type { Caller, ReadCallback } from '../types.js';
import { Budget } from './budget.js';
import { Fetch } from './fetch.js';
import type { Head, ReadOwner } from './large-read.js';
import { LargeRead } from './large-read.js';
import type { ReadLimits } from './piece.js';
import type { RangePlan, Reading, ReadingResult } from './plan.js';
import { planBranch } from './plan.js';
import { assemble } from './select.js';

/** Part of a piece up to which a read is too small to be counted, or to wait: 4 KiB by default. */
const TINY_PART = 1 / 128;
/** Pieces of large reads that the backend reads at once. The other threads of the pool stay free for small reads and writes. */
const FETCHES_MAX = 2;

/** Runs all reads outside the log. A small read is planned and fetched at once; large reads take turns. */
export class Reads implements ReadOwner {
  readonly limits: ReadLimits;
  readonly budget: Budget;
  readonly #wake: () => void;
  readonly #reads = new Set<LargeRead>();
  readonly #ready = new Set<LargeRead>();
  #fetches = 0;
  /** Bytes of the small answers of this turn. After the turn their connections count them, so the budget need not. */
  #answeredBytes = 0;

  /** @param wake called when there is a slice to do: call `step` soon */
  constructor(limits: ReadLimits, wake: () => void) {
    this.limits = limits;
    this.budget = new Budget(limits.readMemoryBytes);
    this.#wake = wake;
  }

  /** May call back before it returns. */
  read(space: Keyspace, reading: Reading, caller: Caller, cb: ReadCallback<ReadingResult>): void {
    if (this.#maybeReadAtOnce(space, reading, caller, cb)) return;
    const read = new LargeRead(space, reading, caller, this, cb);
    this.#reads.add(read);
    this.ready(read);
  }

  /** Decides whether rows of so many bytes are small, and counts them if so. @param isAnswered they leave in this turn */
  admitSmall(bytes: number, isAnswered: boolean): boolean {
    const { readPieceBytes, readMemoryBytes } = this.limits;
    if (bytes <= readPieceBytes * TINY_PART) return true;
    if (bytes > readPieceBytes || !this.budget.takeSmall(bytes)) return false;
    if (isAnswered) this.#answeredBytes += bytes;
    if (this.#answeredBytes > readMemoryBytes / 32) this.#wake();
    return true;
  }

  #maybeReadAtOnce(space: Keyspace, reading: Reading, caller: Caller, cb: ReadCallback<ReadingResult>): boolean {
    for (const compare of reading.compare) if (!isInMemory(space, compare)) return false;
    const succeeded = evaluate(space, reading.compare);
    const revision = space.currentRev;
    const plans = planBranch(
      succeeded ? reading.success : reading.failure,
      revision,
      space.compactRev,
      caller.pageSize,
    );
    if (typeof plans === 'string') {
      cb(null, plans);
      return true;
    }
    let keys = 0;
    for (const plan of plans) {
      if (keys > this.limits.readSliceKeys) return false;
      plan.walk(space.index, this.limits);
      if (!plan.isComplete) return false;
      keys += plan.count;
    }
    return this.maybeDeliver(space, plans, { revision, succeeded }, cb, true);
  }

  maybeDeliver(
    space: Keyspace,
    plans: RangePlan[],
    head: Head,
    cb: ReadCallback<ReadingResult>,
    isNew = false,
  ): boolean {
    let bytes = 0;
    for (const plan of plans) bytes += plan.bytes;
    if (bytes > this.limits.readPieceBytes) return false;
    const wanted = new Fetch(space);
    for (const plan of plans) for (const piece of plan.pieces) wanted.add(piece);
    if (!this.admitSmall(bytes, isNew && wanted.isComplete)) return false;
    const deliver = (err: BackendError | null): void => {
      if (space.retired) return cb(null, null);
      if (err !== null) return cb(err, null);
      const { revision, succeeded } = head;
      const ranges = plans.map((plan) => {
        const rows = plans.length === 1 ? wanted.rows : wanted.rows.splice(0, plan.rows);
        return plan.needsSelection ? assemble(plan.req, rows, plan.count, revision) : plan.result(revision, rows);
      });
      cb(null, { revision, succeeded, ranges });
    };
    if (wanted.isComplete) deliver(null);
    else wanted.complete(space.backend, true, deliver);
    return true;
  }

  ready(read: LargeRead): void {
    if (!this.#reads.has(read)) return;
    this.#ready.add(read);
    this.#wake();
  }

  fetching(change: 1 | -1): void {
    this.#fetches += change;
    if (change < 0 && this.#ready.size > 0) this.#wake();
  }

  ended(read: LargeRead): void {
    this.#reads.delete(read);
    this.#ready.delete(read);
    // A compaction may have waited for its plan.
    if (!read.isPlanned) this.#wake();
  }

  /** Does one slice of one read, in turns. @returns whether to call again */
  step(): boolean {
    this.budget.releaseSmall(this.#answeredBytes);
    this.#answeredBytes = 0;
    const [read] = this.#ready;
    if (read === undefined || this.#fetches >= FETCHES_MAX) return false;
    this.#ready.delete(read);
    read.step();
    return this.#ready.size > 0;
  }

  /** Ends the waiting reads whose callers have left, and renews the reserve of small reads. */
  tick(): void {
    this.budget.releaseSmall(Number.POSITIVE_INFINITY);
    this.#answeredBytes = 0;
    for (const read of this.#reads) if (read.isAbandoned) read.end(null, 'abandoned');
  }

  /**
   * Prepares the reads below a revision for its compaction: once they are planned, they get a view of the rows. Planning
   * is this member's own work, so no client delays the compaction.
   * @returns false if some are not planned yet
   */
  detachBelow(space: Keyspace, revision: number): boolean {
    const older = [...this.#reads].filter((read) => read.oldest < revision);
    if (older.some((read) => !read.isPlanned)) return false;
    giveView(space, older);
    return true;
  }

  /** Before the content is replaced: answers that are being sent go on from a view, and all other reads start again. */
  retire(space: Keyspace): void {
    for (const read of this.#reads) if (!read.isAnswered) read.end(null, null);
    this.detachBelow(space, Number.POSITIVE_INFINITY);
  }

  /** Ends all reads. Only those that are being sent are told. */
  close(): void {
    for (const read of this.#reads) {
      if (read.isAnswered) read.end(new BackendError('ERR_CLOSED', 'backend: closed'), null);
      else read.close();
    }
  }
}

/** Whether a comparison needs no row from the backend. The index has versions and revisions. */
function isInMemory(space: Keyspace, { key, rangeEnd, target }: Compare): boolean {
  return rangeEnd === '' && (target < CompareTarget.VALUE || Number.isFinite(space.bytesInMemory(key, 0)));
}

/** Opens one view for those of the reads that have none. The last of them closes it. */
function giveView(space: Keyspace, reads: readonly LargeRead[]): void {
  const lacking = reads.filter((read) => read.view === null);
  let readers = lacking.length;
  if (readers === 0) return;
  const view = space.backend.view(Bucket.key);
  const close = (): void => {
    if (--readers === 0) view.close();
  };
  for (const read of lacking) read.view = { getMany: (...args) => view.getMany(...args), close };
}
