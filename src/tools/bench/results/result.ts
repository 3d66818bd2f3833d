/**
 * What `--json` prints and `--baseline` reads. The tables and the report are made from it alone.
 * The report's page imports these types, so this file must import nothing that needs Node.
 */
import type { Comparison } from '../method/statistics.js';

export const FORMAT = 'keel-bench/1';

/** What a work sends. */
export type Noun = 'puts' | 'reads' | 'requests' | 'writes';

/** How a store has done at a rate, with a limit on the p99. */
export type Outcome = 'within the limit' | 'p99 too high' | 'fell behind' | 'ended early' | `${Noun} failed`;

export interface Result {
  readonly format: typeof FORMAT;
  readonly title: string;
  readonly startedAt: string;
  /** Present if a signal has ended the run early. */
  readonly isPartial?: true;
  /** Everything that two runs must share to be comparable. */
  readonly settings: Readonly<{
    machine?: string;
    rate?: number | null;
    p99LimitMs?: number | null;
    [name: string]: unknown;
  }>;
  readonly stores: readonly StoreResult[];
  /** The first store against the second, by the name of the figure. A sweep compares the p99, by the rate of the step. */
  readonly comparisons: Readonly<Record<string, Comparison>>;
  readonly notes: readonly string[];
  /** The command has succeeded only if this is empty. */
  readonly errors: readonly string[];
}

export interface StoreResult {
  readonly name: string;
  /** Present after a whole run with `--p99` at a fixed rate. */
  readonly outcome?: Outcome;
  /** A figure is absent if the work does not have it, and null if it could not be measured. */
  readonly figures: Readonly<Record<string, number | null>>;
  readonly failures: Readonly<Record<string, number>>;
  /** In a sweep, these are the percentiles of the best step. */
  readonly percentiles: readonly { readonly percent: number; readonly ms: number }[];
  readonly seconds: readonly Second[];
  readonly faults: readonly FaultMark[];
  readonly steps: readonly StepResult[];
}

export interface StepResult {
  readonly rate: number;
  readonly outcome: Outcome;
  readonly perSecond: number;
  readonly p50Ms: number | null;
  /** In a mixed work, the higher p99 of reads and puts. */
  readonly p99Ms: number | null;
  readonly latenessP99Ms: number;
}

/** The requests that ended in one second. Latencies are null if none succeeded. */
export interface Second {
  /** The end of the interval, counted from the start of the measurement. */
  readonly second: number;
  readonly perSecond: number;
  readonly failed: number;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
}

/** A fault as it has taken place. */
export interface FaultMark {
  readonly label: string;
  readonly fromSecond: number;
  readonly toSecond: number;
}

/** Rows of cells. The first row is the head, and the first cell of a row is its label. */
export type Table = readonly (readonly string[])[];

/** The JSON inside the report, from which src/ui/bench/ draws the page. */
export interface ReportData {
  readonly summary: string;
  readonly flags: string;
  readonly noun: Noun;
  readonly isSweep: boolean;
  readonly result: Result;
  readonly baseline: Result | null;
  readonly tables: readonly Table[];
}
