// @module-tag extended
import { describe, expect, test } from 'vitest';
import { AS_ROOT } from '../../../../src/sim/caller.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import { divergenceScenario } from '../../../../src/sim/selftest/scenarios/divergence/scenario.js';
import type { MvccStore } from '../../../../src/store/mvcc/index.js';
import type { MemberConfig } from '../../../../src/store/server/config.js';
import type { HashPoint } from '../../../../src/store/server/maintenance/hash-trail.js';
import { confirmedIndex, HashTrail, judge } from '../../../../src/store/server/maintenance/hash-trail.js';
import { DiskHarness } from '../../../sim/support/disk-harness.js';

describe('HashTrail', () => {
  test('keeps hashes densely for recent entries and sparsely for old ones', () => {
    const trail = new HashTrail(10);
    for (let index = 1; index <= 100_000; index++) trail.note(index, index * 2);
    const points = trail.points({ withRecent: false });
    expect(points.slice(-3)).toEqual([
      [99_980, 199_960],
      [99_990, 199_980],
      [100_000, 200_000],
    ]);
    expect(points[0]?.[0]).toBeLessThan(60_000);
    expect(points.length).toBeLessThan(3 * 64);
    expect(trail.points({ withRecent: true }).slice(-2)).toEqual([
      [99_999, 199_998],
      [100_000, 200_000],
    ]);
    trail.clear();
    expect(trail.points({ withRecent: true })).toEqual([]);
  });
});

describe('the verdict on state hashes', () => {
  const trails = (...all: HashPoint[][]) => new Map(all.map((points, i) => [BigInt(i + 1), points]));
  const voters = [1n, 2n, 3n];

  test.each<[string, HashPoint[][], unknown]>([
    [
      'no verdict if all hashes at common indexes are equal',
      [
        [
          [10, 1],
          [20, 2],
        ],
        [[10, 1]],
        [[20, 2]],
      ],
      null,
    ],
    ['no verdict without common indexes', [[[10, 1]], [[20, 1]], [[30, 1]]], null],
    [
      'the one of three voters that differs has diverged',
      [
        [
          [10, 1],
          [20, 2],
        ],
        [
          [10, 1],
          [20, 2],
        ],
        [
          [10, 1],
          [20, 9],
        ],
      ],
      { index: 20, diverged: [3n], undecided: false },
    ],
    ['no verdict if two voters differ and the third has not answered', [[[10, 1]], [[10, 2]], []], null],
    [
      'the verdict falls at an older index if only that one has a majority',
      [
        [
          [10, 1],
          [20, 2],
        ],
        [[10, 1]],
        [
          [10, 5],
          [20, 6],
        ],
      ],
      { index: 10, diverged: [3n], undecided: false },
    ],
    [
      'three different states are undecided',
      [[[10, 1]], [[10, 2]], [[10, 3]]],
      { index: 10, diverged: [], undecided: true },
    ],
    [
      'a learner that differs has diverged',
      [[[10, 1]], [[10, 1]], [], [[10, 3]]],
      { index: 10, diverged: [4n], undecided: false },
    ],
    ['a learner does not count for the majority', [[[10, 1]], [[10, 2]], [], [[10, 2]]], null],
  ])('%s', (_, points, expected) => {
    expect(judge(trails(...points), voters)).toEqual(expected);
  });

  test('two voters that differ are undecided', () => {
    expect(judge(trails([[10, 1]], [[10, 2]]), [1n, 2n])).toEqual({ index: 10, diverged: [], undecided: true });
  });
});

/** Makes a member apply its next put twice. */
function skew(node: SimNode): void {
  const mvcc = node.member?.inside.mvcc as MvccStore;
  const applyPut = mvcc.applyPut.bind(mvcc);
  mvcc.applyPut = (req) => {
    mvcc.applyPut = applyPut;
    applyPut(req);
    return applyPut(req);
  };
}

const QUICK = { stateHashEvery: 4, stateHashCheckMs: 200 };

/** Writes through every member but `not`, whose responses would be wrong. */
function writes(harness: DiskHarness, ms: number, not: SimNode): void {
  const end = harness.cluster.engine.now + ms * 1000;
  while (harness.cluster.engine.now < end) {
    harness.put(harness.cluster.rng.pick(harness.nodes.filter((node) => node !== not)));
    harness.cluster.run(15);
  }
}

const alarmsOf = (node: SimNode) => node.member?.alarms().map(({ memberId, alarm }) => [memberId, alarm]);
const idOf = (node: SimNode) => node.member?.memberId as bigint;

describe('a diverged member', () => {
  test.each([
    ['a follower with a compacted log', 1, false, {}],
    ['a follower with a complete log', 2, false, { snapshotCount: 10_000 }],
    ['the leader', 3, true, {}],
  ])('%s stops, and its next start rebuilds the state of the majority', (_, seed, leads, config) => {
    const harness = new DiskHarness({ seed, tuning: QUICK, config });
    harness.start();
    harness.load(1000);
    // Let requests in flight finish on a sound member.
    harness.cluster.run(500);
    const node = leads ? (harness.leader as SimNode) : harness.follower();
    skew(node);
    const started = harness.cluster.engine.now;
    writes(harness, 2500, node);
    expect(harness.failures.map(({ node: name, err }) => [name, err.code])).toEqual([[node.name, 'ERR_DIVERGED']]);
    expect(harness.cluster.engine.now - started).toBeLessThan(3_000_000);
    if (leads) expect(harness.leader?.name).not.toBe(node.name);
    node.start();
    harness.until(30_000, 'it serves again', () => node.ready);
    expect(harness.asides(node)).toHaveLength(1);
    expect(String(harness.asides(node)[0]?.fields.reason)).toMatch(/^diverged: at entry \d+/);
    harness.load(1000);
    harness.settle();
    expect(alarmsOf(node)).toEqual([]);
  });

  test('that diverges twice within an hour keeps running, and raises no alarm', () => {
    const harness = new DiskHarness({ seed: 4, tuning: QUICK });
    harness.start();
    harness.load(500);
    const node = harness.follower();
    skew(node);
    writes(harness, 2500, node);
    node.start();
    harness.until(30_000, 'it serves again', () => node.ready);
    skew(node);
    writes(harness, 2500, node);
    expect(harness.failures).toHaveLength(1);
    expect(node.member?.isDiverged).toBe(true);
    expect(alarmsOf(node)).toEqual([]);
    const advice = harness.linesOf(node).findLast(({ msg }) => msg.includes('rejects all clients'))?.msg;
    expect(advice).toContain('replace it');
    expect(advice).not.toContain('restart it');
  });

  test('is verified after its rebuild although no client writes', () => {
    const harness = new DiskHarness({ seed: 7, tuning: { stateHashCheckMs: 200 }, config: { snapshotCount: 10_000 } });
    harness.start();
    const node = harness.follower();
    skew(node);
    writes(harness, 2500, node);
    expect(node.up).toBe(false);
    // The other members forget their hashes at a restart.
    harness.cluster.run(3000);
    for (const other of harness.nodes) other.crash('process');
    harness.start();
    expect(node.member?.isDiverged).toBe(false);
    harness.settle();
  });

  test('two members that differ raise CORRUPT for member 0', () => {
    const harness = new DiskHarness({ seed: 6, size: 2, tuning: QUICK });
    harness.start();
    harness.load(300);
    skew(harness.follower());
    harness.load(2500);
    expect(harness.failures).toEqual([]);
    expect(alarmsOf(harness.leader as SimNode)).toEqual([[0n, 2]]);
  });

  test('without the comparison of state hashes a diverged member keeps running', () => {
    const harness = new DiskHarness({ seed: 1, tuning: { ...QUICK, stateHashCheckMs: 0 } });
    harness.start();
    const node = harness.follower();
    skew(node);
    writes(harness, 2500, node);
    expect(harness.failures).toEqual([]);
    expect(() => harness.settle()).toThrow(/HashKV/);
  });
});

describe('a diverged member with --on-disk-damage=stop', () => {
  function diverged(seed: number, choose = (harness: DiskHarness) => harness.follower()) {
    const harness = new DiskHarness({ seed, tuning: QUICK, config: { onDiskDamage: 'stop', snapshotCount: 10_000 } });
    harness.start();
    const node = choose(harness);
    skew(node);
    writes(harness, 2500, node);
    expect(node.member?.isDiverged).toBe(true);
    return { harness, node };
  }

  function expectWrites(harness: DiskHarness, not: SimNode): void {
    writes(harness, 8000, not);
    const before = harness.acked.size;
    writes(harness, 1000, not);
    expect(harness.acked.size).toBeGreaterThan(before);
  }

  test('keeps its data, raises no alarm, and logs the way out', () => {
    const { harness, node } = diverged(5);
    expectWrites(harness, node);
    expect([harness.failures, harness.asides(node), alarmsOf(node)]).toEqual([[], [], []]);
    expect(harness.linesOf(node).map(({ msg }) => msg)).toContainEqual(
      expect.stringMatching(/rejects all.*replace it/),
    );
  });

  test.each([1, 2, 3, 4])('makes a quorum with one sound member, which then leads (seed %i)', (seed) => {
    const { harness, node } = diverged(seed);
    harness.leader?.crash('process');
    expectWrites(harness, node);
    expect(harness.leader).not.toBe(node);
  });

  test('hands leadership over whenever it gets it', () => {
    const { harness, node } = diverged(6, ({ leader }) => leader as SimNode);
    for (let round = 0; round < 3; round++) {
      harness.until(5000, 'a sound member leads', () => harness.leader !== null && harness.leader !== node);
      harness.leader?.enter((member) => member.inside.raft.transferLeadership(idOf(node)));
      harness.cluster.run(3000);
    }
    expect(harness.leader).not.toBe(node);
  });

  test.each([0, 1])('does not get leadership from a leader that stops, as follower %i', (n) => {
    const { harness, node } = diverged(6, ({ cluster, leader }) => cluster.nodes.filter((one) => one !== leader)[n]!);
    const old = harness.leader!;
    // The sound follower has the same log, and nothing but its fitness speaks for it.
    harness.cluster.run(1000);
    old.terminate();
    harness.cluster.run(1000, () => ![null, old].includes(harness.leader));
    expect([null, old, node]).not.toContain(harness.leader);
  });

  test('serves nobody after a restart, and is repaired by a start without the flag', () => {
    const { harness, node } = diverged(7);
    node.crash('none');
    node.start();
    writes(harness, 5000, node);
    expect([node.up, node.ready, node.member?.isDiverged]).toEqual([true, false, true]);
    node.crash('process');
    Object.assign(node.config, { onDiskDamage: 'repair' });
    harness.settle();
    expect([harness.failures, harness.asides(node).length]).toEqual([[], 1]);
  });

  test('leads to CORRUPT when a second member diverges', () => {
    const { harness, node } = diverged(8);
    const second = harness.nodes.find((other) => other !== node && other !== harness.leader) as SimNode;
    skew(second);
    writes(harness, 2500, node);
    expect(alarmsOf(harness.leader as SimNode)).toEqual([[0n, 2]]);
  });
});

test('members that restart, lag and receive snapshots do not count as diverged', () => {
  for (let seed = 20; seed < 23; seed++) {
    const harness = new DiskHarness({ seed, tuning: { ...QUICK, stateHashEvery: 1 } });
    harness.start();
    for (let round = 0; round < 2; round++) {
      harness.load(500);
      const node = harness.cluster.rng.pick(harness.nodes);
      node.crash(harness.cluster.rng.pick(['process', 'none', 'mixed']));
      harness.load(harness.cluster.rng.pick([100, 1500]));
      node.start();
    }
    harness.load(500);
    harness.settle();
    expect(harness.failures).toEqual([]);
    expect(harness.lines.filter((line) => line.level === 'error').map((line) => line.msg)).toEqual([]);
  }
});

describe('a member in quarantine', () => {
  const point: HashPoint[] = [[10, 1]];
  const trails = (...ids: bigint[]) => new Map(ids.map((id) => [id, point]));

  test.each<[string, bigint[], bigint[], bigint[], boolean]>([
    ['is cleared by a majority with a sound member', [1n, 2n], [1n, 2n, 3n], [1n], true],
    ['is not cleared by its own hash as the only voter', [1n], [1n], [1n], false],
    ['is not cleared by a learner', [1n, 2n], [1n], [1n], false],
    ['is not cleared by another member in quarantine', [1n, 2n], [1n, 2n, 3n], [1n, 2n], false],
    ['is not cleared by a minority', [1n, 2n], [1n, 2n, 3n, 4n], [1n], false],
  ])('%s', (_, agreeing, voters, quarantined, isCleared) => {
    expect(confirmedIndex(point, trails(...agreeing), voters, quarantined)).toBe(isCleared ? 10 : -1);
  });

  test('has no say in the verdict on another member', () => {
    const differing = new Map([...trails(1n, 2n), [3n, [[10, 2]] as HashPoint[]]]);
    expect(judge(differing, [1n, 2n, 3n], [1n, 2n])).toBeNull();
    expect(judge(differing, [1n, 2n, 3n], [1n])).toMatchObject({ diverged: [], undecided: true });
  });

  /** Returns a cluster whose log is too short for a rebuild. A follower has diverged, and keeps running. */
  function quarantined(seed: number, config: Partial<MemberConfig> = {}) {
    const harness = new DiskHarness({
      seed,
      tuning: QUICK,
      config: { onDiskDamage: 'stop', strictReconfigCheck: false, ...config },
    });
    harness.start();
    harness.load(1000);
    harness.cluster.run(500);
    const node = harness.follower();
    skew(node);
    writes(harness, 1500, node);
    expect(node.member?.isDiverged).toBe(true);
    const leader = harness.leader as SimNode;
    const third = harness.nodes.find((other) => other !== node && other !== leader) as SimNode;
    const messages = (of = node) => harness.linesOf(of).map(({ msg }) => msg);
    return { harness, node, leader, third, messages };
  }

  function restartForRepair(node: SimNode): void {
    node.crash('process');
    node.configure({ onDiskDamage: 'repair' });
    node.start();
  }

  test('keeps its log and its vote while another member is down, and exits once when that member is back', () => {
    const { harness, node, third, messages } = quarantined(11);
    third.crash('process');
    restartForRepair(node);
    const before = harness.acked.size;
    writes(harness, 15_000, node);
    expect(harness.acked.size).toBeGreaterThan(before);
    expect([harness.failures, harness.asides(node)]).toEqual([[], []]);
    expect(messages()).toContainEqual(expect.stringContaining('once the other voters have a quorum without it'));

    third.start();
    harness.until(30_000, 'it exits', () => !node.up);
    harness.settle();
    expect([harness.failures.length, harness.asides(node).length]).toEqual([1, 1]);
  });

  test('in a cluster of two never drops its log, raises no alarm, and advises to replace it', () => {
    const { harness, node, leader, third, messages } = quarantined(12);
    const id = idOf(third);
    leader.enter((member) => member.memberRemove(id, AS_ROOT, { ok: () => {}, fail: () => {} }));
    harness.until(30_000, 'the third member is gone', () => third.gone);
    harness.cluster.run(1000);
    restartForRepair(node);
    writes(harness, 15_000, node);
    const before = harness.acked.size;
    writes(harness, 1000, node);
    expect(harness.acked.size).toBeGreaterThan(before);
    expect([harness.failures, harness.asides(node), alarmsOf(leader)]).toEqual([[], [], []]);
    expect(messages()).toContainEqual(expect.stringContaining('remove this member while it still runs'));
  });

  test('as the last voter judges no learner while its alarm is raised', () => {
    const { harness, node, leader, third } = quarantined(16);
    const { cluster } = harness;
    const ignored = { ok: () => {}, fail: () => {} };
    const peers = harness.nodes.map(({ name }) => ({ name, peerUrls: [`http://${name}:2380`] }));
    leader.enter((member) => member.memberAdd({ peerUrls: ['http://m4:2380'], isLearner: true }, AS_ROOT, ignored));
    cluster.run(1000);
    const learner = cluster.addNode('m4', peers);
    learner.start();
    harness.until(30_000, 'the learner serves', () => learner.ready);
    writes(harness, 500, node);
    for (const id of [idOf(third), idOf(leader)]) {
      leader.enter((member) => member.memberRemove(id, AS_ROOT, ignored));
      cluster.run(10_000);
    }
    expect(alarmsOf(node)).toEqual([[idOf(node), 2]]);
    expect(learner.member?.isDiverged).toBe(false);
  });

  test('as the only up-to-date voter sends no snapshot, and says why the cluster waits', () => {
    const { harness, node, leader, third, messages } = quarantined(13);
    third.crash('process');
    writes(harness, 8000, node);
    leader.crash('process');
    third.start();
    harness.cluster.run(30_000);
    expect(third.ready).toBe(false);
    expect(messages()).toContainEqual(expect.stringContaining('a peer needs a snapshot'));

    leader.start();
    harness.until(60_000, 'the third member serves', () => third.ready);
    expect(third.member?.revision).toBe(leader.member?.revision);
  });

  test('makes a sound member write a new snapshot, and name the earlier ones', () => {
    const { harness, node, leader } = quarantined(14, { backupUrl: 'file:///backup' });
    writes(harness, 5000, node);
    const snapshots = [...harness.cluster.objects.objects.keys()].filter((name) => name.endsWith('.snap')).sort();
    const warnings = harness
      .linesOf(leader)
      .filter(({ msg }) => msg.includes('may have written these earlier snapshots'));
    expect(warnings.map(({ fields }) => fields.files)).toEqual([snapshots.slice(0, -1)]);
  });

  test('gets that snapshot although a peer has reported a doubt beyond the end of the log', () => {
    const harness = new DiskHarness({ seed: 15, tuning: QUICK, config: { backupUrl: 'file:///backup' } });
    harness.start();
    harness.load(1000);
    const node = harness.follower();
    // A member of the cluster from before a restore has a longer log.
    const status = { history: null, snapshotDoubt: 2 ** 40 };
    node.enter(({ inside }) => inside.hub.request(idOf(harness.leader as SimNode), 'backup', status, 1000, () => {}));
    harness.cluster.run(5000);
    const snapshots = () => [...harness.cluster.objects.objects.keys()].filter((name) => name.endsWith('.snap')).length;
    const before = snapshots();
    skew(node);
    writes(harness, 6500, node);
    expect(snapshots()).toBe(before + 1);
  });
});

describe('a leader that has diverged, and does not know it yet', () => {
  test.each([
    ['all members run', false],
    ['no majority can judge it', true],
  ])('writes no snapshot to the backup while %s', (_, isOneDown) => {
    const harness = new DiskHarness({ seed: 16, config: { backupUrl: 'file:///backup', onDiskDamage: 'stop' } });
    harness.start();
    harness.load(1000);
    const leader = harness.leader as SimNode;
    if (isOneDown) harness.follower().crash('process');
    const requestSnapshot = (): string => {
      const outcomes: string[] = [];
      const done = { ok: () => outcomes.push('written'), fail: () => outcomes.push('failed') };
      leader.enter((member) => member.backupNow(AS_ROOT, done));
      harness.until(30_000, 'the request ends', () => outcomes.length > 0);
      return outcomes[0]!;
    };
    expect(requestSnapshot()).toBe('written');

    skew(leader);
    harness.put(leader);
    harness.cluster.run(100);
    expect(requestSnapshot()).toBe('failed');
    const wrongRevision = leader.member!.revision;
    const snapshots = [...harness.cluster.objects.objects.keys()].filter((name) => name.endsWith('.snap'));
    expect(snapshots.filter((name) => name.match(/\d{16}-(\d+)/)![1] === String(wrongRevision))).toEqual([]);
  });
});

describe('the scenario of divergence among other faults', () => {
  test.each([1, 2, 3, 4, 5, 6, 7, 8])('passes with seed %i', (seed) => {
    expect(divergenceScenario(seed)).toBeNull();
  });
});
