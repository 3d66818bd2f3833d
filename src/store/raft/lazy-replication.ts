import type { ResolvedConfig } from './config.js';
import type { RaftLog } from './log.js';
import type { Message } from './message.js';
import type { Progress } from './progress.js';
import { ProgressState } from './status.js';
import type { Tracker } from './tracker.js';
import type { NodeId } from './types.js';

/** The most entries that are held back from one member. */
const HELD_ENTRIES_MAX = 64;

/** The part of `Core` that lazy replication reads and changes. */
interface LeaderState {
  readonly id: NodeId;
  readonly config: ResolvedConfig;
  readonly log: RaftLog;
  readonly tracker: Tracker;
  readonly isChanging: boolean;
  mustReplicate: boolean;
}

/**
 * An extension of Raft that saves syncs under load. A follower at which no client waits gets entries at once only if the last commit
 * needed it, and otherwise gets many together. To the algorithm, this is only a delay of messages.
 */
export class LazyReplication {
  /** No client watches or reads at this member. Its acknowledgements say so. */
  hasNoLocalClients = false;
  /** Leader: the server has turned lazy replication on, as it does while writes are frequent. */
  isOn = false;
  /** Leader: the next appends carry the entries and the commit index that were held back. */
  isDue = false;
  readonly #core: LeaderState;

  constructor(core: LeaderState) {
    this.#core = core;
  }

  /** Leader: whether the member gets only the entries that the quorum needs from it. */
  holdsBack(p: Progress): boolean {
    const r = this.#core;
    if (!this.isOn || this.isDue || !p.hasNoLocalClients || p.waiting > 0 || r.isChanging) return false;
    return p.state === ProgressState.Replicate && r.log.lastIndex - p.sentCommit <= HELD_ENTRIES_MAX;
  }

  /** Leader: whether some reachable member has not been sent the commit index or the last entries. */
  get hasUnsent(): boolean {
    const { id, tracker } = this.#core;
    for (const p of tracker.peers) if (p.id !== id && this.#isBehind(p) && !p.isPaused) return true;
    return false;
  }

  /** Leader: notes whether the member has clients. Its first client gets at once what was held back. */
  heardAcknowledgement(p: Progress, acknowledgement: Message): void {
    if (p.hasNoLocalClients && !acknowledgement.hasNoLocalClients) this.#core.mustReplicate = true;
    p.hasNoLocalClients = acknowledgement.hasNoLocalClients;
  }

  /** Leader: holds nothing back from this member for an election timeout, since a client waits there. */
  clientWaitsAt(id: NodeId): void {
    const r = this.#core;
    const p = r.tracker.get(id);
    if (p === undefined) return;
    p.waiting = r.config.electionTicks;
    if (this.#isBehind(p)) r.mustReplicate = true;
  }

  /** Leader: counts down the time for which a client waits at the member. */
  heartbeatSent(p: Progress): void {
    if (p.waiting > 0) p.waiting--;
  }

  /** Leader: expects that the next commit will need the same members as the commit of this index. */
  rememberQuorum(index: number): void {
    for (const p of this.#core.tracker.peers) p.isInQuorum = !p.isLearner && p.match >= index;
  }

  #isBehind(p: Progress): boolean {
    const { log } = this.#core;
    return p.sentCommit < log.committed || p.next <= log.lastIndex;
  }
}
