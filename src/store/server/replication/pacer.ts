import type { Env } from '../../../base/util/interfaces/env.js';
import type { Raft } from '../../raft/index.js';
import { DelayedAction } from './delayed-action.js';

/** Longest wait for the next round. After that, the messages that were held back are sent on their own. */
const HOLD_MS = 5;
/** Time after which a round goes to all members again, which also shows which of them are the fastest now. */
const FULL_ROUND_MS = 10;
/**
 * Time after which the commit index is written to our log alone, in the next turn. Until then a flush of the store may be ahead of the
 * logged commit index, which a start accepts.
 */
const SAVE_MS = 100;
/** Cap on each gap between writes that enters the moving average. */
const GAP_MS_MAX = 50;
const GAP_WEIGHT = 0.25;

/**
 * Decides what is held back for a later round (append, replicate, commit): the entries for followers without local clients, and
 * the commit index for our own log. Each write wakes several threads of its member, however little it carries.
 */
export class Pacer {
  readonly #raft: Raft;
  readonly #lazyGapMs: number;
  /** Start of the last round that went to all members. */
  #fullRoundAt = Number.NEGATIVE_INFINITY;
  #writtenAt = Number.NEGATIVE_INFINITY;
  /** Moving average of the time between writes of entries to our log, ms. */
  #gap = GAP_MS_MAX;
  /** Sends the followers what was held back. */
  readonly #release: DelayedAction;
  readonly #saveCommit: () => void;
  /** When the commit index moved past the one in our log; Infinity if the log has the current commit index. */
  #commitMovedAt = Number.POSITIVE_INFINITY;

  /**
   * @param saveCommit writes the current commit index to the log
   * @param lazyGapMs mean gap between rounds below which members without local clients are replicated lazily
   */
  constructor(env: Env, raft: Raft, wake: () => void, saveCommit: () => void, lazyGapMs: number) {
    this.#lazyGapMs = lazyGapMs;
    this.#raft = raft;
    this.#saveCommit = saveCommit;
    this.#release = new DelayedAction(env, HOLD_MS, () => {
      if (!raft.lazyReplication.hasUnsent) return;
      raft.lazyReplication.sendHeld();
      wake();
    });
  }

  /** Leader: called before the entries of a round are appended. */
  roundStarted(now: number): void {
    this.#release.cancel();
    const raft = this.#raft;
    raft.lazyReplication.setEnabled(this.#gap < this.#lazyGapMs);
    // If the last round is still in flight, a member of its quorum may have stalled.
    if (raft.lastIndex === raft.commitIndex && now - this.#fullRoundAt < FULL_ROUND_MS) return;
    this.#fullRoundAt = now;
    raft.lazyReplication.sendHeld();
  }

  /** Called when entries are written to our log, together with the newest commit index. */
  entriesWritten(now: number): void {
    this.#gap += (Math.min(now - this.#writtenAt, GAP_MS_MAX) - this.#gap) * GAP_WEIGHT;
    this.#writtenAt = now;
    this.#commitMovedAt = Number.POSITIVE_INFINITY;
  }

  /** Called when only the commit index has to be written. A write wakes two threads, so the index waits for the next entries. */
  commitMoved(now: number): void {
    this.#commitMovedAt = Math.min(this.#commitMovedAt, now);
  }

  /** Called when all messages of this turn are sent. Each tick has a turn, so the commit index needs no timer. */
  turnEnded(now: number): void {
    if (this.#raft.lazyReplication.hasUnsent) this.#release.schedule(now);
    if (now - this.#commitMovedAt < SAVE_MS) return;
    this.#commitMovedAt = Number.POSITIVE_INFINITY;
    this.#saveCommit();
  }
}
