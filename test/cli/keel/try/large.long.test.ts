import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { AGREED, busyCluster } from '../../../support/trial/fixture.js';
import { needs } from '../../../support/vitest/tiers.js';

const DEFAULT_QUOTA_BYTES = 2 * 2 ** 30;
const VALUE_BYTES = 1 << 20;

test("keel try agrees with a database above Keel's default quota", {
  ...needs('etcd-3.7'),
  timeout: 1_200_000,
}, async () => {
  const { cluster, traffic, trial, moveLeader, expectNoTrace } = await busyCluster('etcd-3.7', 3, [
    ...[`--quota-backend-bytes=${2 * DEFAULT_QUOTA_BYTES}`, '--snapshot-count=100', '--snapshot-catchup-entries=50'],
    // etcd's own periodic hashes and compactions would otherwise stall its writes, with or without a trial.
    ...['--corrupt-check-time=1h', '--compaction-batch-limit=10', '--compaction-sleep-interval=100ms'],
  ]);
  await traffic.pause();
  const root = cluster.connect(cluster.endpoints[0] as string);
  const value = randomBytes(VALUE_BYTES);
  for (let n = 0; n * VALUE_BYTES < 1.05 * DEFAULT_QUOTA_BYTES; n++) {
    const result = await root.call(
      'KV/Put',
      'PutRequest',
      'PutResponse',
      { key: Buffer.from(`large/${n}`), value },
      60_000,
    );
    expect(result).toMatchObject({ ok: true });
  }
  root.close();
  traffic.resume();

  const running = trial();
  await running.printed(AGREED, 1, 600_000);
  await moveLeader();
  await running.printed('"type":"status"', 4);
  expect(await running.stop('SIGINT'), running.output).toBe(0);
  expect(running.report?.status.keel.diskBytes).toBeGreaterThan(DEFAULT_QUOTA_BYTES);
  expect(running.report?.differences.join()).toContain('above the default quota');
  await expectNoTrace();
});
