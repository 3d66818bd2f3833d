/** The server's side of Keel's three extensions. `Raft` has one field for each. */
import type { Core } from './core.js';
import { name } from './core.js';
import { maybeCampaign } from './election.js';
import { setHasLocalClients } from './follower.js';
import { reportUnreachable } from './leader.js';
import type { LostEntries } from './lost-entries.js';
import type { NodeId } from './types.js';
import { Role } from './types.js';

export type LostEntriesControl = Readonly<
  Pick<LostEntries, 'withholdsVote' | 'lostIndex' | 'leaderLacksCommitted' | 'foundLeaderLacking' | 'voteAgain'>
>;

export class QuickFailoverControl {
  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  /**
   * Reports evidence that the process of `id` is gone, such as a refused connection. If `id` was our leader, the voters campaign without
   * waiting for the election timeout.
   */
  peerDown(id: NodeId): void {
    const r = this.#core;
    if (r.role === Role.Leader) return reportUnreachable(r, id);
    if (id !== r.leader || r.role !== Role.Follower || r.quickFailover.isLeaderDown) return;
    r.trace?.(`takes leader ${name(id)} for dead`);
    if (r.quickFailover.begin()) maybeCampaign(r);
  }
}

export class LazyReplicationControl {
  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  /**
   * Leader: holds back the commit index from members without local clients, and also the entries if the last commit did not
   * need that member. Call `sendHeld` soon: if a member of the quorum stalls, nothing is committed before that or the next heartbeat.
   */
  setEnabled(isEnabled: boolean): void {
    if (isEnabled === this.#core.lazyReplication.isOn) return;
    this.#core.lazyReplication.isOn = isEnabled;
    this.#core.mustReplicate = true;
  }

  /** Leader: whether the commit index or entries are held back from some member. */
  get hasUnsent(): boolean {
    return this.#core.role === Role.Leader && this.#core.lazyReplication.hasUnsent;
  }

  /** Leader: sends the entries and the commit index that were held back, with the next Ready. */
  sendHeld(): void {
    this.#core.lazyReplication.isDue = true;
    this.#core.mustReplicate = true;
  }

  /** Reports whether clients watch or read at this member, which then needs every commit without delay. Initially true. */
  setHasLocalClients(hasLocalClients: boolean): void {
    setHasLocalClients(this.#core, hasLocalClients);
  }

  /** Leader: notes that `id` has forwarded a proposal, and that its client waits for the commit. */
  clientWaitsAt(id: NodeId): void {
    if (this.#core.role === Role.Leader) this.#core.lazyReplication.clientWaitsAt(id);
  }
}
