import { RingBuffer } from '../../base/util/collections/ring-buffer.js';
import type { NodeId } from './types.js';

/** Read that waits for a round of heartbeats. */
export interface PendingRead {
  readonly round: number;
  /** Commit index when the read arrived. */
  readonly index: number;
  readonly ctx: number;
  /** Member that asked: the leader itself or a follower. */
  readonly from: NodeId;
}

/** Maximum number of waiting reads. Further reads are rejected, and members retry them. */
const READS_MAX = 16_384;

/**
 * The leader's side of ReadIndex (thesis 6.4). Reads that arrive between two broadcasts of heartbeats share a round,
 * whose number only grows. Each heartbeat carries the newest round, so its response confirms all reads up to that round
 * and none that arrived later, however late the response is.
 */
export class ReadRounds {
  /** The last round that was sent. It is never reset, because responses from an earlier term must not count in a later term. */
  round = 0;
  readonly #pending = new RingBuffer<PendingRead>(16);
  /** Reads that wait for the first committed entry of this leader's term. */
  #postponed: { ctx: number; from: NodeId }[] = [];

  /** Whether reads wait for a round that has not been sent. */
  get needsRound(): boolean {
    const last = this.#pending.last();
    return last !== undefined && last.round > this.round;
  }

  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  /** @returns false if too many reads are waiting */
  add(ctx: number, from: NodeId, index: number): boolean {
    if (this.#pending.length >= READS_MAX) return false;
    this.#pending.push({ round: this.round + 1, index, ctx, from });
    return true;
  }

  /** Removes and returns the reads confirmed by `round`, in order of arrival. */
  takeConfirmed(round: number): PendingRead[] {
    const taken: PendingRead[] = [];
    for (let r = this.#pending.peek(); r !== undefined && r.round <= round; r = this.#pending.peek()) {
      taken.push(r);
      this.#pending.shift();
    }
    return taken;
  }

  postpone(ctx: number, from: NodeId): boolean {
    if (this.#postponed.length >= READS_MAX) return false;
    this.#postponed.push({ ctx, from });
    return true;
  }

  get hasPostponed(): boolean {
    return this.#postponed.length > 0;
  }

  takePostponed(): { ctx: number; from: NodeId }[] {
    const taken = this.#postponed;
    this.#postponed = [];
    return taken;
  }

  /** Drops all reads at the end of a term. Their callers see the new leader and retry. */
  reset(): void {
    this.#pending.clear();
    this.#postponed = [];
  }
}
