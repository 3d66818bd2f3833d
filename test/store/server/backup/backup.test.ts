import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { COPY_MACHINE, startCopy } from '../../../../src/sim/selftest/invariants/backup/backup-copy.js';
import { historyOf } from '../../../../src/sim/selftest/invariants/backup/backup-files.js';
import { World } from './world.js';

const LARGE = 'x'.repeat(2000);

/** Writes so that the last write has to wait for the next file. */
function putTwice(world: World): number {
  world.put('first');
  world.cluster.run(150);
  return world.put('second');
}

describe('a write is in the backup within five seconds', () => {
  test.each([0, 900, 1800])('when the leader is killed %d ms after it', (ms) => {
    const world = new World().start();
    world.cluster.run(3000);
    const revision = putTwice(world);
    world.cluster.run(ms);
    world.leader.pause();
    world.until(() => world.has(revision), 5000 - ms);
    expect(world.catalogs().map((catalog) => [catalog.snapshots.length, world.ranges()])).toEqual([[1, [[1, 3]]]]);
  });

  test('when only one follower is left', () => {
    const world = new World().start();
    const revision = putTwice(world);
    world.cluster.run(200);
    const { leader } = world;
    for (const node of [leader, world.cluster.nodes.find((other) => other !== leader)!]) node.crash('none');
    world.until(() => world.has(revision), 4800);
  });

  test.each(['fails', 'hangs'] as const)('when the destination %s for the leader alone', (trouble) => {
    const world = new World().start();
    world.cluster.run(3000);
    world.trouble(trouble, world.leader.name);
    for (let i = 0; i < 5; i++) {
      const revision = putTwice(world);
      world.until(() => world.has(revision), 5000);
    }
    expect(world.keys('newest')).toEqual(['first', 'second']);
  });

  test('when the leader has no --backup-url, and both followers upload', () => {
    const world = new World({ config: { backupUrl: '' } }).start();
    const followers = world.cluster.nodes.filter((node) => node !== world.leader);
    for (const node of followers) {
      node.crash('process');
      node.configure({ backupUrl: 'file:///backup' });
      world.start([node]);
    }
    world.until(() => world.has(1));
    for (let i = 0; i < 5; i++) {
      const revision = putTwice(world);
      world.until(() => world.has(revision), 5000);
    }
    expect(followers).not.toContain(world.leader);
    expect(world.catalogs().map(({ problems }) => problems)).toEqual([[]]);
    expect(world.export({ revision: 7 }).kvs.map(({ mod }) => mod)).toEqual([6, 7]);
  });
});

describe('a single member', () => {
  test('uploads its last writes when it is stopped', () => {
    const world = new World({ size: 1 }).start();
    world.cluster.run(3000);
    const revision = putTwice(world);
    let isStopped = false;
    world.leader.enter((member) => member.stop(() => (isStopped = true)));
    world.until(() => isStopped);
    expect(world.has(revision)).toBe(true);
  });

  test.each([
    ['a crash', 'process', 5000],
    ['a power cut, once the heartbeats have stopped,', 'none', 35_000],
  ] as const)('goes on after %s without a gap or a new snapshot', (_, mode, limitMs) => {
    const world = new World({ size: 1 }).start();
    world.cluster.run(3000);
    const revision = putTwice(world);
    world.cluster.run(500);
    expect(world.has(revision)).toBe(false);
    world.leader.crash(mode);
    world.start().until(() => world.has(revision), limitMs);
    expect(world.catalogs().map(({ snapshots }) => snapshots.length)).toEqual([1]);
    expect(world.keys({ revision })).toEqual(['first', 'second']);
  });

  test('stops within a second while its snapshot hangs', () => {
    const world = new World({ size: 1 });
    world.cluster.startAll();
    world.until(() => world.cluster.members().length > 0);
    world.trouble('hangs');
    world.start().put('a');
    expect(world.names('.snap')).toEqual([]);
    let isStopped = false;
    world.leader.enter((member) => member.stop(() => (isStopped = true)));
    world.until(() => isStopped, 1200);
  });
});

describe('a destination that is away', () => {
  test.each(['fails', 'full', 'hangs'] as const)('and %s delays no write, and leaves a listed gap', (trouble) => {
    const world = new World({ tuning: { backupTailBytes: 20_000 } }).start();
    world.cluster.run(3000);
    world.trouble(trouble);
    for (let i = 0; i < 40; i++) {
      world.put(`k${i}`, LARGE);
      world.cluster.run(500);
    }
    const metrics = () => world.leader.member!.metrics().backup!;
    expect(metrics().lagSeconds).toBeGreaterThan(10);
    expect(metrics().failures).toBeGreaterThan(0);
    expect(world.warnings).toContain(
      `the backup is behind: the newest writes cannot be restored simulated destination ${trouble}`,
    );
    world.trouble(null);
    world.until(() => world.has(41));
    const last = world.put('after');
    world.until(() => world.has(last), 5000);
    const [before, after] = world.ranges();
    // The log that was kept is some ten writes.
    expect(before).toEqual([1, expect.toSatisfy((end: number) => end > 5 && end < 15)]);
    expect(after).toEqual([41, 42]);
    expect(world.catalogs().map((catalog) => [catalog.snapshots.length, catalog.problems])).toEqual([[2, []]]);
    expect(() => world.export({ revision: 30 })).toThrow('the backup does not have revision 30');
    expect(world.keys('newest')).toHaveLength(41);
    world.cluster.run(1000);
    for (const { member } of world.cluster.nodes) {
      expect(member!.metrics().backup).toMatchObject({ revision: 42, lagSeconds: 0 });
    }
  });

  test('for a short time leaves no gap', () => {
    const world = new World().start();
    world.cluster.run(3000);
    world.trouble('fails');
    for (let i = 0; i < 40; i++) world.put(`k${i}`, LARGE);
    world.cluster.run(30_000);
    world.trouble(null);
    world.until(() => world.has(41), 5000);
    expect(world.ranges()).toEqual([[1, 41]]);
  });

  test('and comes back empty gets a new snapshot', () => {
    const world = new World({ config: { backupRetentionMs: 60_000 } }).start();
    world.put('a');
    world.cluster.run(3000);
    world.cluster.objects.objects.clear();
    world.until(() => world.has(2), 20_000);
    expect(world.keys('newest')).toEqual(['a']);
  });
});

describe('a cluster with the same id gets a history of its own, and leaves the other one alone,', () => {
  function copyOf(node: SimNode, dir: string): [string, Buffer][] {
    return node.disk.list(dir).flatMap((name): [string, Buffer][] => {
      const path = `${dir}/${name}`;
      return node.disk.isDirectory(path) ? [] : [[path, node.disk.read(path, 0, node.disk.size(path))]];
    });
  }

  /** An empty member founds no cluster beside this backup, so the new cluster gets the URL at its second start. */
  const wipe = (node: SimNode, world: World): void => {
    const { backupUrl, dataDir } = node.config;
    node.disk.removeTree(dataDir);
    node.configure({ backupUrl: '' });
    world.start();
    node.crash('process');
    node.configure({ backupUrl });
  };
  const changes: Record<string, (node: SimNode, world: World) => void> = {
    'after it was wiped': wipe,
    'after --force-new-cluster': (node) => node.configure({ forceNewCluster: true }),
    // As after a start from an older copy, the data directory names the history and lacks its newest writes.
    'after its data was set back': (node, world) => {
      const [[path, bytes]] = copyOf(node, '/m1/member').filter(([name]) => name.endsWith('backup.history')) as [
        [string, Buffer],
      ];
      wipe(node, world);
      node.disk.open(path, { create: true }).writeSync(0, bytes);
    },
  };

  test.each(Object.keys(changes).flatMap((name) => [[name, 0] as const, [name, 20] as const]))(
    '%s, with %d writes before it reaches the destination',
    (name, writes) => {
      const world = new World({ size: 1, config: { backupRetentionMs: 10_000 } }).start();
      for (const key of ['old1', 'old2', 'old3']) world.put(key);
      world.until(() => world.has(4));
      const node = world.leader;
      node.crash('process');
      world.cluster.run(2000);
      const [old] = world.catalogs();
      world.trouble('fails');
      changes[name]!(node, world);
      world.start();
      for (let i = 0; i < writes; i++) world.put('new');
      world.trouble(null);
      for (let i = 0; i < 10; i++) {
        world.put('new');
        world.cluster.run(4000);
      }
      const [first, second, third] = world.catalogs();
      expect([first, third]).toEqual([old, undefined]);
      expect(world.keys('newest', first)).toEqual(['old1', 'old2', 'old3']);
      expect(world.keys('newest', second)).toContain('new');
    },
  );
});

describe('a copy of a quiet cluster gets a history of its own, and leaves the other one alone,', () => {
  test.each([
    ['if its disks were cloned beside the running original', 'disks', 1],
    ['if the disks of three members were cloned', 'disks', 3],
    ['if its files were copied, even while the original is down', 'files', 1],
    ['if the files of three members were copied', 'files', 3],
  ] as const)('%s', (_, kind, size) => {
    const world = new World({ size }).start();
    const revision = world.put('original');
    world.until(() => world.has(revision));
    world.cluster.run(3000);
    const [original] = world.catalogs();
    const changed = new Set<string>();
    world.cluster.objects.onChange = (name, { machine }) => machine === COPY_MACHINE && changed.add(historyOf(name));
    startCopy(world.cluster, new Rng(1), kind);
    if (kind === 'files') for (const node of world.cluster.nodes) node.crash('process');
    world.cluster.run(40_000);
    const [first, second, third] = world.catalogs();
    expect([first, [...changed], third]).toEqual([original, [second?.history], undefined]);
    expect(world.keys('newest', second)).toEqual(['original']);
  });
});

test('a follower that is behind does not take the files of its own cluster for those of a copy', () => {
  const world = new World().start();
  world.cluster.run(3000);
  const { leader } = world;
  const follower = world.cluster.nodes.find((node) => node !== leader)!;
  follower.crash('process');
  const revision = world.put('k');
  world.until(() => world.has(revision));
  // It hears of no progress, so it lists the destination by itself.
  for (const node of world.cluster.nodes) node.pause();
  follower.start();
  world.cluster.run(4000);
  for (const node of world.cluster.nodes) node.resume();
  world.cluster.run(10_000);
  expect(world.catalogs()).toHaveLength(1);
  expect(world.lags()).toEqual([0, 0, 0]);
});

describe('retention', () => {
  const MINUTE = 60_000;
  const slowTicks = { heartbeatMs: 1000, electionMs: 5000 };

  test('keeps every state of its time, and deletes older files', () => {
    const world = new World({ size: 1, config: { ...slowTicks, backupRetentionMs: 2 * MINUTE } }).start();
    const times: number[] = [];
    for (let i = 0; i < 60; i++) {
      world.put('k', String(i));
      times.push(world.wall);
      world.cluster.run(10_000);
    }
    expect(world.export({ time: world.wall - 2 * MINUTE }).kvs[0]?.value).toBe('48');
    expect(() => world.export({ time: times[30]! })).toThrow('the backup does not have the state at');
    expect(world.catalogs()[0]!.snapshots.length).toBeLessThan(5);
    expect(world.catalogs()[0]!.logFiles).toBeLessThan(25);
  });

  test('leaves an idle cluster its last state, and makes few requests', () => {
    const world = new World({ config: { ...slowTicks, backupRetentionMs: MINUTE } }).start();
    world.put('a');
    world.cluster.run(3 * MINUTE);
    const before = { ...world.cluster.objects.calls };
    world.cluster.run(2 * MINUTE);
    const { calls } = world.cluster.objects;
    // A heartbeat is a put and a list. Each of the eight rounds has two lists.
    const heartbeats = calls.put - before.put;
    expect(heartbeats).toBeLessThanOrEqual(12);
    expect(calls.list - before.list).toBeLessThanOrEqual(heartbeats + 16);
    expect({ ...calls, list: 0, put: 0 }).toEqual({ ...before, list: 0, put: 0 });
    expect(world.catalogs()).toMatchObject([{ snapshots: [{ revision: 2 }], logFiles: 0 }]);
    expect(world.keys({ time: world.wall - 1000 })).toEqual(['a']);
  });

  test('keeps the last snapshot and its log while no new snapshot can be written', () => {
    const world = new World({ size: 1, config: { ...slowTicks, backupRetentionMs: MINUTE } }).start();
    world.until(() => world.has(1));
    const revision = world.put('a');
    world.until(() => world.has(revision));
    world.trouble('full');
    world.put('b');
    world.cluster.run(5 * MINUTE);
    expect(world.keys('newest')).toEqual(['a']);
  });

  /** Writes for 100 seconds. */
  function write(world: World): void {
    for (let i = 0; i < 10; i++) {
      world.put('k');
      world.cluster.run(10_000);
    }
  }

  test.each([-1, 1])('deletes nothing early, and goes on deleting, if all clocks were wrong by %d year', (years) => {
    const world = new World({ size: 1, config: { ...slowTicks, backupRetentionMs: 4 * MINUTE } }).start();
    const restartWith = (offsetMs: number): void => {
      const node = world.leader;
      node.crash('process');
      node.wallOffsetMs = world.cluster.objects.wallOffsetMs = offsetMs;
      write(world.start());
    };
    write(world);
    restartWith(years * 365 * 24 * 60 * MINUTE);
    expect(world.ranges()).toEqual([[1, 21]]);
    restartWith(0);
    for (let i = 0; i < 4; i++) write(world);
    expect(world.ranges()).toEqual([[expect.toSatisfy((first: number) => first > 21 && first <= 47), 71]]);
  });

  test('goes on when each member lives for less than the retention time', () => {
    const world = new World({ config: { ...slowTicks, backupRetentionMs: 4 * MINUTE } }).start();
    for (let i = 0; i < 6; i++) {
      write(world);
      for (const node of world.cluster.nodes) node.crash('process');
      world.start();
    }
    expect(world.ranges()[0]![0]).toBeGreaterThan(1);
  });

  test('keeps the files before a snapshot that is damaged', () => {
    const world = new World({ size: 1, config: { ...slowTicks, backupRetentionMs: 2 * MINUTE } }).start();
    world.put('a');
    world.until(() => world.names('.snap').length === 2, 2 * MINUTE);
    world.cluster.run(1000);
    world.trouble('full');
    world.flip(world.names('.snap')[1]!);
    world.cluster.run(5 * MINUTE);
    expect(world.keys('newest')).toEqual(['a']);
  });
});

test('steady writes make one file in two seconds', () => {
  const world = new World().start();
  world.cluster.run(3000);
  const before = world.names('.log').length;
  const start = world.wall;
  while (world.wall < start + 20_000) {
    world.put('k');
    world.cluster.run(100);
  }
  expect(world.names('.log').length - before).toBeOneOf([9, 10, 11]);
});

test.each([
  ['an idle cluster', false, { put: 260_000, list: 440_000, read: 0, delete: 260_000 }],
  ['a cluster with steady writes', true, { put: 1_600_000, list: 450_000, read: 1_300_000, delete: 260_000 }],
])('%s makes the requests that the manual gives for a month, before retention begins', (_, writes, month) => {
  const world = new World({ size: 1, config: { heartbeatMs: 200, electionMs: 5000 } }).start();
  world.cluster.run(120_000);
  const { calls } = world.cluster.objects;
  const before = { ...calls };
  const end = world.wall + 600_000;
  while (world.wall < end) {
    if (writes) world.put('k');
    world.cluster.run(1000);
  }
  for (const verb of ['put', 'list', 'read', 'delete'] as const) {
    const inMonth = (calls[verb] - before[verb]) * 6 * 24 * 30;
    expect(Math.abs(inMonth - month[verb]), verb).toBeLessThanOrEqual(0.1 * month[verb]);
  }
});
