/** Number of remembered streams: a power of two. */
const KEPT = 512;

/** Remembers which of a connection's latest stream ids the client has skipped (RFC 9113 section 5.1.1). */
export class StreamHistory {
  readonly #skipped = new Uint8Array(KEPT);
  /** Largest id that was opened; 0: none. */
  lastId = 0;

  /** @param id odd, above lastId */
  open(id: number): void {
    for (let skipped = Math.max(this.lastId + 1, id - KEPT * 2) | 1; skipped < id; skipped += 2) {
      this.#skipped[slotOf(skipped)] = 1;
    }
    this.#skipped[slotOf(id)] = 0;
    this.lastId = id;
  }

  /** @param id odd, at most lastId @returns false also if the id is too old to be remembered */
  wasSkipped(id: number): boolean {
    return id > this.lastId - KEPT * 2 && this.#skipped[slotOf(id)] === 1;
  }
}

function slotOf(id: number): number {
  return (id >>> 1) & (KEPT - 1);
}
