/** A lag of 0 means that a restore would work. */
import { describe, expect, test } from 'vitest';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { BackupSnapshot } from '../../../../src/store/server/api.js';
import { World } from './world.js';

/** Returns a cluster whose keys a, b and c are each in a file of the log. */
function backedUp(size = 3): World {
  const world = new World({ size }).start();
  world.cluster.run(3000);
  for (const key of ['a', 'b', 'c']) {
    world.put(key);
    world.cluster.run(3000);
  }
  return world;
}

const DAMAGE: Record<string, (world: World) => unknown> = {
  'the snapshot is gone': (world) => world.cluster.objects.objects.delete(world.names('.snap')[0]!),
  'the snapshot is empty': (world) => world.store(world.names('.snap')[0]!, Buffer.alloc(0)),
  'the snapshot has a flipped bit': (world) => world.flip(world.names('.snap')[0]!),
  'a file of the log is gone': (world) => world.cluster.objects.objects.delete(world.names('.log').at(-2)!),
  'the last file of the log is gone': (world) => world.cluster.objects.objects.delete(world.names('.log').at(-1)!),
  'a file of the log has a flipped bit': (world) => world.flip(world.names('.log').at(-2)!),
};

describe.each(Object.entries(DAMAGE))('if %s', (_, damage) => {
  test.each([0, 60_000])('all members report a lag until a new snapshot can be written, also %d ms later', (ms) => {
    const world = backedUp();
    world.cluster.run(ms);
    damage(world);
    const { objects } = world.cluster.objects;
    // Snapshots vanish as they arrive, while all else works.
    world.cluster.objects.onChange = (name) => name.endsWith('.snap') && objects.delete(name);
    world.cluster.run(45_000);
    expect(Math.min(...world.lags())).toBeGreaterThan(0);
    world.cluster.objects.onChange = null;
    world.until(() => Math.max(...world.lags()) === 0);
    expect(world.keys('newest')).toEqual(['a', 'b', 'c']);
  });

  test('a member that starts reports no lag of 0 before it has replaced the snapshot', () => {
    const world = backedUp(1);
    world.leader.crash('process');
    damage(world);
    world.start().until(() => world.lags()[0] === 0);
    expect(world.keys('newest')).toEqual(['a', 'b', 'c']);
  });
});

test('an idle cluster reports a lag while it cannot reach the destination', () => {
  const world = backedUp();
  world.cluster.run(60_000);
  expect(world.lags()).toEqual([0, 0, 0]);
  world.trouble('fails');
  world.cluster.run(65_000);
  expect(Math.min(...world.lags())).toBeGreaterThan(30);
  world.trouble(null);
  world.until(() => Math.max(...world.lags()) === 0, 10_000);
});

test('a snapshot from before a gap does not close the gap', () => {
  const world = new World({ size: 1, tuning: { backupTailBytes: 20_000 } }).start();
  world.cluster.run(3000);
  const { objects } = world.cluster;
  const node = world.leader;
  // The snapshot is pinned now, and is still on its way when the tail has overflowed and the log has gone on.
  const { answers } = backupNow(world, node, () => objects.calls.upload === 2);
  world.trouble('slow');
  let revision = 0;
  for (let i = 0; i < 40; i++) revision = world.put(`k${i}`, 'x'.repeat(2000));
  world.until(() => answers.length > 0, 120_000);
  expect(answers).toMatchObject([{ revision: 1 }]);
  world.trouble(null);
  revision = world.put('last');
  world.until(() => world.lags()[0] === 0, 120_000);
  expect(world.export('newest').mark.revision).toBe(revision);
});

test('an export stops if an entry gives another revision than it gave in the cluster', () => {
  const world = backedUp(1);
  const name = world.names('.log').at(-2)!;
  const bytes = Buffer.from(world.cluster.objects.objects.get(name)!);
  // The revision of the first record, and the two checksums that cover it.
  bytes.writeDoubleBE(bytes.readDoubleBE(28) + 1, 28);
  bytes.writeUInt32BE(crc32c(bytes.subarray(0, -4)) >>> 0, bytes.length - 4);
  world.cluster.objects.objects.delete(name);
  world.store(name.replace(/\w{8}\.log$/, `${(crc32c(bytes) >>> 0).toString(16).padStart(8, '0')}.log`), bytes);
  expect(() => world.export('newest')).toThrow('gives revision 3 here, and gave 4 in the cluster');
});

function backupNow(world: World, node: SimNode, isDone?: () => boolean) {
  const answers: (BackupSnapshot | string)[] = [];
  const done = { ok: (made: BackupSnapshot) => answers.push(made), fail: (err: Error) => answers.push(err.message) };
  node.enter((member) => member.backupNow({ deadline: 0 }, done));
  world.cluster.run(60_000, isDone ?? (() => answers.length > 0));
  return { answers };
}

describe('a snapshot that is asked for', () => {
  test('has the newest write, whichever member is asked', () => {
    const world = backedUp();
    for (const node of world.cluster.nodes) {
      const revision = world.put(node.name);
      const { answers } = backupNow(world, node);
      expect(answers).toMatchObject([{ revision, file: world.names('.snap').at(-1) }]);
    }
  });

  test('fails with the reason if the destination refuses it', () => {
    const world = backedUp();
    world.trouble('full');
    expect(backupNow(world, world.leader).answers).toEqual([
      'the backup cannot be written: simulated destination full',
    ]);
  });

  test('is refused by a member without a backup', () => {
    const world = new World({ size: 1, config: { backupUrl: '' } }).start();
    expect(backupNow(world, world.leader).answers).toEqual(['ERR_NO_BACKUP']);
  });
});
