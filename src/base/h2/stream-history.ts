/** Number of remembered streams: a power of two. */
const KEPT = 512;

export const PastState = {
  /** The id was skipped. */
  SKIPPED: 0,
  /** The stream is open, or was closed regularly. */
  OPENED: 1,
  /** We ended the stream before the client did, so its frames may still arrive. */
  RESET: 2,
  /** The stream is too old to be remembered. */
  FORGOTTEN: 3,
} as const;

/**
 * Outcome of a connection's latest streams. It tells a frame that comes late from one that is not allowed (RFC 9113
 * section 5.1, closed).
 */
export class StreamHistory {
  readonly #past = new Uint8Array(KEPT);
  /** Largest id that was opened; 0: none. */
  lastId = 0;

  /** @param id odd, above lastId */
  open(id: number): void {
    for (let skipped = Math.max(this.lastId + 2, id - KEPT * 2) | 1; skipped < id; skipped += 2) {
      this.#past[slotOf(skipped)] = PastState.SKIPPED;
    }
    this.#past[slotOf(id)] = PastState.OPENED;
    this.lastId = id;
  }

  reset(id: number): void {
    if (this.#isKept(id)) this.#past[slotOf(id)] = PastState.RESET;
  }

  /** @param id at most lastId */
  of(id: number): number {
    return this.#isKept(id) ? this.#past[slotOf(id)]! : PastState.FORGOTTEN;
  }

  #isKept(id: number): boolean {
    return id > this.lastId - KEPT * 2;
  }
}

function slotOf(id: number): number {
  return (id >>> 1) & (KEPT - 1);
}
