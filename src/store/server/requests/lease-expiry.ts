import { failpoint } from '../../../base/store/failpoints.js';
import type { Clock } from '../../../base/util/interfaces/env.js';
import type { Lessor } from '../../lease/index.js';
import type { LeaseTimeToLive } from '../api.js';
import type { ServerError } from '../errors.js';
import { refusal } from '../errors.js';
import type { ReadIndexer } from '../replication/read-index.js';
import type { LeaseLog } from './lease-log.js';
import type { LeaseSuccession } from './lease-succession.js';

export interface LeaseExpiryParts {
  readonly lessor: Lessor;
  readonly raft: { readonly isLeader: boolean; readonly commitIndex: number; readonly appliedIndex: number };
  readonly clock: Clock;
  readonly indexer: ReadIndexer;
  readonly leaseLog: LeaseLog;
  readonly succession: Pick<LeaseSuccession, 'termBegan' | 'termEnded' | 'whenKnown' | 'awaitsFirstTimes'>;
  /** Calls back at once, or when the open transaction has ended. */
  readonly mvcc: { whenReadable(cb: () => void): void };
  readonly isQuarantined: () => boolean;
  readonly wake: () => void;
}

export interface LeaseExpiryOptions {
  /** Interval between checks for expired leases, ms. */
  readonly checkMs: number;
  /** Leases revoked per second. */
  readonly revokeRate: number;
  /** The time in ms that a new leader adds to every TTL, because the old leader may have just renewed the lease. */
  readonly extendMs: number;
  /** FastLeaseKeepAlive: a known lease is renewed without waiting for committed entries to be applied. */
  readonly renewsEarly?: boolean;
}

type Callback<T> = (err: ServerError | null, value: T | null) => void;

/**
 * Expires and renews leases on the leader, the only member that measures their time. Revokes go through the log.
 *
 * Both expiry and renewal wait for a round of ReadIndex: a leader that was paused may have been deposed without knowing it. It would
 * confirm renewals that the new leader does not know, and revoke leases that were renewed there.
 *
 * A lease gets back the time in which it cannot be renewed: while this process is paused, or applies nothing because its disk hangs.
 */
export class LeaseExpiry {
  /** Leases that expired while this member led. */
  expiredCount = 0;
  readonly #lessor: Lessor;
  readonly #indexer: ReadIndexer;
  readonly #clock: Clock;
  readonly #parts: LeaseExpiryParts;
  readonly #options: LeaseExpiryOptions;
  readonly #perCheck: number;
  /** The term in which this member became the leader, or 0 if it does not lead. */
  #term = 0;
  /** The last term in which this member has seen that all entries of earlier leaders, including their revokes, are applied. */
  #settledTerm = 0;
  #gainedAt = 0;
  #nextCheck = 0;
  #checking = false;
  /** Last time at which a renewal could have been answered. */
  #ableAt = 0;
  /** Applied index at the last tick. */
  #applied = 0;

  constructor(parts: LeaseExpiryParts, options: LeaseExpiryOptions) {
    this.#lessor = parts.lessor;
    this.#indexer = parts.indexer;
    this.#clock = parts.clock;
    this.#parts = parts;
    this.#options = options;
    this.#perCheck = Math.max(1, Math.floor((options.revokeRate * options.checkMs) / 1000));
  }

  leadershipGained(term: number): void {
    this.#term = term;
    this.#gainedAt = this.#clock.now();
    this.#ableAt = this.#clock.now();
    this.#lessor.promote(this.#clock.now(), this.#options.extendMs);
    // Check at once when times arrive, since the next transfer may come before the next tick.
    this.#parts.succession.termBegan(term, () => this.#checkExpired(this.#clock.now()));
  }

  leadershipLost(): void {
    this.#term = 0;
    this.#noteAble();
    this.#parts.succession.termEnded();
    this.#lessor.demote();
  }

  /** Whether this new leader has yet to revoke the leases that are overdue. If every leader gave way before that, none would ever end. */
  get isTakingOver(): boolean {
    const isNew =
      this.#leaderTerm !== 0 && this.#clock.now() < this.#gainedAt + TAKE_OVER_TIMEOUTS * this.#options.extendMs;
    return isNew && (this.#parts.succession.awaitsFirstTimes || this.#checking);
  }

  /** Term in which this member decides on leases. It is 0 if the member does not lead, or is in quarantine. */
  get #leaderTerm(): number {
    return this.#parts.raft.isLeader && !this.#parts.isQuarantined() ? this.#term : 0;
  }

  /** Revokes expired leases, every `checkMs`. */
  tick(): void {
    const now = this.#clock.now();
    const term = this.#leaderTerm;
    const { commitIndex, appliedIndex } = this.#parts.raft;
    if (appliedIndex === commitIndex || appliedIndex > this.#applied) this.#noteAble();
    this.#applied = appliedIndex;
    if (term !== 0 && now >= this.#nextCheck) this.#proposeCheckpoints(now);
    if (now >= this.#nextCheck) this.#checkExpired(now);
  }

  #checkExpired(now: number): void {
    const term = this.#leaderTerm;
    if (term === 0 || this.#checking) return;
    this.#nextCheck = now + this.#options.checkMs;
    if (!this.#lessor.hasExpired(now)) return;
    this.#checking = true;
    this.#confirmed(
      term,
      () => {
        this.#checking = false;
        this.#revokeExpired();
      },
      () => {
        this.#checking = false;
      },
    );
  }

  /** Notes that renewals can be answered. After a stall, postpones expiry so that the delayed renewals can get through. */
  #noteAble(): void {
    const now = this.#clock.now();
    const { extendMs } = this.#options;
    const stallMs = now - this.#ableAt;
    this.#ableAt = now;
    if (stallMs > STALL_TIMEOUTS * extendMs) this.#lessor.postpone(stallMs, now, GRACE_TIMEOUTS * extendMs);
  }

  #proposeCheckpoints(now: number): void {
    const due = this.#lessor.dueCheckpoints(now, CHECKPOINTS_AT_ONCE);
    if (due.length > 0) this.#parts.leaseLog.checkpoint(due);
  }

  #revokeExpired(): void {
    if (this.#parts.leaseLog.isBlocked) {
      this.#nextCheck = 0;
      return;
    }
    for (const id of this.#lessor.expired(this.#clock.now(), this.#perCheck)) {
      this.expiredCount++;
      this.#parts.leaseLog.revoke(id);
    }
  }

  /** Renews a lease; fails on followers. @param cb value: the TTL in seconds, 0 if the lease does not exist */
  renew(id: bigint, cb: Callback<number>): void {
    // Extend the lease now, because the ReadIndex round may be slow. Giving a lease more time is safe even on a deposed leader.
    this.#lessor.hold(id, this.#clock.now());
    const act = (confirmedAt: number): void => {
      failpoint('beforeCheckpointInLeaseRenew');
      if (this.#lessor.mustClear(id)) {
        const retry = { ok: () => this.renew(id, cb), fail: (err: ServerError) => cb(err, null) };
        return this.#parts.leaseLog.clearCheckpoint(id, retry);
      }
      // Count from `confirmedAt`, before the ReadIndex round: a leader elected since then counts from a later moment.
      const now = this.#clock.now();
      const ttl = this.#lessor.renew(id, now, confirmedAt);
      if (typeof ttl === 'number') cb(null, ttl);
      else if (ttl === 'expired-pending-revoke') this.#lessor.whenRevoked(id, (outcome) => renewRefused(outcome, cb));
      else renewRefused(ttl, cb);
    };
    // Only a known lease is renewed early: the grant of an unknown lease may be among the unapplied entries.
    const isKnown = (): boolean => this.#lessor.remaining(id, this.#clock.now()) !== undefined;
    this.#onLeader(cb, act, this.#options.renewsEarly === true ? isKnown : undefined);
  }

  /** Returns the remaining TTL; fails on followers. */
  timeToLive(id: bigint, keys: boolean, cb: Callback<LeaseTimeToLive>): void {
    const term = this.#term;
    const respond = (): void => {
      // Leadership may be lost by now, or regained with restarted TTLs.
      if (!this.#lessor.isPrimary || this.#term !== term) return cb(refusal('ERR_NOT_LEADER'), null);
      const times = this.#lessor.remaining(id, this.#clock.now());
      if (times === undefined) return cb(null, { ttl: -1, grantedTtl: 0, keys: [] });
      cb(null, { ttl: times.ttl, grantedTtl: times.grantedTtl, keys: keys ? this.#lessor.keysOf(id) : [] });
    };
    // The client may rely on the response, so it must not tell a restarted TTL that the previous leader's time is about to shorten.
    this.#parts.succession.whenKnown(id, () => this.#onLeader(cb, () => this.#parts.mvcc.whenReadable(respond)));
  }

  #onLeader<T>(cb: Callback<T>, act: (confirmedAt: number) => void, mayRunEarly?: () => boolean): void {
    const term = this.#leaderTerm;
    if (term === 0) return cb(refusal('ERR_NOT_LEADER'), null);
    this.#confirmed(term, act, (err) => cb(err, null), mayRunEarly);
  }

  /** Calls `act` after a round of ReadIndex, if this member still leads in the same term. */
  #confirmed(
    term: number,
    act: (confirmedAt: number) => void,
    otherwise: (err: ServerError) => void,
    mayRunEarly?: () => boolean,
  ): void {
    this.#indexer.add(
      {
        ready: (confirmedAt) => {
          this.#noteAble();
          if (this.#leaderTerm !== term) return otherwise(refusal('ERR_NOT_LEADER'));
          this.#settledTerm = term;
          act(confirmedAt);
        },
        runEarly: (confirmedAt) => {
          if (this.#leaderTerm !== term || this.#settledTerm !== term || mayRunEarly?.() !== true) return false;
          act(confirmedAt);
          return true;
        },
        fail: otherwise,
      },
      this.#clock.now(),
    );
    this.#parts.wake();
  }
}

const CHECKPOINTS_AT_ONCE = 1000;
/** A gap between ticks counts as a stall if it lasts this many election timeouts. Ticks normally come at least five times per timeout. */
const STALL_TIMEOUTS = 0.5;
/** Expiry is postponed to at most this many election timeouts after the end of a stall, and only until a lease has got as much back. */
const GRACE_TIMEOUTS = 2;
/** Taking over needs three round trips, and counts as done after this many election timeouts. */
const TAKE_OVER_TIMEOUTS = 2;

function renewRefused(why: 'not-found' | 'not-primary', cb: Callback<number>): void {
  if (why === 'not-found') cb(null, 0);
  else cb(refusal('ERR_NOT_LEADER'), null);
}
