/** Old copies of two data directories elect a leader, whose log is truncated before the third member returns. */
import { expect, test } from 'vitest';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { copyFiles, filesBelow, writeFiles } from '../../../../src/sim/selftest/faults/copies.js';
import { DiskHarness } from '../../../sim/support/disk-harness.js';

function write(harness: DiskHarness, count: number): void {
  for (let i = 0; i < count; i++) {
    const before = harness.acked.size;
    harness.put(harness.leader as SimNode);
    harness.until(10_000, 'a write is acknowledged', () => harness.acked.size > before);
  }
}

/** Appends entries that write no key, until the members have truncated their logs. */
function lengthenLog(harness: DiskHarness): void {
  for (let i = 0; i < 200; i++) {
    harness.leader?.enter(({ inside }) => inside.raft.propose([Buffer.alloc(0)]));
    harness.cluster.run(20);
  }
}

function serve(harness: DiskHarness, nodes: SimNode[]): void {
  for (const node of nodes) node.start();
  harness.until(30_000, 'the members serve', () => nodes.every(({ ready }) => ready));
}

const hasLogged = (harness: DiskHarness, node: SimNode, text: string) =>
  harness.linesOf(node).filter(({ msg }) => msg.includes(text)).length;

test.each([
  ['other writes at the same revisions', 20, false],
  ['fewer revisions', 0, false],
  ['other writes, and has compacted them', 20, true],
])('a member keeps its acknowledged writes if the snapshot of the leader has %s', (_, writes, compacts) => {
  const harness = new DiskHarness({ seed: 1 });
  const [first, second, keeper] = harness.nodes as [SimNode, SimNode, SimNode];
  harness.start();
  write(harness, 5);
  harness.cluster.run(500);
  const copies = [first, second].map((node) => copyFiles(node, filesBelow(node, node.config.dataDir)));
  write(harness, 5);
  harness.cluster.run(500);
  const acknowledged = harness.rowsOf(keeper);

  for (const node of harness.nodes) node.crash('process');
  for (const [i, node] of [first, second].entries()) {
    node.disk.removeTree(node.config.dataDir);
    writeFiles(node, copies[i]!);
  }
  serve(harness, [first, second]);
  write(harness, writes);
  if (compacts) harness.compact();
  lengthenLog(harness);

  keeper.start();
  harness.cluster.run(60_000);
  expect([keeper.up, keeper.ready]).toEqual([true, false]);
  expect(hasLogged(harness, keeper, 'receiving database snapshot')).toBe(1);
  expect(hasLogged(harness, keeper, 'A leader lacks entries of a follower')).toBeGreaterThan(0);
  expect(hasLogged(harness, harness.leader as SimNode, 'failed to send database snapshot')).toBeLessThan(30);

  // The runbook's recovery brings the writes back.
  for (const node of harness.nodes) node.crash('process');
  keeper.configure({ forceNewCluster: true });
  serve(harness, [keeper]);
  expect(harness.rowsOf(keeper)).toEqual(acknowledged);
});

test.each([false, true])('a deposed leader with uncommitted writes takes a snapshot (compacted: %s)', (compacts) => {
  const harness = new DiskHarness({ seed: 2 });
  harness.start();
  write(harness, 5);
  const deposed = harness.leader as SimNode;
  const others = harness.nodes.filter((node) => node !== deposed);
  for (const node of others) node.crash('process');
  for (let i = 0; i < 10; i++) harness.put(deposed);
  harness.cluster.run(300);
  deposed.crash('process');
  serve(harness, others);
  write(harness, 20);
  if (compacts) harness.compact(harness.leader as SimNode);
  lengthenLog(harness);
  serve(harness, [deposed]);
  expect(hasLogged(harness, deposed, 'applied snapshot')).toBe(1);
  expect(harness.rowsOf(deposed)).toEqual(harness.rowsOf(harness.leader as SimNode));
});
