import { createHistogram } from 'node:perf_hooks';

const MICROS_MAX = 24 * 3600e6;
const SAMPLES = 10_000;

/** Latencies from a microsecond to a day, to within 1 %. The counting is done by the HdrHistogram that Node includes. */
export class Histogram {
  readonly #micros = createHistogram({ highest: MICROS_MAX, figures: 2 });
  count = 0;
  max = 0;

  record(ms: number): void {
    this.#micros.record(Math.min(MICROS_MAX, Math.max(1, Math.round(ms * 1000))));
    this.count++;
    if (ms > this.max) this.max = ms;
  }

  /** Records `count` evenly spaced values. They may be billions, so one sample of them is added repeatedly. */
  recordRange(minMs: number, maxMs: number, count: number): void {
    const sampleOf = (size: number): Histogram => {
      const sample = new Histogram();
      for (let i = 0; i < size; i++) sample.record(maxMs - ((maxMs - minMs) * i) / size);
      return sample;
    };
    const sample = sampleOf(SAMPLES);
    for (let left = count; left >= SAMPLES; left -= SAMPLES) this.#add(sample);
    this.#add(sampleOf(count % SAMPLES));
  }

  static merged(histograms: readonly Histogram[]): Histogram {
    const all = new Histogram();
    for (const one of histograms) all.#add(one);
    return all;
  }

  /** @param quantile e.g. 0.99 @returns milliseconds, or 0 where nothing was recorded */
  quantile(quantile: number): number {
    if (this.count === 0) return 0;
    // HdrHistogram rounds to the nearest rank, which would leave the slowest of 60 values out of the 99th percentile.
    const rank = Math.max(1, Math.ceil(this.count * quantile));
    return Math.min(this.max, this.#micros.percentile((100 * rank) / this.count) / 1000);
  }

  #add(other: Histogram): void {
    this.#micros.add(other.#micros);
    this.count += other.count;
    this.max = Math.max(this.max, other.max);
  }
}
