/** The guard of `keel try` reads only etcd's API, so a Keel member serves it here. endings.test.ts has the whole trial on etcd. */
import { randomBytes } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../../../src/client/index.js';
import { Etcd } from '../../../../src/tools/trial/etcd.js';
import { Guard } from '../../../../src/tools/trial/guard.js';
import { useMembers } from '../../../store/embed/members.js';
import { PATIENCE_MS, until } from '../../../support/time/until.js';

const QUOTA_BYTES = 2_000_000;

const { start } = useMembers();

test('a trial has to leave when the database has used 80 % of its quota, but not with a larger quota', async () => {
  const member = await start('m1');
  await member.ready;
  const endpoints = [member.clientUrls[0]!];
  await using client = new KeelClient({ endpoints, requestTimeoutMs: PATIENCE_MS });
  const etcd = new Etcd(client, endpoints, { endpoints });
  const [tight, ample] = [new Guard(etcd, QUOTA_BYTES, PATIENCE_MS), new Guard(etcd, 1000 * QUOTA_BYTES, PATIENCE_MS)];
  const status = etcd.status.bind(etcd);
  let responses = 0;
  etcd.status = (endpoint) => status(endpoint).finally(() => responses++);
  for (const guard of [tight, ample]) {
    guard.start();
    onTestFinished(() => guard.stop());
  }
  // Each guard compares with the size that it has seen first.
  await until(() => responses >= 2);

  while ((await client.maintenance.status()).dbSize < 0.81 * QUOTA_BYTES) await client.put('key', randomBytes(50_000));
  expect(await until(() => tight.danger)).toContain('its quota is 2.0 MB');
  expect([tight.signal.aborted, ample.danger]).toEqual([true, null]);
});
