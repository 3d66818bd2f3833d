import type { Metrics, RoundReport } from './metrics.js';
import { medianOf } from './metrics.js';
import { ceilingRows, olderRows, summaryRows } from './summary.js';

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

/** The report as tables for a terminal. */
export function table(report: Report): string {
  const tables = [roundRows, ceilingRows, olderRows, summaryRows].map((rows) => rows(report.rounds));
  const texts = tables.filter((rows) => rows.length > 1).map((rows, i) => align(rows, i === 0 ? 2 : 1));
  return [headLines(report), ...texts].map((lines) => lines.join('\n')).join('\n\n');
}

export function headLines({ machine, versions }: Report): string[] {
  return Object.entries({ ...machine, ...versions }).map(([name, text]) => `${name}: ${text}`);
}

/** A head, and a line for each round and system, with the ratio to the last system. */
export function roundRows(rounds: readonly RoundReport[]): string[][] {
  const rows = [HEAD];
  for (const { name, runs } of rounds) {
    const medians = Object.entries(runs).map(([label, all]) => [label, medianOf(all)] as const);
    const reference = medians.at(-1)?.[1];
    for (const [i, [label, own]] of medians.entries()) {
      const compared = reference && own !== reference ? reference : undefined;
      const { latency } = own;
      rows.push([
        i === 0 ? name : '',
        label,
        result(own),
        compared ? ratio(resultOf(own), resultOf(compared)) : '',
        own.cpuMicros > 0 ? own.cpuMicros.toFixed(own.cpuMicros < 10 ? 1 : 0) : '',
        compared ? ratio(own.cpuMicros, compared.cpuMicros) : '',
        ...(latency
          ? [latency.p50, latency.p99, latency.p999, latency.max].map((ms) => ms.toFixed(2))
          : ['', '', '', '']),
        own.failed > 0 ? String(own.failed) : '',
        remarks(own, reference),
      ]);
    }
  }
  return rows;
}

export function result(metrics: Metrics): string {
  const { amount, perSecond } = metrics;
  if (amount) return `${Math.round(amount.value).toLocaleString('en')} ${amount.unit}`;
  if (perSecond > 0 && perSecond < 10) return `${perSecond.toFixed(1)} /s`;
  return perSecond > 0 ? `${Math.round(perSecond).toLocaleString('en')} /s` : '-';
}

/** The number by which two systems are compared. */
function resultOf(metrics: Metrics): number {
  return metrics.amount?.value ?? metrics.perSecond;
}

/** Caveats for the reader, e.g. that two systems' answers differ, so that their rates cannot be compared. */
function remarks(own: Metrics, reference: Metrics | undefined): string {
  const [a, b] = [own.bytesPerAnswer ?? 0, reference?.bytesPerAnswer ?? 0];
  const unequal = a > 0 && b > 0 && Math.abs(a - b) > 0.05 * b + 16;
  return [own.generator === 'h2load' ? 'h2load' : '', own.note ?? '', unequal ? `ANSWERS OF ${a} BYTES, NOT ${b}` : '']
    .filter((text) => text !== '')
    .join(', ');
}

function ratio(own: number, other: number): string {
  return own > 0 && other > 0 ? `${(own / other).toFixed(2)}x` : '';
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
