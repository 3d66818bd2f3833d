import { hex } from '../../../base/util/hex.js';
import type { Logger } from '../../../base/util/log.js';
import type { Raft } from '../../raft/index.js';
import { awaitsPromotion } from '../ids.js';
import type { Reconfiguration } from '../requests/reconfiguration.js';

/** Interval between checks of the learners, ms. */
const CHECK_MS = 1000;

/**
 * The leader promotes learners that are started and caught up, one at a time: all of them with --auto-promote, and with
 * --auto-rejoin those that have replaced a voter.
 */
export class AutoPromoter {
  readonly #raft: Raft;
  readonly #changes: Reconfiguration;
  readonly #log: Logger;
  readonly #promotesAll: boolean;
  #next = 0;
  #promoting = false;

  constructor(raft: Raft, changes: Reconfiguration, log: Logger, promotesAll: boolean) {
    this.#promotesAll = promotesAll;
    this.#raft = raft;
    this.#changes = changes;
    this.#log = log;
  }

  /** @param now ms on the monotonic clock */
  tick(now: number): void {
    if (now < this.#next || this.#promoting || !this.#raft.isLeader) return;
    this.#next = now + CHECK_MS;
    const learner = this.#changes.membership
      .all()
      .filter((member) => this.#promotesAll || awaitsPromotion(member))
      .find(
        ({ id, isLearner, name }) =>
          isLearner && name !== '' && this.#changes.activeSince(id) >= 0 && this.#changes.readiness(id) === null,
      );
    if (learner === undefined) return;
    const member = hex(learner.id);
    this.#promoting = true;
    this.#log.info('promoting a learner that caught up', { member });
    this.#changes.promote(learner.id, {
      ok: () => {
        this.#promoting = false;
      },
      fail: (err) => {
        this.#promoting = false;
        this.#log.warn('learner promotion failed', { member, error: err.code });
      },
    });
  }
}
