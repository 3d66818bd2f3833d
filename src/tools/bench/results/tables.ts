import type { Comparison } from '../method/statistics.js';
import { intervalText } from '../method/statistics.js';
import { millis, whole } from '../text.js';
import type { Row, Work } from '../work.js';
import type { Noun, Result, StoreResult, Table } from './result.js';

const CELL_WIDTH = 14;
const UNKNOWN = '-';

type Line = Omit<Row, 'figure'>;

/** Figures that are shown without a ratio. */
const factsOf = (noun: Noun): Line[] => [
  { key: 'latenessP99Ms', label: 'generator late 99 %, ms', text: millis },
  { key: 'longestPauseMs', label: 'longest pause, ms', text: millis },
  { key: 'acknowledged', label: noun === 'puts' ? 'acknowledged puts' : `successful ${noun}`, text: whole },
  { key: 'failed', label: `failed ${noun}`, text: whole },
  { key: 'unsent', label: `unsent ${noun}`, text: whole },
  { key: 'missing', label: 'missing puts', text: whole },
];

export function tablesOf(work: Work, result: Result, baseline: Result | null): Table[] {
  const { steps, figures, verdicts, baselines } = partsOf(work, result, baseline);
  return [...steps, figures, verdicts, ...baselines].filter(hasRows);
}

/** A page is wider than a terminal, so each figure gets one row with its verdict and its baselines. */
export function reportTablesOf(work: Work, result: Result, baseline: Result | null): Table[] {
  const { steps, figures, verdicts, baselines } = partsOf(work, result, baseline);
  const baselineColumns = baselines.map((table) => {
    const head = ['', `${table[0]![1]}, baseline`, 'ratio'];
    return table.map((row, i) => (i === 0 ? head : row.toSpliced(1, 1)));
  });
  return [[verdicts, ...baselineColumns].filter(hasRows).reduce(joinByLabel, figures), ...steps].filter(hasRows);
}

const hasRows = (table: Table): boolean => table.length > 1;

function joinByLabel(left: Table, right: Table): Table {
  return left.map((row) => {
    const added = right.find(([label]) => label === row[0])?.slice(1) ?? [];
    return [...left[0]!.map((_, i) => row[i] ?? ''), ...added];
  });
}

function partsOf({ rows, noun }: Work, { stores, comparisons, settings }: Result, baseline: Result | null) {
  const answer = { key: 'rateWithinLimit', label: `${noun}/s within a p99 of ${settings.p99LimitMs} ms`, text: whole };
  const lines = [answer, ...rows];
  const steps = stores[0]!.steps.map(({ rate }) => ({ key: `${rate}`, label: `99 % at ${whole(rate)}/s` }));
  return {
    steps: [...stores.map((store) => stepsTable(store, noun)), verdictsTable(steps, comparisons)],
    figures: figuresTable(lines, noun, stores),
    verdicts: verdictsTable(rows, comparisons),
    baselines: stores.flatMap((store, i) => {
      const earlier = baseline?.stores[i];
      return earlier ? [figuresTable(lines, noun, [store, { ...earlier, name: 'baseline' }])] : [];
    }),
  };
}

const cell = (value: number | null | undefined, text: Line['text']): string =>
  typeof value === 'number' ? text(value) : UNKNOWN;

function figuresTable(lines: readonly Line[], noun: Noun, stores: readonly StoreResult[]): Table {
  const hasRatio = stores.length === 2;
  const table = [['', ...stores.map(({ name }) => name), ...(hasRatio ? ['ratio'] : [])]];
  for (const line of [...lines, ...factsOf(noun)]) {
    const values = stores.map(({ figures }) => figures[line.key]);
    const [ours, theirs] = values;
    if (ours === undefined) continue;
    const row = [line.label, ...values.map((value) => cell(value, line.text))];
    if (hasRatio && lines.includes(line))
      row.push(ours !== null && theirs ? `${(ours / theirs).toFixed(2)}x` : UNKNOWN);
    table.push(row);
  }
  return table;
}

function verdictsTable(lines: readonly Omit<Line, 'text'>[], comparisons: Readonly<Record<string, Comparison>>): Table {
  const table = [['', '95 % interval of the ratio', 'verdict']];
  for (const { key, label } of lines) {
    const comparison = comparisons[key];
    if (comparison) table.push([label, intervalText(comparison), comparison.verdict ?? 'none']);
  }
  return table;
}

function stepsTable({ name, steps }: StoreResult, noun: Noun): Table {
  const rows = steps.map(({ rate, perSecond, p50Ms, p99Ms, latenessP99Ms, outcome }) => {
    const latencies = [p50Ms, p99Ms, latenessP99Ms].map((ms) => cell(ms, millis));
    return [`${whole(rate)}/s`, whole(perSecond), ...latencies, outcome];
  });
  return [[name, `${noun}/s`, 'median, ms', '99 %, ms', 'generator late, ms', 'outcome'], ...rows];
}

export function textOf(table: Table): string {
  const widths = table[0]!.map((_, i) => Math.max(...table.map((row) => row[i]?.length ?? 0)));
  const pad = (text: string, i: number): string =>
    i === 0 ? text.padEnd(widths[0]! + 1) : text.padStart(Math.max(CELL_WIDTH, widths[i]! + 2));
  return table.map((row) => `${row.map(pad).join('')}\n`).join('');
}
