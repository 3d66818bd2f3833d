/** The results of `keel bench`. */
import type { Costs } from './costs.js';
import type { Histogram } from './histogram.js';
import { cost, percentile, rate } from './method/figures.js';
import type { Figure } from './method/statistics.js';
import { compare, intervalText, pairsOf } from './method/statistics.js';
import type { Row, Slice } from './work.js';
import { whole } from './work.js';

const CELL_WIDTH = 14;

export interface Column {
  readonly name: string;
  readonly slices: readonly Slice[];
}

const calls = ({ latency }: Slice): number => latency.count;

export const rateRow = (label: string): Row => ({
  label,
  figure: rate(calls, ({ elapsedMs }) => elapsedMs),
  text: whole,
});

export const latencyRow = (label: string, quantile: number, of: (slice: Slice) => Histogram): Row => ({
  label: `${label}, ms`,
  figure: percentile(quantile, of),
  text: (ms) => ms.toFixed(ms < 10 ? 2 : 1),
});

export const LATENCY_ROWS: readonly Row[] = [
  latencyRow('median', 0.5, ({ latency }) => latency),
  latencyRow('99 %', 0.99, ({ latency }) => latency),
  latencyRow('slowest', 1, ({ latency }) => latency),
];

const perWrite = (name: keyof Costs): Figure<Slice> => cost(({ costs }) => costs?.[name] ?? Number.NaN, calls);

export const COST_ROWS: readonly Row[] = [
  { label: 'CPU a write, µs', figure: perWrite('cpuMicros'), text: whole },
  { label: 'to disk a write, bytes', figure: perWrite('diskBytes'), text: whole },
  { label: 'syncs a write', figure: perWrite('syncs'), text: (syncs) => syncs.toFixed(2) },
];

/** The figures of one store, or those of two with their ratios, and then what can be concluded from each ratio. */
export function tableOf(rows: readonly Row[], columns: readonly Column[]): string {
  const [ours, theirs] = columns as [Column, Column?];
  // A cluster that was running already has no figures of costs.
  const known = rows.filter(({ figure }) => !Number.isNaN(figure.of(ours.slices)));
  if (theirs === undefined)
    return align([['', ours.name], ...known.map(({ label, figure, text }) => [label, text(figure.of(ours.slices))])]);
  const figures = [['', ours.name, theirs.name, 'ratio']];
  const verdicts = [['', '95 % interval of the ratio'.padStart(2 * CELL_WIDTH), 'verdict']];
  for (const { label, figure, text } of known) {
    const comparison = compare(pairsOf(ours.slices, theirs.slices), figure);
    figures.push([label, text(comparison.ours), text(comparison.theirs), `${comparison.ratio.toFixed(2)}x`]);
    verdicts.push([label, intervalText(comparison).padStart(2 * CELL_WIDTH), comparison.verdict ?? 'none']);
  }
  return `${align(figures)}\n${align(verdicts)}`;
}

function align(rows: readonly (readonly string[])[]): string {
  const width = 1 + Math.max(...rows.map(([label]) => label!.length));
  return rows
    .map(([label, ...cells]) => `${label!.padEnd(width)}${cells.map((cell) => cell.padStart(CELL_WIDTH)).join('')}\n`)
    .join('');
}
