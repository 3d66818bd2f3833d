import { afterEach, describe, expect, test } from 'vitest';
import { clusterVersions, hashesAtRest, putKeys } from '../../support/servers/cluster/contents.js';
import { shortLogFlags } from '../../support/servers/cluster/etcd-flags.js';
import { ctl, ctlAt, tryCtl } from '../../support/servers/cluster/etcdctl.js';
import {
  addMember,
  changeMembers,
  makeLeader,
  promote,
  removeMember,
} from '../../support/servers/cluster/membership.js';
import { DEFAULT_TIMING } from '../../support/servers/cluster/options.js';
import { Cluster } from '../../support/servers/cluster.js';
import { needs } from '../../support/vitest/tiers.js';

let cluster: Cluster | undefined;
afterEach(async ({ task }) => {
  await cluster?.dispose({ keep: task.result?.state === 'fail' });
  cluster = undefined;
});

const metricsOf = async (endpoint: string) => (await fetch(`http://${endpoint}/metrics`)).text();

describe('a cluster of Keel and etcd', needs('etcd', 'etcdctl'), () => {
  test('a Keel learner joins three etcds, catches up from their leader, votes, and leads', async () => {
    cluster = await Cluster.start({ ...DEFAULT_TIMING, kinds: ['etcd', 'etcd', 'etcd'] });
    for (let i = 0; i < 20; i++) await ctl(cluster, 'put', `a${i}`, 'before');
    const keel = await addMember(cluster, 'k1', 'keel', { learner: true });
    const own = (...args: string[]) => ctlAt(cluster!, keel, ...args);
    expect(await ctl(cluster, 'member', 'list')).toContain(
      `, started, k1, ${keel.peerUrl}, http://${keel.endpoint}, true`,
    );
    await expect.poll(() => own('get', 'a19', '--consistency=s', '--print-value-only')).toBe('before\n');

    // A change of members, writes, reads and leases pass from a Keel follower to an etcd leader.
    await promote(cluster, 'k1');
    const added = /Member +(\S+) added/.exec(
      await changeMembers(cluster, ['add', 'm9', '--learner', '--peer-urls=http://127.0.0.1:1'], [keel]),
    );
    await own('member', 'remove', added?.[1] as string);
    expect(await own('member', 'list')).toBe(await ctl(cluster, 'member', 'list'));
    await own('put', 'b', 'through keel');
    expect(await own('get', 'b', '--print-value-only')).toBe('through keel\n');
    const lease = /lease (\S+) granted/.exec(await own('lease', 'grant', '60'))?.[1] as string;
    await own('put', 'c', 'leased', `--lease=${lease}`);
    expect(await own('lease', 'keep-alive', '--once', lease)).toContain('keepalived with TTL(60)');
    expect(await own('lease', 'timetolive', '--keys', lease)).toMatch(
      /granted with TTL\(60s\), remaining.*keys\(\[c\]\)/,
    );
    expect(await hashesAtRest(cluster)).toHaveLength(1);

    // And from etcd followers to a Keel leader.
    await makeLeader(cluster, 'k1');
    const etcd = cluster.member('m1');
    const there = (...args: string[]) => ctlAt(cluster!, etcd, ...args);
    await there('put', 'd', 'through etcd');
    expect(await there('get', 'd', '--print-value-only')).toBe('through etcd\n');
    expect(await there('lease', 'keep-alive', '--once', lease)).toContain('keepalived with TTL(60)');
    expect(await there('lease', 'timetolive', '--keys', lease)).toMatch(
      /granted with TTL\(60s\), remaining.*keys\(\[c\]\)/,
    );
    expect(await hashesAtRest(cluster)).toHaveLength(1);
    await makeLeader(cluster, 'm2');
    await own('put', 'e', 'after');
    expect(await hashesAtRest(cluster)).toHaveLength(1);
    // Members of etcd are probed every 4 s.
    const probed = async () => /peer_round_trip_time_seconds_count\{[^}]*\} [1-9]/.test(await metricsOf(keel.endpoint));
    await expect.poll(probed).toBe(true);
  });
  test('members that were down get the database from a leader of the other implementation', async () => {
    const flags = shortLogFlags(50);
    cluster = await Cluster.start({ ...DEFAULT_TIMING, kinds: ['etcd', 'etcd'], flags });
    await ctl(cluster, 'put', 'a', 'before');
    const lease = /lease (\S+) granted/.exec(await ctl(cluster, 'lease', 'grant', '600'))?.[1] as string;
    await ctl(cluster, 'put', 'leased', 'x', `--lease=${lease}`);
    await putKeys(cluster, 'b', 200);
    const keel = await addMember(cluster, 'k1', 'keel');
    expect(keel.process.log()).toContain('applied snapshot');
    expect(await ctlAt(cluster, keel, 'lease', 'timetolive', '--keys', lease)).toContain('keys([leased])');
    expect(await hashesAtRest(cluster)).toHaveLength(1);

    await makeLeader(cluster, 'k1');
    await cluster.member('m1').process.stop();
    await putKeys(cluster, 'c', 200);
    cluster.member('m1').process.start();
    await cluster.member('m1').process.ready();
    await ctl(cluster, 'put', 'd', 'after');
    expect(await hashesAtRest(cluster)).toHaveLength(1);
    expect(cluster.member('m1').process.log()).toContain('applied snapshot');
    // The members are in the snapshot too: they can be changed, and the etcd starts again.
    await removeMember(cluster, 'm2');
    await cluster.member('m1').process.stop();
    cluster.member('m1').process.start();
    await cluster.member('m1').process.ready();
    await addMember(cluster, 'm3', 'etcd');
    expect(await hashesAtRest(cluster)).toHaveLength(1);
  });
  test('a Keel that gets the database of an etcd knows the names and promotions of earlier members', async () => {
    const flags = [...shortLogFlags(50), '--strict-reconfig-check=false'];
    cluster = await Cluster.start({ ...DEFAULT_TIMING, kinds: ['etcd'], flags });
    await addMember(cluster, 'm2', 'etcd', { learner: true });
    await promote(cluster, 'm2');
    await putKeys(cluster, 'a', 200);
    const keel = await addMember(cluster, 'k1', 'keel');
    expect(keel.process.log()).toContain('applied snapshot');
    const there = await ctlAt(cluster, cluster.member('m1'), 'member', 'list');
    expect(await ctlAt(cluster, keel, 'member', 'list')).toBe(there);
    // A Keel that took m2 for a learner would refuse the next one, and send it nothing.
    await makeLeader(cluster, 'k1');
    await addMember(cluster, 'k2', 'keel', { learner: true });
  });
  test('a member that was down catches up from a leader that joined meanwhile', async () => {
    cluster = await Cluster.start({
      ...DEFAULT_TIMING,
      kinds: ['etcd', 'etcd', 'keel'],
      flags: ['--strict-reconfig-check=false'],
    });
    for (const [away, kind] of [
      ['m1', 'keel'],
      ['m3', 'etcd'],
    ] as const) {
      const { process } = cluster.member(away);
      await process.stop();
      const joined = await addMember(cluster, `${away}x`, kind);
      await makeLeader(cluster, joined.name);
      await putKeys(cluster, away, 20);
      process.start();
      await process.ready();
      expect(await hashesAtRest(cluster)).toHaveLength(1);
    }
  });

  test('an etcd joins a cluster that a Keel leads and whose members were never all there', async () => {
    const flags = [
      '--strict-reconfig-check=false',
      '--election-timeout=50000',
      '--initial-election-tick-advance=false',
    ];
    const keelFlags = ['--election-timeout=1000'];
    cluster = await Cluster.create({ ...DEFAULT_TIMING, kinds: ['etcd', 'keel', 'etcd'], flags, keelFlags });
    cluster.member('m3').isServing = false;
    await cluster.restart('m1', 'm2');
    expect(await cluster.leader()).toBe('m2');
    await expect.poll(() => clusterVersions(cluster!)).toEqual(['3.0.0']);
    const joined = await addMember(cluster, 'm4', 'etcd', { learner: true });
    await ctl(cluster, 'put', 'a', 'after');
    await expect.poll(() => ctlAt(cluster!, joined, 'get', 'a', '--consistency=s')).toBe('a\nafter\n');
  });

  test('a Keel member keeps serving while an etcd peer enables a downgrade', async () => {
    cluster = await Cluster.start({ ...DEFAULT_TIMING, kinds: ['etcd'] });
    const keel = await addMember(cluster, 'k1', 'keel', { learner: true });
    const etcd = cluster.member('m1');
    const { etcdcluster } = (await (await fetch(`http://${etcd.endpoint}/version`)).json()) as { etcdcluster: string };
    const body = JSON.stringify({ action: 'ENABLE', version: `3.${Number(etcdcluster.split('.')[1]) - 1}.0` });
    // etcd 3.5 does it, but never answers.
    fetch(`http://${etcd.endpoint}/v3/maintenance/downgrade`, { method: 'POST', body }).catch(() => {});
    await expect.poll(async () => (await fetch(`${keel.peerUrl}/downgrade/enabled`)).text()).toBe('true');
    await ctl(cluster, 'put', 'a', 'after');
    await expect.poll(() => ctlAt(cluster!, keel, 'get', 'a', '--consistency=s')).toBe('a\nafter\n');
  });

  test('a Keel does not join an etcd whose log has a write that depends on the version', async () => {
    cluster = await Cluster.start({ ...DEFAULT_TIMING, kinds: ['etcd'], flags: ['--bcrypt-cost=4'] });
    const setup = ['user add root:r', 'user add app:a', 'role add app', 'role grant-permission app write k'];
    for (const line of [...setup, 'user grant-role app app', 'auth enable']) await ctl(cluster, ...line.split(' '));
    const post = (path: string, body: object, headers = {}) =>
      fetch(`http://${cluster!.endpoints[0]}/v3/${path}`, { method: 'POST', body: JSON.stringify(body), headers });
    const { token } = (await (await post('auth/authenticate', { name: 'app', password: 'a' })).json()) as {
      token: string;
    };
    await post('kv/txn', { success: [{ request_put: { key: 'aw==', prev_kv: true } }] }, { authorization: token });
    cluster.user = 'root:r';
    await expect(addMember(cluster, 'k1', 'keel', { learner: true })).rejects.toThrow();
    expect(cluster.member('k1').process.log()).toContain('etcd before 3.5.30');
  });

  test('removed members exit, whichever implementation leads', async () => {
    cluster = await Cluster.start({ ...DEFAULT_TIMING, kinds: ['etcd', 'keel', 'keel', 'etcd'] });
    const ended = (name: string) => removeMember(cluster!, name, { stops: false });
    await makeLeader(cluster, 'm1');
    expect(await ended('m2')).toMatch(/exited/);
    await makeLeader(cluster, 'm3');
    expect(await ended('m4')).toMatch(/exited/);
    // A leader that removes itself hands over to an etcd first.
    expect(await ended('m3')).toMatch(/exited/);
    expect(await cluster.leader()).toBe('m1');
    await ctl(cluster, 'put', 'a', 'b');
  });

  test('members speak TLS with each other, and have the same users', async () => {
    cluster = await Cluster.start({
      ...DEFAULT_TIMING,
      kinds: ['etcd', 'etcd'],
      tls: 'both',
      flags: ['--bcrypt-cost=4'],
    });
    await ctl(cluster, 'user', 'add', 'root:secret');
    await ctl(cluster, 'user', 'grant-role', 'root', 'root');
    await ctl(cluster, 'role', 'add', 'reader');
    await ctl(cluster, 'role', 'grant-permission', 'reader', 'read', 'a');
    await ctl(cluster, 'user', 'add', 'rita:pw');
    await ctl(cluster, 'user', 'grant-role', 'rita', 'reader');
    await ctl(cluster, 'auth', 'enable');
    cluster.user = 'root:secret';
    const keel = await addMember(cluster, 'k1', 'keel');
    for (const leader of ['m1', 'k1']) {
      cluster.user = 'root:secret';
      await makeLeader(cluster, leader);
      for (const member of [keel, cluster.member('m2')]) {
        cluster.user = 'root:secret';
        await ctlAt(cluster, member, 'put', 'a', member.name);
        cluster.user = 'rita:pw';
        expect(await ctlAt(cluster, member, 'get', 'a', '--print-value-only')).toBe(`${member.name}\n`);
        const refused = await tryCtl(cluster, ['put', 'a', 'x'], [member]);
        expect(refused.err).toContain('permission denied');
      }
    }
    cluster.user = 'root:secret';
    expect(await hashesAtRest(cluster)).toHaveLength(1);
  });
});
