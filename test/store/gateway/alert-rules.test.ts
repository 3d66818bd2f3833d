// @module-tag extended
/**
 * Tests that the metrics in etcd's public alert rules and dashboards exist with their names and labels, and change when
 * they should. Of three members one stops after the other, so that the last ones lose their quorum.
 */
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { MvccStore } from '../../../src/store/mvcc/store.js';
import { freePorts } from '../../support/network/ports.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { withCluster } from '../../support/servers/cluster.js';
import { until } from '../../support/time/until.js';
import { needs } from '../../support/vitest/tiers.js';
import type { TestMember } from '../rpc/support/member.js';
import { startTestMember } from '../rpc/support/member.js';
import type { Family } from './support/prometheus.js';
import { parseMetrics } from './support/prometheus.js';

const members: TestMember[] = [];

beforeAll(async () => {
  const ports = await freePorts(3);
  const names = ['a', 'b', 'c'];
  const url = (i: number): string => `http://127.0.0.1:${ports[i]}`;
  const initialCluster = names.map((name, i) => ({ name, peerUrls: [url(i)] }));
  const started = names.map((name, i) =>
    startTestMember(
      { name, initialCluster, listenPeerUrls: [url(i)], advertisePeerUrls: [url(i)] },
      { extensiveMetrics: true },
    ),
  );
  members.push(...(await Promise.all(started)));
});

afterAll(async () => {
  await Promise.all(members.map((member) => member.stop()));
});

function fetchText(member: TestMember, path: string): Promise<string> {
  return new Promise((resolve, reject) => {
    get(`http://${member.endpoint}${path}`, { agent: false }, (response) => {
      let text = '';
      response.on('data', (chunk: Buffer) => {
        text += chunk.toString();
      });
      response.on('end', () => resolve(text));
    }).on('error', reject);
  });
}

async function scrape(member: TestMember): Promise<Map<string, Family>> {
  return parseMetrics(await fetchText(member, '/metrics'));
}

/** Sum of a metric's samples with these labels; NaN: there are none. */
function sum(families: Map<string, Family>, name: string, labels: Record<string, string> = {}): number {
  const family = families.get(name) ?? families.get(name.replace(/_(?:bucket|sum|count)$/, ''));
  const samples = (family?.samples ?? []).filter(
    (sample) => sample.name === name && Object.entries(labels).every(([k, v]) => sample.labels[k] === v),
  );
  return samples.length === 0 ? Number.NaN : samples.reduce((total, { value }) => total + value, 0);
}

async function post(member: TestMember, path: string, body: string): Promise<number> {
  const response = await fetch(`http://${member.endpoint}${path}`, { method: 'POST', body });
  await response.text();
  return response.status;
}

const leader = (): TestMember => members.find(({ keel }) => keel.member.metrics().isLeader) as TestMember;

/** Metrics in the rules and dashboard of etcd's mixin, and in the most used dashboards for etcd. */
const NAMES = [
  'etcd_server_has_leader',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_proposals_failed_total',
  'etcd_server_proposals_committed_total',
  'etcd_server_proposals_applied_total',
  'etcd_server_proposals_pending',
  'etcd_disk_wal_fsync_duration_seconds',
  'etcd_disk_backend_commit_duration_seconds',
  'etcd_network_peer_round_trip_time_seconds',
  'etcd_network_peer_sent_failures_total',
  'etcd_network_peer_sent_bytes_total',
  'etcd_network_peer_received_bytes_total',
  'etcd_network_client_grpc_received_bytes_total',
  'etcd_network_client_grpc_sent_bytes_total',
  'etcd_mvcc_db_total_size_in_bytes',
  'etcd_mvcc_db_total_size_in_use_in_bytes',
  'etcd_server_quota_backend_bytes',
  'etcd_server_slow_apply_total',
  'etcd_server_slow_read_indexes_total',
  'etcd_server_heartbeat_send_failures_total',
  'grpc_server_started_total',
  'grpc_server_handled_total',
  'grpc_server_handling_seconds',
  'process_resident_memory_bytes',
  'process_open_fds',
  'process_max_fds',
  'process_virtual_memory_max_bytes',
  'etcd_server_id',
  'etcd_server_is_leader',
  'etcd_server_health_failures',
  'etcd_server_learner_promote_successes',
  'etcd_disk_wal_write_bytes_total',
  'etcd_debugging_mvcc_keys_total',
  'etcd_debugging_mvcc_db_compaction_keys_total',
  'etcd_debugging_mvcc_db_total_size_in_bytes',
  'etcd_debugging_mvcc_put_total',
  'etcd_debugging_mvcc_delete_total',
];

test("all metrics of etcd's alert rules and dashboards exist, in a format that strict readers accept", async () => {
  for (const member of members) {
    const families = await scrape(member);
    expect(NAMES.filter((name) => !families.has(name))).toEqual([]);
    // Histograms without observations exist too, so that their rates are 0.
    expect(sum(families, 'etcd_network_peer_round_trip_time_seconds_bucket', { le: '+Inf' })).toBeGreaterThanOrEqual(0);
    expect(families.get('grpc_server_handled_total')!.samples.length).toBeGreaterThan(40 * 17);
  }
});

test('every metric of a real etcd exists, or the reference lists it as missing', needs('etcd'), async () => {
  await withCluster({ kind: 'etcd', size: 1 }, async ({ endpoints }) => {
    const text = await (await fetch(`http://${endpoints[0]}/metrics`)).text();
    const section = readFileSync(join(REPO_ROOT, 'docs/reference/metrics.md'), 'utf8').split('\n## ')[1] as string;
    const leftOut = [...section.matchAll(/^\|(.*?)\|/gm)]
      .flatMap(([, cell]) => [...(cell as string).matchAll(/`([a-z_*]+)`/g)])
      .map(([, name]) => new RegExp(`^${(name as string).replace(/_(bucket|sum|count)$/, '').replaceAll('*', '.*')}$`));
    const ours = await scrape(leader());
    const names = [...text.matchAll(/^# TYPE (\S+)/gm)].map(([, name]) => name as string);
    expect(names.length).toBeGreaterThan(100);
    expect(names.filter((name) => !ours.has(name) && !leftOut.some((one) => one.test(name)))).toEqual([]);
    expect([...ours.keys()].filter((name) => leftOut.some((one) => one.test(name)))).toEqual([]);
  });
});

test('metrics change with the work of the members', async () => {
  const before = await scrape(leader());
  for (let i = 0; i < 20; i++) {
    expect(await post(leader(), '/v3/kv/put', `{"key":"a2V5","value":"${'QUJD'.repeat(500)}"}`)).toBe(200);
  }
  expect(await post(leader(), '/v3/kv/put', '{}')).toBe(400);
  expect(await post(leader(), '/v3/kv/range', '{"key":"a2V5"}')).toBe(200);
  await fetchText(leader(), '/health');
  // A flush of the backend and a ping of the peers happen by themselves.
  const byThemselves = ['etcd_disk_backend_commit_duration_seconds', 'etcd_network_peer_round_trip_time_seconds'];
  await until(async () => {
    const now = await scrape(leader());
    return byThemselves.every((name) => sum(now, `${name}_count`) > sum(before, `${name}_count`));
  });
  const after = await scrape(leader());
  const moved = (name: string, labels?: Record<string, string>): number =>
    sum(after, name, labels) - sum(before, name, labels);
  const put = { grpc_service: 'etcdserverpb.KV', grpc_method: 'Put', grpc_type: 'unary' };
  expect(moved('etcd_server_proposals_committed_total')).toBeGreaterThanOrEqual(20);
  expect(moved('etcd_server_proposals_applied_total')).toBeGreaterThanOrEqual(20);
  expect(moved('etcd_disk_wal_fsync_duration_seconds_count')).toBeGreaterThan(0);
  expect(moved('etcd_disk_wal_fsync_duration_seconds_bucket', { le: '8.192' })).toBeGreaterThan(0);
  expect(moved('etcd_mvcc_db_total_size_in_use_in_bytes')).toBeGreaterThan(20_000);
  expect(moved('etcd_network_peer_sent_bytes_total')).toBeGreaterThan(20_000);
  expect(moved('etcd_network_peer_received_bytes_total')).toBeGreaterThan(0);
  expect(moved('etcd_network_client_grpc_received_bytes_total')).toBeGreaterThan(20_000);
  expect(moved('grpc_server_started_total', put)).toBe(21);
  expect(moved('grpc_server_handled_total', { ...put, grpc_code: 'OK' })).toBe(20);
  expect(moved('grpc_server_handled_total', { ...put, grpc_code: 'InvalidArgument' })).toBe(1);
  expect(moved('grpc_server_handling_seconds_count', put)).toBe(21);
  expect(moved('grpc_server_handling_seconds_sum', put)).toBeGreaterThan(0);
  expect(moved('etcd_mvcc_put_total')).toBe(20);
  expect(moved('etcd_debugging_mvcc_put_total')).toBe(20);
  expect(moved('etcd_disk_wal_write_bytes_total')).toBeGreaterThan(20_000);
  expect(moved('etcd_mvcc_range_total')).toBeGreaterThanOrEqual(1);
  expect(moved('etcd_server_health_success')).toBe(1);
  expect(moved('keel_wal_batch_entries_count')).toBeGreaterThan(0);
  expect(moved('keel_apply_batch_entries_sum')).toBeGreaterThanOrEqual(20);
  expect(moved('keel_apply_turn_duration_seconds_count')).toBeGreaterThan(0);
  expect(sum(after, 'keel_backend_rows')).toBeGreaterThan(20);
  expect(sum(after, 'keel_backend_overlay_bytes')).toBeGreaterThanOrEqual(0);
  expect(sum(after, 'keel_eventloop_lag_seconds', { quantile: '1' })).toBeGreaterThanOrEqual(0);
  expect(sum(after, 'keel_gc_collections_total')).toBeGreaterThan(0);
  const revision = sum(after, 'etcd_debugging_mvcc_current_revision');
  expect(await post(leader(), '/v3/kv/compaction', `{"revision":${revision},"physical":true}`)).toBe(200);
  expect(sum(await scrape(leader()), 'etcd_debugging_mvcc_db_compaction_keys_total')).toBe(19);
});

test('a slow apply changes its metric, and so does a leader whose heartbeat is late for it', async () => {
  const asked = leader();
  const before = await scrape(asked);
  const { applyPut } = MvccStore.prototype;
  const slowly = vi.spyOn(MvccStore.prototype, 'applyPut').mockImplementationOnce(function (this: MvccStore, put) {
    for (const end = performance.now() + 150; performance.now() < end; );
    return applyPut.call(this, put);
  });
  expect(await post(asked, '/v3/kv/put', '{"key":"eA=="}')).toBe(200);
  slowly.mockRestore();
  // All three share this process, so any of them may have been slow. A late heartbeat counts for the leader.
  const slow = await Promise.all(members.map(async (m) => sum(await scrape(m), 'etcd_server_slow_apply_total')));
  expect(slow.reduce((a, b) => a + b)).toBeGreaterThan(0);
  await until(async () => {
    const late = 'etcd_server_heartbeat_send_failures_total';
    return sum(await scrape(asked), late) > sum(before, late);
  });
});

test('metrics show the loss of members and of the leader', async () => {
  const lost = leader();
  const [left, other] = members.filter((member) => member !== lost) as [TestMember, TestMember];
  const before = await scrape(left);
  await lost.keel.stop();
  await until(async () => {
    const now = await scrape(left);
    return (
      sum(now, 'etcd_server_leader_changes_seen_total') > sum(before, 'etcd_server_leader_changes_seen_total') &&
      sum(now, 'etcd_server_has_leader') === 1
    );
  });
  await other.keel.stop();
  await until(async () => sum(await scrape(left), 'etcd_server_has_leader') === 0);
  const alone = await scrape(left);
  const put = post(left, '/v3/kv/put', '{"key":"eQ=="}');
  const read = post(left, '/v3/kv/range', '{"key":"eQ=="}');
  const health = await fetchText(left, '/health');
  expect(health).toContain('RAFT NO LEADER');
  // The change comes with the timeout, or with the loss of the leader.
  expect([504, 503]).toContain(await put);
  expect([504, 503]).toContain(await read);
  const after = await scrape(left);
  const moved = (name: string): number => sum(after, name) - sum(alone, name);
  expect(moved('etcd_server_proposals_failed_total')).toBeGreaterThanOrEqual(1);
  expect(moved('etcd_server_slow_read_indexes_total') + moved('etcd_server_read_indexes_failed_total')).toBeGreaterThan(
    0,
  );
  expect(moved('etcd_server_health_failures')).toBe(1);
  expect(sum(after, 'etcd_network_peer_sent_failures_total')).toBeGreaterThan(0);
  expect(sum(after, 'etcd_network_disconnected_peers_total')).toBeGreaterThan(0);
  expect(sum(after, 'etcd_network_active_peers')).toBe(0);
});
