import type { Durations, Histogram } from '../../base/util/collections/histogram.js';
import type { StoreTraffic } from '../mvcc/index.js';
import type { PeerMetrics } from '../peer/index.js';

/** Counters and gauges of a member, for metrics. Counted since the member was opened; times are in seconds. */
export interface MemberMetrics {
  readonly isLeader: boolean;
  /** Number of leaders seen, including the first. */
  readonly leaderChanges: number;
  /** Index and term of the last entry in the log. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly proposalsPending: number;
  readonly proposalsFailed: number;
  /** Rounds of ReadIndex that were given up without a response. */
  readonly readIndexesSlow: number;
  /** Rounds of ReadIndex that a change of the leader has interrupted. */
  readonly readIndexesFailed: number;
  /** Heartbeats that this member, as leader, sent late because its event loop was busy. */
  readonly heartbeatsLate: number;
  /** Event loop lag: how much later than planned a timer ran. */
  readonly lag: { readonly stalledSeconds: number; quantile(part: number): number };
  /** Applies and reads that took longer than --warning-apply-duration. */
  readonly appliesSlow: number;
  /** Durations of applies, by InternalKind. */
  readonly applies: ReadonlyMap<number, Durations>;
  /** The time from each of this member's proposals until its apply, by InternalKind. */
  readonly proposalTimes: ReadonlyMap<number, Durations>;
  /** Durations of Range calls including the wait for a quorum, of ranges without that wait, and of read-only transactions. */
  readonly readTimes: Readonly<Record<'rangeRequests' | 'ranges' | 'txns', Durations>>;
  /** Durations of snapshot transfers, by peer. */
  readonly snapshotsSent: ReadonlyMap<bigint, Durations>;
  readonly snapshotsReceived: ReadonlyMap<bigint, Durations>;
  /** Unix time in seconds at which the last compaction ended, and the durations of all compactions in ms. */
  readonly compactedAt: number;
  readonly compactionTimes: Histogram;
  /** Feature gates by name. */
  readonly features: Readonly<Record<string, boolean>>;
  /** Learners promoted by this member as leader. */
  readonly learnersPromoted: number;
  /** Null if the members match --members-file, or there is no such file. */
  readonly listMismatch: Mismatch | null;
  readonly snapshotInstalling: boolean;
  readonly compactRevision: number;
  /** Rows deleted by compactions. */
  readonly compactedRows: number;
  readonly keys: number;
  readonly watchStreams: number;
  readonly watchers: number;
  /** Watchers that are catching up. */
  readonly watchersSlow: number;
  readonly eventsSent: number;
  readonly eventsPending?: number;
  readonly traffic: StoreTraffic;
  readonly leasesGranted: number;
  /** Granted TTLs, seconds. */
  readonly leaseTtls: Histogram;
  readonly leasesRevoked: number;
  readonly leasesRenewed: number;
  readonly leasesExpired: number;
  readonly leases: number;
  readonly authRevision: number;
  /** Bytes of the backend that are not flushed yet. */
  readonly overlayBytes: number;
  /**
   * The memory budget (0 if there is none), the memory of the keys and the size of their pool, all in bytes. Also the fraction of
   * their full size that the caches may use.
   */
  readonly memory: Readonly<Record<'budget' | 'keys' | 'keysMax' | 'scale', number>>;
  /** Rows of the backend. */
  readonly rows: number;
  /** Entries in one write to the log. */
  readonly walBatches: Histogram;
  /** Entries applied in one turn. */
  readonly applyBatches: Histogram;
  /** Time spent applying entries in one turn. */
  readonly applyTimes: Histogram;
  /** Duration of each fdatasync of the log. */
  readonly walSync: Histogram;
  readonly walBytes: number;
  readonly backendCommit: Histogram;
  readonly peers: readonly PeerMetrics[];
  /** Empty unless this member leads. */
  readonly degraded: readonly Degraded[];
  /** Whether the cluster runs without the data that is at --restore-from. */
  readonly isRestoreMissed?: boolean;
  /** Null without --backup-url. */
  readonly backup: BackupMetrics | null;
}

/** A member whose links are all much worse than the cluster's best, or one such link. */
export interface Degraded {
  readonly member: string;
  /** The name of the member at the link's other end; empty if all links are affected. */
  readonly peer: string;
}

export interface BackupMetrics {
  /** Newest revision that can be restored; 0 if none is known. */
  readonly revision: number;
  /** Age of the newest entry that can be restored; null if none is known. It grows in an idle cluster. */
  readonly ageSeconds: number | null;
  /** Age of the oldest applied entry that cannot be restored, or of the last check of the backup's files if a check is overdue; else 0. */
  readonly lagSeconds: number;
  /** Uploads and lists of this member that failed. */
  readonly failures: number;
  /** Skew between this member's clock and the closest clock of a peer or of the destination; 0 if any of those clocks agrees. */
  readonly clockSkewSeconds?: number;
  /** Files that this member's last inspection could only check by their size, since it may not read them. */
  readonly uncheckedFiles?: number;
  /** 1 for a day after this member has found that the history or its newest snapshot is gone; else 0. */
  readonly historyVanished?: number;
  /** Where this member would upload, and the public keys to which it would encrypt. The history is empty until it is known. */
  readonly destination?: { readonly url: string; readonly history: string; readonly keys: readonly string[] };
}

/** The reasons why the members may differ from --members-file. */
export const MISMATCHES = [
  'bad-file',
  'flag-missing',
  'lists-differ',
  'not-running',
  'still-running',
  'url-differs',
  'no-quorum',
  'in-progress',
] as const;

export type Mismatch = (typeof MISMATCHES)[number];
