import { afterEach, describe, expect, test } from 'vitest';
import { etcdMinor } from '../../support/programs/binaries.js';
import { runKeelctl } from '../../support/programs/ctl.js';
import { clusterVersions, hashesAtRest, putKeys } from '../../support/servers/cluster/contents.js';
import { shortLogFlags } from '../../support/servers/cluster/etcd-flags.js';
import { ctl, ctlAt, tryCtl } from '../../support/servers/cluster/etcdctl.js';
import { addMember, idOf, makeLeader, promote, replaceMember } from '../../support/servers/cluster/membership.js';
import { DEFAULT_TIMING } from '../../support/servers/cluster/options.js';
import { Cluster } from '../../support/servers/cluster.js';
import { describeNewestEtcd } from '../../support/servers/stores.js';
import { needs } from '../../support/vitest/tiers.js';

let cluster: Cluster | undefined;
afterEach(async ({ task }) => {
  await cluster?.dispose({ keep: task.result?.state === 'fail' });
  cluster = undefined;
});

/** Spares the 5 s for which members must be connected before each change. */
const QUICK = ['--strict-reconfig-check=false', '--bcrypt-cost=4'];

function withEachEtcd(): void {
  test('with users, a Keel that follows an etcd promotes a learner once it has caught up', async () => {
    cluster = await Cluster.start({ ...DEFAULT_TIMING, kinds: ['etcd', 'keel'], flags: QUICK });
    await makeLeader(cluster, 'm1');
    await ctl(cluster, 'user', 'add', 'root:secret');
    await ctl(cluster, 'user', 'grant-role', 'root', 'root');
    await ctl(cluster, 'auth', 'enable');
    cluster.user = 'root:secret';
    const { process } = await addMember(cluster, 'k1', 'keel', { learner: true });
    await process.stop();
    await putKeys(cluster, 'a', 200);
    const promotion = ['member', 'promote', await idOf(cluster, 'k1')];
    const atKeel = [cluster.member('m2')];
    expect((await tryCtl(cluster, promotion, atKeel)).err).toContain('in sync with leader');
    process.start();
    await promote(cluster, 'k1');
    expect((await tryCtl(cluster, promotion, atKeel)).err).toMatch(/can only promote a learner member\n/);
    expect(await ctlAt(cluster, cluster.member('m1'), 'member', 'list')).not.toContain('true');
  });

  test('a Keel takes the place of an etcd and gives it back, by snapshots, at its version', async () => {
    cluster = await Cluster.start({ ...DEFAULT_TIMING, kinds: ['etcd'], flags: [...QUICK, ...shortLogFlags(50)] });
    const version = [`3.${etcdMinor()}.0`];
    await expect.poll(() => clusterVersions(cluster!)).toEqual(version);
    for (const [old, name, kind] of [
      ['m1', 'k1', 'keel'],
      ['k1', 'e1', 'etcd'],
    ] as const) {
      await putKeys(cluster, name, 200);
      const before = await hashesAtRest(cluster);
      await replaceMember(cluster, old, name, kind);
      expect(cluster.member(name).process.log()).toContain('applied snapshot');
      expect(await hashesAtRest(cluster)).toEqual(before);
      expect(await clusterVersions(cluster)).toEqual(version);
    }
  });
}

describe('versions (etcd)', needs('etcd', 'etcdctl'), () => {
  withEachEtcd();

  test('after a downgrade, etcds of the older version take the place of a Keel', async () => {
    const minor = etcdMinor();
    const keelFlags = [`--cluster-version-max=3.${minor + 1}`];
    cluster = await Cluster.start({ ...DEFAULT_TIMING, kinds: ['keel'], flags: QUICK, keelFlags });
    await ctl(cluster, 'put', 'a', 'before');
    await expect.poll(() => clusterVersions(cluster!)).toEqual([`3.${minor + 1}.0`]);
    const keelctl = async (...args: string[]) =>
      (await runKeelctl({ args: ['--endpoints', cluster!.member('m1').endpoint, ...args] })).out;
    expect(await keelctl('downgrade', 'enable', `3.${minor}`)).toBe(
      `Downgrade enable success, cluster version 3.${minor + 1}\n`,
    );
    await addMember(cluster, 'e1', 'etcd', { learner: true });
    const isEnabled = async () => (await fetch(`${cluster!.member('e1').peerUrl}/downgrade/enabled`)).text();
    await expect.poll(isEnabled).toBe('false');
    await promote(cluster, 'e1');
    await replaceMember(cluster, 'm1', 'e2', 'etcd');
    expect(await ctl(cluster, 'get', 'a')).toBe('a\nbefore\n');
    expect(await hashesAtRest(cluster)).toHaveLength(1);
    expect(await clusterVersions(cluster)).toEqual([`3.${minor}.0`]);
  });
});

describeNewestEtcd('versions', withEachEtcd);
