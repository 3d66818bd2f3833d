import { hex } from '../../../base/util/bytes/hex.js';
import type { Durations } from '../../../base/util/collections/histogram.js';
import { InternalKind, Maintenance } from '../../../base/wire/index.js';
import type { MemberApi } from '../../server/index.js';
import type { Labels, Metrics } from './pulled.js';
import type { RpcCounts } from './rpc.js';

/** etcd's names of the kinds of entries: `AuthUserAdd` for AUTH_USER_ADD. */
const OPS = new Map<number, string>(
  Object.entries(InternalKind).map(([name, kind]) => [
    kind,
    name.toLowerCase().replace(/(?:^|_)(.)/g, (_, letter: string) => letter.toUpperCase()),
  ]),
);

/** Durations of requests, applies, compactions and snapshots between members. */
export function memberDurations(metrics: Metrics, member: MemberApi): void {
  const current = metrics.shared(() => member.metrics());
  metrics.histograms(
    'etcd_server_request_duration_seconds',
    'Time of a read, or from a proposal until it is applied, by its type.',
    () => {
      const { readTimes, proposalTimes } = current();
      return [
        ...bySuccess({ type: 'Range' }, readTimes.rangeRequests),
        ...bySuccess({ type: 'ReadonlyTxn' }, readTimes.txns),
        ...[...proposalTimes].flatMap(([kind, one]) => bySuccess({ type: OPS.get(kind) ?? 'Unknown' }, one)),
      ];
    },
  );
  metrics.histograms(
    'etcd_server_range_duration_seconds',
    'Time to read a range from the store, without the wait for a quorum.',
    () => bySuccess({}, current().readTimes.ranges),
  );
  metrics.histograms('etcd_server_apply_duration_seconds', 'Time to apply one entry, by its kind.', () =>
    [...current().applies].flatMap(([kind, one]) => bySuccess({ op: OPS.get(kind) ?? 'Unknown', version: 'v3' }, one)),
  );
  metrics.gauge(
    'etcd_debugging_mvcc_db_compaction_last',
    'Unix time at which the last compaction ended; 0 if there was none since the start.',
    () => current().compactedAt,
  );
  metrics.histograms(
    'etcd_debugging_mvcc_db_compaction_total_duration_milliseconds',
    'Time from the apply of a compaction until its rows are deleted.',
    () => [[{}, current().compactionTimes]],
  );
  for (const [way, label, field] of [
    ['send', 'To', 'snapshotsSent'],
    ['receive', 'From', 'snapshotsReceived'],
  ] as const) {
    const name = `etcd_network_snapshot_${way}`;
    const peers = () => [...current()[field]].map(([id, durations]) => [{ [label]: hex(id) }, durations] as const);
    const each = (value: (durations: Durations) => number) => () =>
      peers().map(([labels, durations]) => ({ labels, value: value(durations) }));
    const subject = way === 'send' ? 'Snapshots for a peer' : 'Snapshots from a peer';
    metrics.counters(
      `${name}_success`,
      `${subject} that arrived complete.`,
      each(({ succeeded }) => succeeded.count),
    );
    metrics.counters(
      `${name}_failures`,
      `${subject} that failed.`,
      each(({ failed }) => failed.count),
    );
    metrics.gauges(
      `${name}_inflights_total`,
      `${subject} that are in flight.`,
      each(({ running }) => running),
    );
    metrics.histograms(`${name}_total_duration_seconds`, `${subject}: the time that they took.`, () =>
      peers().map(([labels, { succeeded }]) => [labels, succeeded] as const),
    );
  }
}

/** Reports the durations of Maintenance calls as etcd's metrics for hashing, defragmentation and snapshots. */
export function callDurations(metrics: Metrics, counts: RpcCounts): void {
  const byPath = new Map([...counts.routes].map((route) => [route.rpc.path, counts.callMetrics(route).durations]));
  const of = ({ path }: { path: string }) => byPath.get(path) as Durations;
  for (const [name, rpc] of [
    ['etcd_mvcc_hash_duration_seconds', Maintenance.Hash],
    ['etcd_mvcc_hash_rev_duration_seconds', Maintenance.HashKV],
    ['etcd_disk_backend_defrag_duration_seconds', Maintenance.Defragment],
    ['etcd_disk_backend_snapshot_duration_seconds', Maintenance.Snapshot],
  ] as const)
    metrics.histograms(name, `Time of a client's ${rpc.name}.`, () => [[{}, of(rpc).succeeded]]);
  metrics.gauge('etcd_disk_defrag_inflight', '1 while a Defragment runs, which stops nothing here.', () =>
    Math.min(1, of(Maintenance.Defragment).running),
  );
}

/** Returns the histograms of successes and of failures with a `success` label. Leaves out an empty histogram. */
function bySuccess(labels: Labels, { succeeded, failed }: Durations) {
  return [
    [{ ...labels, success: 'true' }, succeeded] as const,
    [{ ...labels, success: 'false' }, failed] as const,
  ].filter(([, { count }]) => count > 0);
}
