import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import { NOT_YET } from '../phases.js';

interface Commit {
  readonly index: number;
  readonly at: number;
}

/**
 * Remembers when this member learned of each commit, until its entries are applied. The time of a Ready would be too late: while the
 * apply is behind, raft holds committed entries back.
 */
export class CommitTimes {
  readonly #commits = new RingBuffer<Commit>();
  #commitIndex = 0;

  /** Called once a turn, before entries are applied. */
  note(commitIndex: number, appliedIndex: number, now: number): void {
    this.#forgetBefore(appliedIndex + 1);
    if (commitIndex <= this.#commitIndex) return;
    this.#commitIndex = commitIndex;
    this.#commits.push({ index: commitIndex, at: now });
  }

  /** Returns when the entry that is being applied was committed. */
  of(index: number): number {
    this.#forgetBefore(index);
    return this.#commits.peek()?.at ?? NOT_YET;
  }

  /** Lists the indexes from `first` on that are committed, each with the time of its commit. */
  *from(first: number): Generator<readonly [index: number, at: number]> {
    let index = first;
    for (let i = 0; i < this.#commits.length; i++) {
      const commit = this.#commits.at(i) as Commit;
      for (; index <= commit.index; index++) yield [index, commit.at];
    }
  }

  #forgetBefore(index: number): void {
    while ((this.#commits.peek()?.index ?? index) < index) this.#commits.shift();
  }
}
