/** Reasons to refuse a grant. `lease-not-found` means id 0: the server chooses an id before it proposes. */
export type GrantRefusal = 'lease-exists' | 'ttl-too-large' | 'lease-not-found';

/**
 * - not-found: the lease does not exist (TTL 0 in the response)
 * - not-primary: this member does not lead; ask the leader
 * - expired-pending-revoke: expired, and its revoke is not applied yet; `whenRevoked` calls back when it is
 */
export type RenewRefusal = 'not-found' | 'not-primary' | 'expired-pending-revoke';

/** Outcome of the wait for a revoke: the lease is gone, or this member lost leadership. */
export type RevokeOutcome = 'not-found' | 'not-primary';

export interface LeaseTimes {
  /** Whole seconds left, rounded towards zero; negative if the lease has expired and is not revoked yet. */
  readonly ttl: number;
  readonly grantedTtl: number;
}

/** What a leader passes on to its successor about one lease. The fields are those of `Lease`. */
export interface Countdown {
  readonly id: bigint;
  readonly expiry: number;
  readonly hasHadGrace: boolean;
  readonly postponedMs: number;
}

/** A countdown as this member kept it when it stopped leading. */
export interface OwnCountdown extends Countdown {
  readonly grantIndex: number;
  readonly isRestarted: boolean;
}

/** Some countdowns of a former leader. */
export interface CountdownBatch {
  /** The log index that this leader had applied. A lease that is granted after it is another lease, even if it has the same id. */
  readonly index: number;
  readonly countdowns: readonly Countdown[];
}

export interface LessorOptions {
  /** Smallest TTL in seconds: ceil(1.5 x election ticks x heartbeat). Default 2. */
  readonly minTtl?: number;
  /** An expired lease is reported again after this many ms without its revoke. Default 3000. */
  readonly retryMs?: number;
  /** A new leader spreads out expiries so that at most this many leases expire per second. Default 750. */
  readonly promotedExpiriesPerSecond?: number;
  /**
   * The interval between checkpoints in ms. Only leases with more time left than one interval get a checkpoint. The default, 0,
   * turns checkpoints off.
   */
  readonly checkpointMs?: number;
}

/** The seconds that a lease has left, as the leader reports them. 0 means the full TTL. */
export interface Checkpoint {
  readonly id: bigint;
  readonly remainingTtl: number;
}

/** Stored form of a lease; see StoredLease in wire. */
export interface LeaseRow {
  readonly id: bigint;
  readonly ttl: number;
  readonly remainingTtl: number;
}
