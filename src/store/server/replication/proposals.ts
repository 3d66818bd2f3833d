import { assert } from '../../../base/util/assert.js';
import { CallTable } from '../../../base/util/collections/call-table.js';
import { DurationsBy } from '../../../base/util/collections/histogram.js';
import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { Clock } from '../../../base/util/interfaces/env.js';
import { InternalKind } from '../../../base/wire/index.js';
import type { CallContext, Completion, MemberInfo } from '../api.js';
import type { ServerError } from '../errors.js';
import { refusal } from '../errors.js';
import { NOT_YET } from '../phases.js';
import { isCallAbandoned, overError } from './call-over.js';
import { CommitTimes } from './commit-times.js';

/** Proposal of this member that is not applied yet. */
export interface Pending<T = never> {
  readonly done: Completion<T>;
  /** Caller and deadline; null for the member's own proposals. */
  readonly ctx: CallContext | null;
  /** ms, monotonic */
  readonly start: number;
  /** InternalKind; NONE for a configuration change. */
  readonly kind: number;
  /** Null for a configuration change, which does not pass through the queue. */
  readonly queued: Queued | null;
  /** Passed to raft or sent to the leader. The outcome is unknown until the entry is applied. */
  submitted: boolean;
  /** The only term that its entry can have; 0 if that is unknown, or it is not submitted. */
  term: number;
}

/** Proposal that was not submitted yet. */
export interface Queued {
  /** Low 48 bits of the id; -1 for proposals of other members. */
  readonly id: number;
  readonly data: Buffer;
  /** Deadline of another member's proposal, ms, monotonic; Infinity for our own proposals, whose expiry the table tracks. */
  readonly until: number;
  readonly isUrgent: boolean;
  /** The only term in which another member's proposal may be appended; 0 for any. */
  readonly term: number;
}

/** Limits of the pending proposals of this member's clients. Urgent ones may exceed them by half. */
export interface ProposalBounds {
  readonly maxPendingProposals: number;
  readonly maxPendingBytes: number;
}

/** Kinds that clients send in bulk. All others (leases, alarms, users, members) are urgent. */
const BULK: ReadonlySet<number> = new Set([InternalKind.PUT, InternalKind.DELETE_RANGE, InternalKind.TXN]);

/** @param kind of an InternalRequest */
export function isUrgentKind(kind: number): boolean {
  return !BULK.has(kind);
}

/**
 * Holds proposals until they are applied: a queue of the proposals not submitted yet, and a table of this member's own proposals, keyed by
 * the low 48 bits of their id. The table is in order of expiry, since all proposals have the same timeout.
 */
export class Proposals {
  readonly #table = new CallTable<Pending>();
  readonly #queue = new RingBuffer<Queued>();
  /** Urgent proposals, submitted before those in `#queue`. */
  readonly #urgent = new RingBuffer<Queued>(4);
  readonly #bounds: ProposalBounds;
  #pendingBytes = 0;
  #appliedTerm = 0;
  /** Own proposals that failed without being applied. */
  failedCount = 0;
  /** Time until own proposals were applied or failed, by InternalKind. */
  readonly durations = new DurationsBy<number>(0.001, 14);
  readonly commitTimes = new CommitTimes();
  readonly #clock: Pick<Clock, 'now'>;

  constructor(bounds: ProposalBounds = UNBOUNDED, clock: Pick<Clock, 'now'> = { now: () => 0 }) {
    this.#clock = clock;
    this.#bounds = bounds;
  }

  isFull(isUrgent: boolean): boolean {
    const factor = isUrgent ? URGENT_FACTOR : 1;
    const { maxPendingProposals, maxPendingBytes } = this.#bounds;
    return this.#table.size >= maxPendingProposals * factor || this.#pendingBytes >= maxPendingBytes * factor;
  }

  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  get pendingCount(): number {
    return this.#table.size;
  }

  get queuedCount(): number {
    return this.#queue.length + this.#urgent.length;
  }

  add(
    id: number,
    data: Buffer,
    done: Completion<never>,
    now: number,
    ctx: CallContext | null = null,
    isUrgent = false,
    kind: number = InternalKind.NONE,
  ): void {
    this.#enqueue(this.hold(id, data, done, now, ctx, isUrgent, kind), ctx, now);
  }

  /** Adds a proposal that is not submitted before `release`. It counts against the bounds, and expires like any other. */
  hold(
    id: number,
    data: Buffer,
    done: Completion<never>,
    now: number,
    ctx: CallContext | null,
    isUrgent: boolean,
    kind: number,
  ): Queued {
    const queued = { id, data, until: Number.POSITIVE_INFINITY, isUrgent, term: 0 };
    this.#insert(id, { done, ctx, start: now, kind, queued, submitted: false, term: 0 });
    this.#pendingBytes += data.length;
    return queued;
  }

  #insert(id: number, pending: Pending): void {
    assert(!this.#table.has(id), 'proposals: two pending proposals have the same id');
    this.#table.set(id, pending);
  }

  /** Queues a held proposal, which must still be pending. */
  release(id: number, now: number): void {
    const pending = this.#table.get(id);
    assert(pending?.queued, 'proposals: a released proposal is not pending');
    this.#enqueue(pending.queued, pending.ctx, now);
  }

  #enqueue(queued: Queued, ctx: CallContext | null, now: number): void {
    (queued.isUrgent ? this.#urgent : this.#queue).push(queued);
    if (ctx?.phases !== undefined) ctx.phases.queuedAt = now;
  }

  /** Tracks a configuration change, which does not pass through the queue. */
  track(id: number, done: Completion<MemberInfo[]>, now: number): void {
    this.#insert(id, {
      done,
      ctx: null,
      start: now,
      kind: InternalKind.NONE,
      queued: null,
      submitted: false,
      term: 0,
    });
  }

  /** Whether the proposal is pending. */
  has(id: number): boolean {
    return this.#table.has(id);
  }

  /** Returns the data of the pending proposals of one kind that may be in a log. */
  submittedOf(kind: number): Buffer[] {
    const found: Buffer[] = [];
    for (const pending of this.#table.values()) {
      if (pending.kind === kind && pending.submitted && pending.queued !== null) found.push(pending.queued.data);
    }
    return found;
  }

  /** Records whether a leader may have appended a tracked change. */
  submitted(id: number, yes: boolean): void {
    const pending = this.#table.get(id);
    if (pending !== undefined) pending.submitted = yes;
  }

  /** Queues a proposal forwarded by another member, and drops it at `until`. */
  addForeign(data: Buffer, until: number, term = 0): void {
    this.#queue.push({ id: -1, data, until, isUrgent: false, term });
  }

  /**
   * Takes queued proposals up to `maxBytes`, at least one. Drops expired and cancelled ones, and those that were forwarded for
   * a term in which this member no longer leads: their sender repeats them.
   * @param term the only term in which they can be appended; 0 if that is unknown
   * @param leads whether this member is the leader of that term
   */
  take(maxBytes: number, now: number, term = 0, leads = false): Queued[] {
    const out: Queued[] = [];
    let bytes = 0;
    for (;;) {
      const queue = this.#urgent.length > 0 ? this.#urgent : this.#queue;
      const head = queue.peek();
      if (head === undefined) break;
      if (out.length > 0 && bytes + head.data.length > maxBytes) break;
      queue.shift();
      if (head.id < 0) {
        if (head.until <= now) continue;
        if (head.term !== 0 && !(leads && head.term === term)) continue;
      } else {
        const pending = this.#table.get(head.id);
        if (pending === undefined) continue;
        assert(!pending.submitted, 'proposals: a proposal that may be in a log would be submitted again');
        if (isCallAbandoned(pending.ctx, now)) {
          this.#remove(head.id, pending, false);
          pending.done.fail(overError(pending.ctx, now));
          continue;
        }
        pending.submitted = true;
        pending.term = term;
        if (pending.ctx?.phases !== undefined) pending.ctx.phases.submittedAt = now;
      }
      out.push(head);
      bytes += head.data.length;
    }
    return out;
  }

  /** Returns proposals to the front of the queue, if they were certainly not accepted by any leader. */
  putBack(taken: readonly Queued[]): void {
    for (let i = taken.length - 1; i >= 0; i--) {
      const queued = taken[i] as Queued;
      (queued.isUrgent ? this.#urgent : this.#queue).unshift(queued);
      const pending = queued.id < 0 ? undefined : this.#table.get(queued.id);
      if (pending === undefined) continue;
      pending.submitted = false;
      pending.term = 0;
      if (pending.ctx?.phases !== undefined) pending.ctx.phases.submittedAt = NOT_YET;
    }
  }

  /**
   * Requeues the proposals that were lost with their leader. Terms never fall along the log, so a proposal of an earlier
   * term that was not applied up to here never will be.
   * @param term of the last entry that was applied completely
   * @returns whether any proposal was requeued
   */
  repeatLost(term: number): boolean {
    if (term <= this.#appliedTerm) return false;
    this.#appliedTerm = term;
    const lost: Queued[] = [];
    for (const pending of this.#table.values()) {
      if (pending.queued !== null && pending.term !== 0 && pending.term < term) lost.push(pending.queued);
    }
    this.putBack(lost);
    return lost.length > 0;
  }

  /** Keeps the submitted proposals from being repeated, since a snapshot may include them. */
  snapshotInstalled(): void {
    for (const pending of this.#table.values()) pending.term = 0;
  }

  /** Fails a proposal that is certainly in no log. */
  refuse(id: number, err: ServerError): void {
    const pending = this.#table.get(id);
    if (pending === undefined) return;
    this.#remove(id, pending, false);
    pending.done.fail(err);
  }

  /** Notes in the phases of its call that a proposal is committed, and waits for the apply. */
  committed(id: number, at: number): void {
    const phases = this.#table.get(id)?.ctx?.phases;
    if (phases !== undefined) phases.committedAt = at;
  }

  /**
   * Removes an applied proposal from the table.
   * @param index of its entry, for the phases of its call
   * @returns undefined if it was not pending here
   */
  applied(id: number, index = 0): Pending<unknown> | undefined {
    const pending = this.#table.get(id);
    if (pending === undefined) return undefined;
    this.#remove(id, pending, true);
    if (pending.ctx?.phases !== undefined) pending.ctx.phases.committedAt = this.commitTimes.of(index);
    // The table holds all kinds. The entry with this id has the kind that was proposed, so its result fits (state/results.ts).
    return pending as Pending<unknown>;
  }

  #remove(id: number, pending: Pending, isApplied: boolean): void {
    const { kind, start } = pending;
    if (!isApplied) this.failedCount++;
    if (kind !== InternalKind.NONE) this.durations.of(kind).observe(this.#clock.now() - start, isApplied);
    const wasPending = this.#table.delete(id);
    assert(wasPending, 'proposals: a proposal would end twice');
    this.#pendingBytes -= pending.queued?.data.length ?? 0;
    assert(this.#table.size > 0 || this.#pendingBytes === 0, 'proposals: bytes are counted while none is pending');
  }

  /**
   * Fails proposals that are older than `timeoutMs`, or whose call has ended early. `cause` gives the error for a submitted proposal. A
   * proposal that is still queued fails with a missed deadline.
   */
  expire(now: number, timeoutMs: number, cause: (start: number) => ServerError): void {
    for (const [id, pending] of this.#table) {
      const late = now - pending.start >= timeoutMs;
      if (!late && !isCallAbandoned(pending.ctx, now)) continue;
      this.#remove(id, pending, false);
      if (!late) pending.done.fail(overError(pending.ctx, now));
      else pending.done.fail(pending.submitted ? cause(pending.start) : refusal('ERR_DEADLINE'));
    }
    this.#dropExpired(this.#queue, now);
    this.#dropExpired(this.#urgent, now);
  }

  #dropExpired(queue: RingBuffer<Queued>, now: number): void {
    for (let head = queue.peek(); head !== undefined; head = queue.peek()) {
      const gone = head.id < 0 ? head.until <= now : !this.#table.has(head.id);
      if (!gone) break;
      queue.shift();
    }
  }

  /** Fails this member's own proposals. Other members' proposals stay queued, because their clients cannot be notified from here. */
  failAll(err: ServerError): void {
    const all = [...this.#table.values()];
    this.#table.clear();
    this.#urgent.clear();
    for (let left = this.#queue.length; left > 0; left--) {
      const { id, data, until, term } = this.#queue.shift() as Queued;
      if (id < 0) this.addForeign(data, until, term);
    }
    this.#pendingBytes = 0;
    this.failedCount += all.length;
    for (const pending of all) pending.done.fail(err);
  }
}

const UNBOUNDED: ProposalBounds = {
  maxPendingProposals: Number.POSITIVE_INFINITY,
  maxPendingBytes: Number.POSITIVE_INFINITY,
};
const URGENT_FACTOR = 1.5;
