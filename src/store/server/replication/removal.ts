import { hex } from '../../../base/util/bytes/hex.js';
import type { Timers } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Raft } from '../../raft/index.js';
import { REMOVED } from '../state/membership.js';

/** Delay before a removed member stops, ms. It is the same as in etcd. */
const DELAY_MS = 1000;

/**
 * Stops a member that was removed from its cluster. An etcd member exits a second after applying the change. A Keel member stays until
 * another voter refuses its messages, which proves that this voter has applied the change too. A voter that crashed before it knew the
 * change as committed may still need our vote, by the old configuration, and could otherwise never elect a leader.
 */
export class Removal {
  /** Whether the member has been told to stop because of its removal. */
  isOver = false;
  readonly #timers: Timers;
  readonly #log: Logger;
  readonly #raft: Raft;
  readonly #end: () => void;
  readonly #hasList: boolean;
  #state: 'member' | 'removed' | 'ending' = 'member';
  #respond: (() => void) | null = null;

  /**
   * @param end stops the member; called once
   * @param hasList whether the member has --members-file
   */
  constructor(timers: Timers, log: Logger, raft: Raft, end: () => void, hasList = false) {
    this.#hasList = hasList;
    this.#timers = timers;
    this.#log = log;
    this.#raft = raft;
    this.#end = end;
  }

  /** Whether this member has applied its removal, or has been told of it. */
  get isKnown(): boolean {
    return this.#state !== 'member';
  }

  /**
   * Called when this member has applied its own removal.
   * @param respond called once another voter has applied it too, or after DELAY_MS. The operator may then switch this machine off.
   */
  applied(respond = (): void => {}): void {
    if (this.#state !== 'member') return respond();
    this.#logRemoval('data-dir used by this member must be removed');
    this.#respond = respond;
    const { voters } = this.#raft.confState;
    if (voters.length === 0) return this.#endSoon();
    this.#state = 'removed';
    this.#timers.set(DELAY_MS, () => {
      if (this.#state !== 'removed') return;
      this.#respondOnce();
      const left = voters.map(hex);
      this.#log.warn('waiting to stop until another voter has applied the removal of this member', { voters: left });
    });
  }

  /**
   * Called when a peer rejects this member as removed, which may happen before this member has applied the removal. A rejection
   * by a learner does not prove that the voters have a quorum without this member.
   */
  refused(by: bigint): void {
    if (this.#state === 'ending') return;
    if (this.#state === 'removed' && this.#raft.confState.learners.includes(by)) return;
    if (this.#state === 'member') {
      this.#logRemoval(
        `member ${hex(by)} says that this member was removed; keep the data directory until "keelctl member list" at the other members confirms that`,
      );
    }
    this.#endSoon();
  }

  #respondOnce(): void {
    this.#respond?.();
    this.#respond = null;
  }

  #logRemoval(wayOut: string): void {
    this.#log.warn('server error', { error: REMOVED, member: hex(this.#raft.id) });
    this.#log.warn(this.#hasList ? 'this member keeps its data, and joins again if --members-file lists it' : wayOut);
  }

  /** Stops the member after a delay, so that pending messages still reach the peers. */
  #endSoon(): void {
    this.#state = 'ending';
    this.#respondOnce();
    this.#timers.set(DELAY_MS, () => {
      this.isOver = true;
      this.#end();
    });
  }
}
