// @module-tag extended
/** A member is put back on an old copy of its data directory, under leaders of several kinds. */
import { cpSync, renameSync, rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Kind } from '../support/servers/cluster/options.js';
import { Cluster } from '../support/servers/cluster.js';
import { until, untilPasses } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

async function post(cluster: Cluster, name: string, path: string, body: object = {}) {
  const request = { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(`http://${cluster.member(name).endpoint}/v3/${path}`, request);
  if (!response.ok) throw new Error(await response.text());
  return (await response.json()) as { header: { member_id: string } };
}

const put = (cluster: Cluster, name: string) => untilPasses(() => post(cluster, name, 'kv/put', { key: 'aw==' }));

async function lead(cluster: Cluster, name: string, from?: string): Promise<void> {
  const { header } = await post(cluster, name, 'maintenance/status');
  await untilPasses(async () => {
    await post(cluster, from ?? (await cluster.leader()), 'maintenance/transfer-leadership', {
      targetID: header.member_id,
    });
  });
}

/** Puts m1 back on a copy that lacks acknowledged writes while m2 leads, and starts it again once it has noticed that. */
async function putBack(cluster: Cluster): Promise<void> {
  const { dataDir, process: member } = cluster.member('m1');
  await lead(cluster, 'm2');
  await cluster.stop('m1');
  cpSync(dataDir, `${dataDir}.copy`, { recursive: true });
  await cluster.restart('m1');
  for (let i = 0; i < 20; i++) await put(cluster, 'm1');
  await cluster.kill9('m1');
  rmSync(dataDir, { recursive: true });
  renameSync(`${dataDir}.copy`, dataDir);
  member.start();
  await until(() => !member.running, 'the member exits');
  member.start();
}

const page = (cluster: Cluster, path: string) => fetch(`http://${cluster.member('m1').endpoint}${path}`);

test.each<[Kind, Kind]>([
  ['keel', 'keel-previous'],
  ['keel-previous', 'keel'],
])('%s is repaired under a leader of %s, and votes again', needs('keel-previous'), async (follower, leader) => {
  await using cluster = await Cluster.start({ kinds: [follower, leader, leader] });
  await putBack(cluster);
  await until(() => cluster.member('m1').process.log().includes('votes again'), 'the vote returns');
  await cluster.kill9('m2');
  await put(cluster, 'm1');
});

test('a leader of etcd 3.5 catches a repaired member up, which then votes again', needs('etcd'), async () => {
  await using cluster = await Cluster.start({ kinds: ['keel', 'etcd', 'etcd'] });
  await putBack(cluster);
  await until(() => cluster.member('m1').process.log().includes('votes again'), 'the vote returns');
  await cluster.kill9('m2');
  await put(cluster, 'm1');
});

test(
  'under a leader of etcd 3.7, a repaired member is not ready until the next leader, and then votes',
  needs('etcd-3.7'),
  async () => {
    await using cluster = await Cluster.start({ kinds: ['keel', 'etcd-3.7', 'etcd-3.7'] });
    const member = cluster.member('m1').process;
    await putBack(cluster);
    await until(() => member.log().includes('keelctl move-leader'), 'the log advises a leadership transfer');
    expect(await (await page(cluster, '/metrics')).text()).toContain('\nkeel_vote_withheld 1\n');
    expect(await (await page(cluster, '/readyz/non_learner')).text()).toContain('withholds its vote');
    expect((await page(cluster, '/health')).status).toBe(503);
    expect((await page(cluster, '/livez')).status).toBe(200);

    await lead(cluster, 'm3', 'm2');
    await put(cluster, 'm1');
    expect(await (await page(cluster, '/metrics')).text()).toContain('\nkeel_vote_withheld 0\n');
    await cluster.kill9('m3');
    await put(cluster, 'm1');
  },
);
