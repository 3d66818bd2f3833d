import { describe, expect, test } from 'vitest';
import type { LogFields, Logger } from '../../../../../src/base/util/interfaces/log.js';
import { nullLogger } from '../../../../../src/base/util/interfaces/log.js';
import { Rng } from '../../../../../src/base/util/rng.js';
import type { SimNode } from '../../../../../src/sim/env/node.js';
import { CLEAR_LINE } from '../../../../../src/sim/faults/degraded.js';
import { LASTING_MS } from '../../../../../src/sim/faults/kinds.js';
import type { Degradation } from '../../../../../src/sim/scenarios/hand-over/harness.js';
import { LeaderLab } from '../../../../../src/sim/scenarios/hand-over/harness.js';
import type { LeaderSituation } from '../../../../../src/sim/scenarios/hand-over/scenario.js';
import { LEADER_SITUATIONS, leaderDrill } from '../../../../../src/sim/scenarios/hand-over/scenario.js';

const FAR = { delayUs: 50_000 };
const QUIET = { maxDelayUs: 300, slowOneIn: 0 };

function labOf(options: ConstructorParameters<typeof LeaderLab>[1] = {}): LeaderLab {
  return new LeaderLab(new Rng(1), { size: 3, net: QUIET, ...options });
}

function named(lab: LeaderLab): string[][] {
  return lab.leader.member!.metrics().degraded.map(({ member, peer }) => [member, peer].filter(Boolean).sort());
}

/** Lets a member answer no request, as an older release does with those that it does not know. @returns the kinds that arrive */
function refuseRequests({ member }: SimNode): string[] {
  const kinds: string[] = [];
  member!.inside.hub.handlers.onRequest = (_from, kind, _body, reply) => {
    kinds.push(kind);
    reply({ code: 'ERR_UNKNOWN_REQUEST', message: kind }, null);
  };
  return kinds;
}

test.each(Object.keys(LEADER_SITUATIONS) as LeaderSituation[])('%s', (situation) => {
  expect(leaderDrill(1, situation)).toBeNull();
});

describe.each([3, 5])('among %i members', (size) => {
  test.each<Degradation>([
    { delayUs: 5000 },
    { delayUs: 200_000 },
    { lossPercent: 5 },
    { stopMs: 80, everyMs: 100 },
    { stopMs: 200, everyMs: 1000 },
    { stopMs: 700, everyMs: 1000 },
  ])('a leader with %j hands over within 20 s, and is then named as degraded', (how) => {
    const lab = labOf({ size });
    const { leader } = lab;
    lab.degrade(leader, how);
    lab.mustMoveFrom([leader]);
    lab.mustRest(20_000);
    expect(named(lab)).toEqual([[leader.name]]);
  });
});

test('the log gives the reason for a hand-over, with the figures', () => {
  const lines = new Map<string, LogFields | undefined>();
  const logger: Logger = { ...nullLogger, with: () => logger, warn: (text, fields) => lines.set(text, fields) };
  const lab = labOf({ logger });
  lab.degrade(lab.leader, FAR);
  lab.run(20_000);
  expect(lines.get('handing leadership over to a member that reaches a quorum faster')).toMatchObject({
    'quorum-round-trip-ms': expect.closeTo(100, -1),
    'transferee-quorum-round-trip-ms': expect.closeTo(0, -1),
  });
});

test.each(['slow', 'cut'])('a %s link between two followers is named until it recovers', (fault) => {
  const lab = labOf();
  const { followers, scene } = lab;
  const pairs = scene.pairs(followers.slice(0, 1), followers.slice(1));
  if (fault === 'cut') scene.cut(pairs, 20_000);
  else scene.shape(pairs, { ...CLEAR_LINE, ...FAR }, 20_000);
  lab.mustRest(20_000);
  expect(named(lab)).toEqual([followers.map(({ name }) => name)]);
  lab.mustRest(45_000);
  expect(named(lab)).toEqual([]);
});

/** Returns the different values that the metric has within `seconds`. */
function namedDuring(lab: LeaderLab, seconds: number): string[] {
  const values = Array.from({ length: seconds }, () => {
    lab.run(1000);
    return named(lab).join(' ');
  });
  return [...new Set(values)];
}

test('a follower behind a wrong MTU is named without a gap until the fault ends', () => {
  const lab = labOf();
  const follower = lab.followers[0]!;
  const setWrongMtu = (isWrong: boolean): void => {
    for (const [from, to] of lab.scene.pairs([follower], lab.scene.others([follower])))
      lab.cluster.net.setWrongMtu(from, to, isWrong);
  };
  lab.valueBytes = 3000;
  lab.cutOff.add(follower);
  setWrongMtu(true);
  lab.mustRest(20_000);
  expect(namedDuring(lab, 40)).toEqual([follower.name]);
  setWrongMtu(false);
  lab.mustRest(20_000);
  expect(named(lab)).toEqual([]);
});

test('a slow leader does not hand over to a follower behind a wrong MTU', () => {
  const lab = labOf();
  const { leader, followers, scene } = lab;
  for (const follower of followers) {
    lab.cutOff.add(follower);
    for (const [from, to] of scene.pairs([follower], scene.others([follower])))
      lab.cluster.net.setWrongMtu(from, to, true);
  }
  lab.degrade(leader, FAR);
  lab.run(60_000);
  expect(lab.leader).toBe(leader);
});

test('a follower whose line is thinner than the load is named without a gap', () => {
  const lab = labOf();
  const follower = lab.followers[0]!;
  lab.valueBytes = 10_000;
  lab.cutOff.add(follower);
  lab.degrade(follower, { bytesPerSecond: 20_000, queueUs: 50_000 });
  lab.mustRest(50_000);
  expect(namedDuring(lab, 60)).toEqual([follower.name]);
});

test.each<[Degradation, number]>([
  [{ lossPercent: 3 }, 10],
  [{ stopMs: 300, everyMs: 2000 }, 10],
  [FAR, 5000],
])('a follower with %j stays named under values of %i bytes', (how, valueBytes) => {
  const lab = labOf();
  const follower = lab.followers[0]!;
  lab.valueBytes = valueBytes;
  lab.degrade(follower, how);
  lab.mustRest(60_000);
  expect(namedDuring(lab, 120)).toEqual([follower.name]);
});

test('a member that is down is not named as degraded', () => {
  const lab = labOf();
  lab.followers[0]!.crash('process');
  lab.mustRest(20_000);
  expect(named(lab)).toEqual([]);
});

test('with --auto-move-leader=false a degraded leader stays, and is named', () => {
  const lab = labOf({ config: { autoMoveLeader: false } });
  lab.degrade(lab.leader, FAR);
  lab.mustRest();
  expect(named(lab)).toEqual([[lab.leader.name]]);
});

test('a healthy cluster sends no probes', () => {
  const lab = labOf();
  lab.run(10_000);
  const kinds = refuseRequests(lab.followers[0]!);
  lab.mustRest();
  expect(new Set(kinds)).toEqual(new Set(['state-hashes']));
});

test('a leader that sends in bulk stays until the load drops', () => {
  const lab = labOf();
  lab.valueBytes = 120_000;
  lab.degrade(lab.leader, FAR);
  lab.mustRest(20_000);
  lab.valueBytes = 10;
  lab.mustMoveFrom([lab.leader], 45_000);
});

test('bursts of writes that fill the links cause no survey', () => {
  const lab = labOf();
  lab.run(10_000);
  const kinds = refuseRequests(lab.followers[0]!);
  for (let burst = 0; burst < 6; burst++) {
    lab.valueBytes = 250_000;
    lab.degrade(lab.leader, { delayUs: 20_000 }, 2000);
    lab.run(2000);
    lab.valueBytes = 10;
    lab.run(6000);
  }
  expect(kinds).not.toContain('measure-links');
});

test('a slow link between two followers is named although the leader sends in bulk', () => {
  const lab = labOf();
  const { followers, scene } = lab;
  lab.valueBytes = 120_000;
  scene.shape(scene.pairs(followers.slice(0, 1), followers.slice(1)), { ...CLEAR_LINE, ...FAR }, LASTING_MS);
  lab.mustRest(35_000);
  expect(named(lab)).toEqual([followers.map(({ name }) => name)]);
});

test('members that report nothing get leadership only from a leader that stops', () => {
  const lab = labOf();
  const { leader, followers } = lab;
  for (const node of followers) refuseRequests(node);
  lab.degrade(leader, FAR);
  lab.mustRest(20_000);
  leader.terminate();
  lab.cluster.run(80);
  expect(followers.some(({ member }) => member!.inside.raft.isLeader)).toBe(true);
});

test.each([0, 1, 2, 3])(
  'a chosen leader that stops hands over to the only follower (%i) that reaches all others',
  (n) => {
    const lab = labOf({ size: 5 });
    const { leader, followers, scene } = lab;
    const [best] = followers.splice(n, 1);
    lab.call<void>(leader, (member, done) => member.moveLeader(member.memberId, { deadline: 0 }, done));
    scene.cut(scene.pairs(followers.slice(0, 1), followers.slice(1)), LASTING_MS);
    lab.mustRest(15_000);
    leader.terminate();
    lab.cluster.run(100);
    expect(lab.leader.name).toBe(best!.name);
  },
);
