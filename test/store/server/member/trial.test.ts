import { expect, test } from 'vitest';
import { encodePutRequest } from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { Member } from '../../../../src/store/server/index.js';
import { put } from '../../mvcc/support/requests.js';
import { NO_DEADLINE, Serving } from '../requests/members-support.js';

const memberOf = (node: SimNode) => node.member as Member;

/** Adds the learner of a trial, whose other settings would let it raise NOSPACE and compact. */
function joinTrial(cluster: Serving): SimNode {
  expect(cluster.addLearner('trial')).toBe('ok');
  const node = cluster.join('trial');
  cluster.run(7000);
  node.terminate();
  cluster.run(5000, () => !node.up);
  node.configure({ trial: true, quotaBackendBytes: 1, autoCompactionMode: 'revision', autoCompactionRetention: 1 });
  node.start();
  cluster.run(7000);
  return node;
}

function write(cluster: Serving, node: SimNode): string {
  const request = put('k', 'v');
  return cluster.call(node, (member, done) => member.put(request, encodePutRequest(request), NO_DEADLINE, done));
}

test('the member of a trial has no quota, and so raises no alarm', () => {
  const cluster = new Serving();
  const trial = joinTrial(cluster);
  expect(write(cluster, cluster.lead)).toBe('ok');
  cluster.run(2000);
  expect(memberOf(trial).revision).toBe(2);
  expect(memberOf(cluster.lead).alarms()).toEqual([]);
});

test('a promoted member of a trial that has the longest log lets the cluster elect another leader', () => {
  const cluster = new Serving();
  const trial = joinTrial(cluster);
  const { lead } = cluster;
  expect(cluster.call(lead, (member, done) => member.memberPromote(memberOf(trial).memberId, NO_DEADLINE, done))).toBe(
    'ok',
  );
  cluster.run(1000);
  // Without the leader, an election needs all three others. Only the trial's member has the last entry.
  const others = cluster.nodes.filter((node) => node !== lead && node !== trial);
  for (const { name } of others) cluster.net.cut(lead.name, name);
  const request = put('k', 'v');
  lead.enter((member) => member.put(request, encodePutRequest(request), NO_DEADLINE, { ok() {}, fail() {} }));
  cluster.run(100);
  expect(memberOf(trial).metrics().lastIndex).toBeGreaterThan(memberOf(others[0] as SimNode).metrics().lastIndex);
  lead.crash('process');

  cluster.run(10_000);
  expect(others).toContain(cluster.lead);
  expect(write(cluster, cluster.lead)).toBe('ok');
});
