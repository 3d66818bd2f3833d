const PROGRESS_MS = 5000;
const SHRINK_MS = 60_000;

/** Keeps one part of `npm run test:faults` within its limits, and tells its user what it is doing. */
export class SearchClock {
  /** The limits in words. */
  readonly limits: string;
  readonly #seconds: number;
  readonly #runs: number;
  readonly #print: (text: string) => void;
  readonly #now: () => number;
  readonly #began: number;
  #spokeAt: number;
  #runBegan: number;
  #longestRunMs = 0;
  #failedAt = Number.POSITIVE_INFINITY;

  constructor(
    { seconds, runs }: { seconds: number; runs: number },
    print: (text: string) => void,
    now = (): number => performance.now(),
  ) {
    const limits = [`${Number(seconds.toFixed(1))} s`, `${runs} runs`];
    this.limits = limits.filter((limit) => !limit.startsWith('Infinity')).join(' or ');
    this.#seconds = seconds;
    this.#runs = runs;
    this.#print = print;
    this.#now = now;
    this.#began = this.#spokeAt = this.#runBegan = now();
  }

  /** Called between two runs, until one fails. */
  mayGoOn(passed: number, totals: string): boolean {
    this.#nextRun();
    this.#sayIfDue(`${passed} runs passed: ${totals}`);
    return passed < this.#runs && this.#now() - this.#began < this.#seconds * 1000;
  }

  /** A run cannot be interrupted, so it begins only if the longest run so far would still end in time. */
  mayShrink(): boolean {
    this.#nextRun();
    return this.#now() + this.#longestRunMs <= this.#failedAt + SHRINK_MS;
  }

  /**
   * Called after the run that fails, and after each run that tries to shrink it.
   * @param report names the broken rule and the command that replays the failure
   */
  shrinking(tried: number, faults: number, report: string): void {
    if (tried > 0) return this.#sayIfDue(`Still shrinking; runs tried: ${tried}, faults left: ${faults}`);
    this.#failedAt = this.#now();
    this.#say(`A run fails.\n\n${report}\n`);
    this.#say('Looking for a smaller run that fails in the same way, for at most a minute.');
  }

  #nextRun(): void {
    const now = this.#now();
    this.#longestRunMs = Math.max(this.#longestRunMs, now - this.#runBegan);
    this.#runBegan = now;
  }

  #sayIfDue(text: string): void {
    if (this.#now() - this.#spokeAt >= PROGRESS_MS) this.#say(text);
  }

  #say(text: string): void {
    this.#spokeAt = this.#now();
    this.#print(`${((this.#spokeAt - this.#began) / 1000).toFixed(0).padStart(5)} s  ${text}`);
  }
}
