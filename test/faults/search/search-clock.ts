export const SHRINK_SECONDS = 60;

/** Keeps the shrinking of a failure within its time. Create the clock when the run that may fail begins. */
export class ShrinkClock {
  readonly #now: () => number;
  #runBegan: number;
  #longestRunMs = 0;
  #failedAt: number | null = null;

  constructor(now = (): number => performance.now()) {
    this.#now = now;
    this.#runBegan = now();
  }

  /** A run cannot be interrupted, so it begins only if the longest run so far would still end in time. */
  mayShrink(): boolean {
    const now = this.#now();
    this.#failedAt ??= now;
    this.#longestRunMs = Math.max(this.#longestRunMs, now - this.#runBegan);
    this.#runBegan = now;
    return now + this.#longestRunMs <= this.#failedAt + SHRINK_SECONDS * 1000;
  }
}

/** Returns the CPU time of all threads of this process. Unlike wall time, it does not grow because the machine is busy. */
export function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}
