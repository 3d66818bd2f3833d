import type { Logger } from '../../../base/util/interfaces/log.js';
import type { PeerHub } from '../../peer/index.js';
import type { Raft } from '../../raft/index.js';
import type { Wal } from '../../storage/wal/index.js';

/** Interval of the log line while the vote is withheld, ms. */
const LOG_EVERY_MS = 10_000;

/**
 * Ends the withheld vote of a member whose log may have lost acknowledged entries, and clears the log's mark then. If too many members
 * wait, there is no quorum, on purpose: a leader elected by them could lack acknowledged writes.
 */
export class WithheldVote {
  readonly #raft: Raft;
  readonly #wal: Wal;
  readonly #hub: PeerHub;
  readonly #log: Logger;
  #isUncertain: boolean;
  /** An index at or after the entry that has published this process, and the callback that waits for that index to be on our disk. */
  #published: { readonly index: number; readonly cb: () => void } | null = null;
  #since = -1;
  #loggedAt = 0;

  constructor(parts: { raft: Raft; wal: Wal; hub: PeerHub; uncertain: boolean }, log: Logger) {
    this.#raft = parts.raft;
    this.#wal = parts.wal;
    this.#hub = parts.hub;
    this.#isUncertain = parts.uncertain;
    this.#log = log;
  }

  /** Called when the entry that publishes this process is applied. Calls back once the member votes. */
  published(cb: () => void): void {
    if (!this.#isUncertain) return cb();
    this.#published = { index: this.#raft.commitIndex, cb };
  }

  tick(now: number): void {
    if (!this.#isUncertain) return;
    if (this.#published === null || this.#raft.log.stable < this.#published.index) return this.#explain(now);
    this.#isUncertain = false;
    this.#raft.lostEntries.voteAgain();
    this.#wal.settle();
    this.#log.info('caught up by a leader, votes again', { 'applied-index': this.#raft.appliedIndex });
    this.#published.cb();
  }

  #explain(now: number): void {
    if (!this.#raft.lostEntries.withholdsVote) return;
    if (this.#since < 0) {
      this.#since = now;
      this.#loggedAt = now;
      this.#log.warn('lost a part of the log; no vote until a leader has caught this member up');
    }
    if (now - this.#loggedAt < LOG_EVERY_MS) return;
    const obstacle = this.#obstacle();
    if (obstacle === null) return;
    this.#loggedAt = now;
    this.#log.error(obstacle, { 'waited-ms': Math.round(now - this.#since) });
  }

  #obstacle(): string | null {
    if (this.#raft.leader === 0n) {
      return 'lost a part of the log and found no leader to catch up from; this member may not vote, or writes could be lost: start the members with intact data';
    }
    if (this.#raft.lostEntries.lostIndex === 0 || !this.#hub.isEtcd(this.#raft.leader)) return null;
    return 'lost a part of the log, and the leader still counts on those entries, which etcd\'s protocol cannot correct; run "keelctl move-leader" to let another member catch this one up';
  }
}
