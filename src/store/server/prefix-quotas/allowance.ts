/**
 * A member that catches up applies the writes of minutes at once, although they have kept to the rate. So the debt is limited to what this
 * many members can admit at the same moment: a second's bytes and one more write each.
 */
const MEMBERS = 5;

/** A token bucket that holds one second of a rate. A write may overdraw it, so that no write is too large for a rate. Times are monotonic ms. */
export class Allowance {
  #bytes = Number.POSITIVE_INFINITY;
  #at = 0;
  /** The last revision that was charged, and the bytes of its rows so far. */
  #revision = 0;
  #revisionBytes = 0;

  bytesLeft(bytesPerSecond: number, now: number): number {
    this.#bytes = Math.min(this.#bytes + ((now - this.#at) / 1000) * bytesPerSecond, bytesPerSecond);
    this.#at = now;
    return this.#bytes;
  }

  /** Charges a row that was applied, whichever member has proposed it. */
  charge(bytes: number, revision: number, bytesPerSecond: number, now: number): void {
    this.#revisionBytes = bytes + (revision === this.#revision ? this.#revisionBytes : 0);
    this.#revision = revision;
    const left = this.bytesLeft(bytesPerSecond, now);
    const floor = -MEMBERS * (bytesPerSecond + this.#revisionBytes);
    this.#bytes = Math.max(left - bytes, Math.min(left, floor));
  }
}
