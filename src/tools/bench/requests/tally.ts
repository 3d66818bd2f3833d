import type { CallError } from '../connection.js';
import { Histogram } from '../histogram.js';
import type { Slice } from '../work.js';

/** A server may put a new id into each error's text. */
const CAUSES_MAX = 20;

/** Counts failed puts by their cause. */
export class Failures {
  readonly byCause = new Map<string, number>();
  count = 0;

  record({ message }: CallError): void {
    const cause = this.byCause.has(message) || this.byCause.size < CAUSES_MAX ? message : 'other errors';
    this.byCause.set(cause, (this.byCause.get(cause) ?? 0) + 1);
    this.count++;
  }
}

/** The results of one uninterrupted load, cut into slices by the time at which each put ended. */
export class Tally {
  readonly #began: number;
  readonly #sliceMs: number;
  readonly #slices: { latency: Histogram; failed: number; unsent: number; longestPauseMs: number }[];
  /** Since this moment a put has been due, and none has been acknowledged. It may lie in the future. */
  waitingSince: number;
  lastEndAt: number;

  constructor(began: number, durationMs: number, slices: number) {
    this.#began = began;
    this.#sliceMs = durationMs / slices;
    this.#slices = Array.from({ length: slices }, () => ({
      latency: new Histogram(),
      failed: 0,
      unsent: 0,
      longestPauseMs: 0,
    }));
    this.waitingSince = began;
    this.lastEndAt = began;
  }

  /** @param latencyMs null for a put that failed */
  record(now: number, latencyMs: number | null): void {
    const slice = this.#slices[this.#indexAt(now)]!;
    this.lastEndAt = now;
    if (latencyMs === null) slice.failed++;
    else slice.latency.record(latencyMs);
    slice.longestPauseMs = Math.max(slice.longestPauseMs, now - this.waitingSince);
  }

  /** Puts that were never sent count with the time that they have waited. Leaving them out would hide a stall at the end. */
  recordUnsent(now: number, count: number, firstDueAt: number, lastDueAt: number): void {
    const slice = this.#slices[this.#indexAt(now)]!;
    slice.unsent = count;
    slice.latency.recordRange(now - lastDueAt, now - firstDueAt, count);
  }

  finish(endedAt: number): Slice[] {
    const slices = this.#slices.slice(0, this.#indexAt(endedAt) + 1);
    const last = slices.at(-1)!;
    last.longestPauseMs = Math.max(last.longestPauseMs, endedAt - this.waitingSince);
    const lastMs = endedAt - this.#began - (slices.length - 1) * this.#sliceMs;
    return slices.map((slice) => ({ ...slice, elapsedMs: slice === last ? lastMs : this.#sliceMs }));
  }

  #indexAt(now: number): number {
    return Math.min(this.#slices.length - 1, Math.floor((now - this.#began) / this.#sliceMs));
  }
}
