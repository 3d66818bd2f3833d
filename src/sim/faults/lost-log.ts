import type { Message, Raft } from '../../store/raft/index.js';
import { MessageKind } from '../../store/raft/index.js';

const ELECTION_KINDS: readonly MessageKind[] = [
  MessageKind.PreVote,
  MessageKind.PreVoteResp,
  MessageKind.Vote,
  MessageKind.VoteResp,
];

/**
 * Keeps a member on an old copy out of elections, by losing its messages, for as long as it cannot know of its loss. No Raft keeps
 * its promises if such a member votes: it may elect a leader that lacks acknowledged entries, or vote twice in a term.
 */
export class LostLog {
  readonly #term: number;
  readonly #lastIndex: number;
  #isOver = false;

  /** @param leader leads in the member's term or a later one, so its log has all that the member must not forget */
  constructor(leader: Raft) {
    this.#term = leader.term;
    this.#lastIndex = leader.lastIndex;
  }

  /** Whether the member has withheld its vote, and so answers for its loss itself, or has been caught up without noticing it. */
  isOver(raft: Raft): boolean {
    const term = raft.termAt(raft.stableIndex);
    const isCaughtUp = term > this.#term || (term === this.#term && raft.stableIndex >= this.#lastIndex);
    this.#isOver ||= isCaughtUp || raft.status().withheld;
    return this.#isOver;
  }

  drops(raft: Raft, message: Message): boolean {
    return !this.isOver(raft) && ELECTION_KINDS.includes(message.kind);
  }
}
