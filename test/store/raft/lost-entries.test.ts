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

  it('names its session when it acknowledges entries or a snapshot', () => {
    const d = damaged();
    d.step(K.App, 2, { index: 2, logTerm: 1, entries: entries([1], 3) });
    expect(d.sent).toMatchObject([{ index: 3, session: 1 }]);
    d.step(K.Snap, 2, { snapshot: snapshotAt(1, 9) });
    expect(d.sent).toMatchObject([{ index: 9, session: 1 }]);
  });

  it('votes again only when the leader names its session as caught up', () => {
    const d = damaged();
    const request = { term: 2, index: 2, logTerm: 1, context: 1 };
    d.step(K.Heartbeat, 2, { session: 7 });
    expect(d.step(K.PreVote, 3, request)).toEqual(['1->3 MsgPreVoteResp term=1 reject']);
    expect(d.traced).toEqual(['refuses 3 the pre-vote for term 2: our vote is withheld']);
    expect(d.step(K.Heartbeat, 2, { session: 1 })).toEqual(['1->2 MsgHeartbeatResp term=1']);
    expect(d.traced).toEqual(['is caught up and votes again']);
    expect(d.step(K.PreVote, 3, request)).toEqual(['1->3 MsgPreVoteResp term=2']);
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
