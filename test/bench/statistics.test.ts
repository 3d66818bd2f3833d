import { describe, expect, test } from 'vitest';
import { Rng } from '../../src/base/util/rng.js';
import { Histogram } from '../../src/tools/bench/histogram.js';
import { cost, peak, percentile, rate } from '../../src/tools/bench/method/figures.js';
import type { Comparison, Figure, Pair } from '../../src/tools/bench/method/statistics.js';
import { compare, isPrecise } from '../../src/tools/bench/method/statistics.js';

/** A slice is the milliseconds that 1,000 calls took. */
const calls = () => 1000;
const RATE = rate(calls, (ms: number) => ms);
const CPU = cost((ms: number) => ms, calls);
const P99 = percentile(0.99, (latency: Histogram) => latency);

/** The allowance for differences between clusters would hide an interval that is too narrow for the noise of the slices. */
const withoutSpread = <T>(figure: Figure<T>): Figure<T> => ({ ...figure, clusterSpread: 0 });

const uniform = (rng: Rng): number => (rng.u32() + 0.5) / 2 ** 32;
const normal = (rng: Rng): number => Math.sqrt(-2 * Math.log(uniform(rng))) * Math.cos(2 * Math.PI * uniform(rng));

/** The host's speed differs by a third from pair to pair, and each slice has its own `noise`. Ours takes `factor` as long. */
function drawPairs(rng: Rng, count: number, factor: number, noise: number): Pair<number>[] {
  return Array.from({ length: count }, () => {
    const host = 500 * Math.exp(0.3 * normal(rng));
    return [factor * host * Math.exp(noise * normal(rng)), host * Math.exp(noise * normal(rng))];
  });
}

/** @returns the part of so many seeded trials that succeed */
function partOf(trials: number, succeeds: (rng: Rng) => boolean): number {
  return Array.from({ length: trials }, (_, seed) => succeeds(new Rng(seed))).filter(Boolean).length / trials;
}

const covers = ({ interval }: Comparison, ratio: number): boolean => interval!.low <= ratio && ratio <= interval!.high;

function latencies(rng: Rng, count: number, meanMs: number): Histogram {
  const histogram = new Histogram();
  for (let i = 0; i < count; i++) histogram.record(-meanMs * Math.log(uniform(rng)));
  return histogram;
}

describe("the interval of a benchmark's ratio", () => {
  test.each([4, 6, 10, 16])('covers the true ratio about 19 times in 20 with %i pairs', (count) => {
    const coverage = partOf(2000, (rng) => {
      const factor = Math.exp(normal(rng));
      return covers(compare(drawPairs(rng, count, factor, 0.15), withoutSpread(CPU)), factor);
    });
    expect(coverage).toBeGreaterThan(0.93);
    expect(coverage).toBeLessThan(0.97);
  });

  test('covers the true ratio as often if the measurement ends as soon as the interval is narrow', () => {
    const coverage = partOf(2000, (rng) => {
      const pairs = drawPairs(rng, 16, 1, 0.08);
      let count = 6;
      while (count < 16 && !isPrecise(compare(pairs.slice(0, count), CPU))) count++;
      return covers(compare(pairs.slice(0, count), CPU), 1);
    });
    expect(coverage).toBeGreaterThan(0.93);
  });

  test('covers the true ratio of two 99th percentiles', () => {
    const coverage = partOf(200, (rng) => {
      const pairs = Array.from({ length: 8 }, (): Pair<Histogram> => {
        const host = 5 * Math.exp(0.3 * normal(rng));
        return [latencies(rng, 1250, 2 * host), latencies(rng, 1250, host)];
      });
      return covers(compare(pairs, withoutSpread(P99)), 2);
    });
    expect(coverage).toBeGreaterThan(0.88);
  });

  test('is not widened by noise that both slices of a pair share', () => {
    const { interval } = compare(drawPairs(new Rng(1), 10, 2, 0), withoutSpread(CPU));
    expect(interval).toEqual({ low: expect.closeTo(2), high: expect.closeTo(2) });
  });

  test('is missing for fewer than three pairs, and for a 99th percentile of fewer than 10,000 calls', () => {
    const rng = new Rng(1);
    const none = { interval: null, verdict: null };
    expect(compare(drawPairs(rng, 2, 5, 0), CPU)).toMatchObject(none);
    const pairsWith = (count: number) =>
      Array.from({ length: 4 }, (): Pair<Histogram> => [latencies(rng, 2500, 1), latencies(rng, count, 5)]);
    expect(compare(pairsWith(2499), P99)).toMatchObject(none);
    expect(compare(pairsWith(2500), P99).verdict).toBe('better');
  });
});

describe("the verdict on a benchmark's ratio", () => {
  test('finds a planted slowdown of a fifth, both in the rate and in the CPU time', () => {
    const found = partOf(1000, (rng) => {
      const pairs = drawPairs(rng, 12, 1.2, 0.08);
      return compare(pairs, RATE).verdict === 'worse' && compare(pairs, CPU).verdict === 'worse';
    });
    expect(found).toBeGreaterThan(0.95);
  });

  test('is given exactly where the interval excludes 1, and is reversed when the stores change places', () => {
    const opposite = { better: 'worse', worse: 'better' };
    for (let seed = 0; seed < 100; seed++) {
      const rng = new Rng(seed);
      const pairs = drawPairs(rng, rng.between(3, 16), Math.exp(0.2 * normal(rng)), 0.1);
      const comparison = compare(pairs, RATE);
      const swapped = pairs.map(([ours, theirs]) => [theirs, ours] as const);
      expect(comparison.verdict === null).toBe(covers(comparison, 1));
      expect(compare(swapped, RATE).verdict).toBe(comparison.verdict && opposite[comparison.verdict]);
    }
  });

  test('is withheld from a 99th percentile that one stall has decided', () => {
    const given = partOf(50, (rng) => {
      const pairs = Array.from({ length: 10 }, (_, i): Pair<Histogram> => {
        return [latencies(rng, 1000, i === 0 ? 50 : 5), latencies(rng, 1000, 5)];
      });
      return compare(pairs, P99).verdict !== null;
    });
    expect(given).toBe(0);
  });

  test('is withheld from a steady difference in memory that two clusters of one program may have', () => {
    const memory = peak((mebibytes: number) => mebibytes);
    const verdictOn = (ours: number) => compare(Array<Pair<number>>(10).fill([ours, 100]), memory).verdict;
    expect([60, 105, 150].map(verdictOn)).toEqual(['better', null, 'worse']);
  });
});
