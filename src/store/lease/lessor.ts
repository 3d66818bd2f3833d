import { assert } from '../../base/util/assert.js';
import { Heap } from '../../base/util/collections/heap.js';
import { exponential } from '../../base/util/collections/histogram.js';
import { TextMap } from '../../base/util/collections/text-map.js';
import type { Backend } from '../storage/backend/index.js';
import { FinalCountdowns, supersedes } from './final-countdowns.js';
import { Lease } from './lease.js';
import { delLeaseRow, idHash, putLeaseRow } from './lease-rows.js';
import type {
  Checkpoint,
  CountdownBatch,
  GrantRefusal,
  LeaseRow,
  LeaseTimes,
  LessorOptions,
  RenewRefusal,
  RevokeOutcome,
} from './types.js';

/** Longest grant, in seconds; etcd's limit. */
export const LEASE_TTL_MAX = 9_000_000_000;

/**
 * All leases of a member.
 *
 * The leases, their TTLs and their keys are replicated. So `grant`, `revoke`, `checkpoint`, `attach` and `detach` are called
 * only at apply, on every member. Times of expiry are known only to the leader: `promote` restarts them, `adopt`
 * takes over those of the previous leader, `renew` extends one, `expired` returns the leases to revoke. A lease ends only by a revoke
 * from the log. Times are ms on the monotonic clock, passed in.
 */
export class Lessor {
  readonly #minTtl: number;
  readonly #retryMs: number;
  readonly #promotedPerSecond: number;
  readonly #checkpointMs: number;
  #backend: Backend;
  #leases = new Map<bigint, Lease>();
  #keys = new TextMap<Lease>();
  /** The total length of all attached keys. The lessor holds them as strings, in addition to their bytes in the index. */
  #keyBytes = 0;
  readonly #heap = new Heap(isDueBefore);
  #primary = false;
  /** The time from which `promote` has restarted the TTLs. */
  #restartedAt = 0;
  /** Leases granted while this member leads that have no expiry yet, because an apply has no clock. */
  #unscheduled: Lease[] = [];
  /** Time of each lease's next checkpoint, ms, in ascending order since all intervals are equal. */
  #checkpoints = new Map<Lease, number>();
  /** Callbacks that wait for the revoke of an expired lease, by lease. */
  #revokeWaiters = new Map<bigint, ((outcome: RevokeOutcome) => void)[]>();

  /** Creates an empty lessor; `reset` fills it. */
  constructor(backend: Backend, options: LessorOptions = {}) {
    this.#backend = backend;
    this.#minTtl = options.minTtl ?? 2;
    this.#retryMs = options.retryMs ?? 3000;
    this.#promotedPerSecond = options.promotedExpiriesPerSecond ?? 750;
    this.#checkpointMs = options.checkpointMs ?? 0;
    assert(this.#minTtl >= 1 && this.#retryMs > 0, 'lessor: options out of range');
  }

  /** Leases granted since the start, for metrics. */
  granted = 0;
  /** Granted TTLs in seconds, for metrics. */
  readonly ttls = exponential(1, 2, 24);
  revoked = 0;
  renewed = 0;

  /** Sum of the hashes of all leases' IDs, modulo 2^32. TTLs may differ between sound members. */
  idsHash = 0;

  get size(): number {
    return this.#leases.size;
  }

  /** Estimated memory of the leases and of their lists of keys. */
  get bytes(): number {
    return 1000 * this.#leases.size + 150 * this.#keys.size + this.#keyBytes;
  }

  /** The longest TTL of any lease, in seconds. It visits all leases. */
  longestTtl(): number {
    let longest = 0;
    for (const { ttl } of this.#leases.values()) longest = Math.max(longest, ttl);
    return longest;
  }

  get isPrimary(): boolean {
    return this.#primary;
  }

  // --- replicated: called at apply ---

  /**
   * Returns the TTL to propose when a client asks for `ttl` seconds. The minimum is enforced before the proposal, not at apply, because
   * it is a setting of this member and all members must store the same TTL.
   */
  raised(ttl: number): number {
    return Math.max(ttl, this.#minTtl);
  }

  /**
   * Adds a lease. On the leader, its TTL starts to run at the next call that takes `now`.
   * @param ttl seconds, as proposed
   * @param index of the log entry. Without it, the lease never takes over a time from another leader
   * @returns the stored TTL
   */
  grant(
    id: bigint,
    ttl: number,
    index = Number.POSITIVE_INFINITY,
  ): { readonly id: bigint; readonly ttl: number } | GrantRefusal {
    if (id === 0n) return 'lease-not-found';
    if (ttl > LEASE_TTL_MAX) return 'ttl-too-large';
    if (this.#leases.has(id)) return 'lease-exists';
    const lease = new Lease(id, Math.max(ttl, 1), 0, index);
    this.granted++;
    this.ttls.observe(lease.ttl);
    this.#leases.set(id, lease);
    this.idsHash = (this.idsHash + idHash(id)) | 0;
    putLeaseRow(this.#backend, lease, -1);
    if (this.#primary) this.#unscheduled.push(lease);
    return { id, ttl: lease.ttl };
  }

  /** Removes an existing lease. Its keys (`keysOf`) must have been deleted before. */
  revoke(id: bigint): void {
    const lease = this.#leases.get(id);
    assert(lease !== undefined, () => `lessor: no lease ${id} to revoke`);
    assert(lease.keys.size === 0, () => `lessor: lease ${id} is revoked but still has keys`);
    this.revoked++;
    this.#leases.delete(id);
    this.idsHash = (this.idsHash - idHash(id)) | 0;
    this.#heap.remove(lease);
    this.#checkpoints.delete(lease);
    delLeaseRow(this.#backend, id);
    this.#settle(id, 'not-found');
  }

  /** Stores the leader's report of the seconds left. @param persist whether it also goes to the disk, as from etcd 3.6 on */
  checkpoint(id: bigint, remainingTtl: number, persist: boolean): 'done' | 'lease-not-found' {
    const lease = this.#leases.get(id);
    if (lease === undefined) return 'lease-not-found';
    lease.remainingTtl = remainingTtl;
    lease.checkpointing = false;
    if (persist) putLeaseRow(this.#backend, lease);
    // This member was elected before it had applied the reset, so it has restarted a renewed lease from an outdated checkpoint.
    if (remainingTtl === 0 && lease.isRestarted && !lease.isBeingRevoked)
      this.#schedule(lease, Math.max(lease.expiry, this.#restartedAt + lease.ttl * 1000));
    return 'done';
  }

  exists(id: bigint): boolean {
    return this.#leases.has(id);
  }

  /** Attaches a key to a lease, and detaches it from the lease it had. */
  attach(id: bigint, key: string): void {
    const lease = this.#leases.get(id);
    assert(lease !== undefined, () => `lessor: key attached to lease ${id}, which does not exist`);
    const old = this.#keys.get(key);
    if (old === lease) return;
    if (old === undefined) this.#keyBytes += key.length;
    else old.detach(key);
    lease.attach(key);
    this.#keys.set(key, lease);
  }

  detach(key: string): void {
    const lease = this.#keys.get(key);
    if (lease === undefined) return;
    lease.detach(key);
    this.#keys.delete(key);
    this.#keyBytes -= key.length;
  }

  // --- reads, on any member ---

  get attachedCount(): number {
    return this.#keys.size;
  }

  /** Returns the lease of a key, or 0n if it has none. */
  leaseOf(key: string): bigint {
    return this.#keys.get(key)?.id ?? 0n;
  }

  /** Keys of a lease in no particular order; empty if there is no such lease. */
  keysOf(id: bigint): string[] {
    const lease = this.#leases.get(id);
    return lease === undefined ? [] : [...lease.keys];
  }

  /** Counts the keys of a lease, and their bytes. */
  measureKeys(id: bigint): { readonly count: number; readonly bytes: number } {
    const lease = this.#leases.get(id);
    return { count: lease?.keys.size ?? 0, bytes: lease?.keyBytes ?? 0 };
  }

  hasKeys(id: bigint): boolean {
    return (this.#leases.get(id)?.keys.size ?? 0) > 0;
  }

  /** Returns the lowest key of a lease that is not below `from`. */
  firstKeyFrom(id: bigint, from: string): string | undefined {
    return this.#leases.get(id)?.firstKeyFrom(from);
  }

  /** All ids, in order of expiry on the leader, by id on other members. */
  list(): bigint[] {
    const leases = [...this.#leases.values()];
    leases.sort((a, b) => compare(a.expiry, b.expiry) || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0));
    return leases.map((lease) => lease.id);
  }

  /** Returns undefined if there is no such lease. Only the leader knows the time left; other members report MAX_SAFE_INTEGER. */
  remaining(id: bigint, now: number): LeaseTimes | undefined {
    const lease = this.#leases.get(id);
    if (lease === undefined) return undefined;
    this.#scheduleGranted(now);
    const left = lease.expiry === Number.POSITIVE_INFINITY ? Number.MAX_SAFE_INTEGER : (lease.expiry - now) / 1000;
    return { ttl: Math.trunc(left) + 0, grantedTtl: lease.ttl };
  }

  // --- leader only ---

  /**
   * Makes this member the leader. Renewals are not logged, so every lease restarts with its full or checkpointed TTL, plus `extendMs`
   * (the election timeout). Expiries that would coincide are spread out, so that their revokes do not crowd out other proposals.
   */
  promote(now: number, extendMs: number): void {
    this.#primary = true;
    this.#restartedAt = now + extendMs;
    this.#unscheduled = [];
    const leases = [...this.#leases.values()];
    for (const lease of leases) lease.expiry = now + lease.restartTtl * 1000 + extendMs;
    const rate = this.#promotedPerSecond;
    if (leases.length > rate) {
      leases.sort((a, b) => compare(a.expiry, b.expiry) || (a.id < b.id ? -1 : 1));
      for (let i = rate; i < leases.length; i++) {
        const lease = leases[i] as Lease;
        lease.expiry = Math.max(lease.expiry, (leases[i - rate] as Lease).expiry + 1000);
      }
    }
    this.#checkpoints.clear();
    for (const lease of leases) {
      lease.checkpointing = false;
      lease.resetExtensions();
      lease.isRestarted = true;
      this.#schedule(lease, lease.expiry);
      this.#scheduleCheckpoint(lease, now);
    }
  }

  /**
   * Replaces restarted TTLs by the times of the previous leader. A lease also gets `graceMs`, in which its holder can find this leader, but
   * only once between two renewals.
   */
  adopt({ index, countdowns }: CountdownBatch, now: number, graceMs: number): void {
    for (const { id, expiry, hasHadGrace, postponedMs } of countdowns) {
      const lease = this.#leases.get(id);
      if (lease === undefined || !supersedes(index, lease) || lease.isBeingRevoked) continue;
      lease.isRestarted = false;
      lease.hasHadGrace = true;
      lease.postponedMs = postponedMs;
      this.#schedule(lease, hasHadGrace ? expiry : Math.max(expiry, now) + graceMs);
    }
  }

  /** Whether `adopt` could still shorten the time of this lease. */
  isRestarted(id: bigint): boolean {
    return this.#leases.get(id)?.isRestarted === true;
  }

  /** Copies the times of all leases for the next leader. No renewal may be confirmed after this. @param index the applied index */
  finalCountdowns(now: number, index: number): FinalCountdowns {
    assert(this.#primary, 'lessor: only the leader knows when leases expire');
    this.#scheduleGranted(now);
    return new FinalCountdowns(this.#leases.values(), index);
  }

  /** Ends this member's leadership. All expiry times are forgotten, and callers that wait in `whenRevoked` must ask the new leader. */
  demote(): void {
    if (!this.#primary) return;
    this.#primary = false;
    this.#unscheduled = [];
    this.#heap.clear();
    this.#checkpoints.clear();
    for (const lease of this.#leases.values()) {
      lease.expiry = Number.POSITIVE_INFINITY;
      lease.due = Number.POSITIVE_INFINITY;
      lease.isRestarted = false;
    }
    const ids = [...this.#revokeWaiters.keys()];
    for (const id of ids) this.#settle(id, 'not-primary');
  }

  /**
   * Restarts the TTL of a lease.
   * @param from the time from which the TTL runs, if earlier than `now`: when leadership was last confirmed
   * @returns the granted TTL in seconds
   */
  renew(id: bigint, now: number, from = now): number | RenewRefusal {
    if (!this.#primary) return 'not-primary';
    const lease = this.#leases.get(id);
    if (lease === undefined) return 'not-found';
    this.#scheduleGranted(now);
    // The lease has expired. Its revoke may already be in the log, so a renewal cannot promise more time.
    if (lease.expiry <= now) return 'expired-pending-revoke';
    this.renewed++;
    lease.resetExtensions();
    this.#schedule(lease, Math.max(lease.expiry, from + this.#lifeMs(lease)));
    this.#scheduleCheckpoint(lease, now);
    return lease.ttl;
  }

  /** Restarts the TTL of an unexpired lease as soon as a renewal arrives, before the renewal can be confirmed to the client. */
  hold(id: bigint, now: number): void {
    const lease = this.#leases.get(id);
    if (!this.#primary || lease === undefined) return;
    this.#scheduleGranted(now);
    if (lease.expiry > now) {
      lease.resetExtensions();
      this.#schedule(lease, Math.max(lease.expiry, now + this.#lifeMs(lease)));
    }
  }

  /**
   * Extends leases by the `ms` in which they could not be renewed, but not beyond `graceMs` from now. Skips leases whose revoke was proposed.
   * It also skips those that have got `graceMs` back since their last renewal, or recurring stalls would keep them alive.
   */
  postpone(ms: number, now: number, graceMs: number): void {
    const limit = now + graceMs;
    const near: Lease[] = [];
    for (let lease = this.#heap.peek(); lease !== undefined && lease.due < limit; lease = this.#heap.peek()) {
      near.push(lease);
      this.#heap.remove(lease);
    }
    for (const lease of near) {
      if (lease.isBeingRevoked || lease.postponedMs >= graceMs) {
        this.#heap.place(lease);
        continue;
      }
      const expiry = Math.min(lease.expiry + ms, limit);
      lease.postponedMs += expiry - lease.expiry;
      this.#schedule(lease, expiry);
    }
  }

  /** Calls back once, when an expired lease is revoked or this member stops leading. Calls back at once if either has already happened. */
  whenRevoked(id: bigint, cb: (outcome: RevokeOutcome) => void): void {
    if (!this.#leases.has(id) || !this.#primary) {
      cb(this.#primary ? 'not-found' : 'not-primary');
      return;
    }
    const waiting = this.#revokeWaiters.get(id);
    if (waiting === undefined) this.#revokeWaiters.set(id, [cb]);
    else waiting.push(cb);
  }

  /**
   * Returns the leases whose revoke should be proposed now. A lease is returned again only after the retry interval, in case its proposal
   * was lost.
   */
  expired(now: number, limit: number): bigint[] {
    const ids: bigint[] = [];
    if (!this.#primary) return ids;
    this.#scheduleGranted(now);
    while (ids.length < limit) {
      const lease = this.#heap.peek();
      if (lease === undefined || lease.due > now) break;
      ids.push(lease.id);
      lease.due = now + this.#retryMs;
      this.#heap.place(lease);
    }
    return ids;
  }

  /**
   * Returns the remaining TTLs that should be logged now. A lease is returned again after each interval, until it is renewed, expires or is nearly
   * over.
   */
  dueCheckpoints(now: number, limit: number): Checkpoint[] {
    const due: Checkpoint[] = [];
    if (!this.#primary) return due;
    this.#scheduleGranted(now);
    for (const [lease, at] of this.#checkpoints) {
      if (at > now || due.length >= limit) break;
      this.#checkpoints.delete(lease);
      const left = Math.ceil((lease.expiry - now) / 1000);
      if (left <= 0 || left >= lease.ttl) continue;
      lease.checkpointing = true;
      due.push({ id: lease.id, remainingTtl: left });
      this.#scheduleCheckpoint(lease, now);
    }
    return due;
  }

  /**
   * Whether a checkpoint of 0 must be logged before a renewal is confirmed. Otherwise the next leader would use the shorter TTL of a
   * stored or pending checkpoint.
   */
  mustClear(id: bigint): boolean {
    const lease = this.#leases.get(id);
    return this.#primary && lease !== undefined && (lease.remainingTtl > 0 || lease.checkpointing);
  }

  #scheduleCheckpoint(lease: Lease, now: number): void {
    if (this.#checkpointMs === 0) return;
    this.#checkpoints.delete(lease);
    if (lease.expiry - now > this.#checkpointMs) this.#checkpoints.set(lease, now + this.#checkpointMs);
  }

  /** Whether `expired` would return any lease. */
  hasExpired(now: number): boolean {
    if (!this.#primary) return false;
    this.#scheduleGranted(now);
    const lease = this.#heap.peek();
    return lease !== undefined && lease.due <= now;
  }

  // --- restart and snapshot ---

  /**
   * Replaces all leases, after a restart or the installation of a snapshot.
   * @param rows from `readLeases`
   * @param attachments lease of each live key that has one, from the key index
   */
  reset(backend: Backend, rows: readonly LeaseRow[], attachments: Iterable<[string, bigint]>, now: number): void {
    this.#backend = backend;
    this.#heap.clear();
    this.#checkpoints.clear();
    this.#unscheduled = [];
    this.#leases = new Map();
    this.#keys = new TextMap();
    this.#keyBytes = 0;
    for (const row of rows)
      this.#leases.set(row.id, new Lease(row.id, row.ttl, row.remainingTtl, backend.appliedIndex));
    this.idsHash = rows.reduce((sum, { id }) => (sum + idHash(id)) | 0, 0);
    for (const [key, id] of attachments) if (this.#leases.has(id)) this.attach(id, key);
    if (this.#primary) this.promote(now, 0);
    for (const id of [...this.#revokeWaiters.keys()]) if (!this.#leases.has(id)) this.#settle(id, 'not-found');
  }

  #scheduleGranted(now: number): void {
    if (this.#unscheduled.length === 0) return;
    for (const lease of this.#unscheduled) {
      if (this.#leases.get(lease.id) !== lease || lease.heapIndex !== -1) continue;
      this.#schedule(lease, now + this.#lifeMs(lease));
      this.#scheduleCheckpoint(lease, now);
    }
    this.#unscheduled = [];
  }

  /** Enforces the minimum TTL again, because an etcd member logs the requested TTL but promises its client at least the minimum. */
  #lifeMs(lease: Lease): number {
    return this.raised(lease.ttl) * 1000;
  }

  #schedule(lease: Lease, expiry: number): void {
    lease.expiry = expiry;
    lease.due = expiry;
    this.#heap.place(lease);
  }

  #settle(id: bigint, outcome: RevokeOutcome): void {
    const waiting = this.#revokeWaiters.get(id);
    if (waiting === undefined) return;
    this.#revokeWaiters.delete(id);
    for (const cb of waiting) cb(outcome);
  }
}

function compare(a: number, b: number): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Orders equal times by id, so that the same history gives the same order. */
function isDueBefore(a: Lease, b: Lease): boolean {
  return a.due < b.due || (a.due === b.due && a.id < b.id);
}
