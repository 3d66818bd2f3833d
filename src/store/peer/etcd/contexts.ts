/** Maximum number of contexts held. Older contexts belong to reads that their leader or follower has abandoned. */
const HELD_MAX = 20_000;

/**
 * etcd tags a heartbeat or a read with context bytes, and expects them back in the response. Keel's raft uses a number instead, which
 * this class maps to the bytes. No number is used twice, so a response can never confirm the wrong read.
 */
export class Contexts {
  readonly #held = new Map<number, Buffer>();
  #last = 0;

  /** @returns the number that stands for `bytes`; 0 if `bytes` is empty */
  hold(bytes: Buffer): number {
    if (bytes.length === 0) return 0;
    this.#held.set(++this.#last, Buffer.from(bytes));
    if (this.#held.size > HELD_MAX) this.#held.delete(this.#last - HELD_MAX);
    return this.#last;
  }

  /** @returns the bytes of the context; undefined if they were already taken or evicted */
  take(context: number): Buffer | undefined {
    const bytes = this.#held.get(context);
    this.#held.delete(context);
    return bytes;
  }
}
