import { hex } from '../../../base/util/bytes/hex.js';
import type { Histogram } from '../../../base/util/collections/histogram.js';
import type { MemberApi, MemberMetrics } from '../../server/index.js';
import { MISMATCHES } from '../../server/index.js';
import { alarmName } from '../alarm-name.js';
import type { Labels, Metrics, Sample } from './pulled.js';

const ONE: Labels = {};

/** Metrics of a member with etcd's names. */
export function memberMetrics(metrics: Metrics, member: MemberApi): void {
  serverMetrics(metrics, member);
  storeMetrics(metrics, member);
  leaseMetrics(metrics, member);
  peerMetrics(metrics, member);
  keelMetrics(metrics, member);
  backupMetrics(metrics, member);
}

/** Metrics that etcd does not have. */
function keelMetrics(metrics: Metrics, member: MemberApi): void {
  const current = metrics.shared(() => member.metrics());
  metrics.gauge('keel_raft_term', 'The current raft term of this member.', () => member.raftTerm);
  metrics.gauge(
    'keel_raft_last_index',
    "Index of the last entry in this member's log, committed or not.",
    () => current().lastIndex,
  );
  metrics.gauge('keel_raft_last_term', "Term of the last entry in this member's log.", () => current().lastTerm);
  metrics.gauge(
    'keel_backend_overlay_bytes',
    'Size of the writes that are applied but not yet in the store.',
    () => current().overlayBytes,
  );
  metrics.gauge(
    'keel_memory_budget_bytes',
    'Memory budget of this member; 0 if it has none.',
    () => current().memory.budget,
  );
  metrics.gauge(
    'keel_memory_keys_bytes',
    'Memory of the index of the keys, and of the leases.',
    () => current().memory.keys,
  );
  metrics.gauge(
    'keel_memory_keys_ratio',
    'Memory of the keys, divided by their share of the budget. Above 1 the member needs more memory or fewer keys.',
    () => current().memory.keys / current().memory.keysMax,
  );
  metrics.gauge(
    'keel_memory_cache_ratio',
    'Size of the caches as a fraction of their usual size. Below 1 the member is near its budget, and accepts fewer writes at once.',
    () => current().memory.scale,
  );
  metrics.gauge('keel_restore_missed', '1 while --restore-from names data that was not restored; else 0.', () =>
    current().isRestoreMissed ? 1 : 0,
  );
  metrics.gauge(
    'keel_vote_withheld',
    '1 while this member withholds its vote, because its log has lost entries and no leader has caught it up; else 0.',
    () => (member.withholdsVote ? 1 : 0),
  );
  metrics.gauge(
    'keel_state_diverged',
    "1 while this member rejects all clients, because its state has differed from the majority's and has not agreed since; else 0.",
    () => (member.isDiverged ? 1 : 0),
  );
  metrics.gauge('keel_backend_rows', 'Rows of the backend, of all buckets.', () => current().rows);
  metrics.histograms('keel_wal_batch_entries', 'Entries of one write to the log.', () => [[ONE, current().walBatches]]);
  metrics.histograms('keel_apply_batch_entries', 'Entries applied in one turn.', () => [[ONE, current().applyBatches]]);
  metrics.histograms(
    'keel_apply_turn_duration_seconds',
    'Time spent applying entries, for each turn that applied any.',
    () => [[ONE, current().applyTimes]],
  );
}

/** The backup metrics have no samples without --backup-url. */
function backupMetrics(metrics: Metrics, member: MemberApi): void {
  const samples = (field: Exclude<keyof NonNullable<MemberMetrics['backup']>, 'destination'>) => (): Sample[] => {
    const value = member.metrics().backup?.[field] ?? null;
    return value === null ? [] : [{ value }];
  };
  metrics.gauges(
    'keel_backup_info',
    "Always 1. The labels have this member's backup URL, its history, and the last 12 characters of each public key to which it encrypts.",
    () => {
      const destination = member.metrics().backup?.destination;
      if (destination === undefined) return [];
      const { url, history, keys } = destination;
      return [{ labels: { url, history, key_suffixes: keys.map((key) => key.slice(-12)).join(',') }, value: 1 }];
    },
  );
  metrics.gauges('keel_backup_revision', 'Newest revision that can be restored from the backup.', samples('revision'));
  metrics.gauges(
    'keel_backup_newest_write_age_seconds',
    'Age of the newest write that can be restored from the backup. It also grows while nobody writes.',
    samples('ageSeconds'),
  );
  metrics.gauges(
    'keel_backup_lag_seconds',
    'Age of the oldest write that cannot be restored from the backup yet; 0 if there is none. It also grows while the files cannot be checked.',
    samples('lagSeconds'),
  );
  metrics.gauges(
    'keel_backup_clock_skew_seconds',
    "Smallest difference between this member's clock and that of a peer or of the backup's destination; 0 if one of them agrees.",
    samples('clockSkewSeconds'),
  );
  metrics.gauges(
    'keel_backup_unchecked_files',
    "Files of the backup that this member's last inspection could only check by their size, since it may not read them.",
    samples('uncheckedFiles'),
  );
  metrics.gauges(
    'keel_backup_history_vanished',
    '1 for a day after this member has found that the history or its newest snapshot is gone from the backup; else 0.',
    samples('historyVanished'),
  );
  metrics.counters('keel_backup_failures_total', 'Failed uploads and lists of this member.', samples('failures'));
}

function leaseMetrics(metrics: Metrics, member: MemberApi): void {
  const current = metrics.shared(() => member.metrics());
  metrics.counter(
    'etcd_debugging_lease_granted_total',
    'The total number of granted leases.',
    () => current().leasesGranted,
  );
  metrics.counter(
    'etcd_debugging_lease_revoked_total',
    'The total number of revoked leases.',
    () => current().leasesRevoked,
  );
  metrics.counter(
    'etcd_debugging_lease_renewed_total',
    'The number of renewed leases seen by the leader.',
    () => current().leasesRenewed,
  );
  metrics.counter(
    'etcd_debugging_server_lease_expired_total',
    'The total number of expired leases.',
    () => current().leasesExpired,
  );
  metrics.histograms('etcd_debugging_lease_ttl_total', 'Bucketed histogram of lease TTLs.', () => [
    [ONE, current().leaseTtls],
  ]);
  metrics.gauge('keel_leases', 'Number of leases.', () => current().leases);
  metrics.gauge('etcd_debugging_auth_revision', 'The current revision of auth store.', () => current().authRevision);
}

function serverMetrics(metrics: Metrics, member: MemberApi): void {
  const current = metrics.shared(() => member.metrics());
  const yes = (value: boolean): number => (value ? 1 : 0);
  const { etcd, keel } = member.clientVersion;
  metrics.gauge('etcd_server_has_leader', 'Whether or not a leader exists. 1 is existence, 0 is not.', () =>
    yes(member.hasLeader),
  );
  metrics.gauge('etcd_server_is_leader', 'Whether or not this member is a leader. 1 if is, 0 otherwise.', () =>
    yes(current().isLeader && member.hasLeader),
  );
  metrics.gauge('etcd_server_is_learner', 'Whether or not this member is a learner. 1 if is, 0 otherwise.', () =>
    yes(member.isLearner),
  );
  metrics.counter(
    'etcd_server_leader_changes_seen_total',
    'The number of leader changes seen.',
    () => current().leaderChanges,
  );
  metrics.gauge(
    'etcd_server_proposals_committed_total',
    'The total number of consensus proposals committed.',
    () => current().committedIndex,
  );
  metrics.gauge(
    'etcd_server_proposals_applied_total',
    'The total number of consensus proposals applied.',
    () => current().appliedIndex,
  );
  metrics.gauge(
    'etcd_server_proposals_pending',
    'The current number of pending proposals to commit.',
    () => current().proposalsPending,
  );
  metrics.counter(
    'etcd_server_proposals_failed_total',
    'The total number of failed proposals seen.',
    () => current().proposalsFailed,
  );
  metrics.counter(
    'etcd_server_slow_read_indexes_total',
    'The total number of pending read indexes not in sync with leader or timed out read index requests.',
    () => current().readIndexesSlow,
  );
  metrics.counter(
    'etcd_server_read_indexes_failed_total',
    'The total number of failed read indexes seen.',
    () => current().readIndexesFailed,
  );
  metrics.counter(
    'etcd_server_slow_apply_total',
    'The total number of slow apply requests (likely overloaded from slow disk).',
    () => current().appliesSlow,
  );
  metrics.counter(
    'etcd_server_learner_promote_successes',
    'The total number of successful learner promotions while this member is leader.',
    () => current().learnersPromoted,
  );
  metrics.counter(
    'etcd_server_heartbeat_send_failures_total',
    'The total number of leader heartbeat send failures (likely overloaded from slow disk).',
    () => current().heartbeatsLate,
  );
  metrics.gauge(
    'etcd_server_snapshot_apply_in_progress_total',
    '1 if the server is applying the incoming snapshot. 0 if none.',
    () => yes(current().snapshotInstalling),
  );
  metrics.gauges(
    'etcd_debugging_server_alarms',
    "Alarms for every member in cluster. 1 for 'server_id' label with current ID. 2 for 'alarm_type' label with type of this alarm",
    () =>
      member.alarms().map(({ memberId, alarm }) => ({
        labels: { server_id: hex(memberId), alarm_type: alarmName(alarm) },
        value: 1,
      })),
  );
  metrics.gauges(
    'keel_members_file_mismatch',
    'Why the members differ from --members-file: 1 for the current reason, else 0.',
    () => MISMATCHES.map((reason) => ({ labels: { reason }, value: yes(current().listMismatch === reason) })),
  );
  metrics.gauges(
    'keel_degraded',
    "At the leader: 1 for a member whose link to 'peer' is broken or much slower than usual. 'peer' is empty if all of the member's links are affected, or if the member does not catch up.",
    () => current().degraded.map(({ member: name, peer }) => ({ labels: { member: name, peer }, value: 1 })),
  );
  metrics.gauges('etcd_server_feature_enabled', 'Feature gates that have an effect here: 1 if on, 0 if off.', () =>
    Object.entries(current().features).map(([name, isOn]) => ({
      labels: { name, stage: name === 'FastLeaseKeepAlive' ? 'BETA' : 'ALPHA' },
      value: yes(isOn),
    })),
  );
  metrics.gauges('etcd_server_go_version', 'Which version of its runtime the server runs on.', () => [
    { labels: { server_go_version: `node ${process.version}` }, value: 1 },
  ]);
  metrics.gauge(
    'etcd_server_quota_backend_bytes',
    'Current backend storage quota size in bytes.',
    () => member.status().dbSizeQuota,
  );
  metrics.gauges('etcd_server_id', 'Server or member ID in hexadecimal format. 1 for label with current ID.', () => [
    { labels: { server_id: hex(member.memberId) }, value: 1 },
  ]);
  metrics.gauges('etcd_server_version', 'Which version is running. 1 for label with current version.', () => [
    { labels: { server_version: etcd }, value: 1 },
  ]);
  metrics.gauges('keel_server_version', 'Which version of Keel is running. 1 for label with current version.', () => [
    { labels: { server_version: keel }, value: 1 },
  ]);
  metrics.gauges('etcd_cluster_version', 'Which version is running. 1 for label with current cluster version.', () => {
    const { cluster } = member.clientVersion;
    return /^\d/.test(cluster) ? [{ labels: { cluster_version: cluster.replace(/\.\d+$/, '') }, value: 1 }] : [];
  });
}

function storeMetrics(metrics: Metrics, member: MemberApi): void {
  const current = metrics.shared(() => member.metrics());
  const histogram = (name: string, help: string, of: () => Histogram) =>
    metrics.histograms(name, help, () => [[ONE, of()]]);
  metrics.gauge(
    'etcd_mvcc_db_total_size_in_use_in_bytes',
    'Total size of the underlying database logically in use in bytes.',
    () => member.status().dbSizeInUse,
  );
  histogram(
    'etcd_disk_wal_fsync_duration_seconds',
    'The latency distributions of fsync called by WAL.',
    () => current().walSync,
  );
  histogram(
    'etcd_disk_backend_commit_duration_seconds',
    'The latency distributions of commit called by backend.',
    () => current().backendCommit,
  );
  metrics.gauge('etcd_disk_wal_write_bytes_total', 'Total number of bytes written in WAL.', () => current().walBytes);
  metrics.gauge('etcd_debugging_mvcc_current_revision', 'The current revision of store.', () => member.revision);
  metrics.gauge(
    'etcd_debugging_mvcc_compact_revision',
    'The revision of the last compaction in store.',
    () => current().compactRevision,
  );
  metrics.counter(
    'etcd_debugging_mvcc_db_compaction_keys_total',
    'Total number of db keys compacted.',
    () => current().compactedRows,
  );
  const traffic = () => current().traffic;
  // Older dashboards use the names of etcd 3.3.
  for (const family of ['etcd_mvcc', 'etcd_debugging_mvcc']) {
    metrics.counter(`${family}_put_total`, 'Total number of puts seen by this member.', () => traffic().puts);
    metrics.counter(`${family}_delete_total`, 'Total number of deletes seen by this member.', () => traffic().deletes);
    metrics.counter(`${family}_range_total`, 'Total number of ranges seen by this member.', () => traffic().ranges);
    metrics.counter(`${family}_txn_total`, 'Total number of txns seen by this member.', () => traffic().txns);
    metrics.gauge(
      `${family}_db_total_size_in_bytes`,
      'Total size of the underlying database physically allocated in bytes.',
      () => member.status().dbSize,
    );
  }
  metrics.gauge(
    'etcd_debugging_mvcc_total_put_size_in_bytes',
    'The total size of put kv pairs seen by this member.',
    () => traffic().putBytes,
  );
  metrics.counter(
    'etcd_debugging_mvcc_events_total',
    'Total number of events sent by this member.',
    () => current().eventsSent,
  );
  metrics.gauge(
    'etcd_debugging_mvcc_pending_events_total',
    'Total number of pending events to be sent.',
    () => current().eventsPending ?? 0,
  );
  metrics.counter(
    'etcd_debugging_store_expires_total',
    'Total number of expired keys of the v2 store. It stays 0, as in an etcd without v2 clients.',
    () => 0,
  );
  metrics.gauge(
    'etcd_debugging_mvcc_slow_watcher_total',
    'Total number of unsynced slow watchers.',
    () => current().watchersSlow,
  );
  metrics.gauge('etcd_debugging_mvcc_keys_total', 'Total number of keys.', () => current().keys);
  metrics.gauge(
    'etcd_debugging_mvcc_watch_stream_total',
    'Total number of watch streams.',
    () => current().watchStreams,
  );
  metrics.gauge('etcd_debugging_mvcc_watcher_total', 'Total number of watchers.', () => current().watchers);
}

function peerMetrics(metrics: Metrics, member: MemberApi): void {
  type Peer = ReturnType<MemberApi['metrics']>['peers'][number];
  const local = hex(member.memberId);
  const each = (labels: (id: string) => Labels, value: (peer: Peer) => number): (() => Sample[]) => {
    return () => member.metrics().peers.map((peer) => ({ labels: labels(hex(peer.id)), value: value(peer) }));
  };
  const to = (id: string): Labels => ({ To: id });
  const both = (id: string): Labels => ({ Local: local, Remote: id });
  metrics.counters(
    'etcd_network_peer_sent_bytes_total',
    'The total number of bytes sent to peers.',
    each(to, (peer) => peer.sentBytes),
  );
  metrics.counters(
    'etcd_network_peer_received_bytes_total',
    'The total number of bytes received from peers.',
    each(
      (id) => ({ From: id }),
      (peer) => peer.receivedBytes,
    ),
  );
  metrics.counters(
    'etcd_network_peer_sent_failures_total',
    'The total number of send failures from peers.',
    each(to, (peer) => peer.sentFailures),
  );
  metrics.counters(
    'etcd_network_disconnected_peers_total',
    'The total number of disconnected peers.',
    each(both, (peer) => peer.disconnects),
  );
  metrics.gauges(
    'etcd_network_active_peers',
    'The current number of active peer connections.',
    each(both, (peer) => (peer.active ? 1 : 0)),
  );
  metrics.gauges(
    'etcd_network_known_peers',
    'The current number of known peers.',
    each(both, () => 1),
  );
  metrics.histograms('etcd_network_peer_round_trip_time_seconds', 'Round-Trip-Time histogram between peers.', () =>
    member.metrics().peers.map((peer) => [to(hex(peer.id)), peer.roundTrips] as const),
  );
}
