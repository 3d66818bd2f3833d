import { afterEach, describe, expect, test } from 'vitest';
import { Authority } from '../support/certificates.js';
import { MixedCluster, shortLogFlags } from '../support/mixed-cluster.js';
import { needs } from '../support/tiers.js';

let cluster: MixedCluster | undefined;
afterEach(async ({ task }) => {
  await cluster?.dispose({ keep: task.result?.state === 'fail' });
  cluster = undefined;
});

const metricsOf = async (endpoint: string) => (await fetch(`http://${endpoint}/metrics`)).text();

describe('a cluster of Keel and etcd', { ...needs('etcd', 'etcdctl'), timeout: 120_000 }, () => {
  test('a Keel learner joins three etcds, catches up from their leader, votes, and leads', async () => {
    cluster = await MixedCluster.start(['etcd', 'etcd', 'etcd']);
    for (let i = 0; i < 20; i++) await cluster.ctl('put', `a${i}`, 'before');
    const keel = await cluster.add('k1', 'keel', { learner: true });
    const own = (...args: string[]) => cluster!.ctlAt(keel, ...args);
    expect(await cluster.ctl('member', 'list')).toContain(
      `, started, k1, ${keel.peerUrl}, http://${keel.endpoint}, true`,
    );
    await expect.poll(() => own('get', 'a19', '--consistency=s', '--print-value-only')).toBe('before\n');

    // A change of members, writes, reads and leases pass from a Keel follower to an etcd leader.
    await cluster.promote('k1');
    const added = /Member +(\S+) added/.exec(
      await cluster.change(['add', 'm9', '--learner', '--peer-urls=http://127.0.0.1:1'], [keel.endpoint]),
    );
    await own('member', 'remove', added?.[1] as string);
    expect(await own('member', 'list')).toBe(await cluster.ctl('member', 'list'));
    await own('put', 'b', 'through keel');
    expect(await own('get', 'b', '--print-value-only')).toBe('through keel\n');
    const lease = /lease (\S+) granted/.exec(await own('lease', 'grant', '60'))?.[1] as string;
    await own('put', 'c', 'leased', `--lease=${lease}`);
    expect(await own('lease', 'keep-alive', '--once', lease)).toContain('keepalived with TTL(60)');
    expect(await own('lease', 'timetolive', '--keys', lease)).toMatch(
      /granted with TTL\(60s\), remaining.*keys\(\[c\]\)/,
    );
    expect(await cluster.hashes()).toHaveLength(1);

    // And from etcd followers to a Keel leader.
    await cluster.lead('k1');
    const etcd = cluster.member('m1');
    const there = (...args: string[]) => cluster!.ctlAt(etcd, ...args);
    await there('put', 'd', 'through etcd');
    expect(await there('get', 'd', '--print-value-only')).toBe('through etcd\n');
    expect(await there('lease', 'keep-alive', '--once', lease)).toContain('keepalived with TTL(60)');
    expect(await there('lease', 'timetolive', '--keys', lease)).toMatch(
      /granted with TTL\(60s\), remaining.*keys\(\[c\]\)/,
    );
    expect(await cluster.hashes()).toHaveLength(1);
    await cluster.lead('m2');
    await own('put', 'e', 'after');
    expect(await cluster.hashes()).toHaveLength(1);
    // Members of etcd are probed every 4 s.
    const probed = async () => /peer_round_trip_time_seconds_count\{[^}]*\} [1-9]/.test(await metricsOf(keel.endpoint));
    await expect.poll(probed, { timeout: 20_000 }).toBe(true);
  });
  test('members that were down get the database from a leader of the other implementation', async () => {
    const flags = shortLogFlags(50);
    cluster = await MixedCluster.start(['etcd', 'etcd'], { flags });
    await cluster.ctl('put', 'a', 'before');
    const lease = /lease (\S+) granted/.exec(await cluster.ctl('lease', 'grant', '600'))?.[1] as string;
    await cluster.ctl('put', 'leased', 'x', `--lease=${lease}`);
    await cluster.fill('b', 200);
    const keel = await cluster.add('k1', 'keel');
    expect(keel.process.log()).toContain('applied snapshot');
    expect(await cluster.ctlAt(keel, 'lease', 'timetolive', '--keys', lease)).toContain('keys([leased])');
    expect(await cluster.hashes()).toHaveLength(1);

    await cluster.lead('k1');
    await cluster.member('m1').process.stop();
    await cluster.fill('c', 200);
    cluster.member('m1').process.start();
    await cluster.member('m1').process.ready(60_000);
    await cluster.ctl('put', 'd', 'after');
    expect(await cluster.hashes()).toHaveLength(1);
    expect(cluster.member('m1').process.log()).toContain('applied snapshot');
    // The members are in the snapshot too: they can be changed, and the etcd starts again.
    await cluster.remove('m2');
    await cluster.member('m1').process.stop();
    cluster.member('m1').process.start();
    await cluster.member('m1').process.ready(60_000);
    await cluster.add('m3', 'etcd');
    expect(await cluster.hashes()).toHaveLength(1);
  });
  test('a Keel that gets the database of an etcd knows the names and promotions of earlier members', async () => {
    const flags = [...shortLogFlags(50), '--strict-reconfig-check=false'];
    cluster = await MixedCluster.start(['etcd'], { flags });
    await cluster.add('m2', 'etcd', { learner: true });
    await cluster.promote('m2');
    await cluster.fill('a', 200);
    const keel = await cluster.add('k1', 'keel');
    expect(keel.process.log()).toContain('applied snapshot');
    const there = await cluster.ctlAt(cluster.member('m1'), 'member', 'list');
    expect(await cluster.ctlAt(keel, 'member', 'list')).toBe(there);
    // A Keel that took m2 for a learner would refuse the next one, and send it nothing.
    await cluster.lead('k1');
    await cluster.add('k2', 'keel', { learner: true });
  });
  test('a member that was down catches up from a leader that joined meanwhile', async () => {
    cluster = await MixedCluster.start(['etcd', 'etcd', 'keel'], { flags: ['--strict-reconfig-check=false'] });
    for (const [away, kind] of [
      ['m1', 'keel'],
      ['m3', 'etcd'],
    ] as const) {
      const { process } = cluster.member(away);
      await process.stop();
      const joined = await cluster.add(`${away}x`, kind);
      await cluster.lead(joined.name);
      await cluster.fill(away, 20);
      process.start();
      await process.ready(30_000);
      expect(await cluster.hashes()).toHaveLength(1);
    }
  });

  test('an etcd joins a cluster that a Keel leads and whose members were never all there', async () => {
    const flags = [
      '--strict-reconfig-check=false',
      '--election-timeout=50000',
      '--initial-election-tick-advance=false',
    ];
    const keelFlags = ['--election-timeout=1000'];
    cluster = await MixedCluster.start(['etcd', 'keel'], { flags, keelFlags, oneMissing: true });
    expect((await cluster.leader()).kind).toBe('keel');
    await expect.poll(() => cluster!.versions(), { timeout: 10_000 }).toEqual(['3.0.0']);
    const joined = await cluster.add('m4', 'etcd', { learner: true });
    await cluster.ctl('put', 'a', 'after');
    await expect.poll(() => cluster!.ctlAt(joined, 'get', 'a', '--consistency=s')).toBe('a\nafter\n');
  });

  test('a Keel member keeps serving while an etcd peer enables a downgrade', async () => {
    cluster = await MixedCluster.start(['etcd']);
    const keel = await cluster.add('k1', 'keel', { learner: true });
    const etcd = cluster.member('m1');
    const { etcdcluster } = (await (await fetch(`http://${etcd.endpoint}/version`)).json()) as { etcdcluster: string };
    const body = JSON.stringify({ action: 'ENABLE', version: `3.${Number(etcdcluster.split('.')[1]) - 1}.0` });
    // etcd 3.5 does it, but never answers.
    fetch(`http://${etcd.endpoint}/v3/maintenance/downgrade`, { method: 'POST', body }).catch(() => {});
    await expect.poll(async () => (await fetch(`${keel.peerUrl}/downgrade/enabled`)).text()).toBe('true');
    await cluster.ctl('put', 'a', 'after');
    await expect.poll(() => cluster!.ctlAt(keel, 'get', 'a', '--consistency=s')).toBe('a\nafter\n');
  });

  test('a Keel does not join an etcd whose log has a write that depends on the version', async () => {
    cluster = await MixedCluster.start(['etcd'], { flags: ['--bcrypt-cost=4'] });
    const setup = ['user add root:r', 'user add app:a', 'role add app', 'role grant-permission app write k'];
    for (const line of [...setup, 'user grant-role app app', 'auth enable']) await cluster.ctl(...line.split(' '));
    const post = (path: string, body: object, headers = {}) =>
      fetch(`http://${cluster!.endpoints[0]}/v3/${path}`, { method: 'POST', body: JSON.stringify(body), headers });
    const { token } = (await (await post('auth/authenticate', { name: 'app', password: 'a' })).json()) as {
      token: string;
    };
    await post('kv/txn', { success: [{ request_put: { key: 'aw==', prev_kv: true } }] }, { authorization: token });
    cluster.user = 'root:r';
    await expect(cluster.add('k1', 'keel', { learner: true })).rejects.toThrow();
    expect(cluster.member('k1').process.log()).toContain('etcd before 3.5.30');
  });

  test('removed members exit, whichever implementation leads', async () => {
    cluster = await MixedCluster.start(['etcd', 'keel', 'keel', 'etcd']);
    const ended = async (name: string) => {
      const { process } = cluster!.member(name);
      await cluster!.removeOnly(name);
      return process.exited();
    };
    await cluster.lead('m1');
    expect(await ended('m2')).toMatch(/exited/);
    await cluster.lead('m3');
    expect(await ended('m4')).toMatch(/exited/);
    // A leader that removes itself hands over to an etcd first.
    expect(await ended('m3')).toMatch(/exited/);
    expect((await cluster.leader()).name).toBe('m1');
    await cluster.ctl('put', 'a', 'b');
  });

  test('members speak TLS with each other, and have the same users', async () => {
    const authority = Authority.make();
    try {
      cluster = await MixedCluster.start(['etcd', 'etcd'], { authority });
      await cluster.ctl('user', 'add', 'root:secret');
      await cluster.ctl('user', 'grant-role', 'root', 'root');
      await cluster.ctl('role', 'add', 'reader');
      await cluster.ctl('role', 'grant-permission', 'reader', 'read', 'a');
      await cluster.ctl('user', 'add', 'rita:pw');
      await cluster.ctl('user', 'grant-role', 'rita', 'reader');
      await cluster.ctl('auth', 'enable');
      cluster.user = 'root:secret';
      const keel = await cluster.add('k1', 'keel');
      for (const leader of ['m1', 'k1']) {
        cluster.user = 'root:secret';
        await cluster.lead(leader);
        for (const member of [keel, cluster.member('m2')]) {
          cluster.user = 'root:secret';
          await cluster.ctlAt(member, 'put', 'a', member.name);
          cluster.user = 'rita:pw';
          expect(await cluster.ctlAt(member, 'get', 'a', '--print-value-only')).toBe(`${member.name}\n`);
          const refused = await cluster.tryCtl(['put', 'a', 'x'], [member.endpoint]);
          expect(refused.err).toContain('permission denied');
        }
      }
      cluster.user = 'root:secret';
      expect(await cluster.hashes()).toHaveLength(1);
    } finally {
      authority.remove();
    }
  });
});
