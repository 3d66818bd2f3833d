/** A backup in a destination that denies some calls, or loses the history. */
import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import type { Verb } from '../../../../src/sim/env/objects.js';
import { startCopy } from '../../../../src/sim/selftest/invariants/backup/backup-copy.js';
import { World } from './world.js';

const MINUTE = 60_000;
const SLOW_TICKS = { heartbeatMs: 1000, electionMs: 5000 };

function deny(world: World, ...verbs: Verb[]): World {
  world.cluster.objects.denials.set('*', verbs).set('keelutl', []).set('other', []);
  return world;
}

function single(backupRetentionMs = MINUTE): World {
  return new World({ size: 1, config: { ...SLOW_TICKS, backupRetentionMs } });
}

/** Writes every ten seconds. @returns the last revision */
function writeFor(world: World, ms: number): number {
  let revision = 0;
  for (let left = ms; left > 0; left -= 10_000) {
    revision = world.put('k');
    world.cluster.run(10_000);
  }
  return revision;
}

function heartbeatsOf(world: World): string[] {
  return world.names('').filter((name) => name.includes('/pulse'));
}

describe('a bucket that forbids overwrites and deletions', () => {
  test.each(['process', 'none'] as const)('has every write after crashes that keep %s, and no lag', (mode) => {
    const world = deny(single(), 'overwrite', 'delete');
    const overwritten: string[] = [];
    world.cluster.objects.onOverwrite = (name) => overwritten.push(name);
    for (let life = 0; life < 2; life++) {
      const revision = writeFor(world.start(), 2 * MINUTE);
      expect(world.metrics()).toMatchObject({ revision, lagSeconds: 0, failures: 0 });
      expect(world.ranges()).toEqual([[1, revision]]);
      world.leader.crash(mode);
    }
    expect(overwritten).toEqual([]);
  });

  test('gets a file of the log once, although the response to its upload was lost', () => {
    const world = deny(single(), 'overwrite', 'delete').start();
    writeFor(world, 10_000);
    world.trouble('loses-answers');
    const revision = world.put('k');
    world.until(() => world.has(revision));
    world.cluster.objects.onOverwrite = (name) => expect.fail(`${name} is written again`);
    world.cluster.run(100);
    world.trouble(null);
    world.until(() => world.metrics().revision === revision, 3000);
  });

  test('still shows a clone of the disks that the original is running', () => {
    const world = deny(single(), 'overwrite', 'delete').start();
    writeFor(world, 2 * MINUTE);
    startCopy(world.cluster, new Rng(1), 'disks');
    world.cluster.run(MINUTE);
    expect(world.catalogs()).toHaveLength(2);
  });
});

describe('old heartbeats', () => {
  test('are deleted every ten minutes, with the single heartbeat of Keel 0.4.0', () => {
    const world = single().start();
    writeFor(world, 10_000);
    world.store(`v2/${world.catalogs()[0]!.history}/pulse`, Buffer.alloc(0));
    world.cluster.run(21 * MINUTE);
    expect(heartbeatsOf(world).length).toBeLessThan(16);
    expect(world.names('/pulse')).toEqual([]);
  });

  test('are also deleted after a restart beside a foreign object, which stays', () => {
    const world = single().start();
    writeFor(world, 10_000);
    world.leader.crash('process');
    const foreign = `v2/${world.catalogs()[0]!.history}/pulses/notes`;
    world.store(foreign, Buffer.alloc(0));
    world.start().cluster.run(21 * MINUTE);
    expect(heartbeatsOf(world).length).toBeLessThan(16);
    expect(heartbeatsOf(world)).toContain(foreign);
  });

  test('that are locked for some time are deleted when they are older than the retention time', () => {
    const world = single(5 * MINUTE).start();
    const { objects } = world.cluster;
    const storedAt = new Map<string, number>();
    objects.onChange = (name) => storedAt.set(name, world.wall);
    objects.isLocked = (name) => world.wall - (storedAt.get(name) ?? 0) < 4 * MINUTE;
    world.cluster.run(22 * MINUTE);
    expect(heartbeatsOf(world).length).toBeLessThan(45);
  });

  test('of a running Keel 0.4.0 show a clone of its disks that it is a copy', () => {
    const world = single().start();
    writeFor(world, 10_000);
    world.leader.crash('none');
    const heartbeat = `v2/${world.catalogs()[0]!.history}/pulse`;
    world.start();
    for (let i = 0; i < 4; i++) {
      world.store(heartbeat, Buffer.alloc(0));
      world.cluster.run(10_000);
    }
    expect(world.catalogs()).toHaveLength(2);
  });
});

describe('retention keeps the last good snapshot', () => {
  /** Damages each snapshot from now on as it arrives. */
  function damageSnapshots(world: World): void {
    const { objects } = world.cluster;
    objects.onChange = (name) => {
      const bytes = objects.objects.get(name);
      if (name.endsWith('.snap') && bytes !== undefined) bytes[9]! ^= 1;
    };
  }

  test('after one read was denied', () => {
    const world = single().start();
    writeFor(world, 10_000);
    writeFor(deny(world, 'read'), 20_000);
    damageSnapshots(deny(world));
    const revision = writeFor(world, 3 * MINUTE);
    expect(world.export('newest').mark.revision).toBe(revision);
    expect(world.metrics().lagSeconds).toBeGreaterThan(60);
  });

  test.each([1, 3])('while reads that used to work are denied, also after all of %d members crash', (size) => {
    const world = new World({ size, config: { ...SLOW_TICKS, backupRetentionMs: MINUTE } }).start();
    writeFor(world, 20_000);
    damageSnapshots(deny(world, 'read'));
    const { leader } = world;
    for (const node of world.cluster.nodes) node.crash('process');
    world.start(world.cluster.nodes.filter((node) => size === 1 || node !== leader));
    const revision = writeFor(world, 3 * MINUTE);
    expect(world.export('newest').mark.revision).toBe(revision);
    expect(world.metrics().uncheckedFiles).toBeGreaterThan(0);

    deny(world).cluster.objects.onChange = null;
    writeFor(world, 2 * MINUTE);
    expect(world.ranges()[0]![0]).toBeGreaterThan(1);
    expect(world.metrics()).toMatchObject({ uncheckedFiles: 0, lagSeconds: 0 });
  });
});

test('a member that may never read checks files by their size, shows that, and deletes old files', () => {
  const world = deny(single(), 'read').start();
  const revision = writeFor(world, 3 * MINUTE);
  expect(world.metrics()).toMatchObject({ revision, lagSeconds: 0, failures: 0 });
  expect(world.metrics().uncheckedFiles).toBeGreaterThan(0);
  expect(world.warnings).toEqual([expect.stringContaining('checked by sizes alone')]);
  expect(world.ranges()[0]![0]).toBeGreaterThan(1);

  world.store(world.names('.snap').at(-1)!, Buffer.from('short'));
  world.cluster.run(20_000);
  expect(world.export('newest').warnings).toEqual([]);
});

describe('a history that has vanished', () => {
  const hasWarned = (world: World) => world.warnings.some((text) => text.startsWith('the history has vanished'));

  test.each(['no stop', 'process', 'none'] as const)('is reported and written anew (crash that keeps: %s)', (mode) => {
    const world = single(60 * MINUTE).start();
    const revision = writeFor(world, 10_000);
    if (mode !== 'no stop') world.leader.crash(mode);
    world.cluster.objects.objects.clear();
    world.start().until(() => world.has(revision));
    expect(hasWarned(world)).toBe(true);
    expect(world.metrics()).toMatchObject({ historyVanished: 1, failures: 1 });
  });

  test('is not reported after --backup-url has changed, or if its first snapshot was never complete', () => {
    const moved = single().start();
    writeFor(moved, 10_000);
    moved.leader.configure({ backupUrl: 'file:///other' });
    moved.cluster.objects.objects.clear();
    const unfinished = deny(single(), 'write').start();
    writeFor(unfinished, 10_000);
    for (const world of [moved, unfinished]) {
      world.leader.crash('process');
      deny(world).start();
      world.until(() => world.has(2));
      expect([hasWarned(world), world.metrics().historyVanished]).toEqual([false, 0]);
    }
  });
});
