/** Checks that leadership leaves a bad machine and comes to rest. That takes longer than a run's load, so it has a cluster of its own. */
import { Rng } from '../../../base/util/rng.js';
import { LASTING_MS } from '../../faults/kinds.js';
import { LabFailure } from '../harness.js';
import type { Degradation } from './harness.js';
import { LeaderLab } from './harness.js';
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
  if (harms.length > 0) throw new LabFailure(harms.join('; '));
}

export const LEADER_SITUATIONS = {
  'a degraded leader hands over once, to a sound member'(lab) {
    const bad = [lab.leader, ...lab.followers.slice(3)];
    for (const node of bad) lab.degrade(node, drawDegradation(lab.rng));
    lab.mustMoveFrom(bad);
    lab.mustRest();
  },
  'a leader that cannot reach a follower hands over to a member that reaches both'(lab) {
    const { leader, scene } = lab;
    const follower = lab.rng.pick(lab.followers);
    scene.cut(scene.pairs([leader], [follower]), LASTING_MS);
    lab.cutOff.add(follower);
    lab.mustMoveFrom([leader, follower]);
    lab.cutOff.clear();
    lab.mustRest();
  },
  'a degraded follower moves nothing'(lab) {
    lab.degrade(lab.rng.pick(lab.followers), drawDegradation(lab.rng));
    lab.mustRest();
  },
  'equally degraded machines move nothing'(lab) {
    const how = lab.rng.chance(1, 4) ? { lossPercent: 1 } : drawDegradation(lab.rng);
    for (const node of lab.cluster.nodes) lab.degrade(node, how);
    lab.mustRest();
  },
  'a leader that is only a little slower stays'(lab) {
    for (const node of lab.followers) lab.degrade(node, { delayUs: 35_000 });
    lab.degrade(lab.leader, FAR);
    lab.mustRest();
  },
  'a hiccup moves nothing'(lab) {
    lab.degrade(lab.leader, drawDegradation(lab.rng), 5000);
    lab.mustRest(20_000);
  },
  'a busy leader stays'(lab) {
    lab.degrade(lab.leader, { stopMs: lab.rng.pick([100, 290]), everyMs: 300, isBusy: true });
    lab.mustRest();
  },
  'a leader that the operator has chosen stays'(lab) {
    const chosen = lab.rng.pick(lab.cluster.nodes);
    lab.call<void>(lab.leader, (member, done) => member.moveLeader(chosen.member!.memberId, NO_DEADLINE, done));
    lab.cluster.run(1000);
    lab.degrade(chosen, drawDegradation(lab.rng));
    lab.mustRest();
  },
  'one broken line does not send the leader abroad': ({ rng }) => mustDoNoHarm(rng, BROKEN_DISTANT_LINE),
  'a leader that fills a thin uplink stays': ({ rng }) =>
    mustDoNoHarm(rng, thinUplinks(256, { valueBytes: 5000, pauseMs: 0 })),
  'an abandoned lease expires under a fault that follows the leader'(lab) {
    const ttl = 45;
    lab.call(lab.leader, (member, done) => member.leaseGrant({ id: 1n, ttl }, NO_DEADLINE, done));
    for (let seconds = 0; seconds < 4 * ttl; seconds++) {
      lab.degrade(lab.leader, FAR, 1100);
      lab.run(1000);
      if (lab.leader.member?.leases().length === 0) return;
    }
    throw new LabFailure(`the lease has outlived four TTLs, in ${lab.term} terms`);
  },
} satisfies Record<string, (lab: LeaderLab) => void>;

export type LeaderSituation = keyof typeof LEADER_SITUATIONS;

/** Returns the situation of a seed. Most seeds have none. */
export function drawnLeaderSituation(seed: number): LeaderSituation | null {
  const rng = new Rng(seed).split('leader situation');
  return rng.chance(1, 5) ? rng.pick(Object.keys(LEADER_SITUATIONS) as LeaderSituation[]) : null;
}

/** @returns what went wrong, for a report */
export function leaderDrill(seed: number, situation = drawnLeaderSituation(seed)): string | null {
  if (situation === null) return null;
  try {
    LEADER_SITUATIONS[situation](new LeaderLab(new Rng(seed).split('leader drill')));
    return null;
  } catch (err) {
    if (err instanceof LabFailure) return `${situation}: ${err.message}`;
    throw err;
  }
}
