import { hostOfRemote } from '../../../base/util/addresses.js';
import type { Clock } from '../../../base/util/env.js';
import { Rng } from '../../../base/util/rng.js';
import type { AuthenticateRequest, Rpc, TopRequest, TopRow, TopTable } from '../../../base/wire/index.js';
import { Auth, shortNameOf, TopResponse } from '../../../base/wire/index.js';
import type { AuthGuard, CallContext } from '../../server/index.js';
import { keysReadBy } from './keys-read.js';
import { keyOf, prefixOf } from './prefix.js';
import { addReports, CHART_SECONDS } from './report.js';
import { addRow, NAME_BYTES_MAX, newRow, Tally } from './tally.js';

const PERIOD_SECONDS = 10;
/** Periods that make up the last minute, with the current one. */
const PERIODS = 7;
/** Load of each thing, in small calls. The figures follow the CPU time roughly, so that the culprit of any kind ranks first. */
const LOAD = { key: 1 / 10, byte: 1 / 4096, login: 100, openWatch: 10 };

/**
 * Beyond so many calls in a second, only a sample of the small ones is counted. In such a flood the calls share their syncs and
 * system calls, and counting each would take some 4 % of the CPU time.
 */
const EXACT_CALLS_PER_SECOND = 1000;
const SAMPLED_ONE_IN = 8;
const SMALL_LOAD = 3;

/** Names under which a call is counted, with one character for each byte. */
export interface Source {
  readonly client: string;
  readonly connection: string;
  readonly user: string;
  readonly call: string;
}

interface AnsweredCall extends CallContext {
  readonly request: Buffer;
  readonly decoded: unknown;
  readonly result: unknown;
}

/** Bytes that a stream has sent for one key in one period, and that are not in the tables yet. */
export interface SentRun {
  period: number;
  source: Source;
  key: string | undefined;
  bytes: number;
}

/** Stream that may have watches. */
export interface Watching {
  readonly source: Source;
  readonly run?: SentRun;
  watches(): Iterable<{ readonly key: string; readonly backlog: number }>;
}

/** Counts of some seconds. */
class Period {
  readonly number: number;
  readonly callsBySecond = new Float64Array(PERIOD_SECONDS);
  /** Some calls were counted by a sample. */
  isSampled = false;
  readonly #total = newRow();
  /** Calls come in runs from one source. A run is added up first, and then goes into the tables at once. */
  #source: Source | null = null;
  #run = newRow();
  readonly #clients: Tally;
  readonly #connections: Tally;
  readonly #users: Tally;
  readonly #calls: Tally;
  readonly #prefixes: Tally;

  constructor(number: number, rng: Rng) {
    this.number = number;
    this.#clients = new Tally(rng);
    this.#connections = new Tally(rng);
    this.#users = new Tally(rng);
    this.#calls = new Tally(rng);
    this.#prefixes = new Tally(rng);
  }

  add(source: Source, key: string | undefined, figures: TopRow): void {
    if (source !== this.#source) {
      this.#endRun();
      this.#source = source;
    }
    addRow(this.#run, figures);
    if (key !== undefined) this.#prefixes.add(prefixOf(key), figures);
  }

  #endRun(): void {
    const source = this.#source;
    if (source === null) return;
    const run = this.#run;
    addRow(this.#total, run);
    this.#clients.add(source.client, run);
    this.#connections.add(source.connection, run);
    this.#users.add(source.user, run);
    this.#calls.add(source.call, run);
    this.#source = null;
    this.#run = newRow();
  }

  report(): TopResponse {
    this.#endRun();
    const tableOf = ({ table }: Tally): TopTable =>
      this.isSampled ? { rows: table.rows.map((row) => ({ ...row, estimated: true })), partial: true } : table;
    return TopResponse.make({
      total: { ...this.#total, estimated: this.isSampled },
      clients: tableOf(this.#clients),
      connections: tableOf(this.#connections),
      users: tableOf(this.#users),
      calls: tableOf(this.#calls),
      prefixes: tableOf(this.#prefixes),
    });
  }
}

/** Counts this member's calls of the last minute by client, connection, user, rpc and key prefix, for `keelctl top`. */
export class Traffic {
  readonly #guard: AuthGuard;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #startedAt: number;
  readonly #rng = new Rng(1);
  /** The current period comes first. */
  #periods: Period[] = [];
  readonly #figures = newRow();
  /** Source of the last call. The next one often has the same, and finding a user takes longer than all the counting. */
  #source: Source = { client: '', connection: '', user: '', call: '' };
  readonly #callNames = new Map<Rpc, string>();
  #token: string | undefined;
  #untilSample = 0;

  constructor(guard: AuthGuard, clock: Pick<Clock, 'now'>) {
    this.#guard = guard;
    this.#clock = clock;
    this.#startedAt = clock.now();
  }

  sourceOf(rpc: Rpc, call: CallContext): Source {
    const { remote = '' } = call;
    const token = this.#guard.enabled ? call.token : undefined;
    let source = this.#source;
    // A token from another member may be unknown at first.
    if (remote !== source.connection || token !== this.#token || (token !== undefined && source.user === '')) {
      // Without authentication, the name in a certificate still tells programs apart.
      const user = bytesOf((this.#guard.enabled ? this.#guard.nameOf(call) : call.certificateName) ?? '');
      source = { client: hostOfRemote(remote), connection: remote, user, call: source.call };
    }
    const name = this.#callNames.get(rpc) ?? this.#nameCall(rpc);
    if (name !== source.call) source = { client: source.client, connection: remote, user: source.user, call: name };
    this.#token = token;
    this.#source = source;
    return source;
  }

  /** Counts a unary call that has ended. */
  unary(rpc: Rpc, call: AnsweredCall, isError: boolean, bytesOut: number, now: number): void {
    const { decoded, result } = call;
    const bytesIn = call.request.length;
    const keysRead = keysReadBy(rpc, decoded, result);
    const period = this.#periodAt(now);
    const isSmall = !isError && loadOf(1, bytesIn + bytesOut, keysRead) < SMALL_LOAD && rpc !== Auth.Authenticate;
    const n = isSmall ? this.#weightOfSmallCall(period, now) : 1;
    if (n === 0) return;
    let source = this.sourceOf(rpc, call);
    const figures = this.#measure(n, n * bytesIn, n * bytesOut, n * keysRead, isError ? 1 : 0);
    if (rpc === Auth.Authenticate && decoded !== null) {
      source = { ...source, user: bytesOf((decoded as AuthenticateRequest).name) };
      figures.load += LOAD.login;
    }
    this.#add(source, keyOf(rpc, decoded), figures, now);
  }

  /** Counts what has happened on a stream. */
  stream(source: Source, key: string | undefined, counts: Partial<TopRow>): void {
    const { calls = 0, bytesIn = 0, bytesOut = 0, keysRead = 0, errors = 0 } = counts;
    this.#add(source, key, this.#measure(calls, bytesIn, bytesOut, keysRead, errors), this.#clock.now());
  }

  /** Counts an answer of a stream. The stream adds these up itself, since the tables would make an event a third more expensive. */
  sent(run: SentRun, source: Source, key: string | undefined, bytes: number): void {
    const period = this.#periodAt(this.#clock.now()).number;
    if (period !== run.period || source !== run.source || key !== run.key) {
      this.endRun(run);
      run.period = period;
      run.source = source;
      run.key = key;
    }
    run.bytes += bytes;
  }

  /** Moves the bytes of a run into the tables of its period. */
  endRun(run: SentRun): void {
    if (run.bytes === 0) return;
    const period = this.#periods.find(({ number }) => number === run.period);
    period?.add(run.source, run.key, this.#measure(0, 0, run.bytes, 0, 0));
    run.bytes = 0;
  }

  /** Reports the last minute, and the watches of these streams as they are now. */
  report(request: TopRequest, streams: Iterable<Watching>): TopResponse {
    const now = this.#clock.now();
    const second = Math.floor(now / 1000);
    const oldest = Math.floor(second / PERIOD_SECONDS) - PERIODS + 1;
    const periods = this.#periods.filter(({ number }) => number >= oldest);
    const open = new Period(0, this.#rng);
    const watch = Object.assign(newRow(), { load: LOAD.openWatch, watches: 1 });
    for (const stream of streams) {
      if (stream.run !== undefined) this.endRun(stream.run);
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

  #nameCall(rpc: Rpc): string {
    const name = shortNameOf(rpc);
    this.#callNames.set(rpc, name);
    return name;
  }

  #measure(calls: number, bytesIn: number, bytesOut: number, keysRead: number, errors: number): TopRow {
    const figures = this.#figures;
    figures.load = loadOf(calls, bytesIn + bytesOut, keysRead);
    figures.calls = calls;
    figures.bytesIn = bytesIn;
    figures.bytesOut = bytesOut;
    figures.keysRead = keysRead;
    figures.errors = errors;
    return figures;
  }

  /** Number of calls for which a small call is counted: 1, or in a flood either 0 or SAMPLED_ONE_IN. */
  #weightOfSmallCall(period: Period, now: number): number {
    if (period.callsBySecond[secondInPeriod(now)]! < EXACT_CALLS_PER_SECOND) return 1;
    period.isSampled = true;
    if (--this.#untilSample > 0) return 0;
    // Even gaps could hit the same one of several clients each time.
    this.#untilSample = 1 + this.#rng.below(2 * SAMPLED_ONE_IN - 1);
    return SAMPLED_ONE_IN;
  }

  #periodAt(now: number): Period {
    const number = Math.floor(now / 1000 / PERIOD_SECONDS);
    if (this.#periods[0]?.number !== number) {
      this.#periods = [new Period(number, this.#rng), ...this.#periods.slice(0, PERIODS - 1)];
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

function loadOf(calls: number, bytes: number, keysRead: number): number {
  return calls + keysRead * LOAD.key + bytes * LOAD.byte;
}

/** Turns the beginning of a name into UTF-8, with one character for each byte. */
function bytesOf(name: string): string {
  return name === '' ? '' : Buffer.from(name.slice(0, NAME_BYTES_MAX)).toString('latin1', 0, NAME_BYTES_MAX);
}
