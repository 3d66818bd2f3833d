import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { grpcMessage } from '../../../base/h2/client-frames.js';
import {
  encodePutRequest,
  encodeRangeRequest,
  KV,
  makePutRequest,
  makeRangeRequest,
} from '../../../base/wire/index.js';
import type { Call, CallError } from '../connection.js';
import type { RequestLoad } from '../options.js';
import { readPercentOf } from '../options.js';
import type { Site, Slice } from '../work.js';
import { LAST_ANSWERS_MS, SILENCE_MS } from '../work.js';
import { Allowance } from './allowance.js';
import { ConnectionPool } from './pool.js';
import { Read } from './read.js';
import { Schedule } from './schedule.js';
import { Failures, Tally } from './tally.js';
import { KeyVersions } from './versions.js';

const POLL_MS = 5;
/** Requests that are overdue at the end of a load are still sent for so long. */
const BACKLOG_MS = 500;
/** How often the members are asked who leads. The calls take CPU time, so they are frequent only while a fault stalls the load. */
const LEADER_POLL_MS = { usual: 1000, stalled: 25 };
const STALL_MS = 50;

/** One uninterrupted load. */
export interface Burst {
  readonly durationMs: number;
  /** Requests a second. With Infinity, each client sends its next request when it has its answer. */
  readonly rate: number;
  readonly requestsMax?: number;
  /** Default: that of the load. Only keys that have been written may be read. */
  readonly readPercent?: number;
  /** The number of slices into which the results are cut. Default 1. */
  readonly slices?: number;
}

interface Running {
  readonly tally: Tally;
  readonly schedule: Schedule | null;
  readonly requestsMax: number;
  readonly readPercent: number;
  sendsUntil: number;
  sent: number;
}

/** Sends puts to the keys in turn and reads to random keys, and never retries one. The connections stay open between bursts. */
export class RequestGenerator {
  readonly pool: ConnectionPool;
  readonly versions: KeyVersions;
  readonly allowance: Allowance;
  failures = new Failures();
  sent = 0;
  putsSent = 0;
  /** Why a burst has ended before its time. */
  cutShortBy: 'bytes' | 'silence' | null = null;
  readonly #load: RequestLoad;
  readonly #site: Site;
  readonly #value: Buffer;
  readonly #putOf: (suffix: string) => Buffer;
  readonly #readOf: (suffix: string) => Buffer;
  #running!: Running;
  #inFlight = 0;
  #putsEnded = 0;
  #leaderAskedAt = 0;

  constructor(load: RequestLoad, site: Site) {
    this.#load = load;
    this.#site = site;
    this.versions = new KeyVersions(load, site);
    this.allowance = new Allowance(load, site);
    const key = site.prefix + this.versions.suffixOf(0);
    // Random bytes, so that compression flatters no store.
    this.#value = randomBytes(load.valueBytes);
    this.#putOf = template(encodePutRequest({ ...makePutRequest(), key, value: this.#value }), site.prefix);
    this.#readOf = template(encodeRangeRequest({ ...makeRangeRequest(), key }), site.prefix);
    this.pool = new ConnectionPool(load, site);
    this.pool.onEnd = (call, error, now) => this.#ended(call, error, now);
    if (site.members) site.members.onLeader = ({ clientUrl }) => this.pool.moveTo([clientUrl]);
  }

  /** Resolves when every request that was sent has ended, or at Ctrl-C with those that have ended until then. */
  async send(burst: Burst): Promise<Slice[]> {
    const { durationMs, rate, requestsMax = Infinity, readPercent = readPercentOf(this.#load), slices = 1 } = burst;
    const began = performance.now();
    const tally = new Tally(began, durationMs, slices);
    const schedule = Number.isFinite(rate) ? new Schedule(began, rate, durationMs) : null;
    let endsAt = began + durationMs;
    const running = {
      tally,
      schedule,
      requestsMax,
      readPercent,
      sendsUntil: endsAt + (schedule ? BACKLOG_MS : 0),
      sent: 0,
    };
    this.#running = running;
    tally.waitingSince = schedule?.dueAt(0) ?? began;
    let lastPollAt = began;
    for (let now = began; !this.#site.signal.aborted; now = performance.now()) {
      lastPollAt = now;
      this.allowance.maybeCompact(this.#putsEnded);
      this.#followLeader(now);
      this.#sendDue(now);
      const hasMore = now < running.sendsUntil && running.sent !== schedule?.count;
      if (!hasMore && now >= endsAt && this.#inFlight === 0) break;
      const obstacle = hasMore ? this.#obstacle(now) : null;
      if (obstacle !== null) {
        this.cutShortBy = obstacle;
        running.sendsUntil = now;
        endsAt = Math.min(endsAt, now);
      }
      await sleep(Math.min(POLL_MS, (schedule?.notice(now) ?? Infinity) - now));
    }
    if (this.#site.signal.aborted) endsAt = Math.min(endsAt, lastPollAt);
    const endedAt = Math.max(endsAt, tally.lastEndAt);
    if (schedule === null) return tally.finish(endedAt);
    const due = endsAt < began + durationMs ? schedule.countUntil(endsAt) : schedule.count;
    if (due > running.sent) {
      const reads = this.#readsAmongNext(due - running.sent);
      const counts = { reads, puts: due - running.sent - reads };
      tally.recordUnsent(endedAt, counts, schedule.dueAt(running.sent), schedule.dueAt(due - 1));
    }
    return tally.finish(endedAt).map((slice, i) => (i === 0 ? { ...slice, lateness: schedule.lateness } : slice));
  }

  /** Waits for the requests in flight, since a put that is still on its way would outlive the removal of the prefix. */
  async close(): Promise<void> {
    if (this.#running) this.#running.sendsUntil = 0;
    const until = performance.now() + LAST_ANSWERS_MS;
    while (this.#inFlight > 0 && performance.now() < until) await sleep(POLL_MS);
    this.pool.close();
  }

  /** The reads are spread evenly, so that even a short run has its share of them. */
  #readsAmongNext(requests: number): number {
    const { readPercent } = this.#running;
    return Math.floor(((this.sent + requests) * readPercent) / 100) - Math.floor((this.sent * readPercent) / 100);
  }

  #hasRoom(): boolean {
    const fits = this.putsSent < this.allowance.puts || this.#readsAmongNext(1) === 1;
    return fits && this.#running.sent < this.#running.requestsMax;
  }

  #obstacle(now: number): RequestGenerator['cutShortBy'] {
    const isSilent = now - this.#running.tally.waitingSince > SILENCE_MS && this.#load.faults.length === 0;
    if (isSilent || this.cutShortBy === 'silence') return 'silence';
    return this.#hasRoom() || this.allowance.compaction !== null ? null : 'bytes';
  }

  #followLeader(now: number): void {
    const isStalled = this.#load.faults.length > 0 && now - this.#running.tally.waitingSince > STALL_MS;
    if (now - this.#leaderAskedAt < LEADER_POLL_MS[isStalled ? 'stalled' : 'usual']) return;
    this.#leaderAskedAt = now;
    this.#site.members?.askForLeader();
  }

  #sendDue(now: number): void {
    const running = this.#running;
    running.schedule?.notice(now);
    while (now < running.sendsUntil && this.#hasRoom() && this.pool.hasFreeClient()) {
      const dueAt = running.schedule?.dueAt(running.sent) ?? now;
      if (dueAt > now) return;
      if (this.#readsAmongNext(1) === 1) this.#sendRead(dueAt, now);
      else this.#sendPut(dueAt, now);
      this.sent++;
      running.sent++;
      this.#inFlight++;
    }
  }

  #sendPut(dueAt: number, now: number): void {
    const key = this.putsSent++ % this.#load.keys;
    const call = { at: dueAt, tag: key, gotData: false, failed: false, onData: null };
    this.pool.send(KV.Put.path, this.#putOf(this.versions.suffixOf(key)), call, now);
  }

  #sendRead(dueAt: number, now: number): void {
    const key = Math.floor(Math.random() * this.#load.keys);
    const read = new Read(dueAt, key, this.versions.acknowledgedOf(key));
    this.pool.send(KV.Range.path, this.#readOf(this.versions.suffixOf(key)), read, now);
  }

  #ended(call: Call, callError: CallError | null, now: number): void {
    const { tally, schedule, sent } = this.#running;
    this.#inFlight--;
    // Ctrl-C also reaches the members that the benchmark has started, so later results say nothing about them.
    if (this.#site.signal.aborted) return;
    const isRead = call instanceof Read;
    let error = callError;
    if (isRead) error ??= call.check(this.#site.prefix + this.versions.suffixOf(call.tag), this.#value);
    else {
      this.versions.record(call.tag, error);
      this.#putsEnded++;
    }
    const latencyMs = error === null ? now - call.at : null;
    this.#site.timeline.record(now, latencyMs);
    tally.record(isRead ? 'reads' : 'puts', now, latencyMs);
    if (error !== null) this.failures.record(error);
    else tally.waitingSince = schedule === null || this.#inFlight > 0 ? now : Math.max(now, schedule.dueAt(sent));
    // A failed request's client waits for the next poll. Otherwise it would pick a connection whose loss is about to be noticed.
    if (error === null) this.#sendDue(now);
  }
}

/** Encodes a request once. @returns a function that gives the same buffer each time, with another end of the key */
function template(request: Buffer, prefix: string): (suffix: string) => Buffer {
  const message = grpcMessage(request);
  const suffixAt = message.indexOf(prefix, 0, 'latin1') + prefix.length;
  return (suffix) => {
    message.write(suffix, suffixAt, 'latin1');
    return message;
  };
}
