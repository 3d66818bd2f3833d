import type { Env, TimerHandle } from '../../../../base/util/interfaces/env.js';
import type { Entry, Raft } from '../../../raft/index.js';
import type { Refused } from '../../api.js';

export interface ReadBarrier {
  /** Calls `go` when this member has applied all that was committed at the time of the call. */
  whenCurrent(refused: Refused, go: () => void): void;
}

const READ_EVERY_MS = 1000;

/**
 * Tracks a lower bound for commit times: a monotonic time at which the next entries to be applied were not yet committed. The time of an
 * apply is only an upper bound, because a member that was paused, cut off or restarted applies old entries.
 */
export class CommitFloor {
  readonly #env: Env;
  readonly #raft: Raft;
  readonly #reads: ReadBarrier;
  #timer: TimerHandle = null;
  /** Start of the last round of ReadIndex whose entries are all applied. */
  #currentAt = Number.NEGATIVE_INFINITY;
  /** Last time at which this member was not the leader, or had applied its whole log. */
  #idleAt: number;

  constructor(env: Env, raft: Raft, reads: ReadBarrier) {
    this.#env = env;
    this.#raft = raft;
    this.#reads = reads;
    this.#idleAt = env.clock.now();
  }

  /** @param first the first of the entries that were applied just now */
  before(first: Entry): number {
    const isOwn = this.#raft.isLeader && first.term === this.#raft.term;
    return isOwn ? Math.max(this.#idleAt, this.#currentAt) : this.#currentAt;
  }

  tick(now: number, appliedIndex: number): void {
    if (!this.#raft.isLeader || this.#raft.lastIndex <= appliedIndex) this.#idleAt = now;
    if (this.#timer !== null || this.#raft.leader === 0n) return;
    this.#read();
  }

  /** Starts a round of ReadIndex, and schedules the next round. It has its own timer, because ticks may be seconds apart. */
  #read(): void {
    const { clock, timers } = this.#env;
    const start = clock.now();
    this.#timer = timers.set(READ_EVERY_MS, () => {
      this.#timer = null;
      if (this.#raft.leader !== 0n) this.#read();
    });
    this.#reads.whenCurrent({ fail: () => {} }, () => {
      this.#currentAt = Math.max(this.#currentAt, start);
    });
  }

  close(): void {
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
  }
}
