import type { Histogram } from '../src/tools/bench/histogram.js';
import type { Background } from '../src/tools/bench/method/slices.js';
import type { Comparison } from '../src/tools/bench/method/statistics.js';
import type { DriveResult } from '../test/support/load/drive.js';

/** What one slice of a round has measured on one system. */
export interface Metrics {
  /** 0 where `amount` is what was measured. */
  perSecond: number;
  operations: number;
  failed: number;
  /** CPU time of the three members per operation, microseconds. */
  cpuMicros: number;
  /** Milliseconds; null where the generator does not tell. */
  latency: { p50: number; p99: number; p999: number; max: number } | null;
  /** For percentiles over all slices; they are left out of JSON files. `others` has the calls at members with a fast disk. */
  histograms?: { latency?: Histogram; events?: Histogram; others?: Histogram };
  /** A measurement for which less is better: a time or an amount of memory. */
  amount?: { value: number; unit: 'ms' | 'MiB' };
  /** Bytes of an answer, where the generator tells: equal work has equal answers. */
  bytesPerAnswer?: number;
  generator: 'h2load' | 'etcdctl' | 'own' | 'benchmark' | 'none';
  /** Further figures of the published table. CPU times are per operation. */
  figures?: Partial<
    Record<
      | 'leaderMicros'
      | 'mainMicros'
      | 'eventP99Ms'
      | 'peakMiB'
      | 'anonymousMiB'
      | 'diskBytes'
      | 'syncs'
      | 'storeMicros'
      | 'storeMiB',
      number
    >
  >;
  /** The load generator's part of the CPU time that it and the members took together, from 0 to 1. */
  generatorShare?: number;
  note?: string;
}

export type Measured = Omit<DriveResult, 'latency'> & { latency: Histogram | null; dataBytes?: number };

export function toMetrics(result: Measured, cpu: number, generator: Metrics['generator']): Metrics {
  const { done, failed, elapsedMs, latency, dataBytes } = result;
  return {
    ...(dataBytes ? { bytesPerAnswer: Math.round(dataBytes / Math.max(1, done)) } : {}),
    perSecond: (done / elapsedMs) * 1000,
    operations: done,
    failed,
    cpuMicros: done > 0 ? cpu / done : 0,
    latency: latency && quantiles(latency),
    ...(latency && { histograms: { latency } }),
    generator,
  };
}

/** Charges the operations of a slice with the work that the store has done after them. */
export function withBackground(slice: Metrics, { ms, cpuMicros, diskBytes }: Background): Metrics {
  const { operations, perSecond } = slice;
  if (operations === 0 || slice.cpuMicros === 0) return slice;
  const cpu = slice.cpuMicros + cpuMicros / operations;
  const figures = { ...slice.figures };
  if (figures.diskBytes !== undefined) figures.diskBytes += diskBytes / operations;
  if (figures.storeMicros) figures.storeMicros += cpuMicros / operations;
  // The background work is not counted by thread, so the leader's threads are taken to have their usual share of it.
  if (figures.leaderMicros) figures.leaderMicros *= cpu / slice.cpuMicros;
  if (figures.mainMicros) figures.mainMicros *= cpu / slice.cpuMicros;
  return { ...slice, perSecond: operations / (operations / perSecond + ms / 1000), cpuMicros: cpu, figures };
}

export function quantiles(latency: Histogram): NonNullable<Metrics['latency']> {
  return {
    p50: latency.quantile(0.5),
    p99: latency.quantile(0.99),
    p999: latency.quantile(0.999),
    max: latency.max,
  };
}

/** Metrics of something that is not done so many times a second. */
export function amountOf(value: number, unit: 'ms' | 'MiB', note: string): Metrics {
  return {
    perSecond: 0,
    operations: 0,
    failed: 0,
    cpuMicros: 0,
    latency: null,
    amount: { value, unit },
    generator: 'none',
    note,
  };
}

/** A round that could not be run is a finding; the others are still worth having. */
export const FAILED: Metrics = {
  perSecond: 0,
  operations: 0,
  failed: 1,
  cpuMicros: 0,
  latency: null,
  generator: 'none',
  note: 'FAILED',
};

/** @returns the middle slice by its result, with the CPU time and each quantile replaced by their own medians */
export function medianOf(all: Metrics[]): Metrics {
  const slices = all.filter(({ note }) => note !== FAILED.note);
  if (slices.length === 0) return { ...FAILED, failed: all.length };
  const result = (metrics: Metrics) => metrics.amount?.value ?? (metrics.perSecond || metrics.cpuMicros);
  const { cpuMicros } = middle(slices, (metrics) => metrics.cpuMicros);
  const latencies = slices.flatMap(({ latency }) => latency ?? []);
  const of = (name: 'p50' | 'p99' | 'p999' | 'max') => middle(latencies, (latency) => latency[name])[name];
  const typical = middle(slices, result);
  return {
    ...typical,
    cpuMicros,
    latency: typical.latency && { p50: of('p50'), p99: of('p99'), p999: of('p999'), max: of('max') },
    // A failure in any slice counts.
    failed: all.reduce((sum, { failed }) => sum + failed, 0),
  };
}

function middle<T>(items: T[], key: (item: T) => number): T {
  return [...items].sort((a, b) => key(a) - key(b))[Math.floor(items.length / 2)]!;
}

/** The figures of one round of a benchmark. */
export interface RoundReport {
  group?: string;
  name: string;
  /** Commit that was measured, where the round is published. */
  build: string;
  node?: string;
  cpu?: string | undefined;
  /** The share of all cores, from 0 to 1, that other programs used just before this round's members started. */
  otherCpuShare?: number;
  /** Every slice, by system: ours first. The published table keeps only their median. */
  runs: Record<string, Metrics[]>;
  /** The number of slices of each system. */
  slices?: number;
  /** The rows of the published table that this round gives, by the system that ours is compared with. */
  rows?: Record<string, Row[]>;
}

export interface Row {
  readonly work: string;
  readonly unit: string;
  /** Null if the round has failed. */
  readonly comparison: Comparison | null;
  /** The load generator's part of the CPU time with each of the two systems, where the load saturates the machine. */
  readonly generatorShares?: readonly number[];
}
