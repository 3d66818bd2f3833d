/** The figures by which stores are compared. */
import type { Costs } from './costs.js';
import type { Histogram } from './histogram.js';
import { cost, percentile, rate } from './method/figures.js';
import type { Figure } from './method/statistics.js';
import { millis, whole } from './text.js';
import type { Row, Slice } from './work.js';
import { acknowledgedIn, KINDS, latencyOf, partsOf } from './work.js';

export const rateRow = (label: string): Row => ({
  key: 'perSecond',
  label,
  figure: rate(acknowledgedIn, ({ elapsedMs }) => elapsedMs),
  text: whole,
});

export const latencyRow = (key: string, label: string, quantile: number, of: (slice: Slice) => Histogram): Row => ({
  key,
  label: `${label}, ms`,
  figure: percentile(quantile, of),
  text: millis,
});

export const P99_ROW = latencyRow('p99Ms', '99 %', 0.99, ({ latency }) => latency);

export const LATENCY_ROWS: readonly Row[] = [
  latencyRow('p50Ms', 'median', 0.5, ({ latency }) => latency),
  latencyRow('p90Ms', '90 %', 0.9, ({ latency }) => latency),
  P99_ROW,
  latencyRow('p999Ms', '99.9 %', 0.999, ({ latency }) => latency),
  latencyRow('maxMs', 'maximum', 1, ({ latency }) => latency),
];

/** The rate, the median and the p99 of reads and of puts. A kind that had no request has no figures. */
export const KIND_ROWS: readonly Row[] = KINDS.flatMap((kind) =>
  [rateRow(''), LATENCY_ROWS[0]!, P99_ROW].map(({ key, label, figure, text }) => ({
    key: kind + key[0]!.toUpperCase() + key.slice(1),
    label: label === '' ? `${kind}/s` : `${kind} ${label}`,
    text,
    figure: {
      ...figure,
      of: (slices) => (latencyOf(partsOf(slices, kind)).count > 0 ? figure.of(partsOf(slices, kind)) : Number.NaN),
      isSupported: (slices) => figure.isSupported?.(partsOf(slices, kind)) ?? true,
    },
  })),
);

const perWrite = (name: keyof Costs): Figure<Slice> => cost(({ costs }) => costs?.[name] ?? Number.NaN, acknowledgedIn);

export const COST_ROWS: readonly Row[] = [
  { key: 'cpuMicros', label: 'CPU a write, µs', figure: perWrite('cpuMicros'), text: whole },
  { key: 'diskBytes', label: 'to disk a write, bytes', figure: perWrite('diskBytes'), text: whole },
  { key: 'syncs', label: 'syncs a write', figure: perWrite('syncs'), text: (syncs) => syncs.toFixed(2) },
];
