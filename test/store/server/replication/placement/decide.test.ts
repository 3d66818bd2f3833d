import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Voter } from '../../../../../src/store/server/replication/placement/decide.js';
import { decideHandOver, rankSuccessors } from '../../../../../src/store/server/replication/placement/decide.js';
import { HandOverCooldown } from '../../../../../src/store/server/replication/placement/hand-over-cooldown.js';

const CONDITIONS = { caughtUpIndex: 1, limitMs: 500, reliableMs: 250 };

const drawnVoter = fc.record({
  match: fc.nat(5),
  state: fc.constantFrom('fit', 'fit', 'fit', 'unfit', 'silent'),
  roundTrips: fc.array(fc.constantFrom(1, 1, 1, 4, 20, 100, 400, null), { minLength: 5, maxLength: 5 }),
});
const drawnVoters = fc.array(drawnVoter, { minLength: 3, maxLength: 5 }).map((all) =>
  all.map(({ match, state, roundTrips }, i): Voter => {
    const links = roundTrips.flatMap((ms, id) =>
      ms === null ? [] : { id: String(id), lowMs: ms, highMs: ms, queueMs: 0, baselineMs: ms },
    );
    const report = state === 'silent' ? null : { mayLead: state === 'fit', sendsBulk: false, voteMs: 0, links };
    return { id: BigInt(i), match, connectedSince: 0, report };
  }),
);

test('on any links, leadership goes only to fit members that have caught up, and never in a circle', () => {
  const property = fc.property(drawnVoters, (voters) => {
    const next = (leader: bigint) => decideHandOver({ leader, voters }, CONDITIONS)?.to;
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

test('a leader that must go may take any connected voter', () => {
  fc.assert(fc.property(drawnVoters, (voters) => rankSuccessors({ leader: 0n, voters }).length === voters.length - 1));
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
