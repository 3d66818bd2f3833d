import { describe, expect, it } from 'vitest';
import { MessageKind as K, NONE, ProgressState, Role } from '../../../src/store/raft/index.js';
import { Driver, follower, leader, newLeader, to } from './support/driver.js';

describe('a leader', () => {
  it('sends heartbeats every heartbeatTicks', () => {
    const d = leader({ heartbeatTicks: 3 });
    expect(Array.from({ length: 6 }, () => d.tick().length)).toEqual([0, 0, 2, 0, 0, 2]);
  });

  it('steps down after a whole election timeout without responses, and sends no heartbeat then', () => {
    const d = newLeader();
    d.tick(9);
    expect(d.raft.isLeader).toBe(true);
    expect(d.tick()).toEqual([]);
    expect(d.traced[0]).toBe('hears no quorum and steps down');
    expect(d.raft.status()).toMatchObject({ role: Role.Follower, term: 1, leader: NONE });
  });

  it.each([
    ['MsgAppResp', K.AppResp],
    ['MsgHeartbeatResp', K.HeartbeatResp],
  ])('counts a %s for one check of its quorum', (_, kind) => {
    const d = newLeader();
    d.step(kind, 2);
    expect(d.raft.status().progress.map((p) => p.recentActive)).toEqual([true, true, false]);
    d.tick(19);
    expect([d.raft.isLeader, d.traced]).toEqual([true, []]);
    expect(d.raft.status().progress.map((p) => p.recentActive)).toEqual([true, false, false]);
    d.tick();
    expect(d.raft.isLeader).toBe(false);
  });

  it('does not count learners for its quorum', () => {
    const d = newLeader({ learners: [4] });
    d.step(K.HeartbeatResp, 4);
    d.tick(10);
    expect(d.raft.isLeader).toBe(false);
  });

  it('never steps down by itself without checkQuorum', () => {
    const d = newLeader({ preVote: false, checkQuorum: false });
    d.tick(30);
    expect(d.raft.isLeader).toBe(true);
  });

  it.each([K.AppResp, K.HeartbeatResp])('ignores a response of kind %i from a stranger', (kind) => {
    const d = newLeader();
    expect([d.step(kind, 9, { index: 1 }), d.raft.commitIndex]).toEqual([[], 0]);
  });

  it('shows the progress of all members, and a follower shows none', () => {
    const d = newLeader({ voters: [3, 1], learners: [2] });
    const { Probe, Replicate } = ProgressState;
    expect(d.raft.status().progress).toMatchObject([
      { id: 1n, match: 1, next: 2, state: Replicate, recentActive: true, isLearner: false },
      { id: 2n, match: 0, next: 1, state: Probe, recentActive: false, isLearner: true },
      { id: 3n, match: 0, next: 1, state: Probe, recentActive: false, isLearner: false },
    ]);
    expect(follower().raft.status().progress).toEqual([]);
  });
});

describe('a proposal', () => {
  it.each<[string, () => Driver]>([
    ['dropped-no-leader', () => new Driver()],
    ['not-leader', () => follower()],
  ])('is refused with %s by a member that does not lead', (reason, make) => {
    const d = make();
    d.propose('a');
    expect(d.result).toEqual(reason);
    expect(d.raft.confChangeRejection()).toEqual(reason);
    expect(d.raft.lastIndex).toBe(0);
  });

  // Each entry counts 32 bytes beside its data.
  it('is accepted while the uncommitted entries fit their limit', () => {
    const d = leader({ maxUncommittedBytes: 100 });
    const results = [['a'], ['b', 'cde'], ['b', 'cd'], ['']].map((datas) => {
      d.propose(...datas);
      return d.result;
    });
    expect(results).toEqual(['accepted', 'dropped-too-much', 'accepted', 'dropped-too-much']);
    expect(d.raft.lastIndex).toBe(4);
    d.ack(2, 2);
    d.propose('e');
    expect(d.result).toBe('accepted');
  });

  it('is accepted at any size if all entries are committed, and an empty one is accepted always', () => {
    const d = leader({ maxUncommittedBytes: 10 });
    d.propose('x'.repeat(100));
    expect(d.result).toBe('accepted');
    expect(d.propose()).toEqual([]);
    expect(d.result).toBe('accepted');
    expect(d.raft.lastIndex).toBe(2);
  });
});

describe('a transfer of leadership', () => {
  const transfer = (d: Driver, id: bigint) => d.input((raft) => raft.transferLeadership(id));

  it.each<[string, bigint, () => Driver]>([
    ['not-leader', 3n, () => follower()],
    ['not-voter', 9n, () => leader()],
    ['not-voter', 4n, () => leader({ learners: [4] })],
    ['already-leader', 1n, () => leader()],
  ])('is refused with %s for member %i', (reason, id, make) => {
    const d = make();
    expect(transfer(d, id)).toEqual([]);
    expect(d.result).toEqual(reason);
    expect(d.raft.status().leadTransferee).toEqual(NONE);
  });

  it('tells a target with the whole log to campaign, once', () => {
    const d = leader();
    expect([transfer(d, 3n), d.result]).toEqual([['1->3 MsgTimeoutNow term=1'], 'started']);
    expect([transfer(d, 3n), d.result]).toEqual([[], 'started']);
    d.input((raft) => raft.reportUnreachable(3n));
    expect(d.ack(3, 1)).toEqual([]);
  });

  it('waits until the target itself has the last entry', () => {
    const d = leader();
    d.propose('a', 'b');
    expect(transfer(d, 3n)).toEqual([]);
    expect([...d.ack(2, 3), ...d.ack(3, 2)].join()).not.toContain('MsgTimeoutNow');
    expect(d.ack(3, 3)).toEqual(['1->3 MsgTimeoutNow term=1']);
  });

  it('is given up one election timeout after its start', () => {
    const d = leader();
    d.tick(5);
    transfer(d, 3n);
    d.tick(9);
    d.propose('a');
    expect(d.result).toBe('dropped-transferring');
    d.tick();
    expect(d.traced).toEqual(['gives up the transfer to 3']);
    expect(to(3, d.propose('a'))).toEqual(['1->3 MsgApp term=1 prev=1/1 commit=1 [1/2 a]']);
  });
});
