import type { BackendView } from '../storage/backend/index.js';
import { BackendError, Bucket } from '../storage/backend/index.js';
import { Allowance } from './allowance.js';
import type { Keyspace } from './keyspace.js';
import { ReadAhead } from './read-ahead.js';
import type { Reading, ReadingResult, ReadJobOwner } from './read-job.js';
import { ReadJob } from './read-job.js';
import { SmallReads } from './small-read.js';
import type { Caller, ReadCallback } from './types.js';

/** Large answers that are sent at once, in all and to one client. Each holds a piece or two. */
const SENDING_MAX = 256;
const SENDING_PER_CLIENT = 8;
/** Pieces that are read from the backend at once: the other threads of the pool stay free for small reads and writes. */
const FETCHES_MAX = 2;
/** Jobs that read ahead at once, and the part of the allowance for rows that each uses in addition to it. */
const AHEAD_MAX = 2;
const AHEAD_PART = 1 / 4;

/** Reads that take several turns, and the allowances that bound their memory. */
export class ReadQueue implements ReadJobOwner {
  readonly plans: Allowance;
  readonly rows: Allowance;
  readonly sending = new Allowance(SENDING_MAX, SENDING_PER_CLIENT);
  readonly disk = new Allowance(FETCHES_MAX, FETCHES_MAX);
  readonly small = new SmallReads(() => this.#wake());
  readonly #wake: () => void;
  readonly #jobs = new Set<ReadJob>();
  readonly #ready = new Set<ReadJob>();
  readonly #ahead = new Map<ReadJob, ReadAhead>();
  /** Memory of ended jobs, kept until the next sweep: the next page of a stream follows soon. */
  #spare: ReadAhead[] = [];
  /** Number of jobs that read from each open view. */
  readonly #views = new Map<BackendView, number>();

  /** @param wake called when there is a slice to do: call `step` soon */
  constructor(bytesMax: number, wake: () => void) {
    this.plans = new Allowance(bytesMax, bytesMax / 2);
    this.rows = new Allowance(bytesMax, bytesMax);
    this.#wake = wake;
  }

  read(space: Keyspace, reading: Reading, caller: Caller, cb: ReadCallback<ReadingResult>): void {
    const job = new ReadJob(space, reading, caller, this, cb);
    this.#jobs.add(job);
    this.ready(job);
  }

  ready(job: ReadJob): void {
    if (!this.#jobs.has(job)) return;
    this.#ready.add(job);
    this.#wake();
  }

  lend(job: ReadJob): ReadAhead | null {
    if (this.#ahead.size >= AHEAD_MAX) return null;
    const ahead = this.#spare.pop() ?? new ReadAhead(this.rows.max * AHEAD_PART);
    this.#ahead.set(job, ahead);
    return ahead;
  }

  ended(job: ReadJob): void {
    const ahead = this.#ahead.get(job);
    if (ahead !== undefined) this.#spare.push(ahead);
    this.#ahead.delete(job);
    this.#jobs.delete(job);
    this.#ready.delete(job);
    // A compaction may have waited for its plan.
    if (!job.isPlanned) this.#wake();
    const { view } = job;
    if (view === null) return;
    const readers = (this.#views.get(view) as number) - 1;
    if (readers > 0) return void this.#views.set(view, readers);
    this.#views.delete(view);
    view.close();
  }

  /** Does one slice of one read, in turns. @returns whether to call again */
  step(): boolean {
    this.small.turnEnded();
    for (const job of this.#ready) {
      this.#ready.delete(job);
      job.step();
      return true;
    }
    return false;
  }

  /** Ends the waiting reads whose callers have left. */
  sweep(): void {
    this.#spare = [];
    for (const job of this.#jobs) if (job.isAbandoned) job.end(null, 'abandoned');
  }

  /**
   * Prepares the reads below a revision for its compaction: once they are planned, they get a view of the rows. Planning
   * is this member's own work. A read that cannot plan before some client has taken an answer is not waited for.
   * @returns false: not all are planned yet
   */
  detachBelow(space: Keyspace, revision: number): boolean {
    const jobs = [...this.#jobs];
    const planning = new Set(jobs.filter((job) => !job.isPlanned && job.planShare?.isGranted).map(accountOf));
    const isAtWork = ({ planShare: share }: ReadJob): boolean =>
      share === null || planning.has(share.account) || (planning.size > 0 && this.plans.isWithinClientMax(share));
    const older = jobs.filter((job) => job.oldest < revision);
    if (older.some((job) => !job.isPlanned && job.oldest >= space.cutRev && isAtWork(job))) return false;
    this.#giveView(
      space,
      older.filter((job) => job.isPlanned),
    );
    return true;
  }

  /** Lets answers that are being sent go on from a view, and all other reads start again, before the content is replaced. */
  retire(space: Keyspace): void {
    for (const job of this.#jobs) if (!job.isAnswered) job.end(null, null);
    this.#giveView(space, [...this.#jobs]);
  }

  /** Ends all reads. Only those that are being sent are told. */
  close(): void {
    for (const job of this.#jobs) {
      if (job.isAnswered) job.end(new BackendError('ERR_CLOSED', 'backend: closed'), null);
      else job.close();
    }
  }

  #giveView(space: Keyspace, jobs: readonly ReadJob[]): void {
    const lacking = jobs.filter((job) => job.view === null);
    if (lacking.length === 0) return;
    const view = space.backend.view(Bucket.key);
    this.#views.set(view, lacking.length);
    for (const job of lacking) job.view = view;
  }
}

function accountOf({ planShare }: ReadJob): unknown {
  return planShare?.account;
}
