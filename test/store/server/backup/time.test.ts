/** Exports by time: the right state, or the revisions between which it lies. */
import { describe, expect, test } from 'vitest';
import { World } from './world.js';

const YEAR = 365 * 24 * 3_600_000;

/** Writes a key, and returns a time well between that write and the next one. */
function putAndWait(world: World, key: string): number {
  world.put(key);
  world.cluster.run(4000);
  const time = world.wall;
  world.cluster.run(4000);
  return time;
}

describe('after an outage of the destination', () => {
  function outage(size: number) {
    const world = new World({ size }).start();
    const before = putAndWait(world, 'a');
    world.trouble('fails');
    const during = putAndWait(world, 'b');
    putAndWait(world, 'c');
    return { world, before, during };
  }

  test('the writes have their own times', () => {
    const { world, during } = outage(3);
    world.trouble(null);
    world.until(() => world.has(4));
    expect(world.keys({ time: during })).toEqual(['a', 'b']);
  });

  test('and a restart, a time in the outage is refused with the revisions in doubt', () => {
    const { world, during } = outage(1);
    world.leader.crash('process');
    world.trouble(null);
    const after = putAndWait(world.start(), 'd');
    putAndWait(world, 'e');
    expect(() => world.export({ time: during })).toThrow('is between revision 2 and revision 4');
    expect(world.keys({ time: after })).toEqual(['a', 'b', 'c', 'd']);
  });
});

test('a time at which the cluster was down gives its last state', () => {
  const world = new World({ size: 1 }).start();
  putAndWait(world, 'a');
  world.leader.crash('process');
  world.cluster.run(60_000);
  const time = world.wall - 30_000;
  putAndWait(world.start(), 'b');
  expect(world.keys({ time })).toEqual(['a']);
});

test('a follower that applies a write late does not give it that late time', () => {
  const world = new World().start();
  putAndWait(world, 'a');
  const { leader } = world;
  const [late, other] = world.cluster.nodes.filter((node) => node !== leader);
  for (const { name } of [leader, other!]) world.trouble('fails', name);
  late!.pause();
  const time = putAndWait(world, 'b');
  late!.resume();
  world.until(() => world.has(3));
  expect(() => world.export({ time })).toThrow('is between revision 2 and revision 3');
});

test('the revisions in doubt include those of a gap that follows them', () => {
  const world = new World({ tuning: { maxCommittedBytesPerReady: 1, backupTailBytes: 2000 } }).start();
  putAndWait(world, 'a');
  const { leader } = world;
  const [late, other] = world.cluster.nodes.filter((node) => node !== leader);
  for (const { name } of [leader, other!]) world.trouble('fails', name);
  late!.pause();
  for (let i = 0; i < 20; i++) world.put(`k${i}`);
  const time = putAndWait(world, 'b');
  late!.resume();
  world.until(() => world.has(23));
  putAndWait(world, 'c');
  expect(world.ranges()).toHaveLength(2);
  expect(() => world.export({ time })).toThrow('is between revision 2 and revision 24');
});

describe.each([-YEAR, -60_000, 60_000, YEAR])('a clock that is wrong by %d ms', (offsetMs) => {
  test('is outvoted by the clocks of the peers and the destination', () => {
    const world = new World();
    const { leader } = world.start();
    const first = putAndWait(world, 'a');
    leader.wallOffsetMs = offsetMs;
    world.cluster.run(12_000);
    const second = putAndWait(world, 'b');
    putAndWait(world, 'c');
    expect([world.keys({ time: first }), world.keys({ time: second })]).toEqual([['a'], ['a', 'b']]);
    expect(leader.member!.metrics().backup!.clockSkewSeconds).toBeCloseTo(Math.abs(offsetMs) / 1000, -1);
    expect(world.warnings.join()).toContain("this member's clock differs");
  });

  test.each(['member', 'destination'])('at the %s of a cluster of one spoils no time before or after it', (which) => {
    const world = new World({ size: 1 }).start();
    const clock = which === 'member' ? world.leader : world.cluster.objects;
    const first = putAndWait(world, 'a');
    putAndWait(world, 'b');
    clock.wallOffsetMs = offsetMs;
    world.cluster.run(12_000);
    const beforeWrite = world.wall - 4000;
    const afterWrite = putAndWait(world, 'c');
    clock.wallOffsetMs = 0;
    world.cluster.run(12_000);
    const last = putAndWait(world, 'd');
    putAndWait(world, 'e');
    expect([world.keys({ time: first }), world.keys({ time: last })]).toEqual([['a'], ['a', 'b', 'c', 'd']]);
    const time = offsetMs < 0 ? beforeWrite : afterWrite;
    expect(() => world.export({ time })).toThrow('is between revision 3 and revision 4');
  });
});

test('if the member and the destination share a clock that was ahead, a later time is refused', () => {
  const world = new World({ size: 1 }).start();
  const setClocks = (offsetMs: number): void => {
    world.leader.wallOffsetMs = world.cluster.objects.wallOffsetMs = offsetMs;
    world.cluster.run(12_000);
  };
  putAndWait(world, 'a');
  setClocks(YEAR);
  putAndWait(world, 'b');
  setClocks(0);
  const time = putAndWait(world, 'c');
  putAndWait(world, 'd');
  expect(() => world.export({ time })).toThrow(/between revision 2 and revision 5.*a clock was wrong/);
});

test('a time after the end of the backup gives its last state, with a warning', () => {
  const world = new World({ size: 1 }).start();
  const inside = putAndWait(world, 'a');
  const outside = putAndWait(world, 'b');
  expect(world.export({ time: inside }).warnings).toEqual([]);
  expect(world.export({ time: outside })).toMatchObject({
    mark: { revision: 3 },
    warnings: [expect.stringContaining('the backup ends at')],
  });
});

test('a range that ends at a lost file can be exported at its last time, and no later', () => {
  const world = new World({ size: 1 }).start();
  for (const key of ['a', 'b', 'c']) putAndWait(world, key);
  world.cluster.objects.objects.delete(world.names('.log').at(-2)!);
  const { time } = world.catalogs()[0]!.ranges[0]!.to;
  expect(world.keys({ time })).toEqual(['a']);
  expect(() => world.export({ time: time + 1 })).toThrow('cannot be restored: the log from entry');
});
