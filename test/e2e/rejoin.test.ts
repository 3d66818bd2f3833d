// @module-tag extended
import { rmSync } from 'node:fs';
import { expect, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import type { RunningMember } from '../../src/index.js';
import { freePorts } from '../support/network/ports.js';
import { withCluster } from '../support/servers/cluster.js';
import { Members } from '../support/servers/members.js';
import { until, untilPasses } from '../support/time/until.js';
import { Authority } from '../support/tls/certificates.js';
import { needs } from '../support/vitest/tiers.js';

const PATIENT = { timeout: 90_000, interval: 100 };

test('a killed leader whose data directory is deleted rejoins with the same flags, with authentication on', async () => {
  await withCluster({ kind: 'keel', keelFlags: ['--auto-rejoin', '--bcrypt-cost=4'] }, async (cluster) => {
    const lost = cluster.member(await cluster.leader());
    await using anybody = new KeelClient({ endpoints: cluster.endpoints });
    await anybody.put('precious', 'kept');
    await anybody.auth.userAdd('root', 'secret');
    await anybody.auth.roleAdd('root');
    await anybody.auth.userGrantRole('root', 'root');
    await anybody.auth.enable();
    await using root = new KeelClient({ endpoints: lost.endpoint, auth: { name: 'root', password: 'secret' } });
    const recordOf = async () => (await root.cluster.memberList()).members.filter(({ name }) => name === lost.name);
    const [old] = await recordOf();

    await cluster.kill9(lost.name);
    rmSync(lost.dataDir, { recursive: true });
    await cluster.restart(lost.name);
    await untilPasses(async () => expect(await recordOf()).toMatchObject([{ isLearner: false }]), PATIENT);
    expect((await recordOf())[0]?.id).not.toBe(old?.id);

    // The quorum now needs the vote of the new member.
    await cluster.kill9(cluster.names.find((name) => name !== lost.name) as string);
    await untilPasses(async () => expect(String((await root.get('precious')).kvs[0]?.value)).toBe('kept'), PATIENT);
  });
}, 240_000);

test('members with --auto-rejoin found a cluster and rejoin it over peer TLS with client certificates', async () => {
  const ca = Authority.make();
  const members = new Members();
  try {
    const { cert, key } = ca.issue('peer', { commonName: 'member', hosts: ['127.0.0.1'] });
    const peerTls = { certFile: cert, keyFile: key, trustedCaFile: ca.caFile, clientCertAuth: true };
    const ports = await freePorts(3);
    const initialCluster = ports.map((port, i) => ({ name: `m${i}`, peerUrls: [`https://127.0.0.1:${port}`] }));
    const start = async (i: number): Promise<RunningMember> => {
      const { name, peerUrls: listenPeerUrls } = initialCluster[i]!;
      const config = { name, initialCluster, autoRejoin: true };
      const running = await members.start({ listenPeerUrls, peerTls, config });
      await running.ready;
      return running;
    };
    const [first] = await Promise.all([start(0), start(1), start(2)]);
    await first.stop();
    rmSync(members.path('m0'), { recursive: true });
    const { member } = await start(0);
    await untilPasses(() => expect(member.configuration.voters).toContain(member.memberId), PATIENT);
    expect(member.configuration.voters).toHaveLength(3);
    expect(member.memberId).not.toBe(first.member.memberId);
  } finally {
    await members.dispose();
    ca.remove();
  }
}, 240_000);

test('beside etcd members, an empty member with --auto-rejoin waits until it is replaced by hand', {
  ...needs('etcd'),
  timeout: 240_000,
}, async () => {
  const flags = ['--strict-reconfig-check=false'];
  await withCluster(
    { kind: 'keel', kinds: ['keel', 'etcd', 'etcd'], flags, keelFlags: ['--auto-rejoin'] },
    async (cluster) => {
      const lost = cluster.member('m1');
      await using client = new KeelClient({ endpoints: cluster.member('m2').endpoint });
      const ownRecord = async () => (await client.cluster.memberList()).members.find(({ name }) => name === 'm1');
      const old = await until(ownRecord);
      await cluster.kill9('m1');
      rmSync(lost.dataDir, { recursive: true });
      lost.process.start();
      await untilPasses(
        () => expect(lost.process.log()).toContain('not all members run Keel with --auto-rejoin'),
        PATIENT,
      );
      expect((await ownRecord())?.id).toBe(old.id);

      await client.cluster.memberRemove(old.id);
      const { member } = await client.cluster.memberAdd([`http://127.0.0.1:${lost.peerPort}`]);
      await untilPasses(async () => expect((await ownRecord())?.id).toBe(member.id), PATIENT);
    },
  );
});
