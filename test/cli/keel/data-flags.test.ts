/** The way of the flags on data into a member's configuration. test/e2e/data-flags.test.ts tries the real program. */
import { isDeepStrictEqual } from 'node:util';
import { expect, test } from 'vitest';
import { parseLine, withVariables } from '../../../src/cli/keel/flags/flag-set.js';
import { serverConfig } from '../../../src/cli/keel/server/server-config.js';
import { serverFlags } from '../../../src/cli/keel/server/server-flags.js';

const HOUR_MS = 3_600_000;
const BACKUP = '--backup-url=s3://bucket/prefix';
const RESTORE = '--auto-rejoin --restore-from=file:///backup';

/** @param line flags, with spaces between them */
function settingsOf(line: string): Record<string, unknown> {
  const parsed = parseLine(serverFlags, line.split(' ').filter(Boolean));
  const { member, options } = serverConfig(withVariables(serverFlags, parsed, {}, []));
  return { ...member, ...options };
}

test('without flags, a member compacts nothing, replaces nothing, and has the limits of the manual', () => {
  expect(settingsOf('')).toMatchObject({
    autoCompactionRetention: 0,
    compactNearQuota: false,
    autoDefrag: false,
    quotaBackendBytes: 0,
    maxTxnOps: 128,
    maxRequestBytes: 1_572_864,
    backupUrl: '',
    backupRetentionMs: 7 * 24 * HOUR_MS,
    restoreFrom: '',
    forceNewCluster: false,
    importEtcdData: false,
    onDiskDamage: 'repair',
    strictReconfigCheck: true,
    preVote: true,
  });
});

// A row has the flag, the settings that it changes, and the other flags that it is given with.
test.each<[string, object, string?]>([
  ['--backup-url=file:///backup', { backupUrl: 'file:///backup' }],
  ['--backup-retention=36h', { backupRetentionMs: 36 * HOUR_MS }, BACKUP],
  ['--backup-encrypt-to=age1a,age1b', { backupEncryptTo: 'age1a,age1b' }, BACKUP],
  ['--backup-s3-sse=AES256', { backupS3Sse: 'AES256' }, BACKUP],
  ['--backup-s3-sse-kms-key-id=key', { backupS3SseKmsKeyId: 'key' }, `${BACKUP} --backup-s3-sse=aws:kms`],
  ['--backup-ignore-history=a,b', { backupIgnoreHistory: 'a,b' }, BACKUP],
  ['--restore-from=file:///backup', { restoreFrom: 'file:///backup' }, '--auto-rejoin'],
  ['--restore-time=2026-12-26T17:00:00Z', { restoreTime: '2026-12-26T17:00:00Z' }, RESTORE],
  ['--restore-history=name', { restoreHistory: 'name' }, RESTORE],
  ['--restore-identity-file=backup.key', { restoreIdentityFile: 'backup.key' }, RESTORE],
  ['--quota-backend-bytes=1000000', { quotaBackendBytes: 1_000_000 }],
  ['--quota-backend-bytes=-1', { quotaBackendBytes: -1 }],
  ['--auto-defrag', { autoDefrag: true }],
  ['--auto-compaction-retention=2', { autoCompactionRetention: 2 * HOUR_MS }],
  ['--auto-compaction-retention=10m', { autoCompactionRetention: 600_000 }],
  ['--auto-compaction-mode=revision', { autoCompactionMode: 'revision' }],
  ['--auto-compaction-retention=2', { autoCompactionRetention: 2 }, '--auto-compaction-mode=revision'],
  ['--adaptive-compaction', { autoCompactionRetention: HOUR_MS, compactNearQuota: true }],
  ['--adaptive-compaction', { compactNearQuota: true }, '--auto-compaction-retention=0h60m'],
  ['--adaptive-compaction', {}, '--auto-compaction-retention=1h'],
  ['--adaptive-compaction', {}, '--auto-compaction-retention=0'],
  ['--adaptive-compaction', {}, '--auto-compaction-mode=revision'],
  ['--compaction-batch-limit=7', { compactionBatchLimit: 7 }],
  ['--compaction-sleep-interval=7ms', { compactionSleepMs: 7 }],
  ['--max-txn-ops=7', { maxTxnOps: 7 }],
  ['--max-request-bytes=7000', { maxRequestBytes: 7000 }],
  ['--watch-progress-notify-interval=7s', { watchProgressNotifyMs: 7000 }],
  ['--data-dir=elsewhere', { dataDir: 'elsewhere' }],
  ['--wal-dir=elsewhere', { walDir: 'elsewhere' }],
  ['--snapshot-count=7', { snapshotCount: 7 }],
  ['--snapshot-catchup-entries=7', { snapshotCatchUpEntries: 7 }],
  ['--max-wals=7', { maxWals: 7 }],
  ['--corrupt-check-time=7s', { corruptCheckMs: 7000 }],
  ['--compact-hash-check-time=7s', { compactHashCheckMs: 7000 }],
  ['--feature-gates=InitialCorruptCheck=true', { initialCorruptCheck: true }],
  ['--feature-gates=CompactHashCheck=true', { compactHashCheck: true }],
  ['--feature-gates=LeaseCheckpoint=true', { leaseCheckpoint: true }],
  ['--on-disk-damage=stop', { onDiskDamage: 'stop' }],
  ['--import-etcd-data', { importEtcdData: true }],
  ['--force-new-cluster', { forceNewCluster: true }],
  ['--initial-cluster-token=other', { initialClusterToken: 'other' }],
  ['--initial-cluster-state=existing', { initialClusterState: 'existing' }],
  ['--cluster-version-max=3.6', { clusterVersionMax: '3.6' }],
  ['--strict-reconfig-check=false', { strictReconfigCheck: false }],
  ['--pre-vote=false', { preVote: false }],
  ['--max-learners=7', { maxLearners: 7 }],
])('%s changes %j, and no other setting', (flag, changed, others = '') => {
  const before = settingsOf(others);
  const after = Object.entries(settingsOf(`${others} ${flag}`));
  expect(Object.fromEntries(after.filter(([name, value]) => !isDeepStrictEqual(value, before[name])))).toEqual(changed);
});
