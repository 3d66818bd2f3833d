/** What each process has done in a run and in a search, so that a pass says what it has covered. */
import * as wire from '../../base/wire/index.js';
import { decodeReply, decodeRequest, methodOf } from '../report/wire-words.js';
import type { ProcessCoverage } from './api.js';

const EXITS_OF_A_LOOP = 3;
const RECOVERY_MARGIN_MS = 1000;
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
  /** Whether its last start has kept running, after earlier starts have exited with an error. */
  hasRecovered = false;
  /** The calls of its exposed functions that have succeeded, and the error of the last call that has not. */
  served = 0;
  callError: string | undefined;
  #writes = 0;
  #workAtFirstExit = 0;
  #startedMs = 0;
  /** The longest time from a start to an exit with an error. */
  #longestLifeMs = 0;
  readonly #leasedKeys = new Set<string>();

  /** Its writes and the calls that it has served. Only a run without faults counts the writes, since that costs CPU time. */
  get work(): number {
    return this.#writes + this.served;
  }

  get isInCrashLoop(): boolean {
    return this.exits.length >= EXITS_OF_A_LOOP && this.work === this.#workAtFirstExit && !this.hasRecovered;
  }

  /** The time until which its last start must run to count as recovered. It is undefined if no start has exited, or if the last one has. */
  get recoversAtMs(): number | undefined {
    if (this.exits.length === 0 || this.exits.length === this.starts) return undefined;
    return this.#startedMs + 2 * this.#longestLifeMs + RECOVERY_MARGIN_MS;
  }

  noteStart(nowMs: number): void {
    this.starts++;
    this.#startedMs = nowMs;
  }

  noteExit(text: string, nowMs: number): void {
    if (this.exits.length === 0) this.#workAtFirstExit = this.work;
    this.exits.push(text);
    this.#longestLifeMs = Math.max(this.#longestLifeMs, nowMs - this.#startedMs);
  }

  noteResponse(path: string, request: Buffer, response: Buffer): void {
    const kind = WRITES[methodOf(path)];
    if (kind === undefined) return;
    const op = { kind, request: decodeRequest(path, request) } as wire.RequestOp;
    if (this.#hasWritten(op, decodeReply(path, response))) this.#writes++;
  }

  /** The keys of locks and registrations have a lease, and do not count. */
  #hasWritten({ kind, request }: wire.RequestOp, response: unknown): boolean {
    switch (kind) {
      case wire.OpKind.PUT:
        if (request.lease !== 0n) this.#leasedKeys.add(request.key);
        return request.lease === 0n && !request.ignoreLease && !CLAIM.test(request.value.toString());
      case wire.OpKind.DELETE_RANGE:
        return (response as wire.DeleteRangeResponse).deleted > 0 && !this.#leasedKeys.has(request.key);
      case wire.OpKind.TXN: {
        const { succeeded, responses } = response as wire.TxnResponse;
        const ops = succeeded ? request.success : request.failure;
        return ops.filter((op, i) => this.#hasWritten(op, responses[i]!.response)).length > 0;
      }
      default:
        return false;
    }
  }
}

export type Activities = ReadonlyMap<string, Activity>;

function loopText({ exits }: Activity): string {
  return `${exits.at(-1)}. It has exited ${exits.length} times without any fault, and after its first exit it has served no call and written only locks and leased keys`;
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

/** The run without faults, which a search makes first and repeats last. */
export interface CalmRun {
  readonly activities: Activities;
  readonly dependsOnRealTime: boolean;
}

/** Something that a search may not have tested. */
export interface Gap {
  readonly text: string;
  /** Whether the search knows that the work is untested, however many runs it makes. Such a gap fails the search. */
  readonly isCertain: boolean;
}

export const certain = (text: string): Gap => ({ text, isCertain: true });
const possible = (text: string): Gap => ({ text, isCertain: false });

export function gapsOf(first: CalmRun, repeat: CalmRun, coverage: Record<string, ProcessCoverage>): Gap[] {
  const [before, after] = [workOf(first), workOf(repeat)];
  // Real waits give each run another length, so only a repeat without any work shows that something has changed.
  const hasDropped = first.dependsOnRealTime ? before > 0 && after === 0 : after < before / 2;
  const slowed = [...first.activities].flatMap(([name, { work }]) =>
    hasDropped && (repeat.activities.get(name)?.work ?? 0) < work ? name : [],
  );
  const others = new Map([...first.activities].filter(([name]) => !slowed.includes(name)));
  const gaps = processGaps(others, coverage);
  if (!hasDropped) return gaps;
  return [
    certain(
      `${slowed.join(', ')} did less work when the search repeated its first run at its end: the writes and served calls of all processes fell from ${before} to ${after}. ` +
        "State may have survived outside the test's function, such as a queue or a flag in a module, so later runs may have tested little. Make all state inside the test's function",
    ),
    ...gaps,
  ];
}

function workOf({ activities }: CalmRun): number {
  return [...activities.values()].reduce((sum, { work }) => sum + work, 0);
}

/** Returns at most one gap for each process. */
function processGaps(calm: Activities, coverage: Record<string, ProcessCoverage>): Gap[] {
  return [...calm].flatMap(([name, activity]) => {
    const doubt = doubtAbout(name, activity);
    if (doubt !== undefined) return { ...doubt, text: `${doubt.text}, so its work may be untested` };
    const { starts, requests, waits, faults } = coverage[name]!;
    if (requests + waits === 0)
      return certain(`${name} did nothing: it made no request and no wait. Give it work, and use its own client`);
    if (starts > activity.starts && requests + waits === activity.requests + activity.waits)
      return certain(
        `${name} did nothing after the first run. A module runs only once, so start the service with a function`,
      );
    if (faults > 0) return [];
    return possible(`no fault has struck ${name}. Raise the option runs, or give it work before sim.heal()`);
  });
}

/** Says what has gone wrong for a process in the run without faults, if anything. */
function doubtAbout(name: string, activity: Activity): Gap | undefined {
  const { isInCrashLoop, exits, hasRecovered, exitCode, served, callError } = activity;
  if (isInCrashLoop) return certain(loopText(activity));
  if (served === 0 && callError !== undefined)
    return certain(`every call of ${name} has failed without any fault (${callError})`);
  if (exits.length > 0 && !hasRecovered) return possible(`${exits[0]} without any fault`);
  return exitCode === 0 ? undefined : possible(`${name} has ended with process.exitCode ${exitCode} without any fault`);
}
