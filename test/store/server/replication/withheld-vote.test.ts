import { expect, test } from 'vitest';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { noteDamage } from '../../../../src/store/server/data-dir/damage.js';
import { DiskHarness } from '../../../sim/support/disk-harness.js';

/** The leader keeps its whole log, and sends it one entry at a time. */
const slowCatchUp = (seed: number) =>
  new DiskHarness({ seed, config: { snapshotCount: 10_000 }, tuning: { maxAppendBytes: 1, maxInflightMessages: 1 } });

function loseEverything(node: SimNode): void {
  node.crash('process');
  for (const part of ['store', 'log'] as const) noteDamage(node.disk, node.config.dataDir, part, 'a test');
}

test.each([1, 2, 3])(
  'a repaired member neither votes nor serves before it has all that it acknowledged, although its clock repeats (seed %i)',
  (seed) => {
    const harness = slowCatchUp(seed);
    const { cluster } = harness;
    for (const node of harness.nodes)
      Object.defineProperty(node, 'wallOffsetMs', { get: () => -Math.floor(cluster.engine.now / 1000) });
    harness.start();
    harness.load(6000);
    const node = harness.follower();
    const acknowledged = node.member?.inside.raft.log.stable as number;
    loseEverything(node);
    node.start();
    const raft = () => node.member?.inside.raft;
    cluster.run(60_000, () => node.ready || raft()?.lostEntries.withholdsVote === false);
    expect(raft()?.lostEntries.withholdsVote).toBe(false);
    expect(raft()?.log.stable).toBeGreaterThan(acknowledged);
  },
);

test('a member that withholds its vote says so when its leader has died', () => {
  const harness = slowCatchUp(1);
  harness.start();
  harness.load(1000);
  const [leader, node] = [harness.leader as SimNode, harness.follower()];
  loseEverything(node);
  node.start();
  harness.cluster.run(10_000, () => node.member?.hasLeader === true);
  leader.crash('process');
  harness.cluster.run(15_000);
  expect([node.ready, node.member?.withholdsVote]).toEqual([false, true]);
  expect(harness.linesOf(node).map(({ msg }) => msg)).toContainEqual(expect.stringContaining('found no leader'));
});
