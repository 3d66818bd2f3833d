import type { CallOptions, KeelClient } from '../../client/index.js';
import type { Costs } from './costs.js';
import { Histogram } from './histogram.js';
import type { Members } from './members.js';
import type { Figure } from './method/statistics.js';
import type { Target } from './options.js';
import type { FaultMark, Noun } from './results/result.js';
import type { Timeline } from './timeline.js';

/** Bytes that a write adds to a database beside its value, at most; a database's file may take twice its rows. */
export const ROW_BYTES = 200;
/** Longest wait for any answer. */
export const SILENCE_MS = 30_000;
/** The wait for the writes in flight after Ctrl-C. One that came later would outlive the removal of the prefix. */
export const LAST_ANSWERS_MS = 500;
/** The time for each step of cleaning up after Ctrl-C. */
const HURRIED_MS = 1000;

/** A kind of traffic that `--work` names, with its sizes. */
export interface Work<R extends Run = Run> {
  /** Says what is about to be measured. */
  readonly title: string;
  readonly noun: Noun;
  /** Size of the largest value. */
  readonly valueBytes: number;
  /** Whether the requests come at a fixed rate. */
  readonly isPaced: boolean;
  readonly hasFaults?: boolean;
  /** Whether the work may write more than the site's bytes, by compacting. */
  readonly renewsRoom?: boolean;
  /** The number of slices into which a comparison of two stores cuts the work. */
  readonly slices: number;
  readonly rows: readonly Row[];
  /** @returns the flags that the user should change if so many bytes are too few for a measurement */
  adviceFor(bytesMax: number): string | undefined;
  open(site: Site): Promise<R>;
}

/** A work on one cluster. */
export interface Run {
  warmUp(): Promise<void>;
  /**
   * Does the next part of the work. A work that must not be interrupted has one part, whose results it may cut into slices.
   * After Ctrl-C it returns what it has measured so far.
   * @param slices the number of such parts in all
   */
  slice(slices: number): Promise<Slice[]>;
  /** Makes the checks that follow the last slice. @returns null if the work ends at its first failure instead of counting them */
  finish(): Promise<Findings | null>;
  close(): Promise<void>;
}

export interface Findings {
  /** Acknowledged writes that the store does not have; null if that is unknown. */
  readonly missing: number | null;
  /** Failed requests by cause. */
  readonly failures: Readonly<Record<string, number>>;
  readonly faults: readonly FaultMark[];
}

/** The cluster and the prefix that a work gets. */
export interface Site {
  readonly client: KeelClient;
  readonly target: Target;
  readonly token: string | undefined;
  readonly prefix: string;
  /** Undefined if the cluster was running already. */
  readonly members: Members | undefined;
  readonly timeline: Timeline;
  /** Bytes that the work may add to the database. */
  readonly bytesMax: number;
  readonly signal: AbortSignal;
  /** Shows the user a line about this cluster. */
  readonly tell: (line: string) => void;
  /** Adds a remark to the results. */
  readonly note: (line: string) => void;
  /** Adds an error to the results. The figures are still printed. */
  readonly fail: (line: string) => void;
  /** @returns a new token, if the target has a user */
  readonly logIn: () => Promise<string | undefined>;
  /** @returns the bytes that are left of the quota */
  readonly freeQuota: () => Promise<number>;
}

export interface Timed {
  /** From the moment at which each request was due until its answer. At full speed, a request is due when it is sent. */
  readonly latency: Histogram;
  /** At a fixed rate, the part of the latency for which the generator itself was late. */
  readonly lateness?: Histogram;
  readonly elapsedMs: number;
}

export const KINDS = ['reads', 'puts'] as const;
export type Kind = (typeof KINDS)[number];

export interface Slice extends Timed {
  /** The same requests by their kind, if the work has plain requests. */
  readonly parts?: Readonly<Record<Kind, Pick<Slice, 'latency' | 'unsent'>>>;
  readonly failed?: number;
  /** Requests that were due and never sent. `latency` includes them. */
  readonly unsent?: number;
  /** The longest time in which a request was due and none succeeded. */
  readonly longestPauseMs?: number;
  /** CPU time of this process. */
  readonly generatorMs?: number;
  /** From the moment at which a write was due until its event, if the work has watchers. */
  readonly lag?: Histogram;
  /** Known only on Linux, for members that were started for the work. */
  readonly costs?: Costs | undefined;
}

/** One row of the table of results. */
export interface Row {
  /** The name of the figure in JSON. */
  readonly key: string;
  readonly label: string;
  readonly figure: Figure<Slice>;
  readonly text: (value: number) => string;
}

export const acknowledgedIn = ({ latency, unsent = 0 }: Slice): number => latency.count - unsent;

/** @returns the slices as if they had only the requests of one kind */
export const partsOf = (slices: readonly Slice[], kind: Kind): Slice[] =>
  slices.flatMap(({ parts, elapsedMs }) => (parts ? { ...parts[kind], elapsedMs } : []));

export const total = (slices: readonly Slice[], field: 'elapsedMs' | 'failed' | 'unsent' | 'generatorMs'): number =>
  slices.reduce((sum, slice) => sum + (slice[field] ?? 0), 0);

export const latencyOf = (slices: readonly Slice[]): Histogram =>
  Histogram.merged(slices.map(({ latency }) => latency));

export const rateOf = (slices: readonly Slice[]): number =>
  (1000 * slices.reduce((sum, slice) => sum + acknowledgedIn(slice), 0)) / (total(slices, 'elapsedMs') || 1);

/** Options for a call that cleans up. It is made after Ctrl-C too, but does not keep the user waiting then. */
export const cleaningUp = (signal: AbortSignal): CallOptions =>
  signal.aborted ? { timeoutMs: HURRIED_MS } : { signal };

/** @returns a handler that ignores an error after Ctrl-C, which ends the calls and may also end the members */
export function ignoreIfAborted(signal: AbortSignal): (err: unknown) => undefined {
  return (err) => {
    if (!signal.aborted) throw err;
  };
}
