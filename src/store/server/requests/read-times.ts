import { Durations } from '../../../base/util/collections/histogram.js';
import type { Clock } from '../../../base/util/interfaces/env.js';
import type { RangeRequest, TxnRequest } from '../../../base/wire/index.js';
import type { CallContext, Completion } from '../api.js';
import type { ServerError } from '../errors.js';
import type { Phases } from '../phases.js';
import { NOT_YET } from '../phases.js';
import type { SlowApplies } from '../state/slow-applies.js';

/** Times reads over the intervals that etcd uses (etcdserver/v3_server.go, etcdserver/txn/range.go). */
export class ReadTimes {
  /** Calls of Range, with their wait for a quorum. */
  readonly rangeRequests = new Durations(0.001, 14);
  /** Reads of a range from the store, which include the pages of a RangeStream. */
  readonly ranges = new Durations(0.0001, 20);
  /** Transactions that only read, after their wait for a quorum. */
  readonly txns = new Durations(0.001, 14);
  readonly clock: Clock;
  readonly slow: SlowApplies;

  constructor(clock: Clock, slow: SlowApplies) {
    this.clock = clock;
    this.slow = slow;
  }
}

/** Passes the response of a read on, and times the read. */
export class TimedRead<T> implements Completion<T> {
  readonly #times: ReadTimes;
  readonly #request: RangeRequest | TxnRequest;
  readonly #isPage: boolean;
  readonly #done: Completion<T>;
  readonly #phases: Phases | undefined;
  readonly #askedAt: number;
  /** Time at which the read from the store began; -1 until then. */
  #readAt = -1;

  constructor(times: ReadTimes, request: RangeRequest | TxnRequest, ctx: CallContext, done: Completion<T>) {
    this.#times = times;
    this.#request = request;
    this.#isPage = ctx.pageSize !== undefined;
    this.#done = done;
    this.#phases = ctx.phases;
    this.#askedAt = times.clock.now();
  }

  /** Called when the read has its quorum and its permission. */
  reading(): void {
    this.#readAt = this.#times.clock.now();
    // The pages of a RangeStream are one phase.
    if (this.#phases?.readAt === NOT_YET) this.#phases.readAt = this.#readAt;
  }

  ok(value: T): void {
    this.#end(true);
    this.#done.ok(value);
  }

  fail(err: ServerError): void {
    this.#end(false);
    this.#done.fail(err);
  }

  #end(isSuccess: boolean): void {
    const { clock, slow, ranges, rangeRequests, txns } = this.#times;
    const now = clock.now();
    const wasRead = this.#readAt >= 0;
    if ('compare' in this.#request) {
      if (!wasRead) return;
      txns.observe(now - this.#readAt, isSuccess);
      return slow.read('read-only txn ', this.#request, now - this.#readAt);
    }
    if (wasRead) ranges.observe(now - this.#readAt, isSuccess);
    if (this.#isPage) return;
    rangeRequests.observe(now - this.#askedAt, isSuccess);
    slow.read('read-only range ', this.#request, now - this.#askedAt);
  }
}
