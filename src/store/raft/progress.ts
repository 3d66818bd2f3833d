import { assert } from '../../base/util/assert.js';
import { Inflights } from './inflights.js';
import { ProgressState } from './status.js';
import type { NodeId } from './types.js';

/**
 * A leader's view of one member's log, and its mode of sending.
 *
 *              accepted                         rejected, unreachable
 *   Probe ------------------> Replicate ------------------------------> Probe
 *     ^  one append, then wait          many appends in flight
 *     |
 *     |  reported, or its log reaches ours      needs what was compacted
 *     +---------------- Snapshot <--------------- Probe, Replicate
 *                       nothing is sent
 */
export class Progress {
  readonly id: NodeId;
  isLearner: boolean;
  /** The paper's matchIndex: the last index known to be on the member's disk. 0 <= match < next. */
  match = 0;
  /** The paper's nextIndex: the next index to send. */
  next = 1;
  state: ProgressState = ProgressState.Probe;
  /** Probe: an append is in flight; nothing more is sent before its response. */
  paused = false;
  /** Index of the snapshot that is being sent (state Snapshot). */
  pendingSnapshot = 0;
  /** The member has responded since the last quorum check. */
  recentActive = false;
  /** Highest commit index sent. */
  sentCommit = 0;
  /** Commit index that the member reported. */
  commit = 0;
  /** Newest round of reads that the member confirmed. */
  readRound = 0;
  /** The next heartbeat response may trigger one append, in case earlier ones were lost. */
  mayResend = false;
  readonly inflights: Inflights;

  // --- for lazy-replication.ts ---

  /** Heartbeat intervals left in which the member is not replicated lazily, since a client waits there. */
  waiting = 0;
  /** The member reported that no client watches or reads there. */
  hasNoLocalClients = false;
  /** The member was part of the quorum that committed last, so the next commit is expected to need it. */
  isInQuorum = true;

  // --- for lost-entries.ts ---

  /** The member's session, which is nonzero after a restart that lost entries. Acknowledgements of other sessions are then ignored. */
  session = 0;
  /** Heartbeats echo the member's session only once it has reached this index, because a peer of Keel 0.9 or older votes again at the echo. */
  owed = 0;

  constructor(id: NodeId, isLearner: boolean, maxInflightMessages: number, maxInflightBytes: number) {
    this.id = id;
    this.isLearner = isLearner;
    this.inflights = new Inflights(maxInflightMessages, maxInflightBytes);
  }

  /** Forgets everything, for a new term. */
  reset(next: number): void {
    this.match = 0;
    this.next = next;
    this.state = ProgressState.Probe;
    this.paused = false;
    this.pendingSnapshot = 0;
    this.recentActive = false;
    this.sentCommit = 0;
    this.waiting = 0;
    this.hasNoLocalClients = false;
    this.isInQuorum = true;
    this.commit = 0;
    this.readRound = 0;
    this.session = 0;
    this.owed = 0;
    this.mayResend = false;
    this.inflights.reset();
  }

  becomeProbe(): void {
    // Continue after the snapshot; if the member did not install it, the probe is rejected.
    this.next = this.state === ProgressState.Snapshot ? Math.max(this.match, this.pendingSnapshot) + 1 : this.match + 1;
    this.#become(ProgressState.Probe);
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
  }

  becomeReplicate(): void {
    this.#become(ProgressState.Replicate);
    this.next = this.match + 1;
  }

  becomeSnapshot(index: number): void {
    this.#become(ProgressState.Snapshot);
    this.pendingSnapshot = index;
    this.next = index + 1;
    this.sentCommit = index;
  }

  #become(state: ProgressState): void {
    this.state = state;
    this.paused = false;
    this.pendingSnapshot = 0;
    this.inflights.reset();
  }

  /** Whether only heartbeats may be sent. */
  get isPaused(): boolean {
    switch (this.state) {
      case ProgressState.Probe:
        return this.paused;
      case ProgressState.Replicate:
        return this.inflights.full;
      default:
        return true;
    }
  }

  /** Records that the member has entries up to `index`. @returns false for an old or repeated response */
  maybeUpdate(index: number): boolean {
    if (index <= this.match) return false;
    this.match = index;
    if (this.next <= index) this.next = index + 1;
    this.paused = false;
    return true;
  }

  /**
   * Records that the member has rejected the append after `rejected`.
   * @param hint last index at which the logs may match
   * @returns false if the response is outdated
   */
  maybeDecrease(rejected: number, hint: number): boolean {
    // The response is older than an acknowledgement, or the member's disk has lost entries. In both cases, it would not help to repeat the append.
    if (rejected <= this.match) return false;
    if (this.state === ProgressState.Replicate) {
      // Appends were reordered or lost. Entries up to `match` still match, so `next` goes back to just after it.
      this.becomeProbe();
      return true;
    }
    if (this.state === ProgressState.Snapshot || this.next - 1 !== rejected) return false;
    this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
    this.sentCommit = Math.min(this.sentCommit, this.next - 1);
    this.paused = false;
    return true;
  }

  /** Records that the member restarted with entries only up to `index`. Nothing else ever lowers `match`. */
  lost(session: number, index: number, owed: number): void {
    this.session = session;
    this.owed = owed;
    this.match = Math.min(this.match, index);
    this.state = ProgressState.Replicate;
    this.becomeProbe();
  }

  /** Records that an append with entries up to `last` was sent. For an empty append, `last` is next - 1. */
  sent(last: number, bytes: number): void {
    if (this.state === ProgressState.Replicate) {
      if (last >= this.next) {
        this.next = last + 1;
        this.inflights.add(last, bytes);
      }
    } else {
      assert(this.state === ProgressState.Probe, 'raft: an append to a member that waits for a snapshot');
      this.paused = true;
    }
  }

  check(): void {
    assert(
      this.match >= 0 && this.match < this.next,
      () => `raft: progress of ${this.id.toString(16)}: match ${this.match}, next ${this.next}`,
    );
  }
}
