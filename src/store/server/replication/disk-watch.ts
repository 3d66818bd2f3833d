import type { MemoryBudget } from '../../../base/memory/index.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Raft } from '../../raft/index.js';

export interface DiskWatchParts {
  readonly raft: Raft;
  readonly log: Logger;
  readonly successors: { ranked(): bigint[] };
  readonly backend: { readonly full: boolean };
  readonly memory: Pick<MemoryBudget, 'pools'>;
  readonly config: { readonly electionMs: number; readonly heartbeatMs: number };
}

/** How long the log and the store may hang, in election timeouts. The store gets longer, since LevelDB pauses writes to compact. */
const LOG_TIMEOUTS = 0.5;
const STORE_TIMEOUTS = 3;
/** The number of election timeouts between attempts to transfer leadership. A failed attempt blocks proposals for one timeout. */
const RETRY_TIMEOUTS = 3;
/** A shorter election timeout is raised to this value here, because it shows only that the network is fast, not that the disk is. */
const ELECTION_MS_MIN = 1000;

/**
 * Tells a slow disk from one that hangs. A member with a slow disk applies what a quorum has synced. If its disk hangs and another member's
 * does not, it stops applying ahead of its own log. A leader then also transfers leadership: heartbeats need no disk, so no election would
 * start by itself.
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
  #restTicks = 0;
  #attempts = 0;

  constructor(parts: DiskWatchParts) {
    this.#parts = parts;
    this.#electionTicks = Math.max(parts.config.electionMs, ELECTION_MS_MIN) / parts.config.heartbeatMs;
  }

  get logHangs(): boolean {
    return this.#logTicks >= LOG_TIMEOUTS * this.#electionTicks;
  }

  tick(): void {
    const { raft, backend, memory } = this.#parts;
    const logWaits = raft.stableIndex === this.#stable && raft.stableIndex < raft.lastIndex;
    const storeWaits = raft.appliedIndex === this.#applied && backend.full;
    this.#stable = raft.stableIndex;
    this.#applied = raft.appliedIndex;
    // Count a wait only while other voters are ahead. If all disks are slow, no voter is ahead for long.
    const ahead = logWaits || storeWaits ? this.#votersAfter(logWaits ? this.#stable : this.#applied) : [];
    const isBehind = ahead.length > 0 || raft.commitIndex > this.#stable;
    this.#logTicks = logWaits && isBehind ? this.#logTicks + 1 : 0;
    this.#storeTicks = storeWaits && ahead.length > 0 ? this.#storeTicks + 1 : 0;
    // Entries applied ahead of the log count as pending writes, so limit them to leave room for the admission of new writes.
    raft.applyAhead(this.logHangs ? 0 : memory.pools.buffer / 2);
    this.#maybeHandOver(ahead);
  }

  #maybeHandOver(ahead: readonly bigint[]): void {
    const { raft, log, config, successors } = this.#parts;
    if (!raft.isLeader) this.#attempts = 0;
    if (this.#restTicks-- > 0 || ahead.length === 0) return;
    const { logHangs } = this;
    if (!logHangs && this.#storeTicks < STORE_TIMEOUTS * this.#electionTicks) return;
    const ranked = successors.ranked().filter((id) => ahead.includes(id));
    if (ranked.length === 0) return;
    const target = ranked[this.#attempts++ % ranked.length] as bigint;
    this.#restTicks = RETRY_TIMEOUTS * this.#electionTicks;
    log.warn(`the disk of the ${logHangs ? 'log' : 'store'} hangs; handing leadership over`, {
      'waited-ms': Math.max(this.#logTicks, this.#storeTicks) * config.heartbeatMs,
      'transferee-member-id': hex(target),
    });
    raft.transferLeadership(target);
  }

  /** Leader: the other voters that have entries after `index` on their disks. */
  #votersAfter(index: number): bigint[] {
    const { progress, id: own } = this.#parts.raft.status();
    return progress.filter(({ id, isLearner, match }) => id !== own && !isLearner && match > index).map(({ id }) => id);
  }
}
