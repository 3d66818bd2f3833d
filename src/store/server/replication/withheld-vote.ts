import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Raft } from '../../raft/index.js';
import type { Wal } from '../../storage/wal/index.js';

/** Interval of the log line while no leader can catch this member up, ms. */
const LOG_EVERY_MS = 10_000;

/**
 * Tracks the withheld vote of a member whose log may have lost acknowledged entries. Raft gives no vote until a leader has
 * caught the member up; the log's mark is cleared then. If too many members wait, there is no quorum, on purpose: a leader
 * elected by them could lack acknowledged writes.
 */
export class WithheldVote {
  readonly #raft: Raft;
  readonly #wal: Wal;
  readonly #log: Logger;
  #withheld: boolean;
  #since = -1;
  #loggedAt = 0;

  constructor(parts: { raft: Raft; wal: Wal; uncertain: boolean }, log: Logger) {
    this.#raft = parts.raft;
    this.#wal = parts.wal;
    this.#withheld = parts.uncertain;
    this.#log = log;
  }

  tick(now: number): void {
    if (!this.#withheld) return;
    if (!this.#raft.status().withheld) {
      this.#withheld = false;
      this.#wal.settle();
      this.#log.info('caught up by a leader, votes again', {
        'applied-index': this.#raft.appliedIndex,
      });
      return;
    }
    if (this.#since < 0) {
      this.#since = now;
      this.#loggedAt = now;
      this.#log.warn('lost a part of the log; no vote until a leader has caught this member up');
    } else if (this.#raft.leader === 0n && now - this.#loggedAt >= LOG_EVERY_MS) {
      this.#loggedAt = now;
      this.#log.error(
        'lost a part of the log and found no leader to catch up from; this member may not vote, or writes could be lost: start the members with intact data',
        { 'waited-ms': Math.round(now - this.#since) },
      );
    }
  }
}
