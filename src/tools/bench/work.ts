import type { CallOptions, KeelClient } from '../../client/index.js';
import type { Costs } from './costs.js';
import type { Histogram } from './histogram.js';
import type { Figure } from './method/statistics.js';
import type { Target } from './options.js';

/** Bytes that a write adds to a database beside its value, at most; a database's file may take twice its rows. */
export const ROW_BYTES = 200;
/** Longest wait for any answer. */
export const SILENCE_MS = 30_000;
/** The wait for the writes in flight after Ctrl-C. One that came later would outlive the removal of the prefix. */
export const LAST_ANSWERS_MS = 500;
/** The time for each step of cleaning up after Ctrl-C. */
const HURRIED_MS = 1000;

/** A kind of traffic that `--work` names, with its sizes. */
export interface Work {
  /** Says what is about to be measured. */
  readonly title: string;
  /** Whether the work uses all members that were started for it. Otherwise it uses their leader. */
  readonly usesFollowers: boolean;
  /** Size of the largest value. */
  readonly valueBytes: number;
  /** Whether the writes come at a fixed rate. */
  readonly isPaced: boolean;
  /** The number of slices into which a comparison of two stores cuts the work. */
  readonly slices: number;
  readonly rows: readonly Row[];
  /** @returns the flags that the user should change if so many bytes are too few for a measurement */
  adviceFor(bytesMax: number): string | undefined;
  open(site: Site): Promise<Run>;
}

/** A work on one cluster. */
export interface Run {
  warmUp(): Promise<void>;
  /** Does the next part of the work. @param slices the number of such parts in all */
  slice(slices: number): Promise<Slice>;
  /** Tells the user what is to be said after the last slice. */
  report(): void;
  close(): Promise<void>;
}

/** The cluster and the prefix that a work gets. */
export interface Site {
  readonly client: KeelClient;
  readonly target: Target;
  readonly token: string | undefined;
  readonly prefix: string;
  /** Process ids of the members; none if they were not started for the work. */
  readonly pids: readonly number[];
  /** Bytes that the work may add to the database. */
  readonly bytesMax: number;
  readonly signal: AbortSignal;
  /** Shows the user a line about this cluster. */
  readonly tell: (line: string) => void;
}

export interface Timed {
  /** From sending each write to receiving its answer. */
  readonly latency: Histogram;
  readonly elapsedMs: number;
}

export interface Slice extends Timed {
  /** From sending a write to receiving its event, if the work has watchers. */
  readonly lag?: Histogram;
  /** Known only on Linux, for members that were started for the work. */
  readonly costs?: Costs | undefined;
}

/** One row of the table of results. */
export interface Row {
  readonly label: string;
  readonly figure: Figure<Slice>;
  readonly text: (value: number) => string;
}

/** A call was answered with an error, which the load's connections do not read. */
export class Refused extends Error {}

export const whole = (n: number): string => Math.round(n).toLocaleString('en-US');

export const rateOf = ({ latency, elapsedMs }: Timed): number => (1000 * latency.count) / (elapsedMs || 1);

export const tell = (line: string): void => void process.stderr.write(`${line}\n`);

/** Options for a call that cleans up. It is made after Ctrl-C too, but does not keep the user waiting then. */
export const cleaningUp = (signal: AbortSignal): CallOptions =>
  signal.aborted ? { timeoutMs: HURRIED_MS } : { signal };
