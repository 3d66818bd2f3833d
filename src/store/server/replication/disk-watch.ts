import type { MemoryBudget } from '../../../base/memory/index.js';
import type { Raft } from '../../raft/index.js';
import type { MemberConfig } from '../config.js';

export interface DiskWatchParts {
  readonly raft: Raft;
  readonly backend: { readonly full: boolean };
  readonly memory: Pick<MemoryBudget, 'pools'>;
  readonly config: MemberConfig;
}

/** A wait of this member for its disk, while other voters are ahead. */
export interface DiskWait {
  /** The last index that the log has synced, or that the store has taken. */
  readonly stuckAt: number;
  readonly waitedMs: number;
  /** The election timeouts that remain until the wait counts as a hang. It is 0 or less from then on. */
  readonly timeoutsLeft: number;
}

/** How long the log and the store may hang, in election timeouts. The store gets longer, since LevelDB pauses writes to compact. */
const LOG_TIMEOUTS = 0.5;
const STORE_TIMEOUTS = 3;
/** A shorter election timeout is raised to this value here, because it shows only that the network is fast, not that the disk is. */
export const ELECTION_MS_MIN = 1000;

/**
 * Tells a slow disk from one that hangs. A member with a slow disk applies what a quorum has synced. If its disk hangs and another member's
 * does not, it stops applying ahead of its own log. A leader then also transfers leadership (placement/DESIGN.md).
 *
 * Waits are counted in ticks and not time: after a pause of the process, a tick fires before the disk's completions are delivered.
 */
export class DiskWatch {
  readonly #parts: DiskWatchParts;
  readonly #electionTicks: number;
  #stable = 0;
  #applied = 0;
  #logTicks = 0;
  #storeTicks = 0;

  constructor(parts: DiskWatchParts) {
    this.#parts = parts;
    this.#electionTicks = Math.max(parts.config.electionMs, ELECTION_MS_MIN) / parts.config.heartbeatMs;
  }

  get logHangs(): boolean {
    return this.#logTicks >= LOG_TIMEOUTS * this.#electionTicks;
  }

  get wait(): DiskWait | null {
    if (this.#logTicks === 0 && this.#storeTicks === 0) return null;
    const logLeft = LOG_TIMEOUTS - this.#logTicks / this.#electionTicks;
    const storeLeft = STORE_TIMEOUTS - this.#storeTicks / this.#electionTicks;
    return {
      stuckAt: this.#logTicks > 0 ? this.#stable : this.#applied,
      waitedMs: Math.max(this.#logTicks, this.#storeTicks) * this.#parts.config.heartbeatMs,
      timeoutsLeft: Math.min(logLeft, storeLeft),
    };
  }

  tick(): void {
    const { raft, backend, memory } = this.#parts;
    const logWaits = raft.log.stable === this.#stable && raft.log.stable < raft.lastIndex;
    const storeWaits = raft.appliedIndex === this.#applied && backend.full;
    this.#stable = raft.log.stable;
    this.#applied = raft.appliedIndex;
    // Count a wait only while other voters are ahead. If all disks are slow, no voter is ahead for long.
    const isVoterAhead = (logWaits || storeWaits) && this.#isVoterAhead(logWaits ? this.#stable : this.#applied);
    const isBehind = isVoterAhead || raft.commitIndex > this.#stable;
    this.#logTicks = logWaits && isBehind ? this.#logTicks + 1 : 0;
    this.#storeTicks = storeWaits && isVoterAhead ? this.#storeTicks + 1 : 0;
    // Entries applied ahead of the log count as pending writes, so limit them to leave room for the admission of new writes.
    raft.applyAhead(this.logHangs ? 0 : memory.pools.buffer / 2);
  }

  /** Leader: whether another voter has entries after `index` on its disk. */
  #isVoterAhead(index: number): boolean {
    const { progress, id: own } = this.#parts.raft.status();
    return progress.some(({ id, isLearner, match }) => id !== own && !isLearner && match > index);
  }
}
