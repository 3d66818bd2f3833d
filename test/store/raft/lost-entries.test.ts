import { describe, expect, it } from 'vitest';
import { MessageKind as K, ProgressState } from '../../../src/store/raft/index.js';
import { Driver, follower, leader, snapshotAt, to } from './support/driver.js';
import { entries } from './support/solo.js';

describe('a member whose disk lost entries', () => {
  /** Its session is 1, since it draws the random number 0. */
  const damaged = () => follower({ log: entries([1, 1]), withholdVote: true });

  it('starts with a commit index no higher than the entries that are left', () => {
    expect(new Driver({ log: entries([1, 1]), commit: 5, withholdVote: true }).raft.commitIndex).toBe(2);
  });

  it('withholds its vote if the only voter is another member', () => {
    expect(new Driver({ voters: [2], learners: [1], withholdVote: true }).raft.status().withheld).toBe(true);
  });

  it('tells the leader what is left, and commits no further', () => {
    const d = damaged();
    expect(d.step(K.Heartbeat, 2, { commit: 5 })).toEqual(['1->2 MsgHeartbeatResp term=1 reject left=2 commit=2']);
    expect(d.sent).toMatchObject([{ session: 1 }]);
  });

  it('rejects an append at an entry that it had acknowledged, but only once for each heartbeat', () => {
    const d = damaged();
    for (let heartbeats = 0; heartbeats < 2; heartbeats++) {
      d.step(K.Heartbeat, 2, { commit: 5 });
      expect(d.step(K.App, 2, { index: 5, logTerm: 1 })).toEqual([expect.stringContaining('reject')]);
      expect(d.step(K.App, 2, { index: 5, logTerm: 1 })).toEqual([]);
    }
  });

  it('names its session when it acknowledges entries or a snapshot', () => {
    const d = damaged();
    d.step(K.App, 2, { index: 2, logTerm: 1, entries: entries([1], 3) });
    expect(d.sent).toMatchObject([{ index: 3, session: 1 }]);
    d.step(K.Snap, 2, { snapshot: snapshotAt(1, 9) });
    expect(d.sent).toMatchObject([{ index: 9, session: 1 }]);
  });

  it('votes again when its server says so, and not at the echo of its session', () => {
    const d = damaged();
    const request = { term: 2, index: 2, logTerm: 1, context: 1 };
    d.step(K.Heartbeat, 2, { session: 1 });
    expect(d.step(K.PreVote, 3, request)).toEqual(['1->3 MsgPreVoteResp term=1 reject']);
    expect(d.traced).toEqual(['rejects 3 the pre-vote for term 2: our vote is withheld']);
    d.input((raft) => raft.lostEntries.voteAgain());
    expect(d.step(K.PreVote, 3, request)).toEqual(['1->3 MsgPreVoteResp term=2']);
  });

  it('reports its loss until the leader echoes its session, also after its vote has returned', () => {
    const d = damaged();
    d.input((raft) => raft.lostEntries.voteAgain());
    for (const session of [0, 7])
      expect(d.step(K.Heartbeat, 2, { session })).toEqual(['1->2 MsgHeartbeatResp term=1 reject left=2']);
    expect(d.step(K.Heartbeat, 2, { session: 1 })).toEqual(['1->2 MsgHeartbeatResp term=1']);
  });

  it('reports only the entries that are known to match', () => {
    const d = new Driver({ log: entries([1, 1, 1]), term: 2, commit: 1, withholdVote: true });
    expect(d.step(K.Heartbeat, 2, { commit: 3 })).toEqual(['1->2 MsgHeartbeatResp term=2 reject left=1 commit=1']);
  });

  it.each([
    ['itself', damaged],
    ['a learner', () => follower({ voters: [2, 3], learners: [1] })],
  ])('forgets a leader that has gone silent, although it cannot campaign: %s', (_, make) => {
    const d = make();
    expect(d.tick(10)).toEqual([]);
    expect(d.raft.leader).toBe(0n);
  });
});

describe('a member on an old copy of its disk', () => {
  /** Entries 2 to 4 were never committed. The leader of term 2 has other entries there, which this member had acknowledged. */
  const oldCopy = (term: number) => new Driver({ log: entries([1, 1, 1, 1]), term, commit: 1 });

  it.each([1, 2])('commits none of its own entries at a heartbeat, if the copy has term %i', (term) => {
    const d = oldCopy(term);
    d.step(K.Heartbeat, 2, { term: 2, commit: 3 });
    expect(d.raft.commitIndex).toBe(1);
  });

  it('commits at a heartbeat what an append of the same term has matched', () => {
    const d = oldCopy(2);
    d.step(K.App, 2, { index: 2, logTerm: 1 });
    d.step(K.Heartbeat, 2, { commit: 3 });
    expect(d.raft.commitIndex).toBe(2);
  });

  it('does not take a match with an earlier leader for a match with the next', () => {
    const d = oldCopy(2);
    d.step(K.App, 2, { index: 4, logTerm: 1 });
    d.step(K.Heartbeat, 3, { term: 3, commit: 3 });
    expect(d.raft.commitIndex).toBe(1);
  });

  it('learns of its loss from a heartbeat beyond its log', () => {
    const d = oldCopy(2);
    d.step(K.Heartbeat, 2, { commit: 5 });
    expect(d.raft.lostEntries.lostIndex).toBe(5);
  });

  it('learns of its loss from an append that does not match the claim, and does not make the leader repeat it', () => {
    const d = oldCopy(2);
    d.step(K.Heartbeat, 2, { commit: 3 });
    expect(d.raft.lostEntries.lostIndex).toBe(0);
    expect(d.step(K.App, 2, { index: 3, logTerm: 2 })).toEqual([]);
    expect(d.raft.lostEntries.lostIndex).toBe(3);
  });

  it('takes a mismatch beyond the claim for an ordinary conflict', () => {
    const d = oldCopy(2);
    d.step(K.Heartbeat, 2, { commit: 1 });
    expect(d.step(K.App, 2, { index: 3, logTerm: 2 })).toEqual([expect.stringContaining('reject')]);
    expect(d.raft.lostEntries.lostIndex).toBe(0);
  });
});

describe('a leader that old copies have elected', () => {
  it('fails with an explanation if a follower has committed more than its log has', () => {
    expect(() => leader().ack(3, 9)).toThrow(
      'member 3 has entry 9, but this member leads term 1 with a log that ends at 1',
    );
  });

  it('does not make a sound follower believe that it has lost entries', () => {
    const d = new Driver({ log: entries([1, 1, 1]), term: 2, commit: 3 });
    d.step(K.Heartbeat, 2, { commit: 3 });
    d.step(K.App, 2, { index: 3, logTerm: 2 });
    expect([d.raft.lostEntries.lostIndex, d.raft.lostEntries.leaderLacksCommitted]).toEqual([0, true]);
  });
});

describe('the leader of a member whose disk lost entries', () => {
  const LOSS = { reject: true, session: 7, index: 1 };

  /** Member 3 had acknowledged three entries, and reports that one is left. */
  function afterLoss(): Driver {
    const d = leader();
    d.propose('a', 'b');
    d.ack(3, 3);
    d.step(K.HeartbeatResp, 3, LOSS);
    return d;
  }

  it('goes back to what is left', () => {
    const d = afterLoss();
    expect(d.traced).toEqual(['hears that 3 lost entries and has 1 left']);
    expect(d.peer(3)).toMatchObject({ match: 1, next: 2, state: ProgressState.Probe });
  });

  it('does not take what is left for a match with its own log', () => {
    const d = leader();
    d.step(K.HeartbeatResp, 3, { ...LOSS, index: 5 });
    expect(d.peer(3)).toMatchObject({ match: 1, next: 2 });
  });

  it('goes back only once for each session', () => {
    const d = afterLoss();
    d.ack(3, 2, { session: 7 });
    d.step(K.HeartbeatResp, 3, LOSS);
    expect(d.peer(3)?.match).toBe(2);
    d.step(K.HeartbeatResp, 3, { ...LOSS, session: 8 });
    expect(d.peer(3)?.match).toBe(1);
  });

  it.each([0, 6])('ignores an acknowledgement of the earlier session %i', (session) => {
    const d = afterLoss();
    d.step(K.HeartbeatResp, 3, LOSS);
    d.ack(3, 3, { session });
    expect(d.peer(3)?.match).toBe(1);
  });

  it('names the session as caught up when the member has all that the leader had at the report', () => {
    const d = afterLoss();
    d.propose('c');
    d.ack(3, 2, { session: 7 });
    expect(to(3, d.tick())).toEqual(['1->3 MsgHeartbeat term=1 commit=2']);
    d.ack(3, 3, { session: 7 });
    d.tick();
    expect(d.sent).toMatchObject([{ session: 0 }, { session: 7 }]);
  });

  it('counts the member again after it has restarted without a loss', () => {
    const d = afterLoss();
    d.step(K.HeartbeatResp, 3);
    d.ack(3, 3);
    expect(d.peer(3)?.match).toBe(3);
  });

  it('counts a member that an earlier leader has caught up', () => {
    const d = leader();
    d.propose('a');
    d.step(K.HeartbeatResp, 3, { session: 7 });
    d.ack(3, 2, { session: 7 });
    expect(d.raft.commitIndex).toBe(2);
    d.step(K.HeartbeatResp, 3, { session: 7 });
    expect(d.peer(3)).toMatchObject({ match: 2, state: ProgressState.Replicate });
  });
});
