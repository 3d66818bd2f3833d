/** What each process has done in a run and in a search, so that a pass says what it has covered. */
import * as wire from '../../base/wire/index.js';
import { decodeReply, decodeRequest, methodOf } from '../report/wire-words.js';
import type { ProcessCoverage } from './api.js';

const EXITS_OF_A_LOOP = 3;
const WRITES: Readonly<Record<string, number>> = {
  Put: wire.OpKind.PUT,
  DeleteRange: wire.OpKind.DELETE_RANGE,
  Txn: wire.OpKind.TXN,
};
/** The value with which `once` claims a tick. Like a lock, it only precedes the work. */
const CLAIM = /^\{"tick":/;

/** All starts of one process in one run. */
export class Activity implements ProcessCoverage {
  starts = 0;
  requests = 0;
  waits = 0;
  faults = 0;
  /** A sentence for each exit with an error. */
  readonly exits: string[] = [];
  /** Its `process.exitCode` when its function returned. */
  exitCode = 0;
  /** Whether a call of an exposed function has succeeded, and the error of the last call that has not. */
  hasServed = false;
  callError: string | undefined;
  #hasWrittenAfterExit = false;
  readonly #leasedKeys = new Set<string>();

  get isInCrashLoop(): boolean {
    return this.exits.length >= EXITS_OF_A_LOOP && !this.#hasWrittenAfterExit;
  }

  noteResponse(path: string, request: Buffer, response: Buffer): void {
    const kind = WRITES[methodOf(path)];
    if (kind === undefined || this.exits.length === 0) return;
    const op = { kind, request: decodeRequest(path, request) } as wire.RequestOp;
    this.#hasWrittenAfterExit ||= this.#hasWritten(op, decodeReply(path, response));
  }

  /** The keys of locks and registrations have a lease, and do not count. */
  #hasWritten({ kind, request }: wire.RequestOp, response: unknown): boolean {
    switch (kind) {
      case wire.OpKind.PUT:
        if (request.lease !== 0n) this.#leasedKeys.add(request.key);
        return request.lease === 0n && !CLAIM.test(request.value.toString());
      case wire.OpKind.DELETE_RANGE:
        return (response as wire.DeleteRangeResponse).deleted > 0 && !this.#leasedKeys.has(request.key);
      case wire.OpKind.TXN: {
        const { succeeded, responses } = response as wire.TxnResponse;
        return (succeeded ? request.success : request.failure).some((op, i) =>
          this.#hasWritten(op, responses[i]!.response),
        );
      }
      default:
        return false;
    }
  }
}

export type Activities = ReadonlyMap<string, Activity>;

function loopText({ exits }: Activity): string {
  return `${exits.at(-1)}. It has exited ${exits.length} times without any fault, and has written nothing but locks and leased keys after its first exit`;
}

/** Returns a sentence for each process that is in a crash loop. */
export function crashLoopsIn(calm: Activities): string[] {
  return [...calm.values()].filter(({ isInCrashLoop }) => isInCrashLoop).map(loopText);
}

export function coverageOf(runs: readonly Activities[]): Record<string, ProcessCoverage> {
  const sums = new Map<string, Record<keyof ProcessCoverage, number>>();
  for (const [name, activity] of runs.flatMap((run) => [...run])) {
    const sum = sums.get(name) ?? { starts: 0, requests: 0, waits: 0, faults: 0 };
    for (const key of ['starts', 'requests', 'waits', 'faults'] as const) sum[key] += activity[key];
    sums.set(name, sum);
  }
  return Object.fromEntries(sums);
}

/** Returns at most one warning for each process of the run without faults. */
export function warningsOf(calm: Activities, coverage: Record<string, ProcessCoverage>): string[] {
  return [...calm].flatMap(([name, activity]) => {
    const doubt = doubtAbout(name, activity);
    if (doubt !== undefined) return `${doubt}, so its work may be untested`;
    const { starts, requests, waits, faults } = coverage[name]!;
    if (requests + waits === 0)
      return `${name} did nothing: it made no request and no wait. Give it work, and use its own client`;
    if (starts > activity.starts && requests + waits === activity.requests + activity.waits)
      return `${name} did nothing after the first run. A module runs only once, so start the service with a function`;
    return faults === 0 ? `no fault has struck ${name}. Raise the option runs, or give it work before sim.heal()` : [];
  });
}

/** Says what has gone wrong for a process in the run without faults, if anything. */
function doubtAbout(name: string, activity: Activity): string | undefined {
  const { isInCrashLoop, exits, exitCode, hasServed, callError } = activity;
  if (isInCrashLoop) return loopText(activity);
  if (exits.length > 0) return `${exits[0]} without any fault`;
  if (exitCode !== 0) return `${name} has ended with process.exitCode ${exitCode} without any fault`;
  return hasServed || callError === undefined
    ? undefined
    : `every call of ${name} has failed without any fault (${callError})`;
}
