import { describe, expect, test, vi } from 'vitest';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { Member, MemberInfo } from '../../../../src/store/server/index.js';
import { NO_DEADLINE, Serving } from './members-support.js';

test.each([1, 2, 3])('a follower that is asked to remove itself answers with success (seed %i)', (seed) => {
  const cluster = new Serving({ seed });
  const outcome = cluster.call(cluster.follower, (member, done) =>
    member.memberRemove(member.memberId, NO_DEADLINE, done),
  );
  expect(outcome).toBe('ok');
  expect(cluster.lead.member?.members()).toHaveLength(2);
});

test('a promotion succeeds when the leader applies it and dies before it answers', () => {
  const cluster = new Serving();
  cluster.addLearner('n1');
  const learner = cluster.join('n1');
  cluster.run(10_000, () => learner.ready);
  const { memberId } = learner.member as Member;
  const { lead, follower } = cluster;
  const { hub } = (lead.member as Member).inside as unknown as { hub: { handlers: { onRequest: unknown } } };
  const { handlers } = hub;
  const onRequest = handlers.onRequest as (from: bigint, kind: string, body: unknown, reply: () => void) => void;
  handlers.onRequest = (from: bigint, kind: string, body: unknown, reply: () => void) =>
    onRequest.call(
      handlers,
      from,
      kind,
      body,
      kind === 'member-promote' ? () => lead.crashAfterEvents(1, 'process') : reply,
    );
  const promote = () => cluster.call(follower, (member, done) => member.memberPromote(memberId, NO_DEADLINE, done));
  expect(promote()).toBe('ok');
  expect(lead.up).toBe(false);
  expect(follower.member?.configuration.voters).toContain(memberId);
  expect(promote()).toBe('ERR_MEMBER_NOT_LEARNER');
});

describe('a member whose disk is slow applies a change after another member has answered it', () => {
  const learnerAt = (node: SimNode) => node.member?.members().find(({ isLearner }) => isLearner) as MemberInfo;

  function slowDown(cluster: Serving, node: SimNode): void {
    node.hangDisk();
    cluster.engine.schedule(300_000, () => node.releaseDisk());
  }

  test.each(['lead', 'follower'] as const)(
    'the leader knows a new learner when the %s is asked to promote it',
    (at) => {
      const cluster = new Serving();
      slowDown(cluster, cluster.lead);
      expect(cluster.addLearner('n1', cluster.follower)).toBe('ok');
      expect(learnerAt(cluster.lead)).toBeUndefined();
      const { id } = learnerAt(cluster.follower);
      const outcome = cluster.call(cluster[at], (member, done) => member.memberPromote(id, NO_DEADLINE, done));
      expect(outcome).toBe('ERR_LEARNER_NOT_READY');
    },
  );

  test('the leader hands its leadership to a member that has just been promoted', () => {
    const cluster = new Serving();
    cluster.addLearner('n1');
    const learner = cluster.join('n1');
    cluster.run(10_000, () => learner.ready);
    const { lead, follower } = cluster;
    const { id } = learnerAt(lead);
    lead.enter((member) => member.memberPromote(id, NO_DEADLINE, { ok() {}, fail() {} }));
    slowDown(cluster, lead);
    cluster.run(1000, () => learnerAt(follower) === undefined);
    expect(learnerAt(lead).id).toBe(id);
    expect(cluster.call(lead, (member, done) => member.moveLeader(id, NO_DEADLINE, done))).toBe('ok');
    expect(cluster.lead).toBe(learner);
  });

  test('the leader hands its leadership to a voter without waiting for its disk', () => {
    const cluster = new Serving();
    const { lead, follower } = cluster;
    const { memberId } = follower.member as Member;
    lead.hangDisk();
    expect(cluster.addLearner('n1', follower)).toBe('ok');
    expect(cluster.call(lead, (member, done) => member.moveLeader(memberId, NO_DEADLINE, done))).toBe('ok');
  });

  // An etcd before 3.5.31 would make a voter of the learner otherwise.
  test('a follower that updates a new learner names it as a learner', () => {
    const cluster = new Serving();
    const { lead, follower } = cluster;
    slowDown(cluster, follower);
    cluster.addLearner('n1');
    expect(learnerAt(follower)).toBeUndefined();
    const { id } = learnerAt(lead);
    const proposed = vi.spyOn((lead.member as Member).inside.raft, 'proposeConfChange');
    const urls = ['http://n2:2380'];
    expect(cluster.call(follower, (member, done) => member.memberUpdate(id, urls, NO_DEADLINE, done))).toBe('ok');
    expect(JSON.parse(`${proposed.mock.lastCall?.[0].context}`)).toMatchObject({ peerURLs: urls, isLearner: true });
  });
});

test('a leader logs once a minute that it cannot reach a new member, until the member has caught up', () => {
  const cluster = new Serving();
  cluster.addLearner('n1');
  cluster.run(80_000);
  const line = 'member is not catching up; it is not running, or cannot be reached at its peer URLs';
  expect(cluster.warnings(cluster.lead, 'not catching up')).toEqual([line, line]);
  const learner = cluster.join('n1');
  cluster.run(80_000);
  expect(cluster.warnings(cluster.lead, 'not catching up')).toHaveLength(2);
  expect(cluster.warnings(learner, 'not serving')).toEqual([]);
});

test('a new member that hears from no leader logs that it waits for one', () => {
  const cluster = new Serving();
  cluster.addLearner('n1');
  cluster.run(1000);
  for (const node of [cluster.follower, cluster.lead]) node.crash('process');
  const learner = cluster.join('n1');
  cluster.run(20_000);
  expect(cluster.warnings(learner, 'not serving').at(-1)).toBe(
    'not serving clients yet; waiting for the leader, which must list this member and reach its peer URLs',
  );
});

test('a member that restarts alone logs that it waits for a connection', () => {
  const cluster = new Serving();
  for (const node of cluster.nodes) node.crash('process');
  cluster.node('m1').start();
  cluster.run(7000);
  expect(cluster.warnings(cluster.node('m1'), 'not serving')).toEqual([
    'not serving clients yet; waiting for a connection to another member',
  ]);
});

test.each([
  [9, ''],
  [0, '{'],
])('a leader does not append a change of type %i with the context "%s", which no member could apply', (type, json) => {
  const cluster = new Serving();
  const { memberId } = cluster.lead.member as Member;
  const change = { id: '1', type, nodeId: '7', context: Buffer.from(json) };
  const outcome = cluster.call(cluster.follower, (member, done) =>
    member.inside.hub.request(memberId, 'conf-change', change, 1000, (err) =>
      err === null ? done.ok(null) : done.fail(err as never),
    ),
  );
  expect(outcome).toBe('ERR_BAD_REQUEST');
  cluster.run(1000);
  expect(cluster.members()).toHaveLength(3);
});
