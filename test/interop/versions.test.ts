import { afterEach, describe, expect, test } from 'vitest';
import { etcdMinor } from '../support/binaries.js';
import { runKeelctl } from '../support/ctl.js';
import { MixedCluster, shortLogFlags } from '../support/mixed-cluster.js';
import { describeNewestEtcd } from '../support/stores.js';
import { needs } from '../support/tiers.js';

let cluster: MixedCluster | undefined;
afterEach(async ({ task }) => {
  await cluster?.dispose({ keep: task.result?.state === 'fail' });
  cluster = undefined;
});

const TIMEOUT = { timeout: 120_000 };
/** Spares the 5 s for which members must be connected before each change. */
const QUICK = ['--strict-reconfig-check=false', '--bcrypt-cost=4'];

function withEachEtcd(): void {
  test('with users, a Keel that follows an etcd promotes a learner once it has caught up', TIMEOUT, async () => {
    cluster = await MixedCluster.start(['etcd', 'keel'], { flags: QUICK });
    await cluster.lead('m1');
    await cluster.ctl('user', 'add', 'root:secret');
    await cluster.ctl('user', 'grant-role', 'root', 'root');
    await cluster.ctl('auth', 'enable');
    cluster.user = 'root:secret';
    const { process } = await cluster.add('k1', 'keel', { learner: true });
    await process.stop();
    await cluster.fill('a', 200);
    const promote = ['member', 'promote', await cluster.idOf('k1')];
    const atKeel = [cluster.member('m2').endpoint];
    expect((await cluster.tryCtl(promote, atKeel)).err).toContain('in sync with leader');
    process.start();
    await cluster.promote('k1');
    expect((await cluster.tryCtl(promote, atKeel)).err).toMatch(/can only promote a learner member\n/);
    expect(await cluster.ctlAt(cluster.member('m1'), 'member', 'list')).not.toContain('true');
  });

  test('a Keel takes the place of an etcd and gives it back, by snapshots, at its version', TIMEOUT, async () => {
    cluster = await MixedCluster.start(['etcd'], { flags: [...QUICK, ...shortLogFlags(50)] });
    const version = [`3.${etcdMinor()}.0`];
    await expect.poll(() => cluster!.versions(), { timeout: 60_000 }).toEqual(version);
    for (const [old, name, kind] of [
      ['m1', 'k1', 'keel'],
      ['k1', 'e1', 'etcd'],
    ] as const) {
      await cluster.fill(name, 200);
      const before = await cluster.hashes();
      await cluster.replace(old, name, kind);
      expect(cluster.member(name).process.log()).toContain('applied snapshot');
      expect(await cluster.hashes()).toEqual(before);
      expect(await cluster.versions()).toEqual(version);
    }
  });
}

describe('versions (etcd)', needs('etcd', 'etcdctl'), () => {
  withEachEtcd();

  test('after a downgrade, etcds of the older version take the place of a Keel', TIMEOUT, async () => {
    const minor = etcdMinor();
    const keelFlags = [`--cluster-version-max=3.${minor + 1}`];
    cluster = await MixedCluster.start(['keel'], { flags: QUICK, keelFlags });
    await cluster.ctl('put', 'a', 'before');
    await expect.poll(() => cluster!.versions(), { timeout: 60_000 }).toEqual([`3.${minor + 1}.0`]);
    const keelctl = async (...args: string[]) =>
      (await runKeelctl({ args: ['--endpoints', cluster!.member('m1').endpoint, ...args] })).out;
    expect(await keelctl('downgrade', 'enable', `3.${minor}`)).toBe(
      `Downgrade enable success, cluster version 3.${minor + 1}\n`,
    );
    await cluster.add('e1', 'etcd', { learner: true });
    const isEnabled = async () => (await fetch(`${cluster!.member('e1').peerUrl}/downgrade/enabled`)).text();
    await expect.poll(isEnabled, { timeout: 60_000 }).toBe('false');
    await cluster.promote('e1');
    await cluster.replace('m1', 'e2', 'etcd');
    expect(await cluster.ctl('get', 'a')).toBe('a\nbefore\n');
    expect(await cluster.hashes()).toHaveLength(1);
    expect(await cluster.versions()).toEqual([`3.${minor}.0`]);
  });
});

describeNewestEtcd('versions', withEachEtcd);
