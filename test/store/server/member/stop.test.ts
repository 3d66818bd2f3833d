// @module-tag extended
import { expect, test, vi } from 'vitest';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { send } from '../../../../src/sim/selftest/workload/requests.js';
import { DiskHarness } from '../../../sim/support/disk-harness.js';
import { Serving } from '../requests/members-support.js';

/** A removed member stops by itself, and its owner may call stop() at the same time. */
test('every caller of stop() is called back once the member has stopped', () => {
  const harness = new DiskHarness({ seed: 1 });
  harness.start();
  const node = harness.leader as SimNode;
  const closed = () => harness.linesOf(node).some(({ msg }) => msg === 'closed the member');
  const heard: boolean[] = [];
  const stop = () => node.enter((member) => member.stop(() => heard.push(closed())));
  stop();
  stop();
  harness.cluster.run(1);
  stop();
  harness.until(10_000, 'it stops', closed);
  stop();
  expect(heard).toEqual([true, true, true, true]);
});

test.each(['hashKv', 'hash', 'defragment', 'snapshot'] as const)('a member that has stopped refuses %s', (call) => {
  const harness = new DiskHarness({ seed: 1 });
  harness.start();
  const node = harness.leader as SimNode;
  const answers: string[] = [];
  const done = { ok: () => void answers.push('ok'), fail: ({ code }: { code: string }) => void answers.push(code) };
  node.enter((member) => member.stop(() => (call === 'hashKv' ? member.hashKv(0, done) : member[call](done))));
  harness.until(10_000, 'it answers', () => answers.length + harness.failures.length > 0);
  expect(answers).toEqual(['ERR_STOPPED']);
});

/**
 * Writes at the followers every millisecond while the leader ends, and starts it again.
 * @returns the longest wait of a write in virtual ms
 */
function endLeaderUnderLoad(cluster: Serving, end: (leader: SimNode) => void): number {
  const leader = cluster.lead;
  const followers = cluster.nodes.filter((node) => node !== leader);
  const before = leader.member!.revision;
  const waits: number[] = [];
  const writes = 100;
  for (let i = 0; i < writes; i++) {
    if (i === 10) end(leader);
    const start = cluster.engine.now;
    const done = {
      ok: () => void waits.push((cluster.engine.now - start) / 1000),
      fail: () => void waits.push(Infinity),
    };
    const put = { kind: 'put', key: 'key', value: `${i}`, lease: '0', prev: false } as const;
    followers[i % 2]!.enter((member) => send(member, put, done));
    cluster.run(1);
  }
  cluster.run(10_000, () => waits.length === writes);
  cluster.run(200);
  leader.crash('process');
  leader.start();
  cluster.run(1000);
  // Each write that is applied makes one revision.
  expect(cluster.members().map(({ revision }) => revision - before)).toEqual([writes, writes, writes]);
  return Math.max(...waits);
}

const stop = (leader: SimNode): void => void leader.enter((member) => member.stop(() => {}));

test('in 50 stops of the leader, every write at a follower is applied once and within a second', () => {
  const cluster = new Serving();
  for (let round = 0; round < 50; round++) expect(endLeaderUnderLoad(cluster, stop)).toBeLessThan(1000);
});

test('a leader that stops passes on the writes of followers that do not repeat them, as etcd does not', () => {
  const cluster = new Serving();
  for (let round = 0; round < 5; round++) {
    for (const { inside } of cluster.members()) vi.spyOn(inside.hub, 'keepsTerms').mockReturnValue(false);
    expect(endLeaderUnderLoad(cluster, stop)).toBeLessThan(1000);
  }
});

test('writes that were lost with a crashed leader are applied once by the next one', () => {
  const cluster = new Serving();
  for (let round = 0; round < 5; round++) {
    expect(endLeaderUnderLoad(cluster, (leader) => leader.crash('process'))).toBeLessThan(3000);
  }
});
