/** History is recent for this long. */
export const RECENT_MS = 10 * 60_000;

interface Sample {
  /** Monotonic ms. */
  readonly at: number;
  readonly revision: number;
  /** Bytes that puts have added since the member's start. */
  readonly writtenBytes: number;
}

/** What a member has applied in the last ten minutes. The store has no times, so all history is recent after a start. */
export class RecentWrites {
  /** One sample for each tick that saw a new revision, the oldest first. Only the first can be older than ten minutes. */
  readonly #samples: Sample[] = [];
  #now = 0;

  sample(now: number, revision: number, writtenBytes: number): void {
    const samples = this.#samples;
    this.#now = now;
    if (revision !== samples.at(-1)?.revision) samples.push({ at: now, revision, writtenBytes });
    while (samples[1] !== undefined && samples[1].at <= now - RECENT_MS) samples.shift();
  }

  /** Whether the revision is known to be older than ten minutes. */
  isOld(revision: number): boolean {
    const [first] = this.#samples;
    return first !== undefined && first.at <= this.#now - RECENT_MS && revision <= first.revision;
  }

  /** Returns the bytes that were put after `revision`, and within the last `ms`. */
  bytesAfter(revision: number, ms: number): number {
    const samples = this.#samples;
    const newest = samples.at(-1)?.writtenBytes ?? 0;
    const atRevision = samples.find((sample) => sample.revision >= revision)?.writtenBytes ?? newest;
    const atTime = samples.findLast((sample) => sample.at <= this.#now - ms)?.writtenBytes ?? 0;
    return newest - Math.max(atRevision, atTime);
  }
}
