import { majority } from '../../../base/util/majority.js';
import type { PeerHub } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';

/**
 * After a start without a leader, campaigns a few random ticks after a quorum is reachable, instead of waiting for an election timeout.
 * PreVote keeps the campaign from disturbing a leader that this member has not heard from yet. It does not protect an election that is
 * under way, so a new term ends the wait too.
 */
export class EarlyCampaign {
  readonly #raft: Raft;
  readonly #hub: PeerHub;
  readonly #startTerm: number;
  #ticks: number | null;

  /** @param ticks how long to wait once a quorum is reachable, or null never to campaign early */
  constructor({ raft, hub }: { readonly raft: Raft; readonly hub: PeerHub }, ticks: number | null) {
    this.#raft = raft;
    this.#hub = hub;
    this.#startTerm = raft.term;
    this.#ticks = ticks;
  }

  tick(): void {
    if (this.#ticks === null) return;
    const raft = this.#raft;
    if (raft.leader !== 0n || raft.term !== this.#startTerm) {
      this.#ticks = null;
      return;
    }
    const { voters } = raft.confState;
    if (!voters.includes(raft.id)) return;
    const reachable = voters.filter((id) => id === raft.id || this.#hub.activeSince(id) >= 0).length;
    if (reachable < majority(voters.length)) return;
    this.#ticks--;
    if (this.#ticks > 0 && voters.length > 1) return;
    this.#ticks = null;
    raft.campaign();
  }
}
