/** The kinds of figures. They are computed from all slices together, so that rare and costly work counts in full. */
import { Histogram } from '../histogram.js';
import type { Figure } from './statistics.js';

/** Runs with etcd on both sides show differences of about this size. See `Figure.clusterSpread`. */
const SPREAD = { total: 0.06, percentile: 0.08, memory: 0.15 };
/** A percentile needs so many calls that are slower than it. For the 99th, that makes 10,000 calls. */
const SLOWER_CALLS_MIN = 100;

type Read<T> = (slice: T) => number;

const sum = <T>(slices: readonly T[], read: Read<T>): number => slices.reduce((total, one) => total + read(one), 0);

/** Calls a second. */
export const rate = <T>(calls: Read<T>, ms: Read<T>): Figure<T> => ({
  of: (slices) => (1000 * sum(slices, calls)) / sum(slices, ms),
  better: 'more',
  clusterSpread: SPREAD.total,
});

/** What one call costs, such as CPU time. @param amount the cost of a whole slice */
export const cost = <T>(amount: Read<T>, calls: Read<T>): Figure<T> => ({
  of: (slices) => sum(slices, amount) / sum(slices, calls),
  better: 'less',
  clusterSpread: SPREAD.total,
});

/** @param quantile such as 0.99 */
export const percentile = <T>(quantile: number, latency: (slice: T) => Histogram): Figure<T> => ({
  of: (slices) => Histogram.merged(slices.map(latency)).quantile(quantile),
  better: 'less',
  clusterSpread: SPREAD.percentile,
  isSupported: (slices) => sum(slices, (one) => latency(one).count) * (1 - quantile) >= SLOWER_CALLS_MIN,
});

/** The most memory in any slice. */
export const peak = <T>(memory: Read<T>): Figure<T> => ({
  of: (slices) => Math.max(...slices.map(memory)),
  better: 'less',
  clusterSpread: SPREAD.memory,
});
