import type { ResolvedConfig } from './config.js';
import type { Tracker } from './tracker.js';
import type { NodeId } from './types.js';
import { Role } from './types.js';

/** Each voter campaigns this much later than the voter before it, which avoids a split vote. */
const TURN_TICKS = 2;

/** The part of `Core` that a failover reads and changes. */
interface ElectionState {
  readonly id: NodeId;
  readonly config: ResolvedConfig;
  readonly tracker: Tracker;
  readonly role: Role;
  readonly leader: NodeId;
  readonly promotable: boolean;
  readonly electionElapsed: number;
  electionTimeout: number;
}

/**
 * An extension of Raft that replaces a crashed leader without waiting for the election timeout. When the server reports that the leader's
 * process is gone, the voters campaign in the order of their ids. If the report is wrong, the members that still hear the leader
 * reject the pre-vote, so no term is spent.
 */
export class QuickFailover {
  /** The leader's process is probably gone, so its lease no longer keeps us from voting. */
  isLeaderDown = false;
  readonly #core: ElectionState;
  /** The number of campaigns that may still begin after the short timeout. */
  #campaignsLeft = 0;

  constructor(core: ElectionState) {
    this.#core = core;
  }

  get isActive(): boolean {
    return this.#campaignsLeft > 0;
  }

  /** The election timeout during a failover, in which every voter has had its turn. */
  get timeoutTicks(): number {
    const { tracker, config } = this.#core;
    return Math.min(TURN_TICKS * tracker.voterCount, config.electionTicks);
  }

  /** Ends the leader's lease, and shortens the election timeout to our turn. @returns true if we are the first to campaign */
  begin(): boolean {
    const r = this.#core;
    this.isLeaderDown = true;
    if (!r.config.preVote || !r.promotable) return false;
    const votersBefore = r.tracker.peers.filter((p) => !p.isLearner && p.id < r.id && p.id !== r.leader).length;
    this.#campaignsLeft = r.config.electionTicks;
    r.electionTimeout = r.electionElapsed + TURN_TICKS * votersBefore;
    return votersBefore === 0;
  }

  /** Takes over the turn of a candidate that we have rejected. @returns true if it is our turn now */
  skipTurn(): boolean {
    const r = this.#core;
    if (!this.isLeaderDown || !this.isActive || r.role !== Role.Follower) return false;
    r.electionTimeout -= TURN_TICKS;
    return r.electionElapsed >= r.electionTimeout;
  }

  countCampaign(): void {
    if (this.isActive) this.#campaignsLeft--;
  }

  end(): void {
    this.#campaignsLeft = 0;
  }
}
