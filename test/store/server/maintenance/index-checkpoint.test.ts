// @module-tag extended
import { describe, expect, test } from 'vitest';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { DiskHarness } from '../../../sim/support/disk-harness.js';

const WROTE = 'wrote an index checkpoint';
const UNUSED = 'the index checkpoint is not used; every row is read';

function harness(seed: number): DiskHarness {
  const it = new DiskHarness({ seed, tuning: { checkpointRows: 5, checkpointIntervalMs: 200 } });
  it.start();
  return it;
}

function path(node: SimNode): string {
  return `/${node.name}/member/keel/index-db-1`;
}

function said(it: DiskHarness, text: string): number {
  return it.lines.filter(({ msg }) => msg === text).length;
}

describe('an index checkpoint beside the store', () => {
  test('is written regularly, and restarted members load it with the right keys', () => {
    const it = harness(1);
    it.load(1500);
    expect(said(it, WROTE)).toBeGreaterThan(3);
    for (const node of it.nodes) {
      expect(node.disk.size(path(node))).toBeGreaterThan(4096);
      node.crash('mixed');
      it.load(300);
      node.start();
      it.load(1000);
    }
    it.settle();
    expect(said(it, UNUSED)).toBe(0);
  });

  test('is written after many rows, before the member is idle or the interval is over', () => {
    const it = new DiskHarness({ seed: 5, tuning: { checkpointRows: 1, checkpointIntervalMs: 120_000 } });
    it.start();
    it.load(1000);
    expect(said(it, WROTE)).toBeGreaterThan(0);
  });

  test('is usable if a block was written in several pieces', () => {
    const it = harness(6);
    it.put(it.leader as SimNode, 'x'.repeat(300_000));
    it.load(1500);
    for (const node of it.nodes) {
      expect(node.disk.size(path(node))).toBeGreaterThan(300_000);
      node.crash('process');
    }
    it.settle();
    expect(said(it, UNUSED)).toBe(0);
  });

  test('stays usable after a later compaction', () => {
    const it = new DiskHarness({ seed: 4, tuning: { checkpointRows: 50, checkpointIntervalMs: 200 } });
    it.start();
    it.load(3000);
    it.cluster.run(1000);
    const before = said(it, WROTE);
    // Write fewer rows than a new checkpoint needs.
    it.put(it.nodes[0] as SimNode);
    it.cluster.run(1000);
    expect(said(it, WROTE)).toBe(before);
    it.compact();
    it.cluster.run(1000);
    expect(said(it, WROTE)).toBe(before);
    for (const node of it.nodes) node.crash('process');
    it.settle();
    expect(said(it, UNUSED)).toBe(0);
  });

  for (const [where, at] of [
    ['header', 20],
    ['blocks', 4096 + 60],
  ] as const) {
    test(`is refused after damage in its ${where}`, () => {
      const it = harness(2);
      it.load(2000);
      const node = it.follower();
      node.crash('process');
      node.disk.flipBit(path(node), at, 2);
      node.start();
      it.until(20_000, 'it serves', () => node.ready);
      expect(said(it, UNUSED)).toBe(1);
      it.load(1000);
      it.settle();
    });
  }

  test('is deleted together with its store', () => {
    const it = harness(3);
    it.load(1000);
    const node = it.follower();
    node.crash('process');
    const before = node.disk.read(path(node), 0, 1 << 20);
    it.load(2500);
    node.start();
    it.load(2000);
    it.settle();
    node.crash('process');
    // Put back an older checkpoint, of this store or of one that a snapshot has replaced.
    const names = node.disk.list(`/${node.name}/member/keel`);
    const file = node.disk.open(
      `/${node.name}/member/keel/${names.find((n) => n.startsWith('index-')) ?? 'index-db-1'}`,
      {
        create: true,
      },
    );
    file.truncateSync(0);
    file.writeSync(0, before);
    file.syncSync();
    file.close();
    node.start();
    it.load(1000);
    it.settle();
  });
});
