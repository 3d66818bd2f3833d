import type { Clock, Timers } from '../../../base/util/interfaces/env.js';
import type { CountdownBatch, FinalCountdowns, Lessor } from '../../lease/index.js';
import type { PeerHub, RequestOf, ResponseOf } from '../../peer/index.js';
import type { Message, Raft } from '../../raft/index.js';
import { MessageKind } from '../../raft/index.js';
import { decodeLeaseTimes, encodeLeaseTimes } from './lease-times-codec.js';

export interface LeaseSuccessionParts {
  readonly env: { readonly clock: Clock; readonly timers: Timers };
  readonly raft: Pick<Raft, 'id' | 'term' | 'leader' | 'log' | 'appliedIndex' | 'confState' | 'status'>;
  readonly hub: Pick<PeerHub, 'request' | 'activeSince'>;
  readonly lessor: Lessor;
  readonly isQuarantined: () => boolean;
}

type Reply = (err: null, response: ResponseOf<'lease-times'>) => void;

/** The leader of `term` has told a member to campaign. */
interface Transfer {
  readonly leader: bigint;
  readonly term: number;
  readonly seenAt: number;
}

/** A term in which this member leads, or has led. */
interface OwnTerm {
  readonly term: number;
  /** The last log index of earlier terms. */
  readonly previousIndex: number;
  /** Called when the lessor has adopted times. */
  readonly onAdopted: () => void;
  /** Whether the previous leader may still send times. */
  isFetching: boolean;
  hasFirstTimes: boolean;
  /** Null while this member leads. */
  final: FinalCountdowns | null;
  /** Whether this member had applied the entries of earlier terms when it stopped leading. */
  wasCaughtUp: boolean;
  /** The successor's request that has no response yet. */
  request: { readonly limit: number; readonly reply: Reply } | null;
  /** When this member stopped leading, ms. */
  endedAt: number;
  /** When the successor last asked, ms. */
  askedAt: number;
}

/**
 * A transfer counts for an election within this many election timeouts. After a longer time without a leader, holders could not renew and
 * may have backed off, so all TTLs start again.
 */
const ELECTION_TIMEOUTS = 5;
/** How long a successor waits for one batch, and a member that stops waits for its successor, in election timeouts. */
const FETCH_TIMEOUTS = 2;
/** A successor asks as soon as it leads. If it has not asked after this many election timeouts, it may be an etcd, which never does. */
const FIRST_REQUEST_TIMEOUTS = 0.1;
/** The first batch is small enough for a slow link. The next is twice as large if it took at most this many election timeouts. */
const QUICK_TIMEOUTS = 0.25;
const FIRST_BATCH = 512;
const BATCH_MAX = 16_384;
const POLL_MS = 10;
const NO_TIMES: CountdownBatch = { index: 0, countdowns: [] };

/**
 * Carries the remaining times of leases over a transfer of leadership, which would otherwise restart them and so could keep a lease alive
 * for ever. The new leader restarts all TTLs as after any election, and then fetches the times from the old one, outside the log.
 *
 * No lease ends early, because the times cover every renewal that was confirmed:
 * - A member gives out the times of a term only after it has stopped leading that term, so it can confirm no later renewal.
 * - The new leader asks only for the term that precedes its own in its log. A leader of a term in between has committed no entry, and
 *   therefore has confirmed no renewal.
 * - A time replaces only a restarted TTL, and only that of the same grant.
 *
 * Any failure ends the fetch, and the remaining leases keep their restarted TTL. That is also what happens after a leader that does not
 * know the request, such as etcd.
 */
export class LeaseSuccession {
  readonly #parts: LeaseSuccessionParts;
  readonly #clock: Clock;
  readonly #electionMs: number;
  /** The transfers that this member has recently seen, by term. */
  readonly #transfers = new Map<number, Transfer>();
  readonly #terms = new Map<number, OwnTerm>();
  #current: OwnTerm | null = null;
  /** The callers of `whenKnown`. */
  #waiting: { readonly id: bigint; readonly cb: () => void }[] = [];

  constructor(parts: LeaseSuccessionParts, electionMs: number) {
    this.#parts = parts;
    this.#clock = parts.env.clock;
    this.#electionMs = electionMs;
  }

  /** Notes a transfer. Called with MsgTimeoutNow, and with each message of a higher term. */
  beforeStep(message: Message): void {
    const { term } = this.#parts.raft;
    const leader = this.#transferringLeader(message);
    if (leader === 0n) return;
    for (const old of this.#transfers.values()) if (!this.#isRecent(old)) this.#transfers.delete(old.term);
    this.#transfers.set(term, { leader, term, seenAt: this.#clock.now() });
  }

  /** Returns the leader of our term if it transfers leadership, or else 0n. Every voter must know, since the transferee may not win. */
  #transferringLeader({ kind, term, from, isForTransfer }: Message): bigint {
    const { raft } = this.#parts;
    if (kind === MessageKind.TimeoutNow) return term === raft.term ? from : 0n;
    if (kind === MessageKind.Vote && isForTransfer && term === raft.term + 1) return raft.leader;
    // The request for our vote may have been lost.
    return raft.status().leadTransferee === 0n ? 0n : raft.id;
  }

  #isRecent({ seenAt }: Transfer): boolean {
    return this.#clock.now() - seenAt <= ELECTION_TIMEOUTS * this.#electionMs;
  }

  // --- as the new leader ---

  /** Called after the lessor's promotion. */
  termBegan(term: number, onAdopted: () => void): void {
    const { log } = this.#parts.raft;
    let previousIndex = log.lastIndex;
    while (log.term(previousIndex) === term) previousIndex--;
    const own: OwnTerm = {
      term,
      previousIndex,
      onAdopted,
      isFetching: false,
      hasFirstTimes: false,
      final: null,
      wasCaughtUp: false,
      request: null,
      endedAt: Number.POSITIVE_INFINITY,
      askedAt: Number.NEGATIVE_INFINITY,
    };
    this.#current = own;
    this.#terms.set(term, own);
    const transfer = this.#transfers.get(log.term(previousIndex));
    if (transfer === undefined || !this.#isRecent(transfer) || this.#parts.lessor.size === 0) return;
    own.isFetching = true;
    this.#fetch(own, transfer, FIRST_BATCH);
  }

  #fetch(own: OwnTerm, transfer: Transfer, limit: number): void {
    const { env, raft, hub } = this.#parts;
    const askedAt = this.#clock.now();
    const onResponse = (_err: unknown, response: ResponseOf<'lease-times'> | null): void => {
      const now = this.#clock.now();
      const batch = decodeLeaseTimes(response, now) ?? NO_TIMES;
      const isQuick = now - askedAt <= QUICK_TIMEOUTS * this.#electionMs;
      own.hasFirstTimes = true;
      own.isFetching = batch.countdowns.length > 0;
      if (own.isFetching) this.#fetch(own, transfer, isQuick ? Math.min(2 * limit, BATCH_MAX) : limit);
      this.#adopt(own, batch);
    };
    const request = { term: transfer.term, limit };
    // After a transfer that has failed, the old leader may be elected again.
    if (transfer.leader === raft.id) env.timers.defer(() => this.onRequest(raft.id, request, onResponse));
    else hub.request(transfer.leader, 'lease-times', request, FETCH_TIMEOUTS * this.#electionMs, onResponse);
  }

  #adopt(own: OwnTerm, batch: CountdownBatch): void {
    if (own !== this.#current) {
      own.final?.adopt(batch);
      return this.#respond(own);
    }
    this.#parts.lessor.adopt(batch, this.#clock.now(), this.#electionMs);
    this.#wakeWaiting();
    if (batch.countdowns.length > 0) own.onAdopted();
  }

  /** Whether this member leads, and the times of the leases that end first are still on their way. */
  get awaitsFirstTimes(): boolean {
    return this.#current?.isFetching === true && !this.#current.hasFirstTimes;
  }

  /** Calls back once no time of the previous leader can shorten this lease, or this member does not lead. */
  whenKnown(id: bigint, cb: () => void): void {
    if (this.#current?.isFetching === true && this.#parts.lessor.isRestarted(id)) this.#waiting.push({ id, cb });
    else cb();
  }

  #wakeWaiting(): void {
    for (const { id, cb } of this.#waiting.splice(0)) this.whenKnown(id, cb);
  }

  // --- as the old leader ---

  /** Called when this member can confirm no more renewals, before the lessor's demotion. */
  termEnded(): void {
    const { raft, lessor, isQuarantined } = this.#parts;
    const own = this.#current;
    if (own === null) return;
    this.#current = null;
    this.#wakeWaiting();
    if (isQuarantined() || lessor.size === 0) return this.#forget(own);
    own.final = lessor.finalCountdowns(this.#clock.now(), raft.appliedIndex);
    own.wasCaughtUp = raft.appliedIndex >= own.previousIndex;
    own.endedAt = this.#clock.now();
    this.#respond(own);
  }

  onRequest(from: bigint, { term, limit }: RequestOf<'lease-times'>, reply: Reply): void {
    const own = from === 0n ? undefined : this.#terms.get(term);
    if (own === undefined) return reply(null, encodeLeaseTimes(NO_TIMES, 0));
    this.#reply(own, NO_TIMES);
    own.request = { limit: Math.min(limit, BATCH_MAX), reply };
    own.askedAt = this.#clock.now();
    this.#respond(own);
  }

  /** Responds to the successor, unless this member still leads, or itself waits for times. */
  #respond(own: OwnTerm): void {
    const { final, request } = own;
    if (final === null || request === null) return;
    // A restarted TTL may rest on a checkpoint that an unapplied entry resets.
    if (!own.isFetching && own.wasCaughtUp) final.releaseRestarted();
    if (final.hasReady) this.#reply(own, final.take(request.limit));
    else if (!own.isFetching) this.#forget(own);
  }

  #reply(own: OwnTerm, batch: CountdownBatch): void {
    const { request } = own;
    own.request = null;
    request?.reply(null, encodeLeaseTimes(batch, this.#clock.now()));
  }

  #forget(own: OwnTerm): void {
    this.#terms.delete(own.term);
    own.final = null;
    this.#reply(own, NO_TIMES);
  }

  /** Frees the times that no successor fetches. */
  tick(now: number): void {
    for (const own of this.#terms.values()) {
      if (now - Math.max(own.endedAt, own.askedAt) > ELECTION_TIMEOUTS * this.#electionMs) this.#forget(own);
    }
  }

  /** Lets a member that stops wait while a successor fetches times from it, or is about to. */
  whenTimesTaken(cb: () => void): void {
    const limitMs = FETCH_TIMEOUTS * this.#electionMs;
    const until = this.#clock.now() + limitMs;
    let electingAt = this.#clock.now();
    const poll = (): void => {
      const now = this.#clock.now();
      if (this.#isElecting) electingAt = now;
      const mayAskSoon = now - electingAt < FIRST_REQUEST_TIMEOUTS * this.#electionMs;
      const isNeeded = ({ term, askedAt }: OwnTerm): boolean =>
        now - askedAt < limitMs || (mayAskSoon && this.#transfers.has(term));
      if (now < until && [...this.#terms.values()].some(isNeeded)) this.#parts.env.timers.set(POLL_MS, poll);
      else cb();
    };
    poll();
  }

  /** Whether no leader is known, and enough other voters are connected to elect one. */
  get #isElecting(): boolean {
    const { raft, hub } = this.#parts;
    const { voters } = raft.confState;
    return raft.leader === 0n && 2 * voters.filter((id) => hub.activeSince(id) >= 0).length > voters.length;
  }
}
