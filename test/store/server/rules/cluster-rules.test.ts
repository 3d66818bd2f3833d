/** How limits and quotas are spread and stored, on three simulated members. test/e2e/stored-rules.test.ts has real ones. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { QuotaResponse } from '../../../../src/base/wire/index.js';
import { AlarmAction, AlarmType, Keel, KV, Maintenance, PrefixQuota } from '../../../../src/base/wire/index.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { check } from '../../../support/vitest/fc.js';
import { AccessCluster, succeeded } from '../../auth/support/access-cluster.js';
import { del, put, range } from '../../mvcc/support/requests.js';

const HOUR_MS = 3_600_000;
const KEY = '__keel/quotas//a/';

class RulesCluster extends AccessCluster {
  constructor(seed = 1) {
    super('simple', seed);
  }

  get nodes(): [SimNode, SimNode, SimNode] {
    return this.sim.nodes as [SimNode, SimNode, SimNode];
  }

  /** Sets the quota of keys, or removes the quota if `keys` is null. */
  quota(node: SimNode, keys: number | null, pattern = '/a/'): QuotaResponse {
    const request =
      keys === null ? { remove: [pattern] } : { set: [PrefixQuota.make({ pattern, keys: { max: keys } })] };
    return succeeded(this.call(node, undefined, Keel.Quota, request));
  }

  /** Lists the quota that each member enforces. */
  enforced(pattern = '/a/'): (number | null)[] {
    return this.nodes.map(
      ({ member }) => member?.quotas.uses().find(({ prefix }) => prefix.toString() === pattern)?.rule.keys ?? null,
    );
  }

  secondsLeft(): (number | null)[] {
    return this.admin(Keel.Limit, {}).members.map(({ limits }) => limits[0]?.secondsLeft ?? null);
  }

  storedKeys(): string[] {
    return this.admin(KV.Range, range({ key: '__keel/', rangeEnd: '__keel0' })).kvs.map(({ key }) => key);
  }

  noSpace(action: number): void {
    this.admin(Maintenance.Alarm, { action, alarm: AlarmType.NOSPACE, memberId: 1n });
    this.settle();
  }

  restartAll(): void {
    for (const node of this.nodes) node.crash('none');
    for (const node of this.nodes) node.start();
    this.settle();
  }

  /** Restarts a member, and returns at the moment at which it begins to serve. */
  restartUntilServing(node: SimNode): void {
    node.crash('none');
    node.start();
    this.until('the member serves', () => node.ready);
  }

  /** Writes and compacts, so that a member that is cut off needs a snapshot, and finds no trace of a deleted key. */
  moveOn(): void {
    for (let i = 0; i < 10; i++) this.admin(KV.Put, put('other'));
    this.admin(KV.Compact, { revision: this.admin(KV.Put, put('other')).header!.revision });
  }

  wait(ms: number): void {
    const end = this.nowMs + ms;
    while (this.nowMs < end - 1) {
      const until = Math.min(end, this.nowMs + 20_000);
      this.sim.run(Math.ceil(until - this.nowMs));
    }
    this.until('no member has failed', () => true);
  }

  /** Cuts a follower off, and returns it. */
  cutOff(): SimNode {
    const { follower } = this;
    this.isolate(follower);
    return follower;
  }
}

test('a quota is in force at all members and stored when the call returns, and its removal leaves no key', () => {
  const cluster = new RulesCluster();
  expect(cluster.quota(cluster.follower, 5)).toMatchObject({ stored: true, whyNotStored: '' });
  expect([cluster.enforced(), cluster.storedKeys()]).toEqual([[5, 5, 5], [KEY]]);
  expect(cluster.quota(cluster.follower, null)).toMatchObject({ stored: true, unknownPatterns: [] });
  expect([cluster.enforced(), cluster.storedKeys()]).toEqual([[null, null, null], []]);
  expect(cluster.quota(cluster.follower, null)).toMatchObject({ stored: true, unknownPatterns: ['/a/'] });
  cluster.wait(5000);
  expect(cluster.leader.member?.revision).toBe(3);
});

test('limits and quotas are in force before a restarted member serves, and outlast a restart of all members', () => {
  const cluster = new RulesCluster();
  cluster.quota(cluster.leader, 5);
  cluster.admin(Keel.Limit, { set: ['user:ann=0'], seconds: 600 });
  const { follower } = cluster;
  cluster.restartUntilServing(follower);
  expect(cluster.enforced()).toEqual([5, 5, 5]);
  expect(cluster.call(follower, undefined, Keel.Limit, {})).toMatchObject({
    members: Array(3).fill({ limits: [{ client: 'user:ann' }] }),
  });
  cluster.wait(100_000);
  cluster.restartAll();
  expect(cluster.enforced()).toEqual([5, 5, 5]);
  for (const left of cluster.secondsLeft()) expect(left).toBeCloseTo(497, -1);
});

test('without a leader a change acts at once, and is stored later, even if the member that was asked is gone', () => {
  const cluster = new RulesCluster();
  const [a, b, c] = cluster.nodes;
  for (const node of [b, c]) node.crash('none');
  cluster.wait(5000);
  expect(cluster.quota(a, 5)).toMatchObject({ stored: false, whyNotStored: expect.stringContaining('no leader') });
  expect(cluster.enforced()).toEqual([5, null, null]);
  b.start();
  cluster.until('the second member has heard', () => cluster.enforced()[1] === 5);
  a.crash('none');
  c.start();
  cluster.settle([b, c]);
  cluster.wait(3000);
  expect([cluster.enforced(), cluster.storedKeys()]).toEqual([[null, 5, 5], [KEY]]);
});

test('under NOSPACE a change acts at once and outlasts the restart of a member, and a removal is even stored', () => {
  const cluster = new RulesCluster();
  cluster.quota(cluster.leader, 1, '/old/');
  cluster.noSpace(AlarmAction.ACTIVATE);
  expect(cluster.quota(cluster.leader, null, '/old/').stored).toBe(true);
  expect(cluster.quota(cluster.leader, 5)).toMatchObject({
    stored: false,
    whyNotStored: expect.stringContaining('NOSPACE'),
  });
  for (const node of cluster.nodes) {
    cluster.restartUntilServing(node);
    expect(cluster.enforced()).toEqual([5, 5, 5]);
  }
  cluster.settle();
  expect([cluster.admin(Keel.Quota, {}).stored, cluster.storedKeys()]).toEqual([false, []]);
  cluster.noSpace(AlarmAction.DEACTIVATE);
  cluster.wait(500);
  expect([cluster.admin(Keel.Quota, {}).stored, cluster.storedKeys()]).toEqual([true, [KEY]]);
});

test.each(['cut off', 'down'])('a member that was %s during a removal does not bring the quota back', (how) => {
  const cluster = new RulesCluster();
  cluster.quota(cluster.leader, 5);
  cluster.wait(2000);
  const away = cluster.cutOff();
  if (how === 'down') away.crash('none');
  expect(cluster.quota(cluster.leader, null).stored).toBe(true);
  cluster.moveOn();
  // The others keep nothing in memory, so only the store can tell the member.
  for (const node of cluster.nodes) if (node !== away) node.crash('none');
  for (const node of cluster.nodes) if (node !== away || how === 'down') node.start();
  cluster.wait(5000);
  cluster.heal();
  cluster.wait(5000);
  expect([cluster.enforced(), cluster.storedKeys()]).toEqual([[null, null, null], []]);
});

test('a member that has confirmed a removal and restarts with its old store does not bring the quota back', () => {
  const cluster = new RulesCluster();
  cluster.quota(cluster.leader, 5);
  cluster.wait(2000);
  const { follower } = cluster;
  follower.hangDisk();
  cluster.quota(cluster.leader, null);
  follower.crash('none');
  follower.releaseDisk();
  cluster.moveOn();
  expect(cluster.storedKeys()).toEqual([]);
  cluster.isolate(follower);
  for (const node of cluster.nodes) if (node !== follower) node.crash('none');
  for (const node of cluster.nodes) node.start();
  cluster.wait(5000);
  cluster.heal();
  cluster.wait(5000);
  expect([cluster.enforced(), cluster.storedKeys()]).toEqual([[null, null, null], []]);
});

test('a write that arrives after a removal does not undo it', () => {
  const cluster = new RulesCluster();
  cluster.quota(cluster.leader, 5);
  const { value } = cluster.admin(KV.Range, range({ key: KEY })).kvs[0]!;
  cluster.quota(cluster.leader, null);
  cluster.admin(KV.Put, { key: KEY, value });
  for (let i = 0; i < 30; i++) {
    cluster.wait(100);
    expect(cluster.enforced()).toEqual([null, null, null]);
  }
  expect(cluster.storedKeys()).toEqual([]);
});

test('a change at a member that has missed one from a clock that is ahead still wins', () => {
  const cluster = new RulesCluster();
  cluster.leader.wallOffsetMs = HOUR_MS;
  cluster.quota(cluster.leader, 5);
  cluster.quota(cluster.leader, null);
  const { follower } = cluster;
  cluster.restart(follower);
  expect(cluster.quota(follower, 7).stored).toBe(true);
  cluster.wait(3000);
  expect(cluster.enforced()).toEqual([7, 7, 7]);
});

test('after changes at all members at once, all enforce and store the same one', () => {
  for (let seed = 0; seed < 8; seed++) {
    const cluster = new RulesCluster(seed);
    let answers = 0;
    for (const [i, node] of cluster.nodes.entries()) {
      const pattern = Buffer.from('/a/');
      const set = i === seed % 4 ? [] : [{ pattern, bytes: null, keys: i, bytesPerSecond: null }];
      node.enter(({ rules }) => rules.edit({ kind: 'quotas', set, remove: [pattern] }, () => answers++));
    }
    cluster.wait(4000);
    const enforced = cluster.enforced();
    expect([answers, new Set(enforced).size]).toEqual([3, 1]);
    cluster.restartAll();
    expect(cluster.enforced()).toEqual(enforced);
  }
});

test('of two changes that could not see each other, the later one holds everywhere', () => {
  const cluster = new RulesCluster();
  const away = cluster.cutOff();
  cluster.quota(away, 1, '/early/');
  cluster.quota(cluster.leader, null, '/early/');
  cluster.quota(cluster.leader, 2, '/late/');
  cluster.quota(away, 3, '/late/');
  cluster.heal();
  cluster.wait(5000);
  expect([cluster.enforced('/early/'), cluster.enforced('/late/'), cluster.storedKeys()]).toEqual([
    [null, null, null],
    [3, 3, 3],
    ['__keel/quotas//late/'],
  ]);
});

test.each([-HOUR_MS, HOUR_MS])(
  'a limit lasts its time at a restarted member whose clock is off by %i ms, and its key then goes',
  (offset) => {
    const cluster = new RulesCluster();
    const { follower } = cluster;
    follower.wallOffsetMs = offset;
    cluster.admin(Keel.Limit, { set: ['user:ann=0'], seconds: 60 });
    cluster.wait(20_000);
    cluster.restart(follower);
    cluster.wait(35_000);
    for (const left of cluster.secondsLeft()) expect(left).toBeCloseTo(4, -0.8);
    expect(cluster.storedKeys()).toEqual(['__keel/limits/user:ann']);
    cluster.wait(8000);
    expect([cluster.secondsLeft(), cluster.storedKeys()]).toEqual([[null, null, null], []]);
  },
);

test('a damaged or foreign value is ignored, and the members write a deleted or damaged rule again', () => {
  const cluster = new RulesCluster();
  const stamp = Number.MAX_SAFE_INTEGER - 9;
  const bounds = { stamp, bytes: 1, keys: 1, bytesPerSecond: null };
  const foreign = {
    '__keel/limits/address:::1': JSON.stringify({ stamp, callsPerSecond: 0, seconds: 99, until: stamp }),
    '__keel/limits/user:ann': JSON.stringify({ stamp, callsPerSecond: -1, seconds: 99, until: stamp }),
    '__keel/other': '{}',
    '__keel/quotas/': JSON.stringify(bounds),
    '__keel/quotas//b*': JSON.stringify(bounds),
    '__keel/quotas//c/': 'null',
    '__keel/quotas//d/': JSON.stringify({ ...bounds, keys: '1' }),
    '__keel/quotas//e/': JSON.stringify({ ...bounds, more: 'x'.repeat(100_000) }),
    '__keel/quotas//f/': '\xff\x00{',
  };
  for (const [key, value] of Object.entries(foreign)) cluster.admin(KV.Put, put(key, value));
  cluster.quota(cluster.leader, 5);
  cluster.admin(KV.DeleteRange, del(KEY));
  cluster.wait(2000);
  cluster.admin(KV.Put, put(KEY, 'damaged'));
  cluster.wait(2000);
  cluster.restartAll();
  expect(cluster.admin(Keel.Quota, {}).quotas).toMatchObject([{ pattern: '/a/', keys: { max: 5 } }]);
  expect(cluster.secondsLeft()).toEqual([null, null, null]);
  expect(cluster.storedKeys()).toEqual([...Object.keys(foreign), KEY].sort());
  expect(cluster.quota(cluster.leader, 6, '/f/').stored).toBe(true);
});

test('a cluster takes 1,000 limits, and a request for more changes nothing', () => {
  const cluster = new RulesCluster();
  const change = (request: object) => cluster.call(cluster.follower, undefined, Keel.Limit, request);
  expect(change({ set: Array.from({ length: 1000 }, (_, i) => `user:u${i}=1`) })).toMatchObject({ stored: true });
  expect(change({ set: ['user:u0=7', 'user:more=1'] })).toBe(
    'keel: the cluster would have more than 1000 limits; remove some first',
  );
  expect(cluster.admin(Keel.Limit, {}).members[0]?.limits.filter((one) => one.callsPerSecond === 1)).toHaveLength(1000);
  expect(change({ set: ['user:more=1'], remove: ['user:u0'] })).toMatchObject({ stored: true });
  expect(cluster.storedKeys()).toHaveLength(1000);
});

test('after any changes and faults, all members enforce what is stored, which is the last change if all have confirmed it', () => {
  const node = fc.integer({ min: 0, max: 2 });
  const pattern = fc.constantFrom('/a/', '/b/');
  const step = fc.oneof(
    { weight: 4, arbitrary: fc.record({ do: fc.constant('edit'), node, pattern, isRemoval: fc.boolean() }) },
    { weight: 4, arbitrary: fc.record({ do: fc.constantFrom('cut', 'restart', 'ahead', 'behind', 'delete'), node }) },
    { weight: 3, arbitrary: fc.record({ do: fc.constantFrom('heal', 'wait'), node }) },
  );
  check(
    fc.property(fc.nat(), fc.array(step, { minLength: 5, maxLength: 16 }), (seed, steps) => {
      const cluster = new RulesCluster(seed);
      /** The values that each quota may have in the end. */
      const allowed = new Map<string, (number | null)[]>([
        ['/a/', [null]],
        ['/b/', [null]],
      ]);
      for (const [i, one] of steps.entries()) {
        const at = cluster.nodes[one.node]!;
        if (one.do === 'cut') cluster.isolate(at);
        else if (one.do === 'heal') cluster.heal();
        else if (one.do === 'wait') cluster.wait(1500);
        else if (one.do === 'ahead' || one.do === 'behind') at.wallOffsetMs += one.do === 'ahead' ? HOUR_MS : -HOUR_MS;
        else if (one.do === 'restart') {
          at.crash('none');
          at.start();
          cluster.wait(300);
        } else if (!at.ready) continue;
        else if ('pattern' in one) {
          const keys = one.isRemoval ? null : i;
          const { stored, members } = cluster.quota(at, keys, one.pattern);
          const isCertain = stored && members.every(({ error }) => error === '');
          if (isCertain) expect(cluster.enforced(one.pattern)).toEqual([keys, keys, keys]);
          allowed.set(one.pattern, [...(isCertain ? [] : allowed.get(one.pattern)!), keys]);
        } else cluster.call(at, undefined, KV.DeleteRange, del('\0', '\0'));
      }
      cluster.heal();
      cluster.wait(8000);
      const inForce = [...allowed.keys()].map((name) => cluster.enforced(name));
      for (const [i, values] of [...allowed.values()].entries()) {
        expect(new Set(inForce[i]).size).toBe(1);
        expect(values).toContain(inForce[i]![0]);
      }
      expect(cluster.storedKeys()).toHaveLength(inForce.filter(([keys]) => keys !== null).length);
      cluster.restartAll();
      expect([...allowed.keys()].map((name) => cluster.enforced(name))).toEqual(inForce);
    }),
    { runs: 15 },
  );
});
