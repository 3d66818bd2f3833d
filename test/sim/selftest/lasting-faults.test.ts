/** A leader that could go on must not give way to a successor that cannot win its election. */
import { expect, test } from 'vitest';
import { Rng } from '../../../src/base/util/rng.js';
import type { SimNode } from '../../../src/sim/env/node.js';
import { HandOverHarness } from '../../../src/sim/selftest/scenarios/hand-over/harness.js';
import { drawLastingFaults } from '../../faults/search/lasting-layer.js';
import { FOR_GOOD_MS, slowDisk, unservedCalls } from '../support/lasting-faults.js';

interface Situation {
  readonly size: number;
  /** @returns the members whose clients must be served */
  begin(harness: HandOverHarness, leader: SimNode, followers: [SimNode, SimNode, ...SimNode[]]): SimNode[];
}

const LEADER_MUST_STAY: Record<string, Situation> = {
  'its syncs take 2.2 s, and one of three members is down': {
    size: 3,
    begin(_harness, leader, [down, sound]) {
      down.crash('process');
      slowDisk(leader, 2200);
      return [leader, sound];
    },
  },
  'it shares a disk with syncs of 2.5 s with one of two followers': {
    size: 3,
    begin(_harness, leader, [slow, sound]) {
      for (const node of [leader, slow]) slowDisk(node, 2500);
      return [leader, sound];
    },
  },
  'the syncs of three members take 3 s, 2.2 s and no time': {
    size: 3,
    begin(_harness, leader, [slow, sound]) {
      slowDisk(leader, 3000);
      slowDisk(slow, 2200);
      return [sound];
    },
  },
  'its syncs take 2.2 s, and its two followers cannot reach each other': {
    size: 3,
    begin({ scene }, leader, [one, other]) {
      scene.cut(scene.pairs([one], [other]), FOR_GOOD_MS);
      slowDisk(leader, 2200);
      return [leader, one, other];
    },
  },
  'its syncs take 2.2 s, and it has one follower': {
    size: 2,
    begin(_harness, leader, [sound]) {
      slowDisk(leader, 2200);
      return [leader, sound];
    },
  },
  'its links are slow, and so are the disks of three of its four followers': {
    size: 5,
    begin(harness, leader, [sound, ...slow]) {
      harness.degrade(leader, { delayUs: 50_000 });
      for (const node of slow) slowDisk(node, 2200);
      return [leader, sound];
    },
  },
};

const SEEDS = [1, 2];

test.each(Object.keys(LEADER_MUST_STAY))('a leader stays, and the cluster serves, if %s', (name) => {
  const { size, begin } = LEADER_MUST_STAY[name]!;
  for (const seed of SEEDS) {
    const harness = new HandOverHarness(new Rng(seed), { size });
    const { term, leader, followers } = harness;
    const served = begin(harness, leader, followers as [SimNode, SimNode]);
    unservedCalls(harness, served, 20_000);
    expect({ seed, unserved: unservedCalls(harness, served, 20_000), term: harness.term }).toEqual({
      seed,
      unserved: [],
      term,
    });
  }
});

test.each([
  { size: 3, down: 0, followerSyncMs: 1 },
  { size: 3, down: 0, followerSyncMs: 150 },
  { size: 5, down: 1, followerSyncMs: 1 },
])('a leader whose disk hangs gives way at once, with %j', ({ size, down, followerSyncMs }) => {
  for (const seed of SEEDS) {
    const harness = new HandOverHarness(new Rng(seed), { size });
    const { term, leader, followers } = harness;
    for (const node of followers.splice(0, down)) node.crash('process');
    for (const node of followers) slowDisk(node, followerSyncMs);
    harness.run(1000);
    leader.hangDisk();
    // The transfer is due after half an election timeout, and the successor must have the last entry before it campaigns.
    unservedCalls(harness, followers, 650 + 2 * followerSyncMs);
    expect({ seed, term: harness.term }).toEqual({ seed, term: term + 1 });
    expect(unservedCalls(harness, followers, 5000)).toEqual([]);
  }
});

test.each<[string, (follower: SimNode, harness: HandOverHarness) => void]>([
  ['needs 700 ms for a sync', (follower) => slowDisk(follower, 700)],
  ['is 300 ms away', (follower, harness) => harness.degrade(follower, { delayUs: 150_000 })],
])('a leader whose disk hangs for good gives way in the end, although one follower %s', (_name, degrade) => {
  const harness = new HandOverHarness(new Rng(1), { size: 3 });
  const { leader, followers } = harness;
  degrade(followers[0]!, harness);
  leader.hangDisk();
  unservedCalls(harness, followers, 20_000);
  expect(followers).toContain(harness.leader);
  expect(unservedCalls(harness, followers, 10_000)).toEqual([]);
});

test('a leader whose disk hangs for good stays if an election would take long, and its followers go on writing', () => {
  const harness = new HandOverHarness(new Rng(1), { size: 3 });
  const { term, leader, followers } = harness;
  const [slow, sound] = followers as [SimNode, SimNode];
  slowDisk(slow, 2500);
  leader.hangDisk();
  unservedCalls(harness, [sound], 20_000);
  expect(unservedCalls(harness, [sound], 10_000)).not.toContain(`${sound.name} has not committed a write`);
  expect(harness.term).toBe(term);
});

test.each([1200, 2500])('a leader is elected although the quorum needs a voter with syncs of %i ms', (syncMs) => {
  for (const seed of SEEDS) {
    const harness = new HandOverHarness(new Rng(seed), { size: 3 });
    const { term, leader, followers } = harness;
    slowDisk(followers[1]!, syncMs);
    leader.crash('process');
    expect({ seed, unserved: unservedCalls(harness, followers, 20_000) }).toEqual({ seed, unserved: [] });
    expect(harness.term).toBeLessThanOrEqual(term + 2);
  }
});

test('the cluster goes on under drawn faults that last, wherever progress is due', () => {
  const runs = Array.from({ length: 30 }, (_, seed) => drawLastingFaults(seed));
  const due = runs.filter(({ steps, play }) => play(steps) === 'shown');
  expect(due.length).toBeGreaterThanOrEqual(10);
});
