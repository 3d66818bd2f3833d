import { describe, expect, test } from 'vitest';
import { ioError } from '../../../../src/sim/env/disk/disk.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { SegmentReader } from '../../../../src/store/storage/wal/segment-reader.js';
import { DiskHarness } from '../../../sim/support/disk-harness.js';
import { TESTS_ALL } from '../../../support/vitest/slow.js';

const SEEDS = Number(process.env.KEEL_REPAIR_SEEDS ?? (TESTS_ALL ? 15 : 5));
const KEY_ROWS = Buffer.from([1]);

/** Flips a bit in the middle of the newest segment, whose bytes are all synced. */
function rotLog(harness: DiskHarness, node: SimNode): void {
  const { path, end } = harness.written(node);
  node.disk.flipBit(path, Math.floor(end / 2), 3);
}

function rotStore(harness: DiskHarness, node: SimNode): void {
  expect(node.stores.rot(harness.store(node), KEY_ROWS)).toBeDefined();
}

/** Makes member/wal a mount point: it cannot be renamed, and no file can be renamed out of it. */
function mountLog(harness: DiskHarness, node: SimNode): void {
  const { disk } = node;
  const wal = `${harness.folder(node)}/wal`;
  disk.mkdirp(`${wal}/lost+found`);
  const rename = disk.rename.bind(disk);
  disk.rename = (from, to) => {
    const code =
      from === wal || to === wal ? 'EBUSY' : from.startsWith(`${wal}/`) !== to.startsWith(`${wal}/`) ? 'EXDEV' : '';
    if (code !== '') throw ioError(code, 'rename', from);
    rename(from, to);
  };
}

function removeStore(harness: DiskHarness, node: SimNode): void {
  node.disk.removeTree(`${harness.folder(node)}/keel`);
}

describe('a damaged member of three', () => {
  test('with a damaged log sets it aside, keeps its store and its vote, and catches up', () => {
    const harness = new DiskHarness({ seed: 1 });
    harness.start();
    harness.load(1000);
    const node = harness.follower();
    node.crash('process');
    const applied = node.stores.peek(harness.store(node)).length;
    rotLog(harness, node);
    harness.load(300);
    node.start();
    harness.load(2000);
    harness.settle();
    const [aside] = harness.asides(node);
    expect(aside?.level).toBe('error');
    expect(aside?.fields).toMatchObject({ damaged: 'log', 'set-aside': 'log', to: `/${node.name}/member/damaged-1` });
    expect(String(aside?.fields.file)).toMatch(/\.wal$/);
    expect(aside?.fields.offset).toBeGreaterThan(0);
    expect(node.disk.list(`/${node.name}/member/damaged-1`)).toEqual(['REASON', 'wal', 'wal.synced']);
    expect(applied).toBeGreaterThan(10);
  });

  test('with a damaged store rebuilds it from its own log, if that is complete', () => {
    const harness = new DiskHarness({ seed: 2, config: { snapshotCount: 10_000 } });
    harness.start();
    harness.load(1000);
    const node = harness.follower();
    node.crash('process');
    rotStore(harness, node);
    node.start();
    harness.until(20_000, 'it serves', () => node.ready);
    expect(harness.asides(node).map((line) => line.fields['set-aside'])).toEqual(['store']);
    expect(harness.withheld(node)).toBe(false);
    harness.settle();
  });

  test('with a damaged store and a compacted log gets a snapshot from the leader', () => {
    const harness = new DiskHarness({ seed: 3 });
    harness.start();
    harness.load(3000);
    const node = harness.follower();
    node.crash('process');
    rotStore(harness, node);
    harness.load(300);
    node.start();
    harness.load(1000);
    harness.settle();
    expect(harness.asides(node).map((line) => line.fields['set-aside'])).toEqual(['store and log']);
    expect(harness.linesOf(node).some((line) => line.msg === 'applied snapshot')).toBe(true);
  });

  test('that was restored from a backup gets the rows that are in no log from its peers', () => {
    for (const [seed, lose] of [rotStore, removeStore].entries()) {
      const harness = new DiskHarness({ seed: 20 + seed, config: { snapshotCount: 10_000 } });
      harness.restore();
      harness.start();
      harness.load(500);
      const node = harness.follower();
      node.crash('process');
      lose(harness, node);
      node.start();
      harness.load(500);
      harness.settle();
      expect(harness.linesOf(node).some((line) => line.msg === 'applied snapshot')).toBe(true);
    }
  });

  test('with its log on a separate disk is repaired on that disk', () => {
    const harness = new DiskHarness({ seed: 12 });
    for (const node of harness.nodes) mountLog(harness, node);
    harness.start();
    for (let round = 1; round <= 2; round++) {
      harness.load(800);
      const node = harness.nodes[2] as SimNode;
      node.crash('process');
      rotLog(harness, node);
      node.start();
      harness.load(2000);
      harness.settle();
      const wal = `${harness.folder(node)}/wal`;
      expect(harness.asides(node).at(-1)?.fields.to).toBe(
        `${harness.folder(node)}/damaged-${round} and ${wal}/damaged-${round}`,
      );
      expect(node.disk.list(`${wal}/damaged-${round}`).join()).toMatch(/\.wal/);
      // Remove only the first folder, as an operator may do: the next name must also be free on the other disk.
      node.disk.removeTree(`${harness.folder(node)}/damaged-1`);
    }
  });

  test('that reads a damaged row while it serves stops, and is repaired at its next start', () => {
    const harness = new DiskHarness({ seed: 4, tuning: { valueCacheBytes: 0 } });
    harness.start();
    harness.load(1000);
    const node = harness.follower();
    rotStore(harness, node);
    for (let i = 0; i < 200 && node.up; i++) {
      harness.readSome(node);
      harness.cluster.run(20);
    }
    expect(node.up, 'it stops').toBe(false);
    expect(harness.failures.map(({ err }) => err.code)).toEqual(['ERR_CORRUPT']);
    expect(node.disk.list(harness.folder(node))).toContain('store.damaged');
    harness.load(300);
    node.start();
    harness.load(1000);
    harness.settle();
    expect(harness.asides(node)).toHaveLength(1);
    expect(node.disk.list(harness.folder(node))).not.toContain('store.damaged');
  });

  test('is repaired too if it was the leader', () => {
    const harness = new DiskHarness({ seed: 5 });
    harness.start();
    harness.load(1000);
    const node = harness.leader as SimNode;
    node.crash('process');
    rotLog(harness, node);
    node.start();
    harness.load(4000);
    harness.settle();
    expect(harness.asides(node)).toHaveLength(1);
  });

  test('whose log lost its end unnoticed learns of it from the leader', () => {
    const harness = new DiskHarness({ seed: 11, config: { snapshotCount: 10_000 } });
    harness.start();
    const node = harness.follower();
    // Save the mark, and restore it later: a power cut may revert it, since it is not synced.
    const path = `${harness.folder(node)}/wal.synced`;
    const mark = node.disk.read(path, 0, node.disk.size(path));
    harness.load(1000);
    node.crash('process');
    node.disk.overwrite(path, 0, mark);
    rotLog(harness, node);
    // Remove the store, so that it is not ahead of the damage.
    node.disk.removeTree(`${harness.folder(node)}/keel`);
    node.start();
    harness.until(10_000, 'it stops', () => harness.failures.length > 0);
    expect(harness.linesOf(node).some((line) => line.msg.startsWith('cut a torn tail'))).toBe(true);
    expect(harness.failures[0]?.err.message).toMatch(
      /the log ends at entry \d+, and this member had acknowledged entry \d+/,
    );
    harness.load(300);
    harness.settle();
    expect(harness.asides(node).map((line) => line.fields['set-aside'])).toEqual(['log']);
  });

  test('survives a power cut at any moment of its repair', () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const harness = new DiskHarness({ seed: 100 + seed });
      harness.start();
      harness.load(800);
      const node = harness.follower();
      node.crash('process');
      // Restart first, which syncs the mark: a power cut that reverts it, plus rot, would be two faults.
      node.start();
      harness.until(10_000, 'it serves again', () => node.ready);
      node.crash('process');
      if (seed % 3 !== 0) rotLog(harness, node);
      if (seed % 3 !== 1) rotStore(harness, node);
      for (let round = 0; round < 4; round++) {
        node.start();
        node.crashAfterEvents(1 + harness.cluster.rng.below(60), 'mixed');
        harness.load(300);
        node.crash('mixed');
      }
      node.start();
      harness.load(1500);
      harness.settle();
      expect(harness.asides(node).length, `seed ${seed}`).toBeGreaterThan(0);
    }
  });
});

describe('without a safe repair', () => {
  test('two damaged members of three elect no leader, and no write is lost', () => {
    const harness = new DiskHarness({ seed: 6 });
    harness.start();
    harness.load(1000);
    for (const node of harness.nodes) node.crash('process');
    const [a, b, c] = harness.nodes as [SimNode, SimNode, SimNode];
    const intact = harness.acked.size;
    // Remember the flipped bit, to repair it later.
    const { path, end } = harness.written(a);
    const at = Math.floor(end / 2);
    a.disk.flipBit(path, at, 3);
    rotLog(harness, b);
    for (const node of harness.nodes) node.start();
    harness.load(60_000);
    expect(harness.leader, 'nobody leads').toBeNull();
    expect(harness.acked.size, 'nothing is acknowledged').toBe(intact);
    for (const node of [a, b]) {
      expect(harness.withheld(node)).toBe(true);
      expect(harness.linesOf(node).some((line) => /found no leader to catch up from/.test(line.msg))).toBe(true);
    }
    // Give one of the two its intact log back.
    a.crash('process');
    const aside = `${harness.folder(a)}/damaged-1`;
    a.disk.removeTree(`${harness.folder(a)}/wal`);
    a.disk.rename(`${aside}/wal`, `${harness.folder(a)}/wal`);
    a.disk.unlink(`${harness.folder(a)}/wal.synced`);
    a.disk.rename(`${aside}/wal.synced`, `${harness.folder(a)}/wal.synced`);
    a.disk.flipBit(path, at, 3);
    a.start();
    harness.load(3000);
    harness.settle();
    expect(harness.acked.size).toBeGreaterThan(intact);
    expect(c.up).toBe(true);
  });

  test('a single member stops and names the remedy, and its data stay in place', () => {
    const harness = new DiskHarness({ seed: 7, size: 1 });
    harness.start();
    harness.load(1500);
    const node = harness.nodes[0] as SimNode;
    node.crash('process');
    rotLog(harness, node);
    node.start();
    harness.cluster.run(1000);
    expect(harness.failures.at(-1)?.err.message).toMatch(
      /^damaged log: .*\.wal at byte \d+: .*save what its store holds/,
    );
    expect(harness.failures.at(-1)?.err.code).toBe('ERR_DAMAGED');
    expect(node.disk.list(harness.folder(node)).filter((name) => name.startsWith('damaged'))).toEqual([]);
  });

  test.each(['last segment', 'middle'])('a single member whose log has lost its %s is not taken for a copy', (part) => {
    const harness = new DiskHarness({ seed: 7, size: 1, config: { snapshotCount: 10_000 } });
    harness.start();
    harness.load(1500);
    harness.cluster.run(500);
    const node = harness.nodes[0] as SimNode;
    node.crash('process');
    const { path } = harness.written(node);
    // The zeros begin where a record does, so that the log seems to end there.
    const reader = new SegmentReader(node.disk, path);
    for (let i = 0; i < 4 && reader.next() === 'record'; i++) reader.accept();
    if (part === 'middle') node.disk.overwrite(path, reader.offset, Buffer.alloc(64));
    else node.disk.unlink(path);
    node.start();
    harness.cluster.run(1000);
    expect(harness.failures.at(-1)?.err.message).toMatch(/^damaged log: .*save what its store holds/);
  });

  test('a single member with a complete log rebuilds its store', () => {
    const harness = new DiskHarness({ seed: 8, size: 1, config: { snapshotCount: 10_000 } });
    harness.start();
    harness.load(1000);
    const node = harness.nodes[0] as SimNode;
    node.crash('process');
    rotStore(harness, node);
    node.start();
    harness.load(1000);
    harness.settle();
    expect(harness.asides(node)).toHaveLength(1);
  });

  test('a single member restored from a backup stops, since its log cannot rebuild its store', () => {
    for (const [seed, lose] of [rotStore, removeStore].entries()) {
      const harness = new DiskHarness({ seed: 22 + seed, size: 1, config: { snapshotCount: 10_000 } });
      harness.restore();
      harness.start();
      harness.load(500);
      const node = harness.nodes[0] as SimNode;
      node.crash('process');
      lose(harness, node);
      for (let i = 0; i < 2; i++) {
        node.start();
        harness.cluster.run(1000);
        expect(node.up).toBe(false);
        expect(harness.failures.at(-1)?.err.message).toMatch(
          /^damaged store: .*restore its last backup into a new directory/,
        );
      }
      expect(harness.asides(node)).toEqual([]);
    }
  });

  test('a member with --on-disk-damage=stop leaves everything in place', () => {
    const harness = new DiskHarness({ seed: 9, config: { onDiskDamage: 'stop' } });
    harness.start();
    harness.load(1000);
    const node = harness.follower();
    node.crash('process');
    rotLog(harness, node);
    const before = node.disk.list(harness.folder(node));
    node.start();
    harness.cluster.run(1000);
    expect(harness.failures.at(-1)?.err.message).toMatch(/left as it is \(--on-disk-damage=stop\)/);
    expect(node.disk.list(harness.folder(node))).toEqual(before);
  });

  test('a member with a damaged log and mark stops, since its vote is unknown', () => {
    const harness = new DiskHarness({ seed: 10 });
    harness.start();
    harness.load(1000);
    const node = harness.follower();
    node.crash('process');
    const [oldest] = harness.segments(node);
    node.disk.zeroSector(oldest as string, 0);
    for (const at of [0, 4096]) node.disk.zeroSector(`${harness.folder(node)}/wal.synced`, at);
    node.start();
    harness.cluster.run(1000);
    expect(harness.failures.at(-1)?.err.message).toMatch(/nobody knows what this member has voted for: remove it/);
  });
});
