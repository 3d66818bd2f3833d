import type { ResolvedConfig } from './config.js';
import type { RaftLog } from './log.js';
import type { Message } from './message.js';
import type { Progress } from './progress.js';

/**
 * An extension of Raft, for a member whose disk has lost entries that it had acknowledged. The paper assumes that this never happens.
 * The member notices the loss, reports it to the leader, and withholds its vote until it has caught up. DESIGN.md has the protocol.
 *
 * The commit index of a heartbeat is called a claim here. With it, the leader claims that we have acknowledged its log up to that index.
 */
export class LostEntries {
  /** The member neither votes nor campaigns until the server calls `voteAgain`. */
  withholdsVote: boolean;
  /** A random number that identifies this run of the process if the disk has lost entries, else 0. */
  readonly session: number;
  /** This term's leader lacks an entry that we have committed. Only old copies of disks can have elected such a leader. */
  leaderLacksCommitted = false;
  readonly #log: RaftLog;
  readonly #trace: ResolvedConfig['tracer'];
  /** The claim of this term's last heartbeat. */
  #claim = 0;
  /** We have rejected an append at or below #claim since that heartbeat. */
  #hasRejectedClaim = false;
  /** A claim of this term that has proved false, or 0. */
  #falseClaim = 0;

  constructor({ rng, tracer }: ResolvedConfig, log: RaftLog, withholdsVote: boolean) {
    this.#log = log;
    this.#trace = tracer;
    this.withholdsVote = withholdsVote;
    this.session = withholdsVote ? rng.below(0x7fff_ffff) + 1 : 0;
  }

  /**
   * An index that the leader says we have acknowledged, although our log lacks that entry; else 0. Unless the vote is withheld, the
   * server must stop, and start again with `withholdVote`.
   */
  get lostIndex(): number {
    return this.#falseClaim > this.#log.committed ? this.#falseClaim : 0;
  }

  /**
   * Ends a withheld vote. Call it once an entry that this process has proposed is committed and on our disk. The leader appended that
   * entry after the loss, so it follows all entries that we had acknowledged.
   */
  voteAgain(): void {
    this.withholdsVote = false;
    this.#trace?.('is caught up and votes again');
  }

  /** Sets `leaderLacksCommitted` for this term. Only the server can find that out from a snapshot. */
  foundLeaderLacking(): void {
    this.leaderLacksCommitted = true;
  }

  termChanged(): void {
    this.#claim = 0;
    this.#falseClaim = 0;
    this.leaderLacksCommitted = false;
  }

  /**
   * Notes an append that does not match our log.
   * @returns true if a rejection would not help, since the leader already holds our acknowledgement of that index
   */
  ignoresMismatch({ index, logTerm }: Message): boolean {
    if (index === this.#log.committed) this.leaderLacksCommitted = true;
    if (index > this.#claim) return false;
    if (!this.leaderLacksCommitted) this.#falseClaim = this.#claim;
    // After a rejection, etcd 3.5 goes back below an acknowledgement, and so catches us up. A newer etcd only repeats the append at once,
    // so we send one rejection for each heartbeat.
    if (this.withholdsVote && !this.leaderLacksCommitted && !this.#hasRejectedClaim) {
      this.#hasRejectedClaim = true;
      return false;
    }
    this.#trace?.(
      `ignores the append after ${logTerm}/${index}: the leader holds our acknowledgement of ${this.#claim}`,
    );
    return true;
  }

  /**
   * Checks a heartbeat's claim, and reports a loss in the response until heartbeats echo our session. It does so even if our vote has
   * returned, because a leader that holds an earlier session ignores our acknowledgements.
   */
  heardHeartbeat(heartbeat: Message, response: Message, matchedIndex: number): void {
    this.#claim = heartbeat.commit;
    this.#hasRejectedClaim = false;
    if (this.#claim > this.#log.lastIndex) this.#falseClaim = this.#claim;
    response.session = this.session;
    if (this.session === 0 || heartbeat.session === this.session) return;
    response.reject = true;
    response.index = Math.min(matchedIndex, this.#log.stable);
  }
}

/** Leader: whether the member sent this acknowledgement before it lost entries. */
export function isFromBeforeLoss(p: Progress, acknowledgement: Message): boolean {
  return p.session !== 0 && acknowledgement.session !== p.session;
}

/**
 * Leader: lowers the member's match index if its response to a heartbeat reports a loss.
 * @returns true if the loss is news
 */
export function takeReport(p: Progress, response: Message, ownLastIndex: number): boolean {
  const isNews = response.reject && p.session !== response.session;
  if (isNews) p.lost(response.session, response.index, ownLastIndex);
  // A member that has restarted again, without a loss, has no session any more.
  else if (response.session === 0) p.session = 0;
  return isNews;
}

/** Leader: returns the member's session once it has caught up, and 0 before. */
export function sessionToEcho(p: Progress): number {
  return p.match >= p.owed ? p.session : 0;
}
