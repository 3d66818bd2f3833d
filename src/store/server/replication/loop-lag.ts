import { exponential } from '../../../base/util/collections/histogram.js';
import type { Logger } from '../../../base/util/interfaces/log.js';

/** Delays are kept in periods of this length, ms. */
const PERIOD_MS = 10_000;
/** The number of periods that cover the last minute, including the current period. */
const PERIODS = 7;
/** A delay of at least this length is a stall, ms. */
const STALL_MS = 50;
/** Sum of the stalls of one period at which a warning is logged, ms. */
const WARNING_MS = 1000;

/** Measures how much later than planned the main thread runs a timer, and warns if the thread is busy. */
export class LoopLag {
  /** Sum of all stalls since the start, seconds. */
  stalledSeconds = 0;
  readonly #log: Logger;
  /** The current period comes last. */
  #periods = [newPeriod(Number.NEGATIVE_INFINITY)];

  constructor(log: Logger) {
    this.#log = log.with({ caller: 'store/server/replication/loop-lag.ts' });
  }

  observe(lateMs: number, now: number): void {
    if (now - this.#periods.at(-1)!.start >= PERIOD_MS) {
      this.#periods = [...this.#periods.filter(({ start }) => now - start < PERIODS * PERIOD_MS), newPeriod(now)];
    }
    const period = this.#periods.at(-1)!;
    period.delays.observe(lateMs / 1000);
    period.longestMs = Math.max(period.longestMs, lateMs);
    if (lateMs < STALL_MS) return;
    this.stalledSeconds += lateMs / 1000;
    const hasWarned = period.stalledMs >= WARNING_MS;
    period.stalledMs += lateMs;
    if (hasWarned || period.stalledMs < WARNING_MS) return;
    this.#log.warn('the main thread is busy; give the member more CPU, or find the cause with "keelctl top"', {
      'stalled-ms': Math.round(period.stalledMs),
      'longest-stall-ms': Math.round(period.longestMs),
    });
  }

  /** @returns the delay in seconds that the fraction `part` of the last minute's delays did not exceed; 1 gives the longest */
  quantile(part: number): number {
    const { delays } = newPeriod(0);
    for (const period of this.#periods)
      for (const [i, count] of period.delays.counts.entries()) delays.counts[i]! += count;
    return Math.min(delays.quantile(part), Math.max(...this.#periods.map(({ longestMs }) => longestMs)) / 1000);
  }
}

function newPeriod(start: number) {
  return { start, delays: exponential(0.0001, 1.25, 60), longestMs: 0, stalledMs: 0 };
}
