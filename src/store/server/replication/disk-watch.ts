import type { MemoryBudget } from '../../../base/memory/index.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Task } from '../../../base/util/time/task.js';
import { runTask } from '../../../base/util/time/task.js';
import type { Raft } from '../../raft/index.js';
import type { MemberConfig } from '../config.js';
import { requestTimeoutMs } from '../config.js';
import { VOTE_TIMEOUTS } from './placement/decide.js';

export interface DiskWatchParts {
  readonly env: Pick<Env, 'fatal'>;
  readonly raft: Raft;
  readonly log: Logger;
  readonly successors: { ranked(): bigint[] };
  readonly placement: { findWinners(forMs: number, limitMs: number): Task<bigint[]> };
  readonly backend: { readonly full: boolean };
  readonly memory: Pick<MemoryBudget, 'pools'>;
  readonly config: MemberConfig;
}

/** How long the log and the store may hang, in election timeouts. The store gets longer, since LevelDB pauses writes to compact. */
const LOG_TIMEOUTS = 0.5;
const STORE_TIMEOUTS = 3;
/** The first survey of the successors takes this long, and begins this long before the transfer is due, so that it does not delay it. */
const SURVEY_TIMEOUTS = 0.2;
const SURVEY_LEAD_TIMEOUTS = 0.3;
/** A leader that cannot go on accepts votes that take this many election timeouts. A candidate of etcd waits no longer. */
const CAMPAIGN_TIMEOUTS = 2;
/** The number of election timeouts between attempts to transfer leadership. A failed attempt blocks proposals for one timeout. */
const RETRY_TIMEOUTS = 3;
/** A shorter election timeout is raised to this value here, because it shows only that the network is fast, not that the disk is. */
const ELECTION_MS_MIN = 1000;

/**
 * Tells a slow disk from one that hangs. A member with a slow disk applies what a quorum has synced. If its disk hangs and another member's
 * does not, it stops applying ahead of its own log. A leader then also transfers leadership to a voter that can win: heartbeats need no
 * disk, so no election would start by itself.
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
  #isSurveying = false;
  /** The voters that could win an election, as the last survey during this wait has found. */
  #winners: readonly bigint[] = [];
  /** The voters that were connected when that survey began. The winners may need the vote of any of them. */
  #surveyed: readonly bigint[] = [];

  constructor(parts: DiskWatchParts) {
    this.#parts = parts;
    this.#electionTicks = Math.max(parts.config.electionMs, ELECTION_MS_MIN) / parts.config.heartbeatMs;
  }

  get logHangs(): boolean {
    return this.#logTicks >= LOG_TIMEOUTS * this.#electionTicks;
  }

  tick(): void {
    const { raft, backend, memory } = this.#parts;
    const logWaits = raft.log.stable === this.#stable && raft.log.stable < raft.lastIndex;
    const storeWaits = raft.appliedIndex === this.#applied && backend.full;
    this.#stable = raft.log.stable;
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
    const ticksLeft = Math.min(
      LOG_TIMEOUTS * this.#electionTicks - this.#logTicks,
      STORE_TIMEOUTS * this.#electionTicks - this.#storeTicks,
    );
    if (this.#restTicks-- > 0 || ahead.length === 0 || ticksLeft > SURVEY_LEAD_TIMEOUTS * this.#electionTicks) {
      this.#winners = [];
      return;
    }
    const waitedMs = Math.max(this.#logTicks, this.#storeTicks) * config.heartbeatMs;
    // A leader at which every request times out cannot go on. It also gives way to a successor whose election is slow.
    const limitMs = (waitedMs >= requestTimeoutMs(config) ? CAMPAIGN_TIMEOUTS : VOTE_TIMEOUTS) * config.electionMs;
    // Later surveys also see the voters that are too far away for the first one.
    const firstMs = SURVEY_TIMEOUTS * this.#electionTicks * config.heartbeatMs;
    this.#survey(ticksLeft > 0 ? firstMs : Math.max(firstMs, limitMs), limitMs);
    if (ticksLeft > 0) return;
    const { logHangs } = this;
    const connected = successors.ranked();
    if (this.#surveyed.some((id) => !connected.includes(id))) return;
    const ranked = connected.filter((id) => ahead.includes(id) && this.#winners.includes(id));
    if (ranked.length === 0) return;
    const target = ranked[this.#attempts++ % ranked.length] as bigint;
    this.#restTicks = RETRY_TIMEOUTS * this.#electionTicks;
    log.warn(`the disk of the ${logHangs ? 'log' : 'store'} hangs; handing leadership over`, {
      'waited-ms': waitedMs,
      'transferee-member-id': hex(target),
    });
    raft.transferLeadership(target);
  }

  #survey(forMs: number, limitMs: number): void {
    if (this.#isSurveying) return;
    const { env, placement, successors } = this.#parts;
    const connected = successors.ranked();
    this.#isSurveying = true;
    runTask(placement.findWinners(forMs, limitMs), (err, winners) => {
      this.#isSurveying = false;
      this.#winners = winners ?? [];
      this.#surveyed = connected;
      if (err !== null) env.fatal(err);
    });
  }

  /** Leader: the other voters that have entries after `index` on their disks. */
  #votersAfter(index: number): bigint[] {
    const { progress, id: own } = this.#parts.raft.status();
    return progress.filter(({ id, isLearner, match }) => id !== own && !isLearner && match > index).map(({ id }) => id);
  }
}
