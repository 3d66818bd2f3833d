/** The figures that are computed from the slices of a round. */
import { cost, peak, percentile, rate } from '../src/tools/bench/method/figures.js';
import type { Figure, Pair } from '../src/tools/bench/method/statistics.js';
import { pairsOf } from '../src/tools/bench/method/statistics.js';
import type { Metrics } from './metrics.js';

type Read = (slice: Metrics) => number | undefined;

/** A slice that measures an amount counts as one operation. */
const operations = (slice: Metrics): number => slice.operations || 1;

/** @param read the slice's figure for one operation */
export const perOperation = (read: Read): Figure<Metrics> =>
  cost((slice) => (read(slice) ?? 0) * operations(slice), operations);

export const memory = (read: Read): Figure<Metrics> => peak((slice) => read(slice) ?? 0);

export const latency = (quantile: number, name: keyof NonNullable<Metrics['histograms']> = 'latency') =>
  percentile(quantile, ({ histograms }: Metrics) => histograms![name]!);

export const RATE = rate(operations, (slice: Metrics) => (1000 * slice.operations) / slice.perSecond);
export const CPU = perOperation(({ cpuMicros }) => cpuMicros);
export const TIME = perOperation(({ amount }) => amount?.value);
export const MEMORY = memory(({ amount }) => amount?.value);

/** The main figure of a round that has such slices. */
export function resultFigure({ amount }: Metrics): Figure<Metrics> {
  if (amount === undefined) return RATE;
  return amount.unit === 'ms' ? TIME : MEMORY;
}

export const pairsWithResults = (ours: readonly Metrics[], theirs: readonly Metrics[]): Pair<Metrics>[] =>
  pairsOf(ours, theirs).filter((pair) => pair.every(({ failed }) => failed === 0));
