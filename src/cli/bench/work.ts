import type { CallOptions, KeelClient } from '../../client/index.js';
import type { Histogram } from './histogram.js';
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
  /** @returns the flags that the user should change if so many bytes are too few for a measurement */
  adviceFor(bytesMax: number): string | undefined;
  measure(site: Site): Promise<Outcome>;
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

export interface Outcome {
  readonly figures: readonly Figure[];
  /** Part of a core that this process took. */
  readonly ownCpu: number;
}

/** One cell of the table of results, with the label of its row. */
export interface Figure {
  readonly label: string;
  readonly value: number;
  readonly text: string;
}

/** A call was answered with an error, which the load's connections do not read. */
export class Refused extends Error {}

export const whole = (n: number): string => Math.round(n).toLocaleString('en-US');

export const rateOf = ({ latency, elapsedMs }: { latency: Histogram; elapsedMs: number }): number =>
  (1000 * latency.count) / elapsedMs;

export const rateFigure = (label: string, value: number): Figure => ({ label, value, text: whole(value) });

export const timeFigure = (label: string, ms: number): Figure => ({
  label: `${label}, ms`,
  value: ms,
  text: ms.toFixed(ms < 10 ? 2 : 1),
});

export const latencyFigures = (latency: Histogram): Figure[] => [
  timeFigure('median', latency.quantile(0.5)),
  timeFigure('99 %', latency.quantile(0.99)),
  timeFigure('slowest', latency.max),
];

/** Options for a call that cleans up. It is made after Ctrl-C too, but does not keep the user waiting then. */
export const cleaningUp = (signal: AbortSignal): CallOptions =>
  signal.aborted ? { timeoutMs: HURRIED_MS } : { signal };
