import type { Message, Raft } from '../../../store/raft/index.js';
import { MessageKind } from '../../../store/raft/index.js';

const ELECTION_KINDS: readonly MessageKind[] = [
  MessageKind.PreVote,
  MessageKind.PreVoteResp,
  MessageKind.Vote,
  MessageKind.VoteResp,
];

/**
 * Loses those messages of a member on an old copy with which no Raft could keep its promises. A member that cannot know of its loss
 * yet might elect a leader that lacks acknowledged entries, vote twice, or win a term a second time with a late vote. In a term that it
 * had left, it might serve a deposed leader.
 */
export class LostLog {
  readonly term: number;
  readonly #lastIndex: number;
  #isOver = false;

  /** @param leader leads in the highest term that the member has had, or a later one, so its log has all that the member must not forget */
  constructor(leader: Raft) {
    this.term = leader.term;
    this.#lastIndex = leader.lastIndex;
  }

  /** Whether the member has withheld its vote, and so answers for its loss itself, or has been caught up without noticing it. */
  isOver(raft: Raft | null): boolean {
    if (this.#isOver || raft === null) return this.#isOver;
    const term = raft.log.term(raft.log.stable);
    const isCaughtUp = term > this.term || (term === this.term && raft.log.stable >= this.#lastIndex);
    this.#isOver = isCaughtUp || raft.lostEntries.withholdsVote;
    return this.#isOver;
  }

  /** Whether a message from or to the member is lost. */
  drops(raft: Raft, { kind, term, from }: Message): boolean {
    return (!this.isOver(raft) && ELECTION_KINDS.includes(kind)) || (from === raft.id && term < this.term);
  }
}
