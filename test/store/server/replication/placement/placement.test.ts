import { describe, expect, test } from 'vitest';
import type { LogFields, Logger } from '../../../../../src/base/util/interfaces/log.js';
import { nullLogger } from '../../../../../src/base/util/interfaces/log.js';
import { Rng } from '../../../../../src/base/util/rng.js';
import type { SimNode } from '../../../../../src/sim/env/node.js';
import { CLEAR_LINE } from '../../../../../src/sim/selftest/faults/degraded.js';
import { LASTING_MS } from '../../../../../src/sim/selftest/faults/kinds.js';
import type { Degradation } from '../../../../../src/sim/selftest/scenarios/hand-over/harness.js';
import { HandOverHarness } from '../../../../../src/sim/selftest/scenarios/hand-over/harness.js';
import type { LeaderSituation } from '../../../../../src/sim/selftest/scenarios/hand-over/scenario.js';
import { handOverScenario, LEADER_SITUATIONS } from '../../../../../src/sim/selftest/scenarios/hand-over/scenario.js';

const FAR = { delayUs: 50_000 };
const QUIET = { maxDelayUs: 300, slowOneIn: 0 };

function harnessOf(options: ConstructorParameters<typeof HandOverHarness>[1] = {}): HandOverHarness {
  return new HandOverHarness(new Rng(1), { size: 3, net: QUIET, ...options });
}

function named(harness: HandOverHarness): string[][] {
  return harness.leader.member!.metrics().degraded.map(({ member, peer }) => [member, peer].filter(Boolean).sort());
}

/** Lets a member answer no request, as an etcd does with those that it does not know. @returns the kinds that arrive */
function refuseRequests({ member }: SimNode): string[] {
  const kinds: string[] = [];
  member!.inside.hub.handlers.onRequest = (_from, kind, _body, reply) => {
    kinds.push(kind);
    reply({ code: 'ERR_UNKNOWN_REQUEST', message: kind }, null);
  };
  return kinds;
}

test.each(Object.keys(LEADER_SITUATIONS) as LeaderSituation[])('%s', (situation) => {
  expect(handOverScenario(1, situation)).toBeNull();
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
    const harness = harnessOf({ size });
    const { leader } = harness;
    harness.degrade(leader, how);
    harness.mustMoveFrom([leader]);
    harness.mustRest(20_000);
    expect(named(harness)).toEqual([[leader.name]]);
  });
});

test('the log gives the reason for a hand-over, with the figures', () => {
  const lines = new Map<string, LogFields | undefined>();
  const logger: Logger = { ...nullLogger, with: () => logger, warn: (text, fields) => lines.set(text, fields) };
  const harness = harnessOf({ logger });
  harness.degrade(harness.leader, FAR);
  harness.run(20_000);
  expect(lines.get('handing leadership over to a member that reaches a quorum faster')).toMatchObject({
    'quorum-round-trip-ms': expect.closeTo(100, -1),
    'transferee-quorum-round-trip-ms': expect.closeTo(0, -1),
  });
});

test.each(['slow', 'cut'])('a %s link between two followers is named until it recovers', (fault) => {
  const harness = harnessOf();
  const { followers, scene } = harness;
  const pairs = scene.pairs(followers.slice(0, 1), followers.slice(1));
  if (fault === 'cut') scene.cut(pairs, 20_000);
  else scene.shape(pairs, { ...CLEAR_LINE, ...FAR }, 20_000);
  harness.mustRest(20_000);
  expect(named(harness)).toEqual([followers.map(({ name }) => name)]);
  harness.mustRest(45_000);
  expect(named(harness)).toEqual([]);
});

/** Returns the different values that the metric has within `seconds`. */
function namedDuring(harness: HandOverHarness, seconds: number): string[] {
  const values = Array.from({ length: seconds }, () => {
    harness.run(1000);
    return named(harness).join(' ');
  });
  return [...new Set(values)];
}

test('a follower behind a wrong MTU is named without a gap until the fault ends', () => {
  const harness = harnessOf();
  const follower = harness.followers[0]!;
  const setWrongMtu = (isWrong: boolean): void => {
    for (const [from, to] of harness.scene.pairs([follower], harness.scene.others([follower])))
      harness.cluster.net.setWrongMtu(from, to, isWrong);
  };
  harness.valueBytes = 3000;
  harness.cutOff.add(follower);
  setWrongMtu(true);
  harness.mustRest(20_000);
  expect(namedDuring(harness, 40)).toEqual([follower.name]);
  setWrongMtu(false);
  harness.mustRest(20_000);
  expect(named(harness)).toEqual([]);
});

test('a slow leader does not hand over to a follower behind a wrong MTU', () => {
  const harness = harnessOf();
  const { leader, followers, scene } = harness;
  for (const follower of followers) {
    harness.cutOff.add(follower);
    for (const [from, to] of scene.pairs([follower], scene.others([follower])))
      harness.cluster.net.setWrongMtu(from, to, true);
  }
  harness.degrade(leader, FAR);
  harness.run(60_000);
  expect(harness.leader).toBe(leader);
});

test('a follower whose line is thinner than the load is named without a gap', () => {
  const harness = harnessOf();
  const follower = harness.followers[0]!;
  harness.valueBytes = 10_000;
  harness.cutOff.add(follower);
  harness.degrade(follower, { bytesPerSecond: 20_000, queueUs: 50_000 });
  harness.mustRest(50_000);
  expect(namedDuring(harness, 60)).toEqual([follower.name]);
});

test.each<[Degradation, number]>([
  [{ lossPercent: 3 }, 10],
  [{ stopMs: 300, everyMs: 2000 }, 10],
  [FAR, 5000],
])('a follower with %j stays named under values of %i bytes', (how, valueBytes) => {
  const harness = harnessOf();
  const follower = harness.followers[0]!;
  harness.valueBytes = valueBytes;
  harness.degrade(follower, how);
  harness.mustRest(60_000);
  expect(namedDuring(harness, 120)).toEqual([follower.name]);
});

test('a member that is down is not named as degraded', () => {
  const harness = harnessOf();
  harness.followers[0]!.crash('process');
  harness.mustRest(20_000);
  expect(named(harness)).toEqual([]);
});

test('with --auto-move-leader=false a degraded leader stays, and is named', () => {
  const harness = harnessOf({ config: { autoMoveLeader: false } });
  harness.degrade(harness.leader, FAR);
  harness.mustRest();
  expect(named(harness)).toEqual([[harness.leader.name]]);
});

test('a healthy cluster sends no probes', () => {
  const harness = harnessOf();
  harness.run(10_000);
  const kinds = refuseRequests(harness.followers[0]!);
  harness.mustRest();
  expect(new Set(kinds)).toEqual(new Set(['state-hashes']));
});

test('a leader that sends in bulk stays until the load drops', () => {
  const harness = harnessOf();
  harness.valueBytes = 120_000;
  harness.degrade(harness.leader, FAR);
  harness.mustRest(20_000);
  harness.valueBytes = 10;
  harness.mustMoveFrom([harness.leader], 45_000);
});

test('bursts of writes that fill the links cause no survey', () => {
  const harness = harnessOf();
  harness.run(10_000);
  const kinds = refuseRequests(harness.followers[0]!);
  for (let burst = 0; burst < 6; burst++) {
    harness.valueBytes = 250_000;
    harness.degrade(harness.leader, { delayUs: 20_000 }, 2000);
    harness.run(2000);
    harness.valueBytes = 10;
    harness.run(6000);
  }
  expect(kinds).not.toContain('measure-links');
});

test('a slow link between two followers is named although the leader sends in bulk', () => {
  const harness = harnessOf();
  const { followers, scene } = harness;
  harness.valueBytes = 120_000;
  scene.shape(scene.pairs(followers.slice(0, 1), followers.slice(1)), { ...CLEAR_LINE, ...FAR }, LASTING_MS);
  harness.mustRest(35_000);
  expect(named(harness)).toEqual([followers.map(({ name }) => name)]);
});

test('members that report nothing get leadership only from a leader that stops', () => {
  const harness = harnessOf();
  const { leader, followers } = harness;
  for (const node of followers) refuseRequests(node);
  harness.degrade(leader, FAR);
  harness.mustRest(20_000);
  leader.terminate();
  // The leader asks how fit they are, and then tells one of them to campaign. Each way takes 50 ms.
  harness.cluster.run(180);
  expect(followers.some(({ member }) => member!.inside.raft.isLeader)).toBe(true);
});

test.each([0, 1, 2, 3])(
  'a chosen leader that stops hands over to the only follower (%i) that reaches all others',
  (n) => {
    const harness = harnessOf({ size: 5 });
    const { leader, followers, scene } = harness;
    const [best] = followers.splice(n, 1);
    harness.call<void>(leader, (member, done) => member.moveLeader(member.memberId, { deadline: 0 }, done));
    scene.cut(scene.pairs(followers.slice(0, 1), followers.slice(1)), LASTING_MS);
    harness.mustRest(15_000);
    leader.terminate();
    harness.cluster.run(100);
    expect(harness.leader.name).toBe(best!.name);
  },
);
