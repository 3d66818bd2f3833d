/** What happened in one run, as plain data. All times are virtual ms since the cluster was made. */
import type { Subject } from '../history/index.js';

export type MemberState = 'leader' | 'follower' | 'learner' | 'candidate' | 'leaderless' | 'paused' | 'down';

/** A time in which a member kept its state and its term. */
export interface MemberSpan {
  readonly member: string;
  readonly state: MemberState;
  readonly term: number;
  readonly startMs: number;
  endMs: number;
  /** How the span began, such as "leads in term 3", with the state of the log. */
  readonly text: string;
  /** Whether it began with a won election, a stop or a restart. The last lines leave the other spans out. */
  readonly isNotable: boolean;
}

/** A call of a client. A message of a stream is a call that takes no time. */
export interface ClientCall {
  readonly client: string;
  readonly member: string;
  readonly startMs: number;
  /** Null while the client waits. */
  endMs: number | null;
  readonly request: string;
  readonly subjects: readonly Subject[];
  /** Empty for a message that a client sends on a stream. */
  answer: string;
  outcome: 'ok' | 'fail' | 'unknown';
  /** The revision in the header of its answer. */
  revision?: number | undefined;
  /** What really became of a write whose outcome is unknown to its client. */
  effect?: string;
  /** Whether the failed check blames this call. */
  isMarked?: boolean;
}

export interface FaultSpan {
  readonly startMs: number;
  /** May lie beyond the end of the run. */
  readonly endMs: number;
  readonly text: string;
}

export interface LoggedError {
  readonly startMs: number;
  readonly member: string;
  readonly text: string;
}

export interface Recording {
  readonly endMs: number;
  readonly spans: readonly MemberSpan[];
  readonly calls: readonly ClientCall[];
  readonly faults: readonly FaultSpan[];
}

export interface BrokenPromise {
  /** One sentence that says what should have held. A user's test has only its error. */
  readonly promise?: string;
  /** What was expected and what was seen. */
  readonly details: string;
  readonly atMs: number;
  /** The keys and leases at fault. Together with those of the marked calls, they choose the calls to show. */
  readonly subjects?: readonly Subject[];
  /** The calls to show, in place of that choice. */
  readonly calls?: readonly ClientCall[];
}

export interface Report extends Recording {
  /** Names the run, such as "Seed 7". */
  readonly title: string;
  readonly failure: BrokenPromise | null;
  /** The errors that members have logged, in the order of time. */
  readonly errors?: readonly LoggedError[];
  /** The command or option that repeats the run. */
  readonly replay?: string;
}
