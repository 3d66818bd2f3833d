import type { Message, Raft } from '../../../store/raft/index.js';
import { MessageKind } from '../../../store/raft/index.js';

/** I28: one member votes once in a term, and still has after a restart the vote and the entries that it has told others of. */
export class DurableMessages {
  readonly #report: (message: string) => void;
  #raft: Raft | null = null;
  #term = 0;
  /** The vote and the highest acknowledged index in that term. */
  #vote = 0n;
  #acked = 0;
  /** The first index of each write that is not synced yet, with the member's term when it began. */
  readonly #writes = new Set<{ index: number; term: number }>();

  /** @param report gets a sentence without its subject, which is the member */
  constructor(report: (message: string) => void) {
    this.#report = report;
  }

  /** Records that the entries from `index` on are being written. @returns the function to call when they are synced */
  writing(index: number, term: number): () => void {
    const write = { index, term };
    this.#writes.add(write);
    return () => this.#writes.delete(write);
  }

  sent({ kind, reject, term, from, to, index }: Message): void {
    const isVote = kind === MessageKind.Vote || kind === MessageKind.VoteResp;
    if (reject || term < this.#term || !(isVote || kind === MessageKind.AppResp)) return;
    if (term > this.#term) [this.#term, this.#vote, this.#acked] = [term, 0n, 0];
    if (!isVote) {
      if ([...this.#writes].some((write) => write.term === term && write.index <= index)) {
        this.#report(`acknowledges entry ${index} in term ${term} before its write-ahead log has synced that entry`);
      }
      this.#acked = Math.max(this.#acked, index);
      return;
    }
    const vote = kind === MessageKind.Vote ? from : to;
    if (this.#vote !== 0n && this.#vote !== vote) {
      this.#report(`votes for ${nameOf(vote)} in term ${term}, in which it has voted for ${nameOf(this.#vote)}`);
    }
    this.#vote = vote;
  }

  /** @param isIntact false if the test has damaged the member's disk */
  started(raft: Raft, isIntact: boolean): void {
    const before = this.#raft;
    this.#raft = raft;
    this.#writes.clear();
    if (!isIntact || before?.id !== raft.id) [this.#term, this.#vote, this.#acked] = [0, 0n, 0];
    // The leader of a later term may have replaced acknowledged entries.
    if (before?.term !== this.#term) this.#acked = 0;
    const { term, vote, lastIndex } = raft.status();
    if (lastIndex < this.#acked) {
      this.#report(
        `acknowledged entry ${this.#acked} in term ${this.#term}, but restarts with a log that ends at ${lastIndex}`,
      );
    } else if (term < this.#term) {
      this.#report(`sent a vote or an acknowledgement in term ${this.#term}, but restarts in term ${term}`);
    } else if (term === this.#term && this.#vote !== 0n && vote !== this.#vote) {
      this.#report(`voted for ${nameOf(this.#vote)} in term ${term}, but restarts with a vote for ${nameOf(vote)}`);
    }
  }
}

function nameOf(id: bigint): string {
  return id === 0n ? 'nobody' : `member ${id.toString(16)}`;
}
