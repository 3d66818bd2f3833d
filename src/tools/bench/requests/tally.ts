import type { CallError } from '../connection.js';
import { Histogram } from '../histogram.js';
import type { Kind, Slice } from '../work.js';
import { KINDS } from '../work.js';
import { WrongAnswer } from './read.js';

/** A server may request a new id into each error's text. */
const CAUSES_MAX = 20;

/** Counts failed requests by their cause. */
export class Failures {
  readonly byCause = new Map<string, number>();
  count = 0;
  hasWrongAnswer = false;

  record(error: CallError): void {
    const { message } = error;
    this.hasWrongAnswer ||= error instanceof WrongAnswer;
    const cause = this.byCause.has(message) || this.byCause.size < CAUSES_MAX ? message : 'other errors';
    this.byCause.set(cause, (this.byCause.get(cause) ?? 0) + 1);
    this.count++;
  }
}

const makePart = () => ({ latency: new Histogram(), unsent: 0 });

/** The results of one uninterrupted load, cut into slices by the time at which each request ended. */
export class Tally {
  readonly #began: number;
  readonly #sliceMs: number;
  readonly #slices: { parts: Record<Kind, ReturnType<typeof makePart>>; failed: number; longestPauseMs: number }[];
  /** Since this moment a request has been due, and none has succeeded. It may lie in the future. */
  waitingSince: number;
  lastEndAt: number;

  constructor(began: number, durationMs: number, slices: number) {
    this.#began = began;
    this.#sliceMs = durationMs / slices;
    this.#slices = Array.from({ length: slices }, () => ({
      parts: { reads: makePart(), puts: makePart() },
      failed: 0,
      longestPauseMs: 0,
    }));
    this.waitingSince = began;
    this.lastEndAt = began;
  }

  /** @param latencyMs null for a request that failed */
  record(kind: Kind, now: number, latencyMs: number | null): void {
    const slice = this.#slices[this.#indexAt(now)]!;
    this.lastEndAt = now;
    if (latencyMs === null) slice.failed++;
    else slice.parts[kind].latency.record(latencyMs);
    slice.longestPauseMs = Math.max(slice.longestPauseMs, now - this.waitingSince);
  }

  /** Requests that were never sent count with the time that they have waited. Leaving them out would hide a stall at the end. */
  recordUnsent(now: number, counts: Record<Kind, number>, firstDueAt: number, lastDueAt: number): void {
    const { parts } = this.#slices[this.#indexAt(now)]!;
    for (const kind of KINDS) {
      parts[kind].unsent = counts[kind];
      parts[kind].latency.recordRange(now - lastDueAt, now - firstDueAt, counts[kind]);
    }
  }

  finish(endedAt: number): Slice[] {
    const slices = this.#slices.slice(0, this.#indexAt(endedAt) + 1);
    const last = slices.at(-1)!;
    last.longestPauseMs = Math.max(last.longestPauseMs, endedAt - this.waitingSince);
    const lastMs = endedAt - this.#began - (slices.length - 1) * this.#sliceMs;
    return slices.map((slice) => {
      const { reads, puts } = slice.parts;
      const latency = Histogram.merged([reads.latency, puts.latency]);
      return {
        ...slice,
        latency,
        unsent: reads.unsent + puts.unsent,
        elapsedMs: slice === last ? lastMs : this.#sliceMs,
      };
    });
  }

  #indexAt(now: number): number {
    return Math.min(this.#slices.length - 1, Math.floor((now - this.#began) / this.#sliceMs));
  }
}
