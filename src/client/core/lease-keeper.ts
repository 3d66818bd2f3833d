import type { TimerHandle } from '../../base/util/interfaces/env.js';
import type { LeaseKeepAliveResponse } from '../../base/wire/index.js';
import { decodeKeepAlive, encodeKeepAlive } from './codec.js';
import type { Status } from './status.js';
import { CLOSED } from './status.js';
import { StreamKeeper } from './stream-keeper.js';
import type { Link } from './token.js';

const KEEPALIVE_PATH = '/etcdserverpb.Lease/LeaseKeepAlive';
/** Interval of the timer that serves all leases: a renewal is at most this late. A loss is told on time. */
const TICK_MS = 250;
/** Assumed TTL until the first renewal tells it, as in etcd's client. */
const TTL_UNKNOWN_MS = 5000;
/** Change the member after a renewal was unanswered for this fraction (1/n) of the TTL. */
const SILENCE_SHARE = 3;

/** Why a lease is no longer kept alive. */
export type LeaseLoss =
  /** The server has no such lease: it expired or was revoked. */
  | { readonly kind: 'expired' }
  /** Not renewed for a whole TTL, so the server may have expired it. */
  | { readonly kind: 'unreachable' }
  /** The stream was refused for good (permission, credentials), or the client was closed. */
  | { readonly kind: 'failed'; readonly status: Status };

export interface LeaseSink {
  /** The member renewed the lease for `ttl` seconds from when it handled the request. */
  renewed(response: LeaseKeepAliveResponse): void;
  /** Called at most once and last; not after `drop`. */
  lost(loss: LeaseLoss): void;
}

/** A lease and the sinks that share its renewals. */
export class KeptLease {
  readonly id: bigint;
  readonly sinks = new Set<LeaseSink>();
  ttlMs = TTL_UNKNOWN_MS;
  /** Clock time of the next renewal. */
  nextAt: number;
  /** Clock time when the lease counts as lost unless renewed. */
  deadlineAt: number;
  /** Clock time of the oldest unanswered request; Infinity for none. */
  askedAt = Number.POSITIVE_INFINITY;
  /** The same on the abandoned stream. */
  slowAskedAt = Number.POSITIVE_INFINITY;

  constructor(id: bigint, now: number) {
    this.id = id;
    this.nextAt = now;
    this.deadlineAt = now + TTL_UNKNOWN_MS;
  }
}

/**
 * Keeps leases alive: each is renewed every third of its TTL, all over one stream, which moves to another member
 * when it breaks or falls silent. A TTL is measured by the client's clock from the request
 * (never from the answer), so that a lease counts as lost here before the server expires it.
 */
export class LeaseKeeper {
  readonly #link: Link;
  readonly #keeper: StreamKeeper;
  readonly #leases = new Map<bigint, KeptLease>();
  #timer: TimerHandle | null = null;

  constructor(link: Link) {
    this.#link = link;
    this.#keeper = new StreamKeeper(link, KEEPALIVE_PATH, true, {
      opened: () => this.#opened(),
      message: (reply) => this.#message(reply),
      lost: () => this.#forgetAsked(),
      returned: () => this.#returned(),
      failed: (status) => this.#failed(status),
    });
  }

  /** @param ttl granted seconds; 0 if unknown, then TTL_UNKNOWN_MS applies until the first renewal */
  keep(id: bigint, ttl: number, sink: LeaseSink): void {
    const now = this.#link.env.clock.now();
    if (this.#link.closed) {
      this.#link.env.timers.defer(() => sink.lost({ kind: 'failed', status: CLOSED }));
      return;
    }
    let lease = this.#leases.get(id);
    if (lease === undefined) {
      lease = new KeptLease(id, now);
      if (ttl > 0) {
        lease.ttlMs = ttl * 1000;
        lease.deadlineAt = now + lease.ttlMs;
      }
      this.#leases.set(id, lease);
    }
    lease.sinks.add(sink);
    this.#keeper.start();
    if (this.#keeper.open) this.#renew(lease, now);
    this.#arm();
  }

  isRenewing(id: bigint): boolean {
    return this.#leases.has(id);
  }

  /** Removes a sink. Without sinks the lease is no longer renewed, and expires on the server. */
  drop(id: bigint, sink: LeaseSink): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    lease.sinks.delete(sink);
    if (lease.sinks.size === 0) this.#leases.delete(id);
    this.#stopIfIdle();
  }

  /** Reports the loss of a lease whose TTL has passed, without waiting for the timer. */
  endIfOverdue(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || lease.deadlineAt > this.#link.env.clock.now()) return;
    this.#end([lease], { kind: 'unreachable' });
    this.#stopIfIdle();
  }

  close(): void {
    this.#keeper.stop();
    this.#end([...this.#leases.values()], { kind: 'failed', status: CLOSED });
    this.#stopIfIdle();
  }

  #opened(): void {
    const now = this.#link.env.clock.now();
    // A new stream renews all leases at once: some may be overdue.
    for (const lease of this.#leases.values()) this.#renew(lease, now);
  }

  #renew(lease: KeptLease, now: number): void {
    if (lease.askedAt === Number.POSITIVE_INFINITY) lease.askedAt = now;
    lease.nextAt = now + lease.ttlMs / 3;
    this.#keeper.send(encodeKeepAlive(lease.id));
  }

  #message(reply: Buffer): void {
    this.#keeper.good();
    this.#keeper.authorized();
    const response = decodeKeepAlive(reply);
    const lease = this.#leases.get(response.id);
    if (lease === undefined) return;
    if (response.ttl <= 0) {
      this.#end([lease], { kind: 'expired' });
      this.#stopIfIdle();
      return;
    }
    const now = this.#link.env.clock.now();
    const asked = Math.min(lease.askedAt, now);
    lease.askedAt = Number.POSITIVE_INFINITY;
    lease.ttlMs = response.ttl * 1000;
    lease.nextAt = asked + lease.ttlMs / 3;
    lease.deadlineAt = asked + lease.ttlMs;
    for (const sink of [...lease.sinks]) sink.renewed(response);
  }

  #tick(): void {
    const now = this.#link.env.clock.now();
    const late: KeptLease[] = [];
    let silent = false;
    let nextAt = now + TICK_MS;
    for (const lease of this.#leases.values()) {
      if (lease.deadlineAt <= now) late.push(lease);
      else if (now - lease.askedAt > lease.ttlMs / SILENCE_SHARE) silent = true;
      else if (this.#keeper.open && lease.nextAt <= now) this.#renew(lease, now);
      if (lease.deadlineAt > now) nextAt = Math.min(nextAt, lease.deadlineAt);
    }
    if (late.length > 0) this.#end(late, { kind: 'unreachable' });
    // Open a second stream even if there is only one endpoint: it may be a proxy that routes the new stream to another member.
    if (silent && this.#keeper.open) {
      if (!this.#keeper.mayReturn) for (const lease of this.#leases.values()) lease.slowAskedAt = lease.askedAt;
      this.#keeper.abandon();
    }
    this.#stopIfIdle();
    this.#arm(nextAt - now);
  }

  #returned(): void {
    for (const lease of this.#leases.values()) {
      lease.askedAt = lease.slowAskedAt;
      // The lease's renewal may have gone to the dropped stream.
      if (lease.askedAt === Number.POSITIVE_INFINITY) lease.nextAt = 0;
    }
  }

  #forgetAsked(): void {
    for (const lease of this.#leases.values()) lease.askedAt = Number.POSITIVE_INFINITY;
  }

  #failed(status: Status): void {
    this.#end([...this.#leases.values()], { kind: 'failed', status });
    this.#stopIfIdle();
  }

  #end(leases: KeptLease[], loss: LeaseLoss): void {
    for (const lease of leases) {
      this.#leases.delete(lease.id);
      for (const sink of lease.sinks) sink.lost(loss);
    }
  }

  #arm(delayMs = TICK_MS): void {
    if (this.#timer !== null || this.#leases.size === 0) return;
    this.#timer = this.#link.env.timers.set(Math.max(1, delayMs), () => {
      this.#timer = null;
      this.#tick();
    });
  }

  #stopIfIdle(): void {
    if (this.#leases.size > 0) return;
    this.#keeper.stop();
    if (this.#timer !== null) this.#link.env.timers.clear(this.#timer);
    this.#timer = null;
  }
}
