import type { Metrics } from './metrics.js';
import { summaryRows } from './summary.js';

export interface RoundReport {
  group: string;
  name: string;
  /** By system, the median of all repetitions. */
  metrics: Record<string, Metrics>;
}

export interface Report {
  machine: Record<string, string>;
  /** Options of the run, as on the command line. */
  options: Record<string, string>;
  /** Ours first, then what it is compared with. */
  systems: { label: string; version: string }[];
  rounds: RoundReport[];
  notes: string[];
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

/** The report as a table for people: one line a round and system, with the ratio to the last system. */
export function table(report: Report): string {
  const summary = summaryRows(report.rounds);
  return [
    ...headLines(report),
    '',
    ...align([HEAD, ...cells(report)], 2),
    ...(summary.length > 1 ? ['', ...align(summary, 1)] : []),
  ].join('\n');
}

/** Machine, versions, notes. */
export function headLines({ machine, options, systems, notes }: Report): string[] {
  const base = systems.length > 1 ? systems.at(-1)!.label : undefined;
  return [
    ...Object.entries(machine).map(([name, text]) => `${name}: ${text}`),
    ...Object.entries(options).map(([name, text]) => `${name}: ${text}`),
    ...systems.map(({ label, version }) => `${label}: ${version}`),
    ...(base === undefined ? [] : [`ratios: to ${base}, in this run on this machine`]),
    ...notes.map((note) => `NOTE: ${note}`),
  ];
}

/** The rows of the table under HEAD. */
export function cells({ systems, rounds }: Report): string[][] {
  const base = systems.length > 1 ? systems.at(-1)!.label : undefined;
  const rows: string[][] = [];
  for (const { name, metrics } of rounds) {
    const reference = base === undefined ? undefined : metrics[base];
    for (const [i, { label }] of systems.entries()) {
      const own = metrics[label];
      if (!own) continue;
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

export { HEAD };

function result(metrics: Metrics): string {
  const { amount, perSecond } = metrics;
  if (amount) return `${Math.round(amount.value).toLocaleString('en')} ${amount.unit}`;
  if (perSecond > 0 && perSecond < 10) return `${perSecond.toFixed(1)} /s`;
  return perSecond > 0 ? `${Math.round(perSecond).toLocaleString('en')} /s` : '-';
}

/** The number by which two systems are compared. */
export function resultOf(metrics: Metrics): number {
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
