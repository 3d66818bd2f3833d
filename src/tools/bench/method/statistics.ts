/** Compares two stores by pairs of slices. The two slices of a pair have met the same noise of the host. */

/** Fewer pairs give no interval. */
const PAIRS_MIN = 3;
/** The 97.5th percentiles of Student's t distribution, from 1 degree of freedom on. */
const STUDENT = [12.71, 4.3, 3.18, 2.78, 2.57, 2.45, 2.36, 2.31, 2.26, 2.23];

/** A number that is computed from all slices of one store, such as its rate. */
export interface Figure<T> {
  of(slices: readonly T[]): number;
  readonly better: 'more' | 'less';
  /**
   * The part by which two clusters of the same program may differ in this figure for as long as they run. Slices cannot show
   * that difference, since they all come from the same two clusters, so it is added to the interval.
   */
  readonly clusterSpread: number;
  /** Whether these slices have enough calls for an interval. Default: they have. */
  isSupported?(slices: readonly T[]): boolean;
}

export interface Interval {
  readonly low: number;
  readonly high: number;
}

export interface Comparison {
  readonly ours: number;
  readonly theirs: number;
  readonly ratio: number;
  /** The 95 % confidence interval of the ratio; null if the slices or their calls are too few. */
  readonly interval: Interval | null;
  /** Null unless the interval excludes 1. */
  readonly verdict: 'better' | 'worse' | null;
}

/** The slices of both stores that were measured at the same time, or one right after the other. */
export type Pair<T> = readonly [ours: T, theirs: T];

export const pairsOf = <T>(ours: readonly T[], theirs: readonly T[]): Pair<T>[] =>
  ours.slice(0, theirs.length).map((slice, i) => [slice, theirs[i]!]);

export function compare<T>(pairs: readonly Pair<T>[], figure: Figure<T>): Comparison {
  const [ours, theirs] = valuesOf(pairs, figure);
  const ratio = ours / theirs;
  const isSupported = pairs.length >= PAIRS_MIN && sidesOf(pairs).every((side) => figure.isSupported?.(side) ?? true);
  const factor = isSupported ? Math.exp(Math.hypot(samplingError(pairs, figure), figure.clusterSpread)) : Number.NaN;
  if (!Number.isFinite(factor)) return { ours, theirs, ratio, interval: null, verdict: null };
  const interval = { low: ratio / factor, high: ratio * factor };
  if (interval.low <= 1 && interval.high >= 1) return { ours, theirs, ratio, interval, verdict: null };
  const isBetter = figure.better === 'more' ? ratio > 1 : ratio < 1;
  return { ours, theirs, ratio, interval, verdict: isBetter ? 'better' : 'worse' };
}

/** Whether the interval reaches no further than a tenth from the ratio. */
export const isPrecise = ({ ratio, interval }: Comparison): boolean =>
  interval !== null && interval.high <= 1.1 * ratio;

export const intervalText = ({ interval }: Comparison): string =>
  interval === null ? 'too few samples' : `${interval.low.toFixed(2)} to ${interval.high.toFixed(2)}`;

/**
 * Half the width of the interval of the ratio's logarithm. The jackknife gives the standard error: it leaves out one pair at a time.
 * So a ratio that rests on a single slice gets no verdict, as when one stall decides a 99th percentile.
 */
function samplingError<T>(pairs: readonly Pair<T>[], figure: Figure<T>): number {
  const count = pairs.length;
  const logs = pairs.map((_, leftOut) => {
    const [ours, theirs] = valuesOf(
      pairs.filter((_, i) => i !== leftOut),
      figure,
    );
    return Math.log(ours / theirs);
  });
  const mean = logs.reduce((sum, log) => sum + log) / count;
  const squares = logs.reduce((sum, log) => sum + (log - mean) ** 2, 0);
  return student(count - 1) * Math.sqrt((squares * (count - 1)) / count);
}

/** Beyond the table, the approximation is off by less than 1 %. */
const student = (freedom: number): number => STUDENT[freedom - 1] ?? 1.96 + 2.6 / freedom;

const sidesOf = <T>(pairs: readonly Pair<T>[]): [T[], T[]] => [
  pairs.map(([ours]) => ours),
  pairs.map(([, theirs]) => theirs),
];

function valuesOf<T>(pairs: readonly Pair<T>[], figure: Figure<T>): [ours: number, theirs: number] {
  const [ours, theirs] = sidesOf(pairs);
  return [figure.of(ours), figure.of(theirs)];
}
