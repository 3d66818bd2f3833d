import { describe, expect, test } from 'vitest';
import { Rng } from '../../../src/base/util/rng.js';
import { CompactionRequest, encodePutRequest, makePutRequest } from '../../../src/base/wire/index.js';
import { SimCluster } from '../../../src/sim/env/cluster.js';
import type { SimNode } from '../../../src/sim/env/node.js';
import { faultOf } from '../../../src/sim/selftest/faults/registry.js';
import { FaultScene } from '../../../src/sim/selftest/faults/scene.js';
import { drawOptions } from '../../../src/sim/selftest/run/draw-options.js';
import { run } from '../../../src/sim/selftest/run/run.js';
import { dataDirScenario } from '../../../src/sim/selftest/scenarios/data-dir/scenario.js';
import type { Member } from '../../../src/store/server/index.js';
import { Bucket } from '../../../src/store/storage/backend/index.js';

/** Scripts for bugs that seeds of the simulator have found: each repeats the sequence of events that showed one. */

function put(node: SimNode, key: string): void {
  const req = { ...makePutRequest(), key, value: Buffer.from(key) };
  node.enter((member) => member.put(req, encodePutRequest(req), { deadline: 0 }, { ok: () => {}, fail: () => {} }));
}

describe('a member whose folder was set aside', () => {
  test('founds no cluster of its own if it had lost the last election, and crashes after the first entry of its repair', () => {
    expect(dataDirScenario(584_558_242_747, { state: 'without its store' })).toBeNull();
  });

  test.each([0, 1, 2])(
    'm%# + 1 rejoins under any leader, though it learns of the other members one by one',
    (victim) => {
      // With one entry per message, the member first knows a single other member, which need not be the leader.
      const tuning = { maxAppendBytes: 1, walSegmentBytes: 64 * 1024 };
      const cluster = new SimCluster({ seed: 5, tuning });
      cluster.startAll();
      cluster.run(20_000, () => cluster.nodes.every((node) => node.ready));
      const node = cluster.nodes[victim] as SimNode;
      for (let i = 0; i < 20; i++) {
        put(cluster.leader() as SimNode, `k${i}`);
        cluster.run(50);
      }
      node.crash('process');
      const dir = `/${node.name}/member`;
      const log = node.disk.list(`${dir}/wal`).find((name) => name.endsWith('.wal'));
      node.disk.flipBit(`${dir}/wal/${log}`, 33, 3);
      const db = node.disk.list(`${dir}/keel`).find((name) => name.startsWith('db-'));
      // Row after row, until it must be seen.
      for (let i = 0; i < 200; i++) node.stores.rot(`${dir}/keel/${db}`);
      cluster.run(5000);
      node.start();
      cluster.run(30_000, () => node.ready);
      expect(node.failure).toBeNull();
      expect(node.ready).toBe(true);
      const leader = cluster.leader();
      expect(node.member?.revision).toBe(leader?.member?.revision);
    },
  );
});

describe('a member with a damaged row of the cluster version', () => {
  test('is repaired at its next start, and does not stop at each start', () => {
    const cluster = new SimCluster({ seed: 5 });
    cluster.startAll();
    cluster.run(20_000, () => cluster.nodes.every((node) => node.ready));
    put(cluster.leader() as SimNode, 'k');
    cluster.run(5000);
    const node = cluster.nodes[0] as SimNode;
    node.crash('process');
    const dir = `/${node.name}/member/keel`;
    const db = node.disk.list(dir).find((name) => name.startsWith('db-'));
    const row = node.stores.rot(`${dir}/${db}`, Buffer.from('\nclusterVersion'));
    expect(row?.toString('latin1')).toContain('clusterVersion');
    node.start();
    cluster.run(30_000, () => node.ready);
    expect(node.failure).toBeNull();
    expect(node.ready).toBe(true);
  });
});

describe('a member with a damaged row of a lease', () => {
  test('is repaired at its next start, although that start had begun to resume a compaction', () => {
    const cluster = new SimCluster({ seed: 5, config: { compactionBatchLimit: 1, compactionSleepMs: 100 } });
    cluster.startAll();
    cluster.run(20_000, () => cluster.nodes.every((node) => node.ready));
    const leader = cluster.leader() as SimNode;
    const done = { ok: () => {}, fail: (err: Error) => expect.fail(err.message) };
    leader.enter((member) => member.leaseGrant({ id: 1n, ttl: 600 }, { deadline: 0 }, done));
    for (let i = 0; i < 100; i++) put(leader, 'k');
    cluster.run(1000);
    const req = { revision: 100, physical: false };
    leader.enter((member) => member.compact(req, CompactionRequest.encode(req), { deadline: 0 }, done));
    cluster.run(1000);
    const node = cluster.nodes.find((other) => other !== leader) as SimNode;
    node.crash('process');
    const dir = `/${node.name}/member/keel`;
    const db = node.disk.list(dir).find((name) => name.startsWith('db-'));
    expect(node.stores.rot(`${dir}/${db}`, Buffer.of(Bucket.lease))).toBeDefined();
    node.start();
    cluster.run(30_000, () => node.ready || node.failure !== null);
    expect(node.failure).toBeNull();
    expect(node.ready).toBe(true);
  });
});

describe('a member that installs a snapshot', () => {
  test('reports the applied index of the snapshot only when it has the members and the revision of that index', () => {
    const config = { snapshotCount: 5, snapshotCatchUpEntries: 0, maxWals: 1, strictReconfigCheck: false };
    const cluster = new SimCluster({ seed: 5, config, tuning: { walSegmentBytes: 4096 } });
    cluster.startAll();
    cluster.run(20_000, () => cluster.nodes.every((node) => node.ready));
    const leader = cluster.leader() as SimNode;
    const late = cluster.nodes.find((node) => node !== leader) as SimNode;
    const done = { ok: () => {}, fail: (err: Error) => expect.fail(err.message) };
    late.crash('process');
    const learner = { peerUrls: ['http://new:2380'], isLearner: true };
    leader.enter((member) => member.memberAdd(learner, { deadline: 0 }, done));
    cluster.run(1000);
    const { raftAppliedIndex } = (leader.member as Member).status();
    for (let i = 0; i < 50; i++) {
      put(leader, `k${i}`);
      cluster.run(200);
    }
    late.start();
    cluster.run(20_000, () => (late.member?.status().raftAppliedIndex ?? 0) >= raftAppliedIndex);
    expect(late.member?.members()).toHaveLength(4);
    expect(late.member?.revision).toBeGreaterThan(40);
  });
});

describe('a short lease in a cluster with different election timeouts', () => {
  test('has the same TTL on every member as in the response', () => {
    const timeouts = [500, 1000, 4000];
    let made = 0;
    const configOf = () => ({ electionMs: timeouts[made++ % timeouts.length] as number });
    const cluster = new SimCluster({ seed: 9, configOf });
    cluster.startAll();
    cluster.run(30_000, () => cluster.nodes.every((node) => node.ready) && cluster.leader() !== null);
    const told: number[] = [];
    cluster.nodes.forEach((node, i) => {
      const done = { ok: ({ ttl }: { ttl: number }) => void told.push(ttl), fail: () => {} };
      node.enter((member) => member.leaseGrant({ id: BigInt(i + 1), ttl: 1 }, { deadline: 0 }, done));
      cluster.run(300);
    });
    // Each raises it to its own minimum, ceil(1.5 x election timeout), and that is what all of them store.
    expect(told).toEqual([1, 2, 6]);
    const hashes = new Set<number>();
    for (const node of cluster.nodes) node.enter((member) => member.hash({ ok: (h) => hashes.add(h), fail: () => {} }));
    cluster.run(1000);
    expect(hashes.size).toBe(1);
  });
});

describe('a member removed from a cluster of two', () => {
  /** The remaining one crashes before it knows that the change is committed, and is cut off for a while. */
  const story = (removed: 'the leader' | 'the other') => {
    const cluster = new SimCluster({ seed: 7, size: 2 });
    cluster.startAll();
    cluster.run(20_000, () => cluster.nodes.every((node) => node.ready) && cluster.leader() !== null);
    put(cluster.leader() as SimNode, 'k');
    cluster.run(6000);
    const leader = cluster.leader() as SimNode;
    const other = cluster.nodes.find((node) => node !== leader) as SimNode;
    const [leaves, stays] = removed === 'the leader' ? [leader, other] : [other, leader];
    const { memberId } = leaves.member as Member;
    const done = { ok: () => {}, fail: (err: Error) => expect.fail(err.message) };
    leader.enter((member) => member.memberRemove(memberId, { deadline: 0 }, done));
    const knows = () => !leaves.member?.inside.raft.confState.voters.includes(memberId);
    cluster.run(5000, knows);
    expect(knows()).toBe(true);
    cluster.net.cut(leaves.name, stays.name);
    cluster.net.cut(stays.name, leaves.name);
    cluster.net.breakConns(leaves.name, stays.name);
    stays.crash('none');
    stays.start();
    cluster.run(8000);
    cluster.net.healAll();
    cluster.run(30_000, () => stays.ready && leaves.gone);
    return { leaves, stays };
  };

  test.each(['the leader', 'the other'] as const)(
    '(%s) responds until the remaining member knows of the removal',
    (removed) => {
      const { leaves, stays } = story(removed);
      expect(stays.ready).toBe(true);
      expect(stays.member?.inside.raft.confState.voters).toEqual([stays.member?.memberId]);
      expect(leaves.gone).toBe(true);
    },
  );
});

describe('the final checks of a run', () => {
  test('begin only when a stalled fsync has ended', () => {
    const options = drawOptions(582_228, {
      profile: 'swarm',
      aimed: true,
      sideScenarios: false,
      progress: false,
      backup: 'none',
      beginning: 'together',
      keys: 4,
      members: 1,
      clients: 1,
      watchers: 0,
      leaseHolders: 0,
      others: { verifiers: 1 },
      loadMs: 2600,
      faultKinds: ['stall'],
    });
    const stall = { id: 12_934, at: 100, kind: 'stall', who: [-1], forMs: 30_000, n: 12_934 };
    expect(run({ options, faults: [stall] }).violations).toEqual([]);
  });
});

describe('a write that the disk has lost', () => {
  test.each(['stale-sector', 'misdirected'])(
    '(%s) is not drawn together with a power cut, after which no member could tell it from a torn write',
    (kind) => {
      const cluster = new SimCluster({ seed: 5 });
      cluster.startAll();
      cluster.run(20_000, () => cluster.nodes.every((node) => node.ready));
      cluster.run(5000);
      const node = cluster.leader() as SimNode;
      const scene = new FaultScene(cluster, () => {});
      faultOf(kind).act(scene, { id: 0, at: 0, kind, who: [-1], forMs: 200, n: 0 }, [node], new Rng(1));
      put(node, 'k');
      cluster.run(100);
      const synced = node.member?.inside.raft.log.stable as number;
      node.crash('none');
      scene.keepAway(node, 10_000);
      cluster.run(5000, () => node.member !== null);
      expect(node.member?.inside.raft.lastIndex).toBe(synced);
    },
  );
});

describe('an old copy of a data directory', () => {
  test('can be put back while the disk of its machine is full', () => {
    const options = drawOptions(116_632, {
      profile: 'swarm',
      aimed: true,
      sideScenarios: false,
      progress: false,
      backup: 'none',
      beginning: 'together',
      keys: 4,
      members: 3,
      clients: 1,
      watchers: 0,
      leaseHolders: 0,
      others: { verifiers: 1 },
      loadMs: 2600,
      faultKinds: ['full-disk', 'old-copy'],
    });
    const faults = [
      { id: 113, at: 100, kind: 'full-disk', who: [-1], forMs: 300, n: 113 },
      { id: 44_895, at: 100, kind: 'old-copy', who: [-1], forMs: 20, n: 44_895 },
    ];
    expect(run({ options, faults }).violations).toEqual([]);
  });
});
