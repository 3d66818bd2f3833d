// @module-tag extended

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { missing } from '../support/programs/binaries.js';
import { Cluster, withCluster } from '../support/servers/cluster.js';
import { sleep } from '../support/servers/member-process.js';
import { skipFor } from '../support/vitest/tiers.js';

/** Answers of the Cluster calls and of MoveLeader, and the effect of flags on membership. */
const reason = missing('keel');
if (reason) console.warn(`SKIPPED membership changes: ${reason}`);

const URLS = [1, 2, 3, 4, 5, 6].map((port) => `http://127.0.0.1:${port}`) as [string, string, string, string];

/** gRPC code and text of a refusal. */
async function refused(call: Promise<unknown>): Promise<[number, string]> {
  try {
    await call;
  } catch (err) {
    return [(err as { grpcCode: number }).grpcCode, (err as Error).message];
  }
  throw new Error('it was not refused');
}

describe('membership changes in a cluster of three', skipFor(reason), () => {
  let cluster: Cluster;
  let client: KeelClient;
  let voters: Map<string, bigint>;

  beforeAll(async () => {
    cluster = await Cluster.start({ kind: 'keel' });
    client = new KeelClient({ endpoints: cluster.endpoints });
    const { members } = await client.cluster.memberList();
    voters = new Map(members.map(({ name, id }) => [name, id]));
  });

  afterAll(async () => {
    await client?.close();
    await cluster?.dispose();
  });

  it('adding a member is refused until all members have been connected for 5 s', async () => {
    expect(await refused(client.cluster.memberAdd([URLS[0]]))).toEqual([14, 'etcdserver: unhealthy cluster']);
    expect(await refused(client.cluster.memberAdd([URLS[0]], { isLearner: true }))).toEqual([
      14,
      'etcdserver: unhealthy cluster',
    ]);
    const [first] = [...voters.values()] as [bigint];
    expect(await refused(client.cluster.memberRemove(first))).toEqual([14, 'etcdserver: unhealthy cluster']);
    await sleep(5500);
  });

  it.each([[[]], [['127.0.0.1:1']], [['ftp://127.0.0.1:1']], [['http://127.0.0.1']], [['http://127.0.0.1:1/x']]])(
    'an add with the URLs %j is refused',
    async (urls) => {
      expect(await refused(client.cluster.memberAdd(urls))).toEqual([3, 'etcdserver: given member URLs are invalid']);
    },
  );

  it('an invalid membership change is refused when it is applied', async () => {
    const taken = `http://127.0.0.1:${cluster.members[0]?.peerPort}`;
    const notFound = [5, 'etcdserver: member not found'];
    expect(await refused(client.cluster.memberAdd([taken]))).toEqual([9, 'etcdserver: Peer URLs already exists']);
    expect(await refused(client.cluster.memberRemove(1n))).toEqual(notFound);
    expect(await refused(client.cluster.memberUpdate(1n, [URLS[0]]))).toEqual(notFound);
    // Each member, the leader or not.
    for (const { endpoint } of cluster.members) {
      const one = new KeelClient({ endpoints: [endpoint] });
      expect(await refused(one.cluster.memberPromote(1n))).toEqual(notFound);
      const [voter] = [...voters.values()] as [bigint];
      const notLearner = [9, 'etcdserver: can only promote a learner member'];
      expect(await refused(one.cluster.memberPromote(voter))).toEqual(notLearner);
      await one.close();
    }
  });

  it('a learner that never ran cannot be promoted, and a second learner is refused', async () => {
    const { member, members, header } = await client.cluster.memberAdd([URLS[1], URLS[0]], { isLearner: true });
    expect(header.revision).toBe(0);
    expect(member).toMatchObject({ name: '', peerUrls: [URLS[0], URLS[1]], clientUrls: [], isLearner: true });
    expect(members.map(({ id }) => id)).toContain(member.id);
    const notReady = [9, 'etcdserver: can only promote a learner member which is in sync with leader'];
    expect(await refused(client.cluster.memberPromote(member.id))).toEqual(notReady);
    const tooMany = [9, 'etcdserver: too many learner members in cluster'];
    expect(await refused(client.cluster.memberAdd([URLS[2]], { isLearner: true }))).toEqual(tooMany);
    const updated = await client.cluster.memberUpdate(member.id, [URLS[2]]);
    expect(updated.members.find(({ id }) => id === member.id)).toMatchObject({ peerUrls: [URLS[2]], isLearner: true });
    const bad = [9, 'etcdserver: bad leader transferee'];
    const leader = cluster.member(await cluster.leader()).endpoint;
    expect(await refused(client.maintenance.moveLeader(member.id, leader))).toEqual(bad);
    expect(await refused(client.maintenance.moveLeader(1n, leader))).toEqual(bad);
    const removed = await client.cluster.memberRemove(member.id);
    expect(removed.members.map(({ id }) => id)).not.toContain(member.id);
    expect(await refused(client.cluster.memberRemove(member.id))).toEqual([5, 'etcdserver: member not found']);
  });

  it('three concurrent membership changes run one after the other', async () => {
    const { members } = await client.cluster.memberList();
    const changes = await Promise.all(
      members.map(async ({ id, peerUrls }) => {
        const secondUrl = peerUrls[0]!.replace('127.0.0.1', 'localhost');
        const response = await client.cluster.memberUpdate(id, [...peerUrls, secondUrl]);
        const changed = response.members.filter((member) => member.peerUrls.length === 2);
        return { id, shown: new Set(changed.map((member) => member.id)) };
      }),
    );
    // Each response lists the members right after its change, so it shows that change and all earlier ones.
    const applied = new Set<bigint>();
    for (const { id, shown } of changes.toSorted((a, b) => a.shown.size - b.shown.size)) {
      applied.add(id);
      expect(shown).toEqual(applied);
    }
    expect(applied).toEqual(new Set(voters.values()));
    for (const { id, peerUrls } of members) await client.cluster.memberUpdate(id, peerUrls);
  });

  it('only the leader can transfer leadership', async () => {
    const leader = await cluster.leader();
    const follower = cluster.names.find((name) => name !== leader) as string;
    const target = voters.get(follower) as bigint;
    expect(await refused(client.maintenance.moveLeader(target, cluster.member(follower).endpoint))).toEqual([
      9,
      'etcdserver: not leader',
    ]);
    await client.maintenance.moveLeader(target, cluster.member(leader).endpoint);
    expect(await cluster.leader()).toBe(follower);
    // A transfer to the leader itself succeeds at once.
    await client.maintenance.moveLeader(target, cluster.member(follower).endpoint);
  });

  it('a removed member stops and cannot restart, and the quorum then needs both others', async () => {
    const name = cluster.names.find((candidate) => voters.get(candidate) !== undefined) as string;
    await client.cluster.memberRemove(voters.get(name) as bigint);
    const { process } = cluster.member(name);
    expect(await process.exited()).toBe('exited with code 0');
    expect(process.log()).toContain('the member has been permanently removed from the cluster');
    process.start();
    expect(await process.exited()).toBe('exited with code 0');
    expect(process.log()).toMatch(/data-dir used by this member must be removed|says that this member was removed/);
    const left = cluster.names.filter((candidate) => candidate !== name) as [string, string];
    client.setEndpoints(left.map((other) => cluster.member(other).endpoint));
    const { member } = await client.cluster.memberAdd([URLS[3]]);
    // Two of three have started: without one of them it would be one of two.
    expect(await refused(client.cluster.memberRemove(voters.get(left[0]) as bigint))).toEqual([
      2,
      'etcdserver: re-configuration failed due to not enough started members',
    ]);
    await client.cluster.memberRemove(member.id);
  });
});

describe('membership changes in a cluster of one', skipFor(reason), () => {
  it('a cluster grows by an auto-promoted learner, and shrinks to one member with --force-new-cluster', async () => {
    // A long election timeout keeps the leader in place for a while when it is alone.
    const electionMs = 5000;
    await withCluster({ kind: 'keel', size: 1, electionMs, keelFlags: ['--auto-promote'] }, async (cluster) => {
      const client = new KeelClient({ endpoints: cluster.endpoints });
      const [m1] = cluster.members as [(typeof cluster.members)[0]];
      await client.put('a', '1');
      const fresh = await cluster.newcomer('m2');
      const { member } = await client.cluster.memberAdd([fresh.peerUrl], { isLearner: true });
      await cluster.join(fresh);
      const isVoter = async (): Promise<boolean> => {
        const { members } = await client.cluster.memberList();
        return members.find(({ id }) => id === member.id)?.isLearner === false;
      };
      await expect.poll(isVoter).toBe(true);
      const metrics = await fetch(`http://${m1.endpoint}/metrics`).then((response) => response.text());
      expect(metrics).toMatch(/^etcd_server_learner_promote_successes 1$/m);
      const before = await client.put('a', '2');
      const own = (await client.cluster.memberList()).members.find(({ name }) => name === 'm1')?.id;

      await cluster.kill9('m2');
      // This write reaches one log and cannot commit: its client gets no success, but it may take effect later.
      const unanswered = client.put('b', 'in the log', { timeoutMs: 1500 });
      await expect(unanswered).rejects.toMatchObject({ mayHaveHappened: true });
      await cluster.kill9('m1');
      m1.process.spec.flags.push('--force-new-cluster');
      await cluster.restart('m1');
      expect(readFileSync(m1.process.spec.logFile, 'utf8')).toContain('"forcing restart member"');
      const { members } = await client.cluster.memberList();
      expect(members.map(({ id }) => id)).toEqual([own]);
      const { kvs, header } = await client.get('a');
      expect(kvs[0]?.value.toString()).toBe('2');
      expect(header.clusterId).toBe(before.header.clusterId);
      // No log entry is dropped: even an acknowledged one may not be known to be committed.
      expect((await client.get('b')).kvs[0]?.value.toString()).toBe('in the log');
      expect(readFileSync(m1.process.spec.logFile, 'utf8')).toContain('"keeping WAL entries that are not known');
      await client.put('a', '3');
      // The one that was left behind is refused, and ends.
      fresh.process.start();
      expect(await fresh.process.exited()).toBe('exited with code 0');
      await client.close();
    });
  });
});

it('the promotion of a voter that lags is refused because it is no learner', skipFor(reason), () =>
  withCluster({ kind: 'keel' }, async (cluster) => {
    const leader = await cluster.leader();
    const lagging = cluster.names.find((name) => name !== leader) as string;
    const client = new KeelClient({ endpoints: [cluster.member(leader).endpoint] });
    const { id } = (await client.cluster.memberList()).members.find(({ name }) => name === lagging)!;
    await cluster.kill9(lagging);
    for (let i = 0; i < 20; i++) await client.put('key', 'value');
    expect(await refused(client.cluster.memberPromote(id))).toEqual([
      9,
      'etcdserver: can only promote a learner member',
    ]);
    await client.close();
  }),
);
