import { assert } from '../../../base/util/assert.js';
import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { CallContext } from '../api.js';
import type { ServerError } from '../errors.js';
import { refusal } from '../errors.js';
import { isCallAbandoned, overError } from './call-over.js';

/** Linearizable read that waits until the applied state is at least as new as the moment it was added. */
export interface Reader {
  /** Call that the read belongs to. The read is dropped if the call ends early. */
  readonly ctx?: CallContext;
  /** @param confirmedAt start of the ReadIndex round that confirmed the read, ms, monotonic */
  ready(confirmedAt: number): void;
  /** Called in place of a wait for entries that are not applied yet. @returns true if the read has run without them */
  runEarly?(confirmedAt: number): boolean;
  fail(err: ServerError): void;
}

interface Waiting {
  readonly reader: Reader;
  readonly since: number;
}

interface Round {
  /** Number of the round's first attempt. */
  readonly ctx: number;
  readonly startedAt: number;
  readers: Waiting[];
  /** Index to apply before the reads run; set once the round is confirmed. */
  index: number;
}

/**
 * Longest time that reads wait for the round in flight, ms. On a high-latency link, waiting for the whole round would double a read's
 * latency.
 */
const GATHER_MS = 25;

/**
 * Batches linearizable reads into rounds of ReadIndex (Raft thesis 6.4). Reads added while a round is in flight share the next round. Each
 * attempt has a new number, and its response confirms only the rounds that had begun before the attempt. On a high-latency link, further
 * attempts have always started by the time a response arrives.
 */
export class ReadIndexer {
  #waiting: Waiting[] = [];
  #inFlight: Round[] = [];
  #ctx: number;
  #attemptedAt = 0;
  #appliedIndex = 0;
  /** Number of ReadIndex requests that timed out. etcd sends one at a time, so all requests that time out in one tick count as one. */
  slowCount = 0;
  /** Changes of the leader during a ReadIndex request. etcd then fails the reads; here they are tried again. */
  failedCount = 0;
  /** Number of leaders seen, including the first. */
  leaderChanges = 0;
  readonly #confirmed = new RingBuffer<Round>();
  readonly #ask: (ctx: number) => void;

  /**
   * @param ask starts an attempt: raft.readIndex(ctx)
   * @param lastCtx random, so that a response meant for this member's previous process confirms nothing
   */
  constructor(ask: (ctx: number) => void, lastCtx = 0) {
    this.#ctx = lastCtx;
    this.#ask = ask;
  }

  add(reader: Reader, now: number): void {
    this.#waiting.push({ reader, since: now });
  }

  /** Whether reads are waiting and no round is in flight. */
  get isRoundDue(): boolean {
    return this.#waiting.length > 0 && this.#inFlight.length === 0;
  }

  /** Starts a round if reads are waiting and no round has just begun; called once a turn. */
  startRound(now: number): void {
    if (this.#waiting.length === 0 || (this.#inFlight.length > 0 && now - this.#attemptedAt < GATHER_MS)) return;
    const readers = dropAbandoned(this.#waiting, now);
    this.#waiting = [];
    if (readers.length === 0) return;
    const ctx = this.#ctx + 1;
    assert(ctx > (this.#inFlight.at(-1)?.ctx ?? 0), 'read index: an earlier attempt could confirm a new round');
    this.#inFlight.push({ ctx, startedAt: now, readers, index: 0 });
    this.#attempt(now);
  }

  #attempt(now: number): void {
    this.#ctx++;
    this.#attemptedAt = now;
    this.#ask(this.#ctx);
  }

  /** Called when raft has confirmed attempt `ctx`. Its reads run once `index` is applied. */
  confirmed(ctx: number, index: number): void {
    if (ctx > this.#ctx) return;
    for (let round = this.#inFlight[0]; round !== undefined && round.ctx <= ctx; round = this.#inFlight[0]) {
      this.#inFlight.shift();
      round.index = index;
      this.#confirmed.push(round);
      const { startedAt } = round;
      if (index > this.#appliedIndex)
        round.readers = round.readers.filter(({ reader }) => !reader.runEarly?.(startedAt));
    }
  }

  /**
   * Runs the confirmed reads whose index is applied.
   * @param index the applied index according to raft
   * @param storeIndex the applied index according to the store, which the reads will see
   */
  applied(index: number, storeIndex = index): void {
    assert(index <= storeIndex, () => `read index: reads up to ${index} would run on a store at ${storeIndex}`);
    this.#appliedIndex = index;
    for (let head = this.#confirmed.peek(); head !== undefined && head.index <= index; head = this.#confirmed.peek()) {
      this.#confirmed.shift();
      for (const waiting of head.readers) waiting.reader.ready(head.startedAt);
    }
  }

  /** Retries the rounds in flight, since the old leader may never answer. */
  leaderChanged(now: number): void {
    this.leaderChanges++;
    if (this.#inFlight.length === 0) return;
    this.failedCount++;
    this.#attempt(now);
  }

  /** Retries an attempt without a response, and fails reads older than `timeoutMs`. */
  tick(now: number, retryMs: number, timeoutMs: number): void {
    const live = (list: Waiting[]): Waiting[] => dropAbandoned(expire(list, now, timeoutMs), now);
    this.#waiting = live(this.#waiting);
    for (const round of this.#inFlight) round.readers = live(round.readers);
    if (this.#inFlight.some(({ readers, startedAt }) => readers.length === 0 && now - startedAt >= retryMs))
      this.slowCount++;
    this.#inFlight = this.#inFlight.filter((round) => round.readers.length > 0);
    if (this.#inFlight.length > 0 && now - this.#attemptedAt >= retryMs) this.#attempt(now);
    for (let i = 0; i < this.#confirmed.length; i++) {
      const round = this.#confirmed.at(i);
      if (round === undefined || round.readers.length === 0) continue;
      if (!late(round.readers[0] as Waiting, now, timeoutMs)) break;
      for (const waiting of round.readers.splice(0)) waiting.reader.fail(refusal('ERR_TIMEOUT'));
    }
  }

  failAll(err: ServerError): void {
    const all = [...this.#waiting, ...this.#inFlight.flatMap((round) => round.readers)];
    this.#waiting = [];
    this.#inFlight = [];
    for (let round = this.#confirmed.shift(); round !== undefined; round = this.#confirmed.shift()) {
      all.push(...round.readers);
    }
    for (const waiting of all) waiting.reader.fail(err);
  }
}

/** Fails the reads whose call has ended early. @returns the others */
function dropAbandoned(list: Waiting[], now: number): Waiting[] {
  let stay: Waiting[] | null = null;
  for (const [n, waiting] of list.entries()) {
    const ctx = waiting.reader.ctx ?? null;
    if (!isCallAbandoned(ctx, now)) {
      stay?.push(waiting);
      continue;
    }
    stay ??= list.slice(0, n);
    waiting.reader.fail(overError(ctx, now));
  }
  return stay ?? list;
}

function late(waiting: Waiting, now: number, timeoutMs: number): boolean {
  return now - waiting.since >= timeoutMs;
}

/** Fails reads older than `timeoutMs`, which are at the front. @returns the others */
function expire(list: Waiting[], now: number, timeoutMs: number): Waiting[] {
  let n = 0;
  while (n < list.length && late(list[n] as Waiting, now, timeoutMs)) n++;
  if (n === 0) return list;
  for (const waiting of list.slice(0, n)) waiting.reader.fail(refusal('ERR_TIMEOUT'));
  return list.slice(n);
}
