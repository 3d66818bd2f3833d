/** The period of each cache, in ms. docs/internals/memory.md promises the times that follow from them. */
const PERIOD_MS = {
  events: 1000,
  entries: 5000,
  memtable: 15_000,
  /** A client that lists once a minute still finds its rows. */
  rows: 65_000,
};

/**
 * The one rule by which caches age: an item is old once a whole period has passed without it. That takes one to two periods.
 * A cache orders its items by a position that only rises, such as a revision, so no item needs a timestamp.
 */
export class Age {
  /** The items up to this position are old. */
  old = 0;
  readonly #periodMs: number;
  #beganAt = 0;
  #positionAtBeginning = 0;

  constructor(cache: keyof typeof PERIOD_MS) {
    this.#periodMs = PERIOD_MS[cache];
  }

  /**
   * @param now ms on the monotonic clock
   * @param position that of the newest item
   * @returns whether a period has ended, so that `old` may have risen
   */
  tick(now: number, position: number): boolean {
    if (now - this.#beganAt < this.#periodMs) return false;
    this.old = this.#positionAtBeginning;
    this.#beganAt = now;
    this.#positionAtBeginning = position;
    return true;
  }
}
