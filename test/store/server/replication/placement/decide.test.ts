import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Fitness, Reason, Voter } from '../../../../../src/store/server/replication/placement/decide.js';
import { chooseSuccessor } from '../../../../../src/store/server/replication/placement/decide.js';
import { HandOverCooldown } from '../../../../../src/store/server/replication/placement/hand-over-cooldown.js';

const CONDITIONS = { caughtUpIndex: 1, limitMs: 500, reliableMs: 250 };

const drawnVoter = fc.record({
  match: fc.nat(5),
  state: fc.constantFrom<Fitness>('fit', 'fit', 'fit', 'unfit', 'silent', 'etcd'),
  roundTrips: fc.array(fc.constantFrom(1, 1, 1, 4, 20, 100, 400, null), { minLength: 5, maxLength: 5 }),
});
const drawnVoters = fc.array(drawnVoter, { minLength: 3, maxLength: 5 }).map((all) =>
  all.map(({ match, state, roundTrips }, i): Voter => {
    const links = roundTrips.flatMap((ms, id) =>
      ms === null ? [] : { id: String(id), lowMs: ms, highMs: ms, queueMs: 0, baselineMs: ms },
    );
    const hasReported = state === 'fit' || state === 'unfit';
    const report = hasReported ? { mayLead: state === 'fit', sendsBulk: false, voteMs: 0, links } : null;
    return { id: BigInt(i), fitness: state, match, connectedSince: 0, report };
  }),
);

test('on any links, leadership goes only to fit members that have caught up, and never in a circle', () => {
  const property = fc.property(drawnVoters, (voters) => {
    const next = (leader: bigint) => chooseSuccessor({ leader, voters }, { kind: 'links', ...CONDITIONS })?.id;
    const leaders = [0n];
    for (let to = next(0n); to !== undefined; to = next(to)) {
      expect(leaders).not.toContain(to);
      expect(voters[Number(to)]!.report?.mayLead).toBe(true);
      expect(voters[Number(to)]!.match).toBeGreaterThan(0);
      leaders.push(to);
    }
  });
  fc.assert(property, { numRuns: 1000 });
});

const mayLead = ({ fitness }: Voter): boolean => fitness === 'fit' || fitness === 'etcd';

test.each(['stop', 'quarantine', 'trial', 'departure'] as const)(
  'for a %s, a fit voter or an etcd is chosen if there is one, and otherwise only a departing leader stays',
  (kind) => {
    const property = fc.property(drawnVoters, fc.bigInt(0n, 4n), (voters, lastTarget) => {
      const successor = chooseSuccessor({ leader: 0n, voters, lastTarget }, { kind });
      expect(successor?.id).not.toBe(0n);
      if (voters.slice(1).some(mayLead)) expect(mayLead(successor!)).toBe(true);
      else expect(successor === undefined).toBe(kind === 'departure');
    });
    fc.assert(property);
  },
);

test('a second attempt goes to another voter, if one is equally fit', () => {
  const property = fc.property(drawnVoters, (voters) => {
    const first = chooseSuccessor({ leader: 0n, voters }, { kind: 'quarantine' })!;
    const second = chooseSuccessor({ leader: 0n, voters, lastTarget: first.id }, { kind: 'quarantine' });
    if (voters.slice(1).some((voter) => voter !== first && voter.fitness === first.fitness))
      expect(second).not.toBe(first);
  });
  fc.assert(property);
});

test('a leader whose disk hangs counts on the vote of an etcd that has caught up, but not on that of a silent Keel', () => {
  const link = { id: '2', lowMs: 1, highMs: 1, queueMs: 0, baselineMs: 1 };
  const voter = (id: bigint, fitness: Fitness): Voter => ({ id, fitness, match: 1, connectedSince: 0, report: null });
  const fit = { ...voter(1n, 'fit'), report: { mayLead: true, sendsBulk: false, voteMs: 0, links: [link] } };
  const reason: Reason = { kind: 'disk', stuckAt: 0, ...CONDITIONS };
  const successorBeside = (fitness: Fitness) =>
    chooseSuccessor({ leader: 0n, voters: [voter(0n, 'silent'), fit, voter(2n, fitness)] }, reason);
  expect(successorBeside('etcd')).toBeDefined();
  expect(successorBeside('silent')).toBeUndefined();
});

test('a leader that cannot go on is not kept by the old slow sync of a voter to which it sends no entries', () => {
  const links = ['1', '2'].map((id) => ({ id, lowMs: 1, highMs: 1, queueMs: 0, baselineMs: 1 }));
  const voter = (id: bigint, match: number, voteMs: number): Voter => {
    return { id, fitness: 'fit', match, connectedSince: 0, report: { mayLead: true, sendsBulk: false, voteMs, links } };
  };
  const leader: Voter = { id: 0n, fitness: 'silent', match: 5, connectedSince: -1, report: null };
  const successorBeside = (slow: Voter, countsUnknown: boolean) =>
    chooseSuccessor(
      { leader: 0n, voters: [leader, voter(1n, 9, 1), slow] },
      { kind: 'disk', stuckAt: 5, countsUnknown, ...CONDITIONS },
    )?.id;
  expect(successorBeside(voter(2n, 0, 7000), true)).toBe(1n);
  expect(successorBeside(voter(2n, 0, 7000), false)).toBeUndefined();
  expect(successorBeside(voter(2n, 8, 7000), true)).toBeUndefined();
});

test('however often a fault wanders, some leader outlasts the longest TTL', () => {
  const property = fc.property(fc.nat(86_400_000), fc.nat(86_400_000), (ttlMs, everyMs) => {
    const cooldown = new HandOverCooldown();
    for (let now = 0, count = 0; count < 15; count++) {
      cooldown.start(now, cooldown.nextMs(now, ttlMs));
      const termMs = Math.max(everyMs, cooldown.endsAt - now);
      if (termMs > ttlMs) return true;
      now += termMs;
    }
    return false;
  });
  fc.assert(property);
});

test('the cooldown is short again after a calm time', () => {
  const cooldown = new HandOverCooldown();
  cooldown.start(0, 60_000);
  expect([cooldown.nextMs(100_000, 5000), cooldown.nextMs(700_000, 5000)]).toEqual([120_000, 15_000]);
});
