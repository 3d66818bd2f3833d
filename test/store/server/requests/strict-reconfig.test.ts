import { expect, test } from 'vitest';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { Completion } from '../../../../src/store/server/index.js';
import { DiskHarness } from '../../../sim/support/disk-harness.js';

const CTX = { deadline: 0 };

/** Starts two members, and waits until they count as connected. */
function pair(): { it: DiskHarness; leader: SimNode; other: SimNode } {
  const it = new DiskHarness({ seed: 1, size: 2, config: { strictReconfigCheck: true } });
  it.start();
  it.cluster.run(7000);
  const leader = it.leader as SimNode;
  return { it, leader, other: it.nodes.find((node) => node !== leader) as SimNode };
}

/** Records the outcome of a call. */
function outcome(ends: string[], next: () => void = () => {}): Completion<unknown> {
  return {
    ok: () => {
      ends.push('done');
      next();
    },
    fail: (err) => ends.push(err.code),
  };
}

test('the last voter is not removed, even without the strict check', () => {
  const it = new DiskHarness({ seed: 1, size: 1, config: { strictReconfigCheck: false } });
  it.start();
  const leader = it.leader as SimNode;
  const { memberId } = leader.member!;
  const ends: string[] = [];
  const remove = () => leader.member!.memberRemove(memberId, CTX, outcome(ends));
  const add = { peerUrls: ['http://127.0.0.1:9'], isLearner: true };
  leader.enter((member) => member.memberAdd(add, CTX, outcome(ends, remove)));
  it.cluster.run(20_000);
  expect(ends).toEqual(['done', 'ERR_NOT_ENOUGH_STARTED']);
  it.load(500);
  expect(it.acked.size).toBeGreaterThan(0);
});

test('a lagging member cannot remove a voter that the quorum needs since the last change', () => {
  const { it, leader, other } = pair();
  const { memberId } = leader.member!;
  const ends: string[] = [];
  // The leader answers before the other member knows that the change is committed.
  const remove = () => other.enter((member) => member.memberRemove(memberId, CTX, outcome(ends)));
  const add = { peerUrls: ['http://127.0.0.1:9'], isLearner: false };
  leader.enter((member) => member.memberAdd(add, CTX, outcome(ends, remove)));
  it.cluster.run(20_000);
  expect(ends).toEqual(['done', 'ERR_NOT_ENOUGH_STARTED']);
  it.load(500);
  expect(it.acked.size).toBeGreaterThan(0);
});
