/** Trials that end early, and what follows a trial. */
import { cpSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../../../src/client/index.js';
import { TcpProxy } from '../../../../src/testing/tcp-proxy.js';
import { Etcd } from '../../../../src/tools/trial/etcd.js';
import { Guard } from '../../../../src/tools/trial/guard.js';
import { withCluster } from '../../../support/servers/cluster.js';
import { until } from '../../../support/time/until.js';
import { AGREED } from '../../../support/trial/fixture.js';
import { linkedEtcd, TOKEN_TTL_MS } from '../../../support/trial/linked-etcd.js';
import { needs } from '../../../support/vitest/tiers.js';

describe('keel try', { ...needs('etcd', 'etcd-3.7'), timeout: 240_000 }, () => {
  test('is inconclusive if the learner got a snapshot instead of some writes', async () => {
    const etcd = await linkedEtcd('etcd-3.7', ['--snapshot-count=100', '--snapshot-catchup-entries=5']);
    const running = etcd.trial();
    await running.printed(AGREED);
    etcd.spoil('peer', { cut: true });
    for (let n = 0; n < 110; n++) await etcd.client.put('key', `${n}`);
    etcd.heal('peer');
    expect(await running.exited, running.output).toBe(2);
    expect(running.report?.summary).toContain('got a snapshot instead of the writes');
  });

  test.for([
    [0, 'restored etcd'],
    [3, 'etcd has gone back from revision 4 to 1'],
  ] as const)(
    'is inconclusive if etcd gets its data directory of before the trial, which lacks %d writes',
    async ([writes, why]) => {
      const { cluster, client, trial } = await linkedEtcd('etcd-3.7');
      const { dataDir } = cluster.member('m1');
      await cluster.stop('m1');
      cpSync(dataDir, `${dataDir}.copy`, { recursive: true });
      await cluster.restart('m1');
      for (let n = 0; n < writes; n++) await client.put('key', `${n}`);
      const running = trial();
      await running.printed(AGREED);
      await cluster.kill9('m1');
      rmSync(dataDir, { recursive: true });
      renameSync(`${dataDir}.copy`, dataDir);
      await cluster.restart('m1');
      expect(await running.exited, running.output).toBe(2);
      expect(running.report?.summary).toContain(why);
    },
  );

  test.for([
    ['etcd', AGREED],
    ['etcd-3.7', 'Added the learner'],
  ] as const)('leaves if %s nears its quota after the line %s', async ([release, line]) => {
    const etcd = await linkedEtcd(release, ['--quota-backend-bytes=10000000']);
    const running = etcd.trial();
    await running.printed(line);
    while ((await etcd.client.maintenance.status()).dbSize < 8_100_000) {
      await etcd.client.put('key', Buffer.alloc(100_000));
      await sleep(50);
    }
    expect(await running.exited, running.output).toBe(2);
    expect(running.output).toMatch(/leaves to protect etcd.*its quota is 10 MB/);
    expect((await etcd.client.cluster.memberList()).members).toHaveLength(1);
    await etcd.client.put('after', 'the trial');
  });

  test('has to leave if reads keep waiting for the quorum, or if a hash takes too long', () =>
    withCluster({ kind: 'etcd', size: 2, peerProxies: true }, async ({ endpoints, net }) => {
      const client = new KeelClient({ endpoints });
      onTestFinished(() => client.close());
      const etcd = new Etcd(client, endpoints, { endpoints });
      const [reads, hashes] = [new Guard(etcd, 2 ** 30, 1000), new Guard(etcd, 2 ** 30, 1000)];
      onTestFinished(() => reads.stop());
      net?.delay(150, 0);
      reads.start();
      expect(await until(() => reads.danger)).toContain('5 reads in a row by more than 100ms');

      hashes.checkHashTime('m1', 500);
      expect(hashes.danger).toBeNull();
      hashes.checkHashTime('m1', 501);
      expect(hashes.danger).toContain('a hash has delayed the writes at m1');
    }));

  test('cancels the snapshot of a member that has stopped answering, although another member answers', () =>
    withCluster({ kind: 'etcd', size: 2 }, async (cluster) => {
      const link = await TcpProxy.start(cluster.member('m1').clientPort);
      onTestFinished(() => link.close());
      const silent = `http://127.0.0.1:${link.port}`;
      const endpoints = [silent, cluster.member('m2').endpoint];
      const client = new KeelClient({ endpoints });
      onTestFinished(() => client.close());
      const etcd = new Etcd(client, endpoints, { endpoints, dialTimeoutMs: 120_000 });
      // Slow reads on a busy machine must not end the trial first.
      etcd.revision = async () => 1;
      const guard = new Guard(etcd, 2 ** 30, 3000);
      onTestFinished(() => guard.stop());
      guard.start();
      link.spoil(null, { delayMs: 600_000 });
      await expect(guard.drainSnapshot(silent)).rejects.toThrow(`${silent} has stopped responding`);
      expect(guard.danger).toBeNull();
    }));

  test('has a client that logs in again when a maintenance call of etcd 3.5 refuses its token', async () => {
    const { client } = await linkedEtcd('etcd');
    const { hash } = await client.maintenance.hashKv();
    await client.auth.roleAdd('outdates the token');
    expect(await client.maintenance.hashKv()).toMatchObject({ hash });
    await sleep(TOKEN_TTL_MS + 1000);
    let chunks = 0;
    for await (const _chunk of client.maintenance.snapshot()) chunks++;
    expect(chunks).toBeGreaterThan(0);
  });

  test('reports to stderr if stdout has no reader, with steps that move an etcd with --config-file', async () => {
    const { cluster, client, trial } = await linkedEtcd('etcd');
    await client.put('key', 'value');
    const running = trial('-w', 'simple');
    await running.printed('The hashes agree');
    running.child.stdout?.destroy();
    expect(await running.stop('SIGINT'), running.output).toBe(0);
    const lines = /Add the lines "(.*)" and "(.*)" to that file/.exec(running.stderr)?.slice(1) ?? [];
    expect(lines).toHaveLength(2);

    const { dataDir, endpoint, peerPort } = cluster.member('m1');
    const calls = Object.entries({
      MemberList: 'cluster/member/list',
      Status: 'maintenance/status',
      Alarm: 'maintenance/alarm',
      LeaseGrant: 'lease/grant',
      LeaseLeases: 'lease/leases',
      LeaseTimeToLive: 'lease/timetolive',
    });
    const servedWithoutLogin = async (): Promise<string[]> => {
      const responses = await Promise.all(
        calls.map(([, path]) => fetch(`http://${endpoint}/v3/${path}`, { method: 'POST', body: '{}' })),
      );
      return calls.filter((_, i) => responses[i]?.ok).map(([name]) => name);
    };
    for (const name of await servedWithoutLogin()) expect(running.stderr).toContain(name);

    await cluster.stop('m1');
    const file = join(cluster.dir, 'etcd.yaml');
    const urls = [`listen-client-urls: http://${endpoint}`, `advertise-client-urls: http://${endpoint}`];
    writeFileSync(
      file,
      ['name: m1', `data-dir: ${dataDir}`, `listen-peer-urls: http://127.0.0.1:${peerPort}`, ...urls, ...lines].join(
        '\n',
      ),
    );
    // With a configuration file, the other flags are ignored.
    cluster.spawnAs('m1', 'keel', { flags: ['--config-file', file] });
    expect(await client.get('key')).toMatchObject({ count: 1 });
    expect(await servedWithoutLogin()).toEqual([]);
  });
});
