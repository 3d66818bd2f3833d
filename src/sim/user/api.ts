import type { KeelClient } from '../../client/index.js';

/** One run of a test against a new simulated cluster of three members. */
export interface Simulation {
  /** A client for set-up and checks. No fault aims at it, and its requests have no timeout. */
  readonly client: KeelClient;
  /** Runs a function as a process, and resolves with its result. After a crash, the function starts again. */
  process<T>(name: string, main: (context: ProcessContext) => T | Promise<T>): Promise<T>;
  /** Ends all faults for the rest of the run, and waits until the cluster serves. */
  heal(): Promise<void>;
}

/** What the function of a process gets at each start. */
export interface ProcessContext {
  readonly client: KeelClient;
  /** How often the process has crashed, or has exited with a status other than 0. */
  readonly restarts: number;
  /** Hands a function to the test. Each call runs in this process, and rejects if it crashes. After a restart, calls reach the function that the new start has exposed. */
  readonly expose: <Args extends unknown[], T>(handler: (...args: Args) => T) => (...args: Args) => Promise<Awaited<T>>;
}

/** What a process has done in all runs of a search. */
export interface ProcessCoverage {
  readonly starts: number;
  /** Its requests to the store, including the renewals of leases. */
  readonly requests: number;
  /** Its timers that have fired, and its results of files, crypto and zlib. */
  readonly waits: number;
  /** The faults that have struck it, or that have struck the cluster at one of its requests. */
  readonly faults: number;
}

/** The first four kinds strike a process, and the others the cluster. */
export type FaultKind =
  | 'pause'
  | 'crash'
  | 'cut'
  | 'disconnect'
  | 'member-crash'
  | 'leader-cut'
  | 'quorum-loss'
  | 'compact';

/** A fault, and the request, the wait or the time at which it strikes. */
export interface Fault {
  readonly kind: FaultKind;
  /** The process whose requests are counted, and which gets the fault. By default the requests of all processes count. */
  readonly process?: string | undefined;
  /** Counts only the requests to this RPC, such as `Range`, `Put` or `Txn`. Each message of a `Watch` counts as a request. */
  readonly method?: string | undefined;
  /** The number of the request, from 1. Without it, `wait` or `step`, the time counts from the start of the process. */
  readonly call?: number | undefined;
  /** In place of `call`: the number of one of the process's own timers, from 1, in the order in which they fire. It strikes just before. */
  readonly wait?: number | undefined;
  /** Like `wait`, but counts the results of files, crypto and zlib, and the timers inside the test's calls of the process's client. */
  readonly step?: number | undefined;
  /** The default is `before-request`. At `before-answer`, the store has applied the request. */
  readonly at?: 'before-request' | 'before-answer' | 'after-answer' | undefined;
  /** Strikes this much later. */
  readonly afterMs?: number | undefined;
  /** The duration. By default a fault outlasts the leases of its process, and a crashed process starts again after a second. */
  readonly forMs?: number | undefined;
}

/** Everything that decides a run. It is plain JSON. */
export interface Schedule {
  /** Decides the network's delays and all random numbers. The default is 0. */
  readonly seed?: number | undefined;
  readonly faults: readonly Fault[];
}
