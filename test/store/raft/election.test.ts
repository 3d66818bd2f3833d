import { describe, expect, it } from 'vitest';
import { ConfChangeType, MessageKind as K, NONE, Role } from '../../../src/store/raft/index.js';
import { candidate, change, changeEntry, Driver, follower, leader, snapshotAt } from './support/driver.js';
import { entries } from './support/solo.js';

describe('a campaign', () => {
  it.each([
    [0, 10],
    [9, 19],
  ])('begins after the timeout: with the random number %i, after %i ticks', (draw, ticks) => {
    expect(new Driver({ draw }).ticksToCampaign()).toBe(ticks);
  });

  it('is not begun by a leader', () => {
    const d = leader();
    expect(d.campaign()).toEqual([]);
    expect(d.raft.isLeader).toBe(true);
  });

  it.each<[string, () => Driver]>([
    ['a learner', () => new Driver({ voters: [2, 3], learners: [1] })],
    ['a member outside the configuration', () => new Driver({ voters: [2, 3] })],
    ['a member whose disk lost entries', () => new Driver({ withholdVote: true })],
    [
      'a member that installs a snapshot',
      () => {
        const d = follower();
        d.holdsWrites = true;
        d.step(K.Snap, 2, { snapshot: snapshotAt(1, 5) });
        return d;
      },
    ],
  ])('is not begun by %s', (_, make) => {
    const d = make();
    expect([d.tick(30), d.traced]).toEqual([[], []]);
    expect(d.campaign()).toEqual([]);
    expect(d.traced).toEqual([expect.stringMatching(/^does not campaign: not a voter/)]);
  });

  it('is lost when a majority refuses', () => {
    const d = candidate();
    d.step(K.VoteResp, 2, { reject: true });
    expect([d.raft.role, d.traced]).toEqual([Role.Candidate, ['is denied the vote of 2']]);
    d.step(K.VoteResp, 3, { reject: true });
    expect(d.raft.status()).toMatchObject({ role: Role.Follower, term: 1, vote: 1n, leader: NONE });
  });

  it('ends without a new term when a majority refuses the pre-vote', () => {
    const d = new Driver({ term: 4 });
    d.campaign();
    d.step(K.PreVoteResp, 2, { reject: true });
    d.step(K.PreVoteResp, 3, { reject: true });
    expect(d.raft.status()).toMatchObject({ role: Role.Follower, term: 4, vote: NONE });
  });

  it('counts neither a pre-vote as a vote nor a vote as a pre-vote', () => {
    const late = candidate();
    late.step(K.PreVoteResp, 3, { term: 2 });
    expect(late.raft.role).toBe(Role.Candidate);
    const early = new Driver({ term: 4 });
    early.campaign();
    early.step(K.VoteResp, 2);
    expect(early.raft.role).toBe(Role.PreCandidate);
  });

  it('does not count a pre-vote that was granted for another term', () => {
    const d = new Driver({ term: 4 });
    d.campaign();
    expect(d.step(K.PreVoteResp, 2, { term: 4 })).toEqual([]);
    expect(d.step(K.PreVoteResp, 2, { term: 5 })).toHaveLength(2);
  });

  it('does not count the pre-votes of the campaign before it', () => {
    const d = new Driver({ voters: [1, 2, 3, 4, 5] });
    d.campaign();
    d.step(K.PreVoteResp, 2, { term: 1 });
    d.campaign();
    d.step(K.PreVoteResp, 3, { term: 1 });
    expect(d.raft.role).toBe(Role.PreCandidate);
  });

  it('counts only the first response of each voter, and no response of a learner or a stranger', () => {
    const d = candidate({ learners: [4] });
    d.step(K.VoteResp, 2, { reject: true });
    for (const id of [2, 4, 9]) d.step(K.VoteResp, id);
    expect(d.raft.role).toBe(Role.Candidate);
  });

  it('ends when a leader of the same term is heard', () => {
    const d = candidate();
    d.step(K.Heartbeat, 3);
    expect(d.raft.status()).toMatchObject({ role: Role.Follower, term: 1, leader: 3n });
  });

  it('has its whole timeout from the moment when its vote is on the disk', () => {
    const d = new Driver({ preVote: false });
    d.holdsWrites = true;
    expect(d.campaign()).toEqual([]);
    d.tick(30);
    d.holdsWrites = false;
    expect(d.persist()).toEqual(['1->2 MsgVote term=1 last=0/0', '1->3 MsgVote term=1 last=0/0']);
    expect(d.ticksToCampaign()).toBe(10);
  });

  it('is not won by the write of an earlier campaign', () => {
    const d = new Driver({ voters: [1], preVote: false });
    d.holdsWrites = true;
    d.campaign();
    d.campaign();
    d.persist(1);
    expect(d.raft.role).toBe(Role.Candidate);
    d.persist(1);
    expect(d.raft.status()).toMatchObject({ role: Role.Leader, term: 2 });
  });

  it('is not won by a write that ends after another member has won', () => {
    const d = new Driver({ voters: [1], learners: [2], preVote: false });
    d.holdsWrites = true;
    d.campaign();
    d.step(K.Heartbeat, 2);
    d.persist();
    expect(d.raft.status()).toMatchObject({ role: Role.Follower, leader: 2n });
  });

  it('is repeated after half a timeout if a refusal of the pre-vote names a higher term', () => {
    const d = new Driver({ term: 1, draw: 4 });
    d.campaign();
    d.step(K.PreVoteResp, 2, { term: 5, reject: true });
    expect(d.raft.status()).toMatchObject({ role: Role.Follower, term: 5 });
    expect(d.ticksToCampaign()).toBe(7);
  });
});

describe('a member with a committed change of the configuration that is not applied', () => {
  /** The change is entry 2 of 3. */
  function waiting(): Driver {
    const log = [...entries([1]), changeEntry(1, 2, change(ConfChangeType.UPDATE_NODE, 3)), ...entries([1], 3)];
    const d = follower({ log });
    d.holdsEntries = true;
    d.step(K.Heartbeat, 2, { commit: 3 });
    return d;
  }

  it('campaigns at the first tick after the change is applied', () => {
    const d = waiting();
    expect(d.tick(10)).toEqual([]);
    expect(d.traced).toEqual(['does not campaign: a committed configuration change is not applied yet']);
    expect(d.apply(2)).toEqual([]);
    expect(d.ticksToCampaign()).toBe(1);
  });

  it('obeys MsgTimeoutNow as soon as the change is applied, and only once', () => {
    const d = waiting();
    expect(d.step(K.TimeoutNow, 2)).toEqual([]);
    d.tick();
    expect([d.apply(1), d.traced]).toEqual([[], []]);
    expect(d.apply(1)).toEqual([
      '1->2 MsgVote term=2 last=1/3 commit=1/3 for-transfer',
      '1->3 MsgVote term=2 last=1/3 commit=1/3 for-transfer',
    ]);
    expect(d.apply(1)).toEqual([]);
  });

  it.each([
    ['the leader is heard again', K.Heartbeat, 1],
    ['another term begins', K.AppResp, 2],
  ])('forgets MsgTimeoutNow when %s', (_, kind, term) => {
    const d = waiting();
    d.step(K.TimeoutNow, 2);
    d.step(kind, 2, { term });
    expect(d.apply()).toEqual([]);
  });

  it('forgets MsgTimeoutNow if the change makes it a learner', () => {
    const d = follower({ log: [changeEntry(1, 1, change(ConfChangeType.ADD_LEARNER_NODE, 1)), ...entries([1], 2)] });
    d.holdsEntries = true;
    d.step(K.Heartbeat, 2, { commit: 2 });
    d.step(K.TimeoutNow, 2);
    expect(d.apply()).toEqual([]);
    expect(d.traced.filter((line) => line.startsWith('does not campaign'))).toHaveLength(1);
  });
});

describe('a voter', () => {
  const last = { index: 2, logTerm: 2 };
  const voter = (vote = 0) => new Driver({ log: entries([1, 2]), vote });

  it('repeats its vote for the same candidate, and gives none to another', () => {
    const d = voter(2);
    expect(d.step(K.Vote, 2, last)).toEqual(['1->2 MsgVoteResp term=2']);
    expect(d.step(K.Vote, 3, last)).toEqual(['1->3 MsgVoteResp term=2 reject']);
    expect(d.traced).toEqual(['rejects 3 the vote for term 2: our vote is given']);
    expect(d.raft.status().vote).toBe(2n);
  });

  it('gives no vote in a term whose leader it knows', () => {
    const d = follower({ log: entries([1, 2]) });
    expect(d.step(K.Vote, 3, last)).toEqual(['1->3 MsgVoteResp term=2 reject']);
  });

  it('grants a pre-vote for a later term, but not for the term in which it has voted', () => {
    const d = voter(2);
    expect(d.step(K.PreVote, 3, { ...last, term: 2 })).toEqual(['1->3 MsgPreVoteResp term=2 reject']);
    expect(d.step(K.PreVote, 3, { ...last, term: 3 })).toEqual(['1->3 MsgPreVoteResp term=3']);
  });

  it.each([
    ['a shorter log', 1, 2],
    ['a longer log of an earlier term', 9, 1],
  ])('refuses %s in its own term', (_, index, logTerm) => {
    const d = voter();
    expect(d.step(K.PreVote, 3, { index, logTerm, term: 3 })).toEqual(['1->3 MsgPreVoteResp term=2 reject']);
    expect(d.traced).toEqual(['rejects 3 the pre-vote for term 3: our log is better']);
  });

  it('ignores candidates for exactly one election timeout after it heard the leader', () => {
    const d = follower({ draw: 5 });
    d.tick(9);
    expect(d.step(K.PreVote, 3, { term: 2 })).toEqual([]);
    expect(d.traced).toEqual(['ignores MsgPreVote from 3 for term 2: 2 leads']);
    d.tick();
    expect(d.step(K.PreVote, 3, { term: 2 })).toEqual(['1->3 MsgPreVoteResp term=2']);
  });

  it('ignores candidates while it leads', () => {
    const d = leader();
    expect(d.step(K.Vote, 3, { term: 2, index: 1, logTerm: 1 })).toEqual([]);
    expect(d.raft.isLeader).toBe(true);
  });

  it.each([
    ['keeps its timer running when it refuses a vote', K.Vote, 1, 9],
    ['keeps its timer running when it grants a pre-vote', K.PreVote, 2, 9],
    ['restarts its timer when it grants a vote', K.Vote, 2, 15],
  ])('%s', (_, kind, logTerm, ticks) => {
    const d = new Driver({ log: entries([1, 2]), draw: 5 });
    d.tick(6);
    d.draw = 0;
    d.step(kind, 3, { term: 3, index: 2, logTerm });
    expect(d.ticksToCampaign()).toBe(ticks);
  });

  it('starts a new timer when a candidate deposes it as leader', () => {
    const d = leader({ preVote: false, checkQuorum: false });
    d.tick(6);
    d.draw = 3;
    expect(d.step(K.Vote, 3, { term: 2 })).toEqual(['1->3 MsgVoteResp term=2 reject commit=1/1']);
    expect(d.ticksToCampaign()).toBe(13);
  });

  it.each([
    ['draws a new timeout when its candidate has won', 2, 12],
    ['keeps its timeout when another candidate has won', 3, 19],
  ])('%s', (_, winner, ticks) => {
    const d = new Driver({ draw: 9 });
    d.step(K.Vote, 2, { term: 1 });
    d.draw = 2;
    d.step(K.Heartbeat, winner);
    d.draw = 5;
    d.step(K.Heartbeat, winner);
    expect(d.ticksToCampaign()).toBe(ticks);
  });
});

describe('the commit index in an election', () => {
  it.each([
    ['is taken if the log has that entry', 2, 2, 2],
    ['is not taken if that entry has another term', 2, 1, 1],
    ['is not taken if the log is too short', 4, 2, 1],
    ['is not taken without a term, as etcd sends it', 2, 0, 1],
  ])('%s', (_, commit, commitTerm, expected) => {
    const asked = new Driver({ log: entries([1, 2, 2]), commit: 1 });
    asked.step(K.PreVote, 2, { term: 3, commit, commitTerm });
    expect(asked.sent).toMatchObject([{ commit: expected, logTerm: expected }]);
    const asking = candidate({ log: entries([1, 2, 2]), commit: 1 });
    asking.step(K.VoteResp, 2, { reject: true, commit, logTerm: commitTerm });
    expect(asking.raft.commitIndex).toBe(expected);
  });

  it('is traced only when it is news', () => {
    const d = new Driver({ log: entries([1, 1]) });
    d.step(K.PreVote, 2, { term: 2, commit: 2, commitTerm: 1 });
    expect(d.traced).toContain('commits up to 2, as it hears');
    d.step(K.PreVote, 2, { term: 2, commit: 2, commitTerm: 1 });
    expect(d.traced).not.toContain('commits up to 2, as it hears');
  });
});

describe('an election with slow disks', () => {
  it('is won with a vote that arrives after the timeout', () => {
    const d = candidate();
    d.tick(10);
    expect(d.raft.role).toBe(Role.PreCandidate);
    d.step(K.VoteResp, 2);
    expect(d.raft.status()).toMatchObject({ role: Role.Leader, term: 1 });
  });

  it('adds a late vote to the earlier votes, and not to the pre-votes', () => {
    const d = new Driver({ voters: [1, 2, 3, 4, 5, 6, 7] });
    d.campaign();
    for (const from of [2, 3, 4]) d.step(K.PreVoteResp, from, { term: 1 });
    d.step(K.VoteResp, 2);
    d.tick(10);
    for (const from of [5, 6]) d.step(K.PreVoteResp, from, { term: 2 });
    d.step(K.VoteResp, 3);
    expect(d.raft.role).toBe(Role.Candidate);
    d.step(K.VoteResp, 4);
    expect(d.raft.status()).toMatchObject({ role: Role.Leader, term: 1 });
  });

  it.each<[string, () => Driver]>([
    ['has restarted', () => new Driver({ term: 1, vote: 1 })],
    ['has led that term', () => leader()],
  ])('is not won with late votes by a member that %s', (_, make) => {
    const d = make();
    d.tick(40);
    expect(d.raft.role).toBe(Role.PreCandidate);
    for (const from of [2, 3]) d.step(K.VoteResp, from);
    expect(d.raft.role).toBe(Role.PreCandidate);
  });

  it('is not replaced by a voter while its vote waits for the disk', () => {
    const d = new Driver();
    d.holdsWrites = true;
    d.step(K.Vote, 2, { term: 1 });
    expect([d.tick(60), d.step(K.PreVote, 2, { term: 2 })]).toEqual([[], []]);
    d.persist();
    expect(d.step(K.PreVote, 3, { term: 2 })).toHaveLength(1);
    expect(d.ticksToCampaign()).toBe(10);
  });

  it('is over for a voter that hears the winner, even if its vote still waits for the disk', () => {
    const d = new Driver();
    d.holdsWrites = true;
    d.step(K.Vote, 2, { term: 1 });
    d.step(K.Heartbeat, 2);
    d.tick(10);
    expect(d.raft.leader).toBe(NONE);
  });
});
