/** A call as a program prints it: `read 1767225600000 1.250 [problem]`, with ms since the epoch and its duration. */
export interface Call {
  readonly what: string;
  readonly at: number;
  readonly ms: number;
  /** '' for none. */
  readonly problem: string;
}

/** @returns null for a line that is none */
export function parseCall(line: string): Call | null {
  const [, what, at, ms, problem] = /^(\S+) (\d+) ([\d.]+) ?(.*)$/.exec(line) ?? [];
  if (what === undefined) return null;
  return { what, at: Number(at), ms: Number(ms), problem: problem!.trim() };
}

/** Period in which a killed member excuses failed calls, in ms since the epoch. Set during the run. */
export interface Outage {
  from: number;
  until: number;
}

/** The calls of one program in one stage. */
export class Tally {
  calls = 0;
  /** Calls that no killed member excuses. */
  failures = 0;
  excused = 0;
  /** The longest time without a call that succeeded, in an outage, ms. */
  pauseMs = 0;
  slowest: Call | null = null;
  /** Each kind of call that failed, with the first reason, and how often it did. */
  readonly problems = new Map<string, { first: string; times: number }>();
  readonly #outage: Outage;
  #succeeded = Number.POSITIVE_INFINITY;

  constructor(outage: Outage = { from: Number.POSITIVE_INFINITY, until: Number.POSITIVE_INFINITY }) {
    this.#outage = outage;
  }

  add(call: Call): void {
    const { from, until } = this.#outage;
    const end = call.at + call.ms;
    this.calls++;
    if (call.ms > (this.slowest?.ms ?? -1)) this.slowest = call;
    const isInOutage = end >= from && call.at <= until;
    if (isInOutage) this.pauseMs = Math.max(this.pauseMs, end - this.#succeeded);
    if (call.problem === '') {
      this.#succeeded = end;
    } else if (isInOutage) {
      this.excused++;
    } else {
      this.fail(call.what, call.problem);
    }
  }

  fail(what: string, problem: string): void {
    this.failures++;
    const seen = this.problems.get(what);
    if (seen) seen.times++;
    else this.problems.set(what, { first: problem, times: 1 });
  }
}
