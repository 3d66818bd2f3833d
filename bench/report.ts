import { Histogram } from '../src/tools/bench/histogram.js';
import type { Figure } from '../src/tools/bench/method/statistics.js';
import { compare, intervalText } from '../src/tools/bench/method/statistics.js';
import { CPU, pairsWithResults, resultFigure } from './figures.js';
import type { Metrics, RoundReport } from './metrics.js';
import { medianOf, quantiles } from './metrics.js';
import { ceilingRows, summary, summaryRows } from './summary.js';

export interface Report {
  machine: Record<string, string>;
  /** By system. */
  versions: Record<string, string>;
  rounds: RoundReport[];
}

/** The report as `--json` writes it. Programs read `figures`, the medians of `runs`, and `systems`. */
export function withFigures(report: Report): Report & { systems: { label: string; version: string }[] } {
  const figuresOf = ({ runs }: RoundReport) => {
    const measured = Object.entries(runs).filter(([, all]) => all.length > 0);
    return Object.fromEntries(measured.map(([label, all]) => [label, medianOf(all)]));
  };
  return {
    ...report,
    systems: Object.entries(report.versions).map(([label, version]) => ({ label, version })),
    rounds: report.rounds.map((round) => ({ ...round, figures: figuresOf(round) })),
  };
}

const HEAD = [
  'round',
  'system',
  'result',
  'ratio',
  'CPU us/op',
  'ratio',
  'p50 ms',
  'p99',
  'p99.9',
  'max',
  'failed',
  '',
];

/** The report as tables for a terminal. @param labels the systems, ours first */
export function table(report: Report, [ours, ...others]: readonly string[]): string {
  const { rounds } = report;
  const summaries = others.map((other) => summaryRows(summary(rounds, other), ours!, other));
  const tables = [roundRows(rounds), ceilingRows(rounds), ...summaries];
  const texts = tables.filter((rows) => rows.length > 1).map((rows, i) => align(rows, i === 0 ? 2 : 1));
  return [headLines(report), ...texts].map((lines) => lines.join('\n')).join('\n\n');
}

function headLines({ machine, versions }: Report): string[] {
  return Object.entries({ ...machine, ...versions }).map(([name, text]) => `${name}: ${text}`);
}

/** The lines of one round, as they are shown while the others still run. */
export const roundText = (round: RoundReport): string =>
  align(roundRows([round]), 2)
    .slice(1)
    .join('\n');

/** A head, and a line for each round and system, with the ratio to the last system and its interval. */
function roundRows(rounds: readonly RoundReport[]): string[][] {
  const rows = rounds.flatMap(({ name, runs }) => {
    const reference = Object.values(runs).at(-1)!;
    return Object.entries(runs).map(([label, own], i) => [i === 0 ? name : '', label, ...cellsOf(own, reference)]);
  });
  return [HEAD, ...rows];
}

function cellsOf(all: Metrics[], reference: Metrics[]): string[] {
  const typical = medianOf(all);
  const slices = all.filter(({ failed }) => failed === 0);
  const last = [typical.failed > 0 ? String(typical.failed) : '', remarks(typical, medianOf(reference))];
  if (slices.length === 0) return ['-', '', '', '', '', '', '', '', ...last];
  const ratio = (figure: Figure<Metrics>): string => {
    const pairs = all === reference ? [] : pairsWithResults(all, reference);
    if (pairs.length === 0) return '';
    const comparison = compare(pairs, figure);
    return `${comparison.ratio.toFixed(2)}x (${intervalText(comparison)})`;
  };
  const figure = resultFigure(typical);
  const result = figure.of(slices);
  const cpu = CPU.of(slices);
  const histograms = slices.flatMap(({ histograms }) => histograms?.latency ?? []);
  const latency = histograms.length > 0 ? quantiles(Histogram.merged(histograms)) : typical.latency;
  return [
    `${result.toLocaleString('en', { maximumFractionDigits: result < 10 ? 1 : 0 })} ${typical.amount?.unit ?? '/s'}`,
    ratio(figure),
    ...(cpu > 0 ? [cpu.toFixed(cpu < 10 ? 1 : 0), ratio(CPU)] : ['', '']),
    ...(['p50', 'p99', 'p999', 'max'] as const).map((name) => latency?.[name].toFixed(2) ?? ''),
    ...last,
  ];
}

/** Caveats for the reader, e.g. that two systems' answers differ, so that their rates cannot be compared. */
function remarks(own: Metrics, reference: Metrics | undefined): string {
  const [a, b] = [own.bytesPerAnswer ?? 0, reference?.bytesPerAnswer ?? 0];
  const unequal = a > 0 && b > 0 && Math.abs(a - b) > 0.05 * b + 16;
  return [own.generator === 'h2load' ? 'h2load' : '', own.note ?? '', unequal ? `ANSWERS OF ${a} BYTES, NOT ${b}` : '']
    .filter((text) => text !== '')
    .join(', ');
}

function align(rows: string[][], left: number): string[] {
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));
  return rows.map((row) =>
    row
      .map((cell, column) =>
        column < left || column === row.length - 1 ? cell.padEnd(widths[column]!) : cell.padStart(widths[column]!),
      )
      .join('  ')
      .trimEnd(),
  );
}
