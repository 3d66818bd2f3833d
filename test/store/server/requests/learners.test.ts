import { expect, test } from 'vitest';
import { ConfChangeType } from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { Member } from '../../../../src/store/server/index.js';
import { MemberRecord } from '../../../../src/store/server/state/member-record.js';
import { Serving } from './members-support.js';

/** Three members with a learner. The leader allows `atLeader` learners, the others `atFollowers`. */
function withLearner(atLeader: number, atFollowers: number): Serving {
  const limits = [atLeader, atFollowers, atFollowers];
  const cluster = new Serving({ configOf: () => ({ maxLearners: limits.shift() ?? 1 }) });
  const first = cluster.node('m1').member as Member;
  cluster.lead.enter((member) => member.inside.raft.transferLeadership(first.memberId));
  cluster.run(2000);
  expect(cluster.lead.name).toBe('m1');
  expect(cluster.addLearner('n1')).toBe('ok');
  return cluster;
}

/** Appends the entry that an etcd or an older Keel writes for a learner. */
function addWithoutLimit(leader: SimNode): void {
  const context = Buffer.from(new MemberRecord(7n, ['http://n2:2380'], true).json());
  const change = { id: 1n, type: ConfChangeType.ADD_LEARNER_NODE, nodeId: 7n, context };
  leader.enter((member) => expect(member.inside.raft.proposeConfChange(change)).toBe('accepted'));
}

const counts = (cluster: Serving) => cluster.nodes.map((node) => node.member?.members().length);

test.each([
  [2, 1, 'ok', 5],
  [1, 2, 'ERR_TOO_MANY_LEARNERS', 4],
])('all members follow a leader with --max-learners=%i, whatever their own %i', (atLeader, own, answer, count) => {
  const cluster = withLearner(atLeader, own);
  expect(cluster.addLearner('n2', cluster.follower)).toBe(answer);
  cluster.run(10_000);
  expect(counts(cluster)).toEqual([count, count, count]);
});

test.each([
  [1, 4],
  [2, 5],
])('members with --max-learners=%i apply an entry without a limit by that flag, and go on', (limit, count) => {
  const cluster = withLearner(limit, limit);
  addWithoutLimit(cluster.lead);
  cluster.run(20_000);
  expect(counts(cluster)).toEqual([count, count, count]);
});

test.each([
  [2, 1, 'rejected'],
  [1, 2, 'accepted'],
])('a follower stops for good if it judges a learner unlike its leader (limits %i and %i)', (atLeader, own, how) => {
  const cluster = withLearner(atLeader, own);
  const { follower, lead } = cluster;
  addWithoutLimit(lead);
  cluster.run(20_000, () => !follower.up);
  const reason = `adds learner 7, which this member has ${how} with --max-learners=${own}`;
  expect(follower.failure?.message).toContain(reason);
  follower.start();
  cluster.run(1000);
  expect(follower.failure?.message).toContain(reason);
});
