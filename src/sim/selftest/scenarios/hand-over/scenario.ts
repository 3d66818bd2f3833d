/** Checks that leadership leaves a bad machine and comes to rest. That takes longer than a run's load, so it has a cluster of its own. */
import { Rng } from '../../../../base/util/rng.js';
import { LASTING_MS } from '../../faults/kinds.js';
import { HarnessFailure } from '../harness.js';
import type { Degradation } from './harness.js';
import { HandOverHarness } from './harness.js';
import { judgeHandOver } from './judge.js';
import type { Layout } from './layouts.js';
import { BROKEN_DISTANT_LINE, thinUplinks } from './layouts.js';

const NO_DEADLINE = { deadline: 0 };
const FAR: Degradation = { delayUs: 50_000 };

function drawDegradation(rng: Rng): Degradation {
  return rng.pick<Degradation>([
    { delayUs: 1000 * rng.pick([10, 25, 50, 150]) },
    { lossPercent: rng.pick([10, 20, 30]) },
    { stopMs: 400, everyMs: rng.pick([500, 800]) },
    { stopMs: rng.pick([80, 150]), everyMs: 200 },
  ]);
}

function mustDoNoHarm(rng: Rng, layout: Layout): void {
  const { harms } = judgeHandOver(rng.u32(), layout);
  if (harms.length > 0) throw new HarnessFailure(harms.join('; '));
}

export const LEADER_SITUATIONS = {
  'a degraded leader hands over once, to a sound member'(harness) {
    const bad = [harness.leader, ...harness.followers.slice(3)];
    for (const node of bad) harness.degrade(node, drawDegradation(harness.rng));
    harness.mustMoveFrom(bad);
    harness.mustRest();
  },
  'a leader that cannot reach a follower hands over to a member that reaches both'(harness) {
    const { leader, scene } = harness;
    const follower = harness.rng.pick(harness.followers);
    scene.cut(scene.pairs([leader], [follower]), LASTING_MS);
    harness.cutOff.add(follower);
    harness.mustMoveFrom([leader, follower]);
    harness.cutOff.clear();
    harness.mustRest();
  },
  'a degraded follower moves nothing'(harness) {
    harness.degrade(harness.rng.pick(harness.followers), drawDegradation(harness.rng));
    harness.mustRest();
  },
  'equally degraded machines move nothing'(harness) {
    const how = harness.rng.chance(1, 4) ? { lossPercent: 1 } : drawDegradation(harness.rng);
    for (const node of harness.cluster.nodes) harness.degrade(node, how);
    harness.mustRest();
  },
  'a leader that is only a little slower stays'(harness) {
    for (const node of harness.followers) harness.degrade(node, { delayUs: 35_000 });
    harness.degrade(harness.leader, FAR);
    harness.mustRest();
  },
  'a hiccup moves nothing'(harness) {
    harness.degrade(harness.leader, drawDegradation(harness.rng), 5000);
    harness.mustRest(20_000);
  },
  'a busy leader stays'(harness) {
    harness.degrade(harness.leader, { stopMs: harness.rng.pick([100, 290]), everyMs: 300, isBusy: true });
    harness.mustRest();
  },
  'a leader that the operator has chosen stays'(harness) {
    const chosen = harness.rng.pick(harness.cluster.nodes);
    harness.call<void>(harness.leader, (member, done) => member.moveLeader(chosen.member!.memberId, NO_DEADLINE, done));
    harness.cluster.run(1000);
    harness.degrade(chosen, drawDegradation(harness.rng));
    harness.mustRest();
  },
  'one broken line does not send the leader abroad': ({ rng }) => mustDoNoHarm(rng, BROKEN_DISTANT_LINE),
  'a leader that fills a thin uplink stays': ({ rng }) =>
    mustDoNoHarm(rng, thinUplinks(256, { valueBytes: 5000, pauseMs: 0 })),
  'a fault that follows the leader moves it ever more rarely, and an abandoned lease expires'(harness) {
    const { term } = harness;
    harness.call(harness.leader, (member, done) => member.leaseGrant({ id: 1n, ttl: 45 }, NO_DEADLINE, done));
    for (let seconds = 0; seconds < 180; seconds++) {
      harness.degrade(harness.leader, FAR, 1100);
      harness.run(1000);
    }
    // Pauses of 15, 30, 60 and 120 s leave room for four transfers.
    if (harness.term > term + 4) throw new HarnessFailure(`leadership has moved ${harness.term - term} times in 180 s`);
    if (harness.leader.member?.leases().length !== 0) throw new HarnessFailure('the lease has outlived four TTLs');
  },
} satisfies Record<string, (harness: HandOverHarness) => void>;

export type LeaderSituation = keyof typeof LEADER_SITUATIONS;

/** Returns the situation of a seed. Most seeds have none. */
export function drawnLeaderSituation(seed: number): LeaderSituation | null {
  const rng = new Rng(seed).split('leader situation');
  return rng.chance(1, 5) ? rng.pick(Object.keys(LEADER_SITUATIONS) as LeaderSituation[]) : null;
}

/** @returns what went wrong, for a report */
export function handOverScenario(seed: number, situation = drawnLeaderSituation(seed)): string | null {
  if (situation === null) return null;
  try {
    LEADER_SITUATIONS[situation](new HandOverHarness(new Rng(seed).split('leader drill')));
    return null;
  } catch (err) {
    if (err instanceof HarnessFailure) return `${situation}: ${err.message}`;
    throw err;
  }
}
