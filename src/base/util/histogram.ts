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
