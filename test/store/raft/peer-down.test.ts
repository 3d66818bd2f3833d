import { describe, expect, it } from 'vitest';
import { MessageKind as K, ProgressState, Role } from '../../../src/store/raft/index.js';
import type { Driver, DriverOptions } from './support/driver.js';
import { follower, leader } from './support/driver.js';
import { entries } from './support/solo.js';

const FIVE = [1, 2, 3, 4, 5];
const down = (d: Driver, id: bigint) => d.input((raft) => raft.quickFailover.peerDown(id));

/** A follower that has just learned that its leader, member 2, is gone. */
function bereft(options: DriverOptions = {}): Driver {
  const d = follower(options);
  down(d, 2n);
  return d;
}

describe('a follower whose leader is reported down', () => {
  it('asks for pre-votes at once if it is the voter with the lowest id', () => {
    const d = follower();
    expect(down(d, 2n)).toEqual(['1->2 MsgPreVote term=2 last=0/0', '1->3 MsgPreVote term=2 last=0/0']);
    expect(d.traced[0]).toBe('takes leader 2 for dead');
  });

  it.each<[number, DriverOptions]>([
    [2, { id: 3, voters: FIVE }],
    [4, { id: 4, voters: FIVE }],
    [6, { id: 5, voters: FIVE }],
    [2, { id: 5, voters: [1, 2, 5], learners: [3, 4] }],
  ])('waits two ticks for each other voter with a lower id: %i ticks for %j', (ticks, options) => {
    const d = follower(options);
    d.tick(3);
    expect(down(d, 2n)).toEqual([]);
    expect(d.ticksToCampaign()).toBe(ticks);
  });

  it('does not lose its turn when the report is repeated', () => {
    const d = bereft({ id: 4, voters: FIVE });
    d.tick(3);
    down(d, 2n);
    expect(d.ticksToCampaign()).toBe(1);
  });

  it('campaigns ten times at two ticks for each voter, and then at the usual timeout', () => {
    const d = bereft();
    expect(Array.from({ length: 11 }, () => d.ticksToCampaign())).toEqual([6, 6, 6, 6, 6, 6, 6, 6, 6, 10, 10]);
  });

  it('never waits longer than an election timeout between those campaigns', () => {
    expect(bereft({ voters: FIVE, electionTicks: 7, draw: 3 }).ticksToCampaign()).toBe(7);
  });

  it('keeps its short timeout whole when a refusal names a higher term', () => {
    const d = bereft();
    d.step(K.PreVoteResp, 3, { term: 5, reject: true });
    expect(d.ticksToCampaign()).toBe(6);
  });

  it('returns to the usual timeout and ignores candidates when the leader is heard again', () => {
    const d = bereft({ id: 3 });
    d.step(K.Heartbeat, 2);
    expect(d.step(K.PreVote, 1, { term: 2 })).toEqual([]);
    expect(d.ticksToCampaign()).toBe(10);
  });

  it.each<[string, DriverOptions]>([
    ['without pre-vote', { preVote: false }],
    ['as a learner', { voters: [2, 3], learners: [1] }],
  ])('only frees its vote %s', (_, options) => {
    const d = follower(options);
    expect([down(d, 2n), d.traced]).toEqual([[], ['takes leader 2 for dead']]);
    expect(d.step(K.Vote, 3, { term: 2 })).toEqual(['1->3 MsgVoteResp term=2']);
  });

  describe('and which has one entry', () => {
    const fourth = { id: 4, voters: FIVE, log: entries([1]) };

    it('moves up by one turn for each voter that it refuses for lack of entries', () => {
      const d = bereft(fourth);
      expect(d.step(K.PreVote, 1, { term: 2 })).toEqual(['4->1 MsgPreVoteResp term=1 reject']);
      expect(d.ticksToCampaign()).toBe(2);
    });

    it('campaigns at once if that makes it its turn', () => {
      const d = bereft(fourth);
      d.tick(2);
      d.step(K.PreVote, 1, { term: 2 });
      expect(d.raft.role).toBe(Role.PreCandidate);
    });

    it.each([
      ['it grants a pre-vote', K.PreVote, { term: 2, index: 1, logTerm: 1 }],
      ['it refuses a pre-vote for the term that has a leader', K.PreVote, { term: 1 }],
      ['it refuses a vote', K.Vote, { term: 1 }],
    ])('keeps its turn when %s', (_, kind, fields) => {
      const d = bereft(fourth);
      d.step(kind, 1, fields);
      expect(d.ticksToCampaign()).toBe(4);
    });

    it('keeps its timeout when it refuses a pre-vote during its own campaign', () => {
      const d = bereft({ log: entries([1]) });
      d.step(K.PreVote, 3, { term: 2 });
      expect(d.ticksToCampaign()).toBe(6);
    });

    it('keeps its timeout when it refuses a pre-vote after it has lost its own campaign', () => {
      const d = bereft({ log: entries([1]) });
      for (const id of [2, 3]) d.step(K.PreVoteResp, id, { reject: true });
      d.step(K.PreVote, 3, { term: 2 });
      expect(d.ticksToCampaign()).toBe(6);
    });

    it('keeps the usual timeout if it runs without pre-vote', () => {
      const d = bereft({ log: entries([1]), preVote: false });
      d.step(K.PreVote, 3, { term: 2 });
      expect(d.ticksToCampaign()).toBe(10);
    });
  });
});

describe('the report that a member is down', () => {
  it('changes nothing at a follower if that member is not the leader', () => {
    const d = follower();
    expect([down(d, 3n), d.traced]).toEqual([[], []]);
    expect(d.ticksToCampaign()).toBe(10);
  });

  it('makes a leader probe that member', () => {
    const d = leader();
    d.propose('a');
    expect(down(d, 3n)).toEqual(['1->3 MsgApp term=1 prev=1/1 commit=1 [1/2 a]']);
    expect(d.peer(3)?.state).toBe(ProgressState.Probe);
  });
});
