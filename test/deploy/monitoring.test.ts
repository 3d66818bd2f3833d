/** The files of deploy/monitoring, on made-up series. alerts.long.test.ts tries them on real faults. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { findProgram, REPO_ROOT } from '../support/programs/binaries.js';
import { runProgram } from '../support/programs/ctl.js';
import { needs } from '../support/vitest/tiers.js';
import { ALERTS_FILE, dashboardQueries, RULES } from './monitoring.js';

const read = (path: string): string => readFileSync(join(REPO_ROOT, path), 'utf8');
const DAY = 86_400;

/** Series of a member that is near each threshold, but healthy. `a+b` begins at a, and rises by b each minute. */
const HEALTHY = {
  up: '1+0',
  'up instance="b"': '1+0',
  'etcd_network_active_peers Remote="b"': '1+0',
  etcd_server_has_leader: '1+0',
  etcd_server_leader_changes_seen_total: '1+0.2',
  'grpc_server_handled_total grpc_type="unary",grpc_code="OK"': '0+1000',
  'grpc_server_handled_total grpc_type="unary",grpc_code="Unavailable"': '0+40',
  'grpc_server_handled_total grpc_type="unary",grpc_code="NotFound"': '0+100',
  'grpc_server_handled_total grpc_type="bidi_stream",grpc_code="Unavailable"': '0+1000',
  keel_main_thread_busy_seconds_total: '0+50',
  keel_main_thread_stalled_seconds_total: '0+12',
  'etcd_disk_wal_fsync_duration_seconds_bucket le="0.128"': '0+995',
  'etcd_disk_wal_fsync_duration_seconds_bucket le="0.512"': '0+1000',
  'etcd_disk_wal_fsync_duration_seconds_bucket le="+Inf"': '0+1000',
  'etcd_disk_backend_commit_duration_seconds_bucket le="0.256"': '0+995',
  'etcd_disk_backend_commit_duration_seconds_bucket le="1.024"': '0+1000',
  'etcd_disk_backend_commit_duration_seconds_bucket le="+Inf"': '0+1000',
  etcd_mvcc_db_total_size_in_bytes: '790+0',
  etcd_server_quota_backend_bytes: '1000+0',
  'keel_prefix_quota_used pattern="/a/*/",resource="keys"': '79+0',
  'keel_prefix_quota_limit pattern="/a/*/",resource="keys"': '100+0',
  keel_state_diverged: '0+0',
  keel_vote_withheld: '0+0',
  keel_memory_keys_ratio: '0.9+0',
  'keel_members_file_mismatch reason="bad-file"': '0+0',
  keel_backup_lag_seconds: '55+0',
  keel_restore_missed: '0+0',
  keel_backup_history_vanished: '0+0',
  keel_backup_clock_skew_seconds: '0+0',
  keel_certificate_expiration_timestamp_seconds: `${15 * DAY}+0`,
  keel_audit_write_failures_total: '3+0',
  keel_audit_lost_lines_total: '3+0',
};

/** Changes to those series, and the alerts that then fire. */
const FAULTS: readonly (readonly [alerts: string[], series: Record<string, string>])[] = [
  [[], {}],
  [[], { etcd_server_quota_backend_bytes: '0+0' }],
  [['KeelClusterDown', 'KeelMemberDown'], { up: '0+0', 'up instance="b"': '0+0' }],
  [['KeelMemberDown'], { up: '0+0' }],
  [['KeelPeerUnreachable'], { 'etcd_network_active_peers Remote="b"': '0+0' }],
  [['KeelMemberDegraded'], { 'keel_degraded member="b"': '1+0' }],
  [['KeelMemberDegraded'], { 'keel_degraded member="b"': `${'1 1 1 stale '.repeat(5)}1+0` }],
  [['KeelNoLeader'], { etcd_server_has_leader: '0+0' }],
  [['KeelLeaderChangesOften'], { etcd_server_leader_changes_seen_total: '1+0.4' }],
  [['KeelCallsFail'], { 'grpc_server_handled_total grpc_type="unary",grpc_code="Unavailable"': '0+70' }],
  [['KeelMainThreadBusy'], { keel_main_thread_busy_seconds_total: '0+57' }],
  [['KeelMainThreadBusy'], { keel_main_thread_stalled_seconds_total: '0+18' }],
  [['KeelSlowWalDisk'], { 'etcd_disk_wal_fsync_duration_seconds_bucket le="0.128"': '0+900' }],
  [['KeelSlowStoreDisk'], { 'etcd_disk_backend_commit_duration_seconds_bucket le="0.256"': '0+900' }],
  [['KeelQuotaNearlyFull'], { etcd_mvcc_db_total_size_in_bytes: '810+0' }],
  [['KeelPrefixQuotaNearlyFull'], { 'keel_prefix_quota_used pattern="/a/*/",resource="keys"': '81+0' }],
  [['KeelAlarmRaised'], { 'etcd_debugging_server_alarms alarm_type="NOSPACE"': '1+0' }],
  [['KeelMemberDiverged'], { keel_state_diverged: '1+0' }],
  [['KeelVoteWithheld'], { keel_vote_withheld: '1+0' }],
  [['KeelMemoryBudgetTooSmall'], { keel_memory_keys_ratio: '1.1+0' }],
  [['KeelMembersDifferFromFile'], { 'keel_members_file_mismatch reason="bad-file"': '1+0' }],
  [['KeelBackupBehind'], { keel_backup_lag_seconds: '65+0' }],
  [['KeelRestoreMissed'], { keel_restore_missed: '1+0' }],
  [['KeelBackupVanished'], { keel_backup_history_vanished: '1+0' }],
  [['KeelClockWrong'], { keel_backup_clock_skew_seconds: '30+0' }],
  [['KeelCertificateExpiresSoon'], { keel_certificate_expiration_timestamp_seconds: `${13 * DAY}+0` }],
  [['KeelAuditLogFails'], { keel_audit_write_failures_total: '0+60' }],
  [['KeelAuditLogFails'], { keel_audit_lost_lines_total: '0+1' }],
];

async function promtool(command: string, content: object): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'keel-rules-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'input.yaml'), JSON.stringify(content));
  const args = [command, 'rules', join(dir, 'input.yaml')];
  const { code, out, err } = await runProgram(findProgram('promtool') as string, { args });
  expect(code, out + err).toBe(0);
}

test('each alert fires for its fault and for no other', needs('promtool'), async () => {
  const tests = FAULTS.map(([alerts, changes]) => ({
    name: JSON.stringify(changes),
    interval: '1m',
    input_series: Object.entries({ ...HEALTHY, ...changes }).map(([series, values]) => {
      const [name, labels = ''] = series.split(' ');
      const instance = labels.includes('instance') ? '' : 'instance="a",';
      return { series: `${name}{job="keel",${instance}${labels}}`, values: `${values}x20` };
    }),
    promql_expr_test: [
      {
        expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: '20m',
        exp_samples: alerts.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
      },
    ],
  }));
  await promtool('test', { rule_files: [ALERTS_FILE], tests });
});

test("the dashboard's queries are valid", needs('promtool'), async () => {
  const rules = dashboardQueries('keel').map((expr, i) => ({ record: `query_${i}`, expr }));
  await promtool('check', { groups: [{ name: 'dashboard', rules }] });
});

test('each alert has a fault in this test, and links to its remedy in the manual', () => {
  const alerts = RULES.map(({ alert }) => alert);
  expect([...new Set(FAULTS.flatMap(([fired]) => fired))]).toEqual(alerts);
  const page = 'docs/store/monitoring.md';
  expect(read(page).match(/(?<=^### ).*/gm)).toEqual(alerts);
  for (const { alert, annotations } of RULES) expect(annotations.runbook_url).toBe(`${page}#${alert.toLowerCase()}`);
});

test('the alerts and the dashboard use only metrics that a member has', () => {
  const queries = [...RULES.map(({ expr }) => expr), ...dashboardQueries('keel')].join('\n');
  const names = queries.match(/\b(?:etcd|keel|process|grpc_server)_\w+/g) ?? [];
  const reference = read('docs/reference/metrics.md').split('\n## ')[0] as string;
  expect(names.length).toBeGreaterThan(40);
  expect(names.filter((name) => !reference.includes(`| \`${name.replace(/_bucket$/, '')}\` |`))).toEqual([]);
});
