import { describe, expect, test } from 'vitest';
import type { SimNode } from '../../../../src/sim/node.js';
import { missingFiles } from '../../../../src/store/server/backup/index.js';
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
    expect(world.catalogs().map(missingFiles)).toEqual([[]]);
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

  test('goes on after a crash without a gap or a new snapshot', () => {
    const world = new World({ size: 1 }).start();
    world.cluster.run(3000);
    const revision = putTwice(world);
    world.cluster.run(500);
    expect(world.has(revision)).toBe(false);
    world.leader.crash('none');
    world.start().until(() => world.has(revision), 5000);
    expect(world.catalogs().map(({ snapshots }) => snapshots.length)).toEqual([1]);
    expect(world.keys({ revision })).toEqual(['first', 'second']);
  });

  test('stops within a second while its snapshot hangs', () => {
    const world = new World({ size: 1 });
    world.trouble('hangs');
    world.start().put('a');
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
    expect(world.catalogs().map((catalog) => [catalog.snapshots.length, missingFiles(catalog)])).toEqual([[2, []]]);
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

  const wipe = (node: SimNode): void => node.disk.removeTree(node.config.dataDir);
  const changes: Record<string, (node: SimNode) => void> = {
    'after it was wiped': wipe,
    'after --force-new-cluster': (node) => node.configure({ forceNewCluster: true }),
    // As after a start from an older copy, the data directory names the history and lacks its newest writes.
    'after its data was set back': (node) => {
      const [[path, bytes]] = copyOf(node, '/m1/member').filter(([name]) => name.endsWith('backup.history')) as [
        [string, Buffer],
      ];
      wipe(node);
      node.disk.mkdirp('/m1/member');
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
      changes[name]!(node);
      world.trouble('fails');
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
    expect(world.catalogs()[0]!.logs.length).toBeLessThan(25);
  });

  test('leaves an idle cluster its last state, and makes few requests', () => {
    const world = new World({ config: { ...slowTicks, backupRetentionMs: MINUTE } }).start();
    world.put('a');
    world.cluster.run(3 * MINUTE);
    const before = { ...world.cluster.objects.calls };
    world.cluster.run(2 * MINUTE);
    const { calls } = world.cluster.objects;
    expect({ ...calls, list: 0 }).toEqual({ ...before, list: 0 });
    // Four rounds in the retention time, each with four lists.
    expect(calls.list - before.list).toBeLessThanOrEqual(32);
    expect(world.cluster.objects.objects.size).toBe(1);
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

  test.each([-1, 1])("deletes nothing early if the leader's clock is wrong by %d year", (years) => {
    const world = new World({ config: { ...slowTicks, backupRetentionMs: 4 * MINUTE } }).start();
    const write = (): void => {
      for (let i = 0; i < 10; i++) {
        world.put('k');
        world.cluster.run(10_000);
      }
    };
    write();
    const wrong = world.leader;
    wrong.wallOffsetMs = years * 365 * 24 * 60 * MINUTE;
    write();
    wrong.crash('process');
    world.cluster.run(20_000);
    expect(world.catalogs()[0]!.snapshots.length).toBeGreaterThan(1);
    expect(world.ranges()).toEqual([[1, 21]]);
  });
});

test('steady writes make one file in two seconds, and no lists', () => {
  const world = new World().start();
  world.cluster.run(3000);
  const before = { ...world.cluster.objects.calls };
  const start = world.wall;
  while (world.wall < start + 20_000) {
    world.put('k');
    world.cluster.run(100);
  }
  expect(world.cluster.objects.calls).toEqual({
    ...before,
    put: expect.toBeOneOf([9, 10, 11].map((n) => before.put + n)),
  });
});

test('an export at a time has no later write, although a leader with a slow clock has stamped that one', () => {
  const world = new World().start();
  world.put('before');
  world.cluster.run(3000);
  const time = world.wall;
  world.cluster.run(1000);
  world.put('mistake');
  world.cluster.run(3000);
  for (const node of world.cluster.nodes) node.wallOffsetMs = -60_000;
  const last = world.put('later');
  world.until(() => world.has(last));
  expect(world.keys({ time })).toEqual(['before']);
});
