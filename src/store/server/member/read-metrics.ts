import type { MemoryBudget } from '../../../base/memory/index.js';
import type { Backup } from '../backup/backup.js';
import type { MissedRestore } from '../backup/missed-restore.js';
import type { MemberMetrics } from '../metrics.js';
import type { Reconciler } from '../reconcile/reconciler.js';
import type { MemberParts } from '../replication/parts.js';
import type { Placement } from '../replication/placement/placement.js';
import type { Proposals } from '../replication/proposals.js';
import type { Pump } from '../replication/pump.js';
import type { ReadIndexer } from '../replication/read-index.js';
import type { SnapshotTransfer } from '../replication/snapshots/snapshot-transfer.js';
import type { Ticker } from '../replication/ticker.js';
import type { LeaseExpiry } from '../requests/lease-expiry.js';
import type { ReadTimes } from '../requests/read-times.js';
import type { Reconfiguration } from '../requests/reconfiguration.js';
import type { SlowApplies } from '../state/slow-applies.js';

/** Sources of the counters that are not in MemberParts. */
export interface CounterSources {
  readonly memory: MemoryBudget;
  readonly proposals: Proposals;
  readonly indexer: ReadIndexer;
  readonly placement: Placement;
  readonly pump: Pump;
  readonly slowApplies: SlowApplies;
  readonly readTimes: ReadTimes;
  readonly ticker: Ticker;
  readonly leases: LeaseExpiry;
  readonly changes: Reconfiguration;
  readonly reconciler: Reconciler;
  readonly transfer: SnapshotTransfer;
  readonly missedRestore: MissedRestore;
  readonly backup: Backup | null;
}

export function readMemberMetrics(parts: MemberParts, counting: CounterSources): MemberMetrics {
  const { raft, wal, backend, mvcc, hub, lessor, auth, config } = parts;
  const { memory, proposals, indexer, pump, leases, ticker, slowApplies, changes, transfer } = counting;
  return {
    isLeader: raft.isLeader,
    leaderChanges: indexer.leaderChanges,
    lastIndex: raft.lastIndex,
    lastTerm: raft.log.term(raft.lastIndex),
    committedIndex: raft.commitIndex,
    appliedIndex: raft.appliedIndex,
    proposalsPending: proposals.pendingCount,
    proposalsFailed: proposals.failedCount,
    readIndexesSlow: indexer.slowCount,
    readIndexesFailed: indexer.failedCount,
    heartbeatsLate: ticker.lateHeartbeats,
    lag: ticker.lag,
    appliesSlow: slowApplies.count,
    proposalTimes: proposals.durations,
    readTimes: counting.readTimes,
    applies: slowApplies.durations,
    snapshotsSent: transfer.sent,
    snapshotsReceived: transfer.received,
    compactedAt: slowApplies.compactedAt,
    compactionTimes: slowApplies.compactionTimes,
    features: {
      CompactHashCheck: config.compactHashCheck,
      FastLeaseKeepAlive: config.fastLeaseKeepAlive,
      InitialCorruptCheck: config.initialCorruptCheck,
      LeaseCheckpoint: config.leaseCheckpoint,
      PriorityRequest: config.priorityRequest,
      SetMemberLocalAddr: config.setMemberLocalAddr === true,
    },
    learnersPromoted: changes.promoted,
    listMismatch: counting.reconciler.mismatch,
    snapshotInstalling: pump.installing,
    compactRevision: mvcc.compactRev,
    compactedRows: mvcc.compactedRows,
    keys: mvcc.keyCount,
    watchStreams: mvcc.watch.streamCount,
    watchers: mvcc.watch.watcherCount,
    watchersSlow: mvcc.watch.unsyncedCount,
    eventsSent: mvcc.watch.eventsSent,
    eventsPending: mvcc.watch.pendingEvents,
    traffic: mvcc.traffic,
    leasesGranted: lessor.granted,
    leaseTtls: lessor.ttls,
    leasesRevoked: lessor.revoked,
    leasesRenewed: lessor.renewed,
    leasesExpired: leases.expiredCount,
    leases: lessor.size,
    authRevision: auth.revision,
    overlayBytes: backend.overlayBytes,
    memory: { budget: memory.budget, keys: memory.keysBytes, keysMax: memory.pools.keys, scale: memory.scale },
    rows: backend.rowCount,
    walBatches: pump.walBatches,
    applyBatches: pump.applyBatches,
    applyTimes: pump.applyTimes,
    walSync: wal.syncTimes,
    walBytes: wal.writtenBytes,
    backendCommit: backend.commits,
    degraded: counting.placement.degraded,
    peers: hub.metrics(),
    isRestoreMissed: counting.missedRestore.isMissed,
    backup: counting.backup?.metrics() ?? null,
  };
}
