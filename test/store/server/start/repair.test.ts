import { describe, expect, test } from 'vitest';
import { ioError } from '../../../../src/sim/env/disk/disk.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { SegmentReader } from '../../../../src/store/storage/wal/segment-reader.js';
import { DiskLab } from '../../../sim/support/disk-harness.js';
import { TESTS_ALL } from '../../../support/vitest/slow.js';

const SEEDS = Number(process.env.KEEL_REPAIR_SEEDS ?? (TESTS_ALL ? 15 : 5));
const KEY_ROWS = Buffer.from([1]);

/** Flips a bit in the middle of the newest segment, whose bytes are all synced. */
function rotLog(lab: DiskLab, node: SimNode): void {
  const { path, end } = lab.written(node);
  node.disk.flipBit(path, Math.floor(end / 2), 3);
}

function rotStore(lab: DiskLab, node: SimNode): void {
  expect(node.stores.rot(lab.store(node), KEY_ROWS)).toBeDefined();
}

/** Makes member/wal a mount point: it cannot be renamed, and no file can be renamed out of it. */
function mountLog(lab: DiskLab, node: SimNode): void {
  const { disk } = node;
  const wal = `${lab.folder(node)}/wal`;
  disk.mkdirp(`${wal}/lost+found`);
  const rename = disk.rename.bind(disk);
  disk.rename = (from, to) => {
    const code =
      from === wal || to === wal ? 'EBUSY' : from.startsWith(`${wal}/`) !== to.startsWith(`${wal}/`) ? 'EXDEV' : '';
    if (code !== '') throw ioError(code, 'rename', from);
    rename(from, to);
  };
}

function removeStore(lab: DiskLab, node: SimNode): void {
  node.disk.removeTree(`${lab.folder(node)}/keel`);
}

describe('a damaged member of three', () => {
  test('with a damaged log sets it aside, keeps its store and its vote, and catches up', () => {
    const lab = new DiskLab({ seed: 1 });
    lab.start();
    lab.load(1000);
    const node = lab.follower();
    node.crash('process');
    const applied = node.stores.peek(lab.store(node)).length;
    rotLog(lab, node);
    lab.load(300);
    node.start();
    lab.load(2000);
    lab.settle();
    const [aside] = lab.asides(node);
    expect(aside?.level).toBe('error');
    expect(aside?.fields).toMatchObject({ damaged: 'log', 'set-aside': 'log', to: `/${node.name}/member/damaged-1` });
    expect(String(aside?.fields.file)).toMatch(/\.wal$/);
    expect(aside?.fields.offset).toBeGreaterThan(0);
    expect(node.disk.list(`/${node.name}/member/damaged-1`)).toEqual(['REASON', 'wal', 'wal.synced']);
    expect(applied).toBeGreaterThan(10);
  });

  test('with a damaged store rebuilds it from its own log, if that is complete', () => {
    const lab = new DiskLab({ seed: 2, config: { snapshotCount: 10_000 } });
    lab.start();
    lab.load(1000);
    const node = lab.follower();
    node.crash('process');
    rotStore(lab, node);
    node.start();
    lab.until(20_000, 'it serves', () => node.ready);
    expect(lab.asides(node).map((line) => line.fields['set-aside'])).toEqual(['store']);
    expect(lab.withheld(node)).toBe(false);
    lab.settle();
  });

  test('with a damaged store and a compacted log gets a snapshot from the leader', () => {
    const lab = new DiskLab({ seed: 3 });
    lab.start();
    lab.load(3000);
    const node = lab.follower();
    node.crash('process');
    rotStore(lab, node);
    lab.load(300);
    node.start();
    lab.load(1000);
    lab.settle();
    expect(lab.asides(node).map((line) => line.fields['set-aside'])).toEqual(['store and log']);
    expect(lab.linesOf(node).some((line) => line.msg === 'applied snapshot')).toBe(true);
  });

  test('that was restored from a backup gets the rows that are in no log from its peers', () => {
    for (const [seed, lose] of [rotStore, removeStore].entries()) {
      const lab = new DiskLab({ seed: 20 + seed, config: { snapshotCount: 10_000 } });
      lab.restore();
      lab.start();
      lab.load(500);
      const node = lab.follower();
      node.crash('process');
      lose(lab, node);
      node.start();
      lab.load(500);
      lab.settle();
      expect(lab.linesOf(node).some((line) => line.msg === 'applied snapshot')).toBe(true);
    }
  });

  test('with its log on a separate disk is repaired on that disk', () => {
    const lab = new DiskLab({ seed: 12 });
    for (const node of lab.nodes) mountLog(lab, node);
    lab.start();
    for (let round = 1; round <= 2; round++) {
      lab.load(800);
      const node = lab.nodes[2] as SimNode;
      node.crash('process');
      rotLog(lab, node);
      node.start();
      lab.load(2000);
      lab.settle();
      const wal = `${lab.folder(node)}/wal`;
      expect(lab.asides(node).at(-1)?.fields.to).toBe(
        `${lab.folder(node)}/damaged-${round} and ${wal}/damaged-${round}`,
      );
      expect(node.disk.list(`${wal}/damaged-${round}`).join()).toMatch(/\.wal/);
      // Remove only the first folder, as an operator may do: the next name must also be free on the other disk.
      node.disk.removeTree(`${lab.folder(node)}/damaged-1`);
    }
  });

  test('that reads a damaged row while it serves stops, and is repaired at its next start', () => {
    const lab = new DiskLab({ seed: 4, tuning: { valueCacheBytes: 0 } });
    lab.start();
    lab.load(1000);
    const node = lab.follower();
    rotStore(lab, node);
    for (let i = 0; i < 200 && node.up; i++) {
      lab.readSome(node);
      lab.cluster.run(20);
    }
    expect(node.up, 'it stops').toBe(false);
    expect(lab.failures.map(({ err }) => err.code)).toEqual(['ERR_CORRUPT']);
    expect(node.disk.list(lab.folder(node))).toContain('store.damaged');
    lab.load(300);
    node.start();
    lab.load(1000);
    lab.settle();
    expect(lab.asides(node)).toHaveLength(1);
    expect(node.disk.list(lab.folder(node))).not.toContain('store.damaged');
  });

  test('is repaired too if it was the leader', () => {
    const lab = new DiskLab({ seed: 5 });
    lab.start();
    lab.load(1000);
    const node = lab.leader as SimNode;
    node.crash('process');
    rotLog(lab, node);
    node.start();
    lab.load(4000);
    lab.settle();
    expect(lab.asides(node)).toHaveLength(1);
  });

  test('whose log lost its end unnoticed learns of it from the leader', () => {
    const lab = new DiskLab({ seed: 11, config: { snapshotCount: 10_000 } });
    lab.start();
    const node = lab.follower();
    // Save the mark, and restore it later: a power cut may revert it, since it is not synced.
    const path = `${lab.folder(node)}/wal.synced`;
    const mark = node.disk.read(path, 0, node.disk.size(path));
    lab.load(1000);
    node.crash('process');
    node.disk.overwrite(path, 0, mark);
    rotLog(lab, node);
    // Remove the store, so that it is not ahead of the damage.
    node.disk.removeTree(`${lab.folder(node)}/keel`);
    node.start();
    lab.until(10_000, 'it stops', () => lab.failures.length > 0);
    expect(lab.linesOf(node).some((line) => line.msg.startsWith('cut a torn tail'))).toBe(true);
    expect(lab.failures[0]?.err.message).toMatch(
      /the log ends at entry \d+, and this member had acknowledged entry \d+/,
    );
    lab.load(300);
    lab.settle();
    expect(lab.asides(node).map((line) => line.fields['set-aside'])).toEqual(['log']);
  });

  test('survives a power cut at any moment of its repair', () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const lab = new DiskLab({ seed: 100 + seed });
      lab.start();
      lab.load(800);
      const node = lab.follower();
      node.crash('process');
      // Restart first, which syncs the mark: a power cut that reverts it, plus rot, would be two faults.
      node.start();
      lab.until(10_000, 'it serves again', () => node.ready);
      node.crash('process');
      if (seed % 3 !== 0) rotLog(lab, node);
      if (seed % 3 !== 1) rotStore(lab, node);
      for (let round = 0; round < 4; round++) {
        node.start();
        node.crashAfterEvents(1 + lab.cluster.rng.below(60), 'mixed');
        lab.load(300);
        node.crash('mixed');
      }
      node.start();
      lab.load(1500);
      lab.settle();
      expect(lab.asides(node).length, `seed ${seed}`).toBeGreaterThan(0);
    }
  });
});

describe('without a safe repair', () => {
  test('two damaged members of three elect no leader, and no write is lost', () => {
    const lab = new DiskLab({ seed: 6 });
    lab.start();
    lab.load(1000);
    for (const node of lab.nodes) node.crash('process');
    const [a, b, c] = lab.nodes as [SimNode, SimNode, SimNode];
    const intact = lab.acked.size;
    // Remember the flipped bit, to repair it later.
    const { path, end } = lab.written(a);
    const at = Math.floor(end / 2);
    a.disk.flipBit(path, at, 3);
    rotLog(lab, b);
    for (const node of lab.nodes) node.start();
    lab.load(60_000);
    expect(lab.leader, 'nobody leads').toBeNull();
    expect(lab.acked.size, 'nothing is acknowledged').toBe(intact);
    for (const node of [a, b]) {
      expect(lab.withheld(node)).toBe(true);
      expect(lab.linesOf(node).some((line) => /found no leader to catch up from/.test(line.msg))).toBe(true);
    }
    // Give one of the two its intact log back.
    a.crash('process');
    const aside = `${lab.folder(a)}/damaged-1`;
    a.disk.removeTree(`${lab.folder(a)}/wal`);
    a.disk.rename(`${aside}/wal`, `${lab.folder(a)}/wal`);
    a.disk.unlink(`${lab.folder(a)}/wal.synced`);
    a.disk.rename(`${aside}/wal.synced`, `${lab.folder(a)}/wal.synced`);
    a.disk.flipBit(path, at, 3);
    a.start();
    lab.load(3000);
    lab.settle();
    expect(lab.acked.size).toBeGreaterThan(intact);
    expect(c.up).toBe(true);
  });

  test('a single member stops and names the remedy, and its data stay in place', () => {
    const lab = new DiskLab({ seed: 7, size: 1 });
    lab.start();
    lab.load(1500);
    const node = lab.nodes[0] as SimNode;
    node.crash('process');
    rotLog(lab, node);
    node.start();
    lab.cluster.run(1000);
    expect(lab.failures.at(-1)?.err.message).toMatch(/^damaged log: .*\.wal at byte \d+: .*save what its store holds/);
    expect(lab.failures.at(-1)?.err.code).toBe('ERR_DAMAGED');
    expect(node.disk.list(lab.folder(node)).filter((name) => name.startsWith('damaged'))).toEqual([]);
  });

  test.each(['last segment', 'middle'])('a single member whose log has lost its %s is not taken for a copy', (part) => {
    const lab = new DiskLab({ seed: 7, size: 1, config: { snapshotCount: 10_000 } });
    lab.start();
    lab.load(1500);
    lab.cluster.run(500);
    const node = lab.nodes[0] as SimNode;
    node.crash('process');
    const { path } = lab.written(node);
    // The zeros begin where a record does, so that the log seems to end there.
    const reader = new SegmentReader(node.disk, path);
    for (let i = 0; i < 4 && reader.next() === 'record'; i++) reader.accept();
    if (part === 'middle') node.disk.overwrite(path, reader.offset, Buffer.alloc(64));
    else node.disk.unlink(path);
    node.start();
    lab.cluster.run(1000);
    expect(lab.failures.at(-1)?.err.message).toMatch(/^damaged log: .*save what its store holds/);
  });

  test('a single member with a complete log rebuilds its store', () => {
    const lab = new DiskLab({ seed: 8, size: 1, config: { snapshotCount: 10_000 } });
    lab.start();
    lab.load(1000);
    const node = lab.nodes[0] as SimNode;
    node.crash('process');
    rotStore(lab, node);
    node.start();
    lab.load(1000);
    lab.settle();
    expect(lab.asides(node)).toHaveLength(1);
  });

  test('a single member restored from a backup stops, since its log cannot rebuild its store', () => {
    for (const [seed, lose] of [rotStore, removeStore].entries()) {
      const lab = new DiskLab({ seed: 22 + seed, size: 1, config: { snapshotCount: 10_000 } });
      lab.restore();
      lab.start();
      lab.load(500);
      const node = lab.nodes[0] as SimNode;
      node.crash('process');
      lose(lab, node);
      for (let i = 0; i < 2; i++) {
        node.start();
        lab.cluster.run(1000);
        expect(node.up).toBe(false);
        expect(lab.failures.at(-1)?.err.message).toMatch(/^damaged store: .*restore its last backup into a new folder/);
      }
      expect(lab.asides(node)).toEqual([]);
    }
  });

  test('a member with --on-disk-damage=stop leaves everything in place', () => {
    const lab = new DiskLab({ seed: 9, config: { onDiskDamage: 'stop' } });
    lab.start();
    lab.load(1000);
    const node = lab.follower();
    node.crash('process');
    rotLog(lab, node);
    const before = node.disk.list(lab.folder(node));
    node.start();
    lab.cluster.run(1000);
    expect(lab.failures.at(-1)?.err.message).toMatch(/left as it is \(--on-disk-damage=stop\)/);
    expect(node.disk.list(lab.folder(node))).toEqual(before);
  });

  test('a member with a damaged log and mark stops, since its vote is unknown', () => {
    const lab = new DiskLab({ seed: 10 });
    lab.start();
    lab.load(1000);
    const node = lab.follower();
    node.crash('process');
    const [oldest] = lab.segments(node);
    node.disk.zeroSector(oldest as string, 0);
    for (const at of [0, 4096]) node.disk.zeroSector(`${lab.folder(node)}/wal.synced`, at);
    node.start();
    lab.cluster.run(1000);
    expect(lab.failures.at(-1)?.err.message).toMatch(/nobody knows what this member has voted for: remove it/);
  });
});
