/** Contexts kept at the same time. Older ones belong to reads that their leader or follower has given up. */
const HELD_MAX = 20_000;

/**
 * etcd marks a heartbeat or a read with bytes, and wants them back in the response. Raft has a number in their place, which is
 * never used twice, so that no response can confirm another read.
 */
export class Contexts {
  readonly #held = new Map<number, Buffer>();
  #last = 0;

  /** @returns 0 for no bytes */
  hold(bytes: Buffer): number {
    if (bytes.length === 0) return 0;
    this.#held.set(++this.#last, Buffer.from(bytes));
    if (this.#held.size > HELD_MAX) this.#held.delete(this.#last - HELD_MAX);
    return this.#last;
  }

  /** @returns undefined for a response that nobody waits for any more */
  take(context: number): Buffer | undefined {
    const bytes = this.#held.get(context);
    this.#held.delete(context);
    return bytes;
  }
}
