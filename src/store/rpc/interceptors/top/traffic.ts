import type { CostKind } from '../../../../base/store/cost-meter.js';
import type { Clock } from '../../../../base/util/interfaces/env.js';
import { hostOfRemote } from '../../../../base/util/net/addresses.js';
import { Rng } from '../../../../base/util/rng.js';
import type { AuthenticateRequest, Rpc, TopRequest, TopResponse, TopRow } from '../../../../base/wire/index.js';
import { Auth, shortNameOf } from '../../../../base/wire/index.js';
import { COST_NANOS, isReplicated, NANOS, nanosToSend } from './costs.js';
import type { Source } from './period.js';
import { PERIOD_SECONDS, Period } from './period.js';
import { keyOf } from './prefix.js';
import { addReports, CHART_SECONDS } from './report.js';
import { NAME_BYTES_MAX, newRow } from './tally.js';

/** The number of periods that cover the last minute, including the current period. */
const PERIODS = 7;

/**
 * Above this many calls in a second, only a sample of the small calls is counted. In such a flood the calls share their syncs and
 * system calls, and counting each call would take some 4 % of the CPU time.
 */
const EXACT_CALLS_PER_SECOND = 1000;
const SAMPLED_ONE_IN = 8;
const SMALL_BYTES = 8 << 10;
const SMALL_NANOS = 4 * NANOS.call;

interface Caller {
  readonly remote: string | undefined;
  readonly identity: { readonly user: string };
}

export interface CountedCall extends Caller {
  readonly request: Buffer;
  readonly decoded: unknown;
  readonly isRecoded: boolean;
  readonly meter: { readonly nanos: number; readonly keysRead: number; end(): void } | undefined;
}

interface Counts extends Partial<Pick<TopRow, 'calls' | 'bytesIn' | 'bytesOut' | 'keysRead' | 'errors'>> {
  /** Cost of all work except for reading the requests. */
  readonly nanos?: number;
}

/** A stream's counts for one key in one period, which have not been added to the tables yet. */
export interface Run {
  period: number;
  source: Source;
  key: string | undefined;
  bytes: number;
  keysRead: number;
  nanos: number;
}

/** Stream that may have watches. */
export interface Watching {
  readonly source: Source;
  readonly run: Run;
  watches(): Iterable<{ readonly key: string; readonly backlog: number }>;
}

/** Counts this member's work of the last minute by client, connection, user, rpc and key prefix, for `keelctl top`. */
export class Traffic {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #countMembers: () => number;
  readonly #startedAt: number;
  readonly #rng = new Rng(1);
  /** The current period comes first. */
  #periods: Period[] = [];
  /** Size of the cluster at the start of the current period; 0 before the first period. */
  #members = 0;
  readonly #figures = newRow();
  /** Source of the last call, and its user's name before `bytesOf`. Cached, since the next call often has the same source. */
  #source: Source = { client: '', connection: '', user: '', call: '' };
  #user = '';
  readonly #callNames = new Map<Rpc, string>();
  #untilSample = 0;
  #lastCallAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>, countMembers: () => number) {
    this.#clock = clock;
    this.#countMembers = countMembers;
    this.#startedAt = clock.now();
  }

  sourceOf(rpc: Rpc, { remote = '', identity: { user } }: Caller): Source {
    const last = this.#source;
    const call = this.#callNames.get(rpc) ?? this.#nameCall(rpc);
    if (remote === last.connection && user === this.#user && call === last.call) return last;
    this.#source = {
      client: remote === last.connection ? last.client : hostOfRemote(remote),
      connection: remote,
      user: user === this.#user ? last.user : bytesOf(user),
      call,
    };
    this.#user = user;
    return this.#source;
  }

  /** Like `sourceOf`, but attributes a login to the user name that it tries. */
  sourceOfUnary(rpc: Rpc, call: CountedCall): Source {
    const source = this.sourceOf(rpc, call);
    if (rpc !== Auth.Authenticate || call.decoded === null) return source;
    return { ...source, user: bytesOf((call.decoded as AuthenticateRequest).name) };
  }

  /** Returns the cost of some work to the whole cluster. */
  nanosOf(kind: CostKind, amount: number): number {
    const nanos = amount * COST_NANOS[kind];
    if (!isReplicated(kind)) return nanos;
    this.#members ||= this.#countMembers();
    return nanos * this.#members;
  }

  /** Counts a unary call that has ended. */
  unary(rpc: Rpc, call: CountedCall, isError: boolean, bytesOut: number, now: number): void {
    const { decoded, meter } = call;
    const bytesIn = call.request.length;
    const keysRead = meter?.keysRead ?? 0;
    const meteredNanos = meter?.nanos ?? 0;
    meter?.end();
    const callNanos = this.#nanosOfCall(now);
    const isSmall = !isError && bytesIn + bytesOut < SMALL_BYTES && meteredNanos < SMALL_NANOS;
    const n = isSmall ? this.#weightOfSmallCall(this.#periodAt(now), now) : 1;
    if (n === 0) return;
    const figures = this.#measure({
      calls: n,
      bytesIn: n * bytesIn,
      bytesOut: n * bytesOut,
      keysRead: n * keysRead,
      errors: isError ? 1 : 0,
      nanos: n * (callNanos + meteredNanos + nanosToSend(bytesOut, call)),
    });
    this.#add(this.sourceOfUnary(rpc, call), keyOf(rpc, decoded), figures, now);
  }

  /** Counts what has happened on a stream, or during a long call. */
  count(source: Source, key: string | undefined, counts: Counts): void {
    const now = this.#clock.now();
    const figures = this.#measure(counts);
    if (figures.calls > 0) figures.load += (figures.calls * this.#nanosOfCall(now)) / NANOS.call;
    this.#add(source, key, figures, now);
  }

  /** Prepares a run for more counts. A stream sums its counts in a run, since updating the tables would add a third to an event's cost. */
  continueRun(run: Run, source: Source, key: string | undefined): void {
    const period = this.#periodAt(this.#clock.now()).number;
    if (period === run.period && source === run.source && key === run.key) return;
    this.endRun(run);
    run.period = period;
    run.source = source;
    run.key = key;
  }

  /** Moves the counts of a run into the tables of its period. */
  endRun(run: Run): void {
    const { bytes, keysRead, nanos } = run;
    if (nanos === 0 && keysRead === 0) return;
    const period = this.#periods.find(({ number }) => number === run.period);
    period?.add(run.source, run.key, this.#measure({ bytesOut: bytes, keysRead, nanos }));
    run.bytes = 0;
    run.keysRead = 0;
    run.nanos = 0;
  }

  /** Reports the last minute, and the watches of these streams as they are now. */
  report(request: TopRequest, streams: Iterable<Watching>): TopResponse {
    const now = this.#clock.now();
    const second = Math.floor(now / 1000);
    const oldest = Math.floor(second / PERIOD_SECONDS) - PERIODS + 1;
    const periods = this.#periods.filter(({ number }) => number >= oldest);
    const open = new Period(0, this.#rng);
    const watch = Object.assign(newRow(), { watches: 1 });
    for (const stream of streams) {
      this.endRun(stream.run);
      for (const { key, backlog } of stream.watches()) {
        watch.backlog = backlog;
        open.add(stream.source, key, watch);
      }
    }
    const callsIn = (at: number): number =>
      periods.find(({ number }) => number === Math.floor(at / PERIOD_SECONDS))?.callsBySecond[at % PERIOD_SECONDS] ?? 0;
    return {
      ...addReports(
        [...periods, open].map((period) => period.report()),
        request,
      ),
      seconds: Math.ceil((now - Math.max(this.#startedAt, oldest * PERIOD_SECONDS * 1000)) / 1000),
      callsPerSecond: Array.from({ length: CHART_SECONDS }, (_, i) => callsIn(second - CHART_SECONDS + i)),
    };
  }

  /** Returns the base cost of a call. Calls in quick succession share a turn, so it is capped at the time since the previous call. */
  #nanosOfCall(now: number): number {
    const sinceLastNanos = (now - this.#lastCallAt) * 1e6;
    this.#lastCallAt = now;
    return Math.min(NANOS.call, Math.max(NANOS.batchedCall, sinceLastNanos));
  }

  #nameCall(rpc: Rpc): string {
    const name = shortNameOf(rpc);
    this.#callNames.set(rpc, name);
    return name;
  }

  #measure({ calls = 0, bytesIn = 0, bytesOut = 0, keysRead = 0, errors = 0, nanos = 0 }: Counts): TopRow {
    const figures = this.#figures;
    figures.load = (nanos + bytesIn * NANOS.byte) / NANOS.call;
    figures.calls = calls;
    figures.bytesIn = bytesIn;
    figures.bytesOut = bytesOut;
    figures.keysRead = keysRead;
    figures.errors = errors;
    return figures;
  }

  /** Returns how many calls a small call stands for: 1, or in a flood either 0 or SAMPLED_ONE_IN. */
  #weightOfSmallCall(period: Period, now: number): number {
    if (period.callsBySecond[secondInPeriod(now)]! < EXACT_CALLS_PER_SECOND) return 1;
    period.isSampled = true;
    if (--this.#untilSample > 0) return 0;
    // The gaps are random, because fixed gaps could sample the same client each time.
    this.#untilSample = 1 + this.#rng.below(2 * SAMPLED_ONE_IN - 1);
    return SAMPLED_ONE_IN;
  }

  #periodAt(now: number): Period {
    const number = Math.floor(now / 1000 / PERIOD_SECONDS);
    if (this.#periods[0]?.number !== number) {
      this.#periods = [new Period(number, this.#rng), ...this.#periods.slice(0, PERIODS - 1)];
      this.#members = this.#countMembers();
    }
    return this.#periods[0] as Period;
  }

  #add(source: Source, key: string | undefined, figures: TopRow, now: number): void {
    const period = this.#periodAt(now);
    period.callsBySecond[secondInPeriod(now)]! += figures.calls;
    period.add(source, key, figures);
  }
}

function secondInPeriod(now: number): number {
  return Math.floor(now / 1000) % PERIOD_SECONDS;
}

/** Turns the beginning of a name into UTF-8, with one character for each byte. */
function bytesOf(name: string): string {
  return name === '' ? '' : Buffer.from(name.slice(0, NAME_BYTES_MAX)).toString('latin1', 0, NAME_BYTES_MAX);
}
