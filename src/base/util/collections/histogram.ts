/**
 * Counts observations in buckets. The last bucket has no bound. `observe` takes a few comparisons and allocates nothing.
 */
export class Histogram {
  readonly bounds: Float64Array;
  /** Observations in each bucket, not cumulative. One element more than `bounds`. */
  readonly counts: Float64Array;
  sum = 0;

  /** @param bounds ascending */
  constructor(bounds: readonly number[]) {
    this.bounds = Float64Array.from(bounds);
    this.counts = new Float64Array(bounds.length + 1);
  }

  observe(value: number): void {
    const { bounds } = this;
    let i = 0;
    while (i < bounds.length && value > bounds[i]!) i++;
    this.counts[i]!++;
    this.sum += value;
  }

  /** @returns upper bound of the bucket with the given part of all observations below it, such as 0.99; 0 without any */
  quantile(part: number): number {
    let left = part * this.count;
    if (left === 0) return 0;
    let at = 0;
    for (left -= this.counts[0]!; left > 0 && at < this.bounds.length; left -= this.counts[at]!) at++;
    return this.bounds[at] ?? Number.POSITIVE_INFINITY;
  }

  get count(): number {
    let count = 0;
    for (const n of this.counts) count += n;
    return count;
  }
}

/** Creates a histogram with the bounds `start`, `start * factor`, `start * factor ** 2`, ... */
export function exponential(start: number, factor: number, count: number): Histogram {
  return new Histogram(Array.from({ length: count }, (_, i) => start * factor ** i));
}

/** Creates a histogram for disk operations, in seconds: 1 ms to 8 s, etcd's buckets. */
export function diskTimes(): Histogram {
  return exponential(0.001, 2, 14);
}

/** Durations of one kind of work in seconds, apart by outcome. Buckets double from `start` on. */
export class Durations {
  readonly succeeded: Histogram;
  readonly failed: Histogram;
  /** Work that has begun and not ended, if its owner counts that. */
  running = 0;

  constructor(start: number, buckets: number) {
    this.succeeded = exponential(start, 2, buckets);
    this.failed = exponential(start, 2, buckets);
  }

  observe(ms: number, isSuccess: boolean): void {
    (isSuccess ? this.succeeded : this.failed).observe(ms / 1000);
  }
}

/** Durations by a label, such as a peer or a kind of request. */
export class DurationsBy<Label> extends Map<Label, Durations> {
  readonly #start: number;
  readonly #buckets: number;

  constructor(start: number, buckets: number) {
    super();
    this.#start = start;
    this.#buckets = buckets;
  }

  of(label: Label): Durations {
    let durations = this.get(label);
    if (durations === undefined) this.set(label, (durations = new Durations(this.#start, this.#buckets)));
    return durations;
  }

  /** Counts work as running. @returns the function that ends it; only its first call counts */
  begin(label: Label, now: () => number): (isSuccess: boolean) => void {
    let durations: Durations | null = this.of(label);
    const startedAt = now();
    durations.running++;
    return (isSuccess) => {
      if (durations === null) return;
      durations.running--;
      durations.observe(now() - startedAt, isSuccess);
      durations = null;
    };
  }
}
