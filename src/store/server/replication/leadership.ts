import { hex } from '../../../base/util/bytes/hex.js';
import type { Clock } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Raft, SoftState } from '../../raft/index.js';
import { Role } from '../../raft/index.js';

export interface LeadershipParts {
  readonly raft: Raft;
  readonly clock: Clock;
  readonly log: Logger;
  /** Told to tick every interval again after a change of leadership. */
  readonly ticker: { hurry(): void };
  /** Notified when this member gains or loses leadership. */
  readonly leases: { leadershipGained(term: number): void; leadershipLost(): void };
  /** Notified when any member becomes the leader. */
  readonly proposer: { leaderChanged(now: number): void };
  readonly calls: { leaderChanged(): void };
  readonly indexer: { leaderChanged(now: number): void };
}

/** Tells the parts of a member who leads. */
export class Leadership {
  readonly #parts: LeadershipParts;
  #leader = 0n;
  /** When `#leader` last changed; ms, monotonic. */
  #changedAt: number;
  /** Term in which this member leads; 0 if it does not. */
  #term = 0;

  constructor(parts: LeadershipParts) {
    this.#parts = parts;
    this.#changedAt = parts.clock.now();
  }

  get leaderlessMs(): number {
    return this.#leader === 0n ? this.#parts.clock.now() - this.#changedAt : 0;
  }

  changed({ role, leader }: SoftState): void {
    const { raft, clock, log, ticker, leases, proposer, indexer, calls } = this.#parts;
    const leads = role === Role.Leader;
    ticker.hurry();
    if (this.#term !== 0 && (!leads || this.#term !== raft.term)) {
      this.#term = 0;
      leases.leadershipLost();
    }
    if (leads && this.#term === 0) {
      this.#term = raft.term;
      leases.leadershipGained(raft.term);
    }
    if (leader === this.#leader) return;
    log.info('leader changed', { from: hex(this.#leader), to: hex(leader), term: raft.term });
    this.#leader = leader;
    const now = clock.now();
    this.#changedAt = now;
    if (leader === 0n) return;
    proposer.leaderChanged(now);
    indexer.leaderChanged(now);
    calls.leaderChanged();
  }
}
