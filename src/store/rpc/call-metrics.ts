import { Durations, Histogram } from '../../base/util/histogram.js';
import type { Rpc } from '../../base/wire/index.js';
import type { SlowCalls, TimedCall } from './slow-calls.js';

/** Number of gRPC status codes. */
const CODES = 17;
/** Default buckets of Prometheus' client libraries. */
const HANDLING_SECONDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** Counters of one rpc, for gRPC's metrics. */
export class CallMetrics {
  readonly rpc: Rpc;
  started = 0;
  received = 0;
  receivedBytes = 0;
  sent = 0;
  sentBytes = 0;
  /** Ended calls by code. */
  readonly handled: Float64Array = new Float64Array(CODES);
  /** Duration of calls, seconds; null without --metrics=extensive. */
  readonly times: Histogram | null;
  /** Duration of calls by outcome, from 1 ms to 9 minutes. Empty without a clock. */
  readonly durations = new Durations(0.001, 20);
  readonly #now: (() => number) | null;
  readonly #slow: SlowCalls | null;

  /** @param now clock in ms, required by `timed` and `slow` @param slow logs slow calls */
  constructor(rpc: Rpc, now: (() => number) | null = null, timed = now !== null, slow: SlowCalls | null = null) {
    this.rpc = rpc;
    this.#now = now;
    this.times = timed ? new Histogram(HANDLING_SECONDS) : null;
    this.#slow = slow;
  }

  /** Counts a new call. @returns its start time, for `end` */
  start(): number {
    this.started++;
    this.durations.running++;
    return this.#now === null ? 0 : this.#now();
  }

  /** Counts a received message. */
  take(message: Buffer): void {
    this.received++;
    this.receivedBytes += message.length;
  }

  /** Counts a sent message. */
  give(bytes: number): void {
    this.sent++;
    this.sentBytes += bytes;
  }

  /** @param startedAt result of `start` @returns the duration of the call in ms; 0 without a clock */
  end(code: number, startedAt: number): number {
    this.handled[code]!++;
    this.durations.running--;
    if (this.#now === null) return 0;
    const took = this.#now() - startedAt;
    this.durations.observe(took, code === 0);
    this.times?.observe(took / 1000);
    return took;
  }

  /** Like `end` for a unary call, which is logged if it was slow. @param bytes of the response */
  endUnary(code: number, startedAt: number, call: TimedCall, bytes: number): void {
    const took = this.end(code, startedAt);
    this.#slow?.note(this.rpc, call, took, bytes);
  }
}

/** Maximum number of versions counted separately. Clients can send any text; further ones count as unknown. */
const VERSIONS_MAX = 100;

/** Counts calls by the metadata `client-api-version`. */
export class ClientVersions {
  readonly #calls = new Map([['unknown', { count: 0 }]]);

  count(version: string | undefined): void {
    const known = this.#calls.get(version ?? 'unknown');
    if (known !== undefined) known.count++;
    else if (this.#calls.size < VERSIONS_MAX) this.#calls.set(version ?? 'unknown', { count: 1 });
    else this.count(undefined);
  }

  *[Symbol.iterator](): Generator<readonly [version: string, count: number]> {
    for (const [version, { count }] of this.#calls) yield [version, count];
  }
}
