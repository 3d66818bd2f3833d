import { Durations, Histogram } from '../../../base/util/collections/histogram.js';
import type { Rpc } from '../../../base/wire/index.js';
import { Maintenance } from '../../../base/wire/index.js';
import type { UnaryCall } from '../call.js';
import type { Status } from '../errors.js';
import type { SlowCalls } from './slow-calls.js';
import type { Traffic } from './top/traffic.js';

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
  /** Duration of calls by outcome, from 1 ms to 9 minutes. Only the service Maintenance has metrics that need it. */
  readonly durations: Durations | null;
  readonly #now: () => number;
  readonly #traffic: Traffic;
  readonly #slow: SlowCalls | null;

  /** @param now clock in ms @param timed whether to measure `times` @param slow logs slow calls */
  constructor(rpc: Rpc, now: () => number, traffic: Traffic, timed: boolean, slow: SlowCalls | null) {
    this.rpc = rpc;
    this.#now = now;
    this.#traffic = traffic;
    this.times = timed ? new Histogram(HANDLING_SECONDS) : null;
    this.durations = rpc.service === Maintenance.Hash.service ? new Durations(0.001, 20) : null;
    this.#slow = slow;
  }

  /** Counts a new call. @returns its start time, for `end` */
  start(): number {
    this.started++;
    if (this.durations !== null) this.durations.running++;
    return this.#now();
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

  /** @param startedAt result of `start` @returns the time of the end */
  end(code: number, startedAt: number): number {
    const now = this.#now();
    this.handled[code]!++;
    this.times?.observe((now - startedAt) / 1000);
    if (this.durations !== null) {
      this.durations.running--;
      this.durations.observe(now - startedAt, code === 0);
    }
    return now;
  }

  /**
   * Like `end`, but also counts the unary call for `keelctl top`, ends its span, and logs it if it was slow.
   * @param bytes size of the response
   */
  endUnary(status: Status, startedAt: number, call: UnaryCall, bytes: number): void {
    const { code } = status;
    const now = this.end(code, startedAt);
    this.#traffic.unary(this.rpc, call, code !== 0, bytes, now);
    call.span?.endUnary(status, call, now);
    this.#slow?.note(this.rpc, call, startedAt, now, bytes);
  }
}

/** Maximum number of versions counted separately, since clients can send any text. Further versions count as unknown. */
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
