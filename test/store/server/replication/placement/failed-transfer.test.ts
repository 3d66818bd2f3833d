/** A second fault hits while a leader with a slow disk transfers leadership. On etcd that leader would stay, and writes would be slow. */
import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../../src/base/util/rng.js';
import type { SimNode } from '../../../../../src/sim/env/node.js';
import { HandOverHarness } from '../../../../../src/sim/selftest/scenarios/hand-over/harness.js';
import { send } from '../../../../../src/sim/selftest/workload/requests.js';
import { FOR_GOOD_MS, slowDisk } from '../../../../sim/support/lasting-faults.js';

const SYNC_MS = 2200;
/** A write waits for the sync in progress and for its own. A transfer blocks writes for an election timeout. */
const PAUSE_MS_MAX = 2 * SYNC_MS + 1000;
const PUT = { kind: 'put', key: 'k', value: 'v', lease: '0', prev: false } as const;

type Fault = (harness: HandOverHarness, victim: SimNode, other: SimNode) => void;

const FAULTS: Record<string, Fault> = {
  crashes: (_harness, victim) => victim.crash('process'),
  freezes: (_harness, victim) => victim.pause(),
  'is cut off': ({ scene }, victim) => scene.cut(scene.pairs([victim], scene.others([victim])), FOR_GOOD_MS),
  'loses its link to the other follower': ({ scene }, victim, other) =>
    scene.cut(scene.pairs([victim], [other]), FOR_GOOD_MS),
};

/** Sends 50 puts per second. @returns a function that tells the longest time without an acknowledgement so far, in ms */
function timePauses({ cluster: { engine } }: HandOverHarness, at: SimNode): () => number {
  let lastUs = engine.now;
  let longestUs = 0;
  const ok = (): void => {
    longestUs = Math.max(longestUs, engine.now - lastUs);
    lastUs = engine.now;
  };
  const put = (): void => {
    at.enter((member) => send(member, PUT, { ok, fail: () => {} }));
    engine.schedule(20_000, put);
  };
  put();
  return () => Math.max(longestUs, engine.now - lastUs) / 1000;
}

/** The fault hits a follower `afterMs` after the leader's disk has slowed down, or as the transfer begins if that is sooner. */
function expectLeaderGoesOn(fault: Fault, afterMs: number, victimIndex: number): void {
  const harness = new HandOverHarness(new Rng(afterMs), { size: 3 });
  const { cluster, leader, followers, term } = harness;
  const longestPauseMs = timePauses(harness, leader);
  cluster.run(500);
  slowDisk(leader, SYNC_MS);
  cluster.run(afterMs, () => leader.member!.inside.raft.status().leadTransferee !== 0n);
  fault(harness, followers[victimIndex]!, followers[1 - victimIndex]!);
  cluster.run(3 * SYNC_MS);
  expect(longestPauseMs()).toBeLessThan(PAUSE_MS_MAX);
  expect(harness.term).toBe(term);
}

test('a leader whose disk hangs for good gives way, although it reaches only half of the voters that still work', () => {
  const { cluster, scene, leader, followers } = new HandOverHarness(new Rng(1), { size: 5 });
  const [near, , far, dead] = followers as SimNode[];
  dead!.crash('process');
  scene.cut(scene.pairs([leader], [far!]), FOR_GOOD_MS);
  leader.hangDisk();
  let isWritten = false;
  const done = { ok: () => (isWritten = true), fail: () => {} };
  for (let seconds = 0; seconds < 15 && !isWritten; seconds++) {
    near!.enter((member) => send(member, PUT, done));
    cluster.run(1000);
  }
  expect(isWritten).toBe(true);
});

describe.each([0, 1])('a leader with a slow disk goes on without an election if follower %i', (victimIndex) => {
  test.each(Object.keys(FAULTS))('%s just before or as the transfer begins', (name) => {
    for (const afterMs of [250, 350, 1000]) expectLeaderGoesOn(FAULTS[name]!, afterMs, victimIndex);
  });

  test('gets a disk that hangs just before the transfer', () => {
    for (const afterMs of [250, 350]) expectLeaderGoesOn((_harness, victim) => victim.hangDisk(), afterMs, victimIndex);
  });
});
