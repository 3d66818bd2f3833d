import { describe, expect, test } from 'vitest';
import { leakedResources } from '../../../../src/sim/selftest/invariants/resources.js';

describe('the check of resources at the end of a run (I16)', () => {
  const held = { name: 'm1', watchStreams: 1, watchers: 2, proposalsPending: 0, events: 4, connections: 4 };
  const limits = { streams: 2, watchers: 4, connections: 6, events: 9 };

  test('accepts as many resources as clients use', () => {
    expect(leakedResources([held, { ...held, name: 'm2' }], limits)).toBeNull();
  });

  test.each([
    [{ ...held, watchStreams: 3 }, /3 at m1: 2 clients/],
    [{ ...held, watchers: 5 }, /5 at m1: there are 4/],
    [{ ...held, proposalsPending: 1 }, /m1 holds 1 proposals/],
    [{ ...held, connections: 7 }, /m1 holds 7 connections, not 6/],
    [{ ...held, events: 10 }, /m1 waits for 10 timers/],
  ])('refuses the surplus %o', (member, text) => {
    expect(leakedResources([member], limits)).toMatch(text);
  });
});
