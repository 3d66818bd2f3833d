// @module-tag extended
import { dirname } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { SimCluster } from '../../../../../src/sim/env/cluster.js';
import type { CrashMode } from '../../../../../src/sim/env/disk/disk.js';
import type { SimNode } from '../../../../../src/sim/env/node.js';
import { readMarker } from '../../../../../src/store/server/data-dir/markers.js';
import { logFolder } from '../../../../../src/store/server/data-dir/paths.js';
import { Wal } from '../../../../../src/store/storage/wal/index.js';
import { DiskHarness } from '../../../../sim/support/disk-harness.js';
import { extended } from '../../../../support/vitest/tiers.js';
import type { Files } from './support.js';
import { asEtcd, changed, ENDED, filesOf, importUntil, keptAs, putFiles, wait } from './support.js';

const MODES: readonly CrashMode[] = ['process', 'none', 'prefix', 'sectors', 'mixed'];

/** Starts a single member. @returns what it had promised before it began to run, and its hash once it serves */
function startAndDescribe(cluster: SimCluster, node: SimNode): string {
  let opened = '';
  node.watcher = {
    opened: (_, { memberId, clusterId, inside: { raft } }) => {
      const promise = Wal.promise(node.disk, logFolder(node.config), '/m1/member/wal.synced');
      opened = `${memberId} of ${clusterId}, term ${promise?.term}, vote ${promise?.vote}, entries to ${raft.lastIndex}`;
    },
    ended: () => {},
  };
  node.start();
  cluster.run(30_000, () => node.ready || !node.up);
  expect(node.failure).toBeNull();
  const { hash, hashRevision } = wait<{ hash: number; hashRevision: number }>(cluster, (cb) =>
    node.enter((member) => member.hashKv(0, { ok: (value) => cb(null, value), fail: cb })),
  );
  node.crash('process');
  return `${opened}, hash ${hash} at ${hashRevision}`;
}

/** An etcd must find all of its files or exit: with a database and without its log, it would begin a new cluster. */
function expectSafeForEtcd(node: SimNode, etcd: Files): void {
  if (readMarker(node.disk, '/m1') === 'imported') return;
  const lacking = changed(etcd, filesOf(node.disk));
  // Between two renames there is no database. etcd then exits, or rebuilds it from a log that has all entries.
  expect(lacking).toEqual(node.disk.isDirectory('/m1/member/snap') ? [] : ['/m1/member/snap/db']);
}

function crashAtEveryStep(seed: number, walDir: string, modesAt: (step: number) => readonly CrashMode[]): void {
  const tuning = { walSegmentBytes: 4096 };
  const harness = new DiskHarness({ seed, size: 1, config: { walDir }, tuning });
  harness.start();
  harness.load(900);
  harness.cluster.run(20);
  const original = harness.nodes[0]!;
  original.crash('process');
  const etcd = asEtcd(harness.cluster, original);
  const expected = startAndDescribe(harness.cluster, original);

  let step = 0;
  for (let isCut = true; isCut; step++) {
    for (const mode of modesAt(step)) {
      const cluster = new SimCluster({ seed: seed + step, size: 1, config: { walDir, importEtcdData: true }, tuning });
      const node = cluster.nodes[0]!;
      putFiles(node.disk, etcd);
      isCut = importUntil(cluster, node, step, mode);
      expectSafeForEtcd(node, etcd);
      // The start that takes up the work may crash too.
      importUntil(cluster, node, cluster.rng.below(step + 1), cluster.rng.pick(MODES));
      expectSafeForEtcd(node, etcd);
      expect(startAndDescribe(cluster, node), `after a crash (${mode}) at step ${step}`).toBe(expected);
      const files = filesOf(node.disk);
      expect(changed(keptAs(etcd), files)).toEqual([]);
      expect([...files.keys()].filter((path) => path.includes('/importing/'))).toEqual([]);
    }
  }
  expect(step).toBeGreaterThan(80);
}

describe('an import that crashes at any step is finished by the next start', () => {
  test('with the same ids, vote, log and hash', () => crashAtEveryStep(1, '', (step) => [MODES[step % 5]!]));

  test.each(['', '/log'])(
    'whatever a power cut loses, with --wal-dir=%s',
    { ...extended, timeout: 300_000 },
    (walDir) => crashAtEveryStep(2, walDir, () => MODES),
  );
});

// The simulated disk makes both ends of a rename durable with either folder. A real one may keep the removal alone.
test('an import syncs the folder that a file has moved to before the folder that it has left', () => {
  const harness = new DiskHarness({ seed: 1, size: 1, config: { importEtcdData: true } });
  const node = harness.nodes[0]!;
  harness.start();
  node.crash('process');
  putFiles(node.disk, asEtcd(harness.cluster, node));
  const [renames, syncs] = [vi.spyOn(node.disk, 'rename'), vi.spyOn(node.disk, 'fsyncDir')];
  importUntil(harness.cluster, node, Number.POSITIVE_INFINITY, 'process');
  const moves = renames.mock.calls.flatMap(([from, to], i) => {
    const next = syncs.mock.invocationCallOrder.findIndex((order) => order > renames.mock.invocationCallOrder[i]!);
    return dirname(from) === dirname(to) ? [] : [{ synced: syncs.mock.calls[next]?.[0], target: dirname(to) }];
  });
  expect(moves.length).toBeGreaterThan(4);
  expect(moves.filter(({ synced, target }) => synced !== target)).toEqual([]);
});

describe('a cluster whose members are killed and imported one by one under load', () => {
  test.each([1, 4])('loses no acknowledged write and finds no divergence (seed %i)', (seed) => {
    const tuning = { stateHashEvery: 4, stateHashCheckMs: 200 };
    const harness = new DiskHarness({ seed, config: { importEtcdData: true, walDir: seed % 2 ? '' : '/log' }, tuning });
    const { cluster } = harness;
    if (seed % 4 === 0) harness.restore();
    harness.start();
    for (const node of harness.nodes) {
      harness.load(500);
      harness.put(node);
      cluster.run(cluster.rng.below(8));
      node.crash('process');
      putFiles(node.disk, asEtcd(cluster, node));
      importUntil(cluster, node, cluster.rng.below(150), cluster.rng.pick(MODES));
      node.start();
      harness.until(30_000, `${node.name} serves`, () => node.ready);
      expect([readMarker(node.disk, node.config.dataDir), harness.withheld(node)]).toEqual(['imported', false]);
      harness.load(1500);
    }
    harness.settle();
    expect(harness.failures.filter(({ err }) => err !== ENDED)).toEqual([]);
    expect(harness.lines.filter(({ level }) => level === 'error')).toEqual([]);
  });
});
