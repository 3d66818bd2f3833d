import { describe, expect, it } from 'vitest';
import { MessageKind as K } from '../../../src/store/raft/index.js';
import { Driver, follower, leader, newLeader } from './support/driver.js';

/** Asks for reads in one turn. */
const read = (d: Driver, ...contexts: number[]) => d.input((raft) => contexts.map((ctx) => raft.readIndex(ctx)));

/** Delivers the response to a round of heartbeats. @returns the contexts of the reads that are served */
function confirm(d: Driver, from: number, round: number): number[] {
  d.step(K.HeartbeatResp, from, { context: round });
  return d.served.map(({ ctx }) => ctx);
}

describe('a read at the leader', () => {
  it('shares one round of heartbeats to the voters with the other reads of its turn', () => {
    const d = leader({ learners: [4] });
    expect(read(d, 5, 6)).toEqual([
      '1->2 MsgHeartbeat term=1 commit=1 round=1',
      '1->3 MsgHeartbeat term=1 commit=1 round=1',
    ]);
    expect(d.result).toEqual(['accepted', 'accepted']);
    expect(d.propose('a').join()).not.toContain('MsgHeartbeat');
    expect(confirm(d, 2, 1)).toEqual([5, 6]);
  });

  it('is confirmed by its own round or a later one, and not by an earlier one', () => {
    const d = leader();
    for (const ctx of [5, 6, 7]) read(d, ctx);
    expect(confirm(d, 2, 1)).toEqual([5]);
    expect(confirm(d, 3, 1)).toEqual([]);
    expect(confirm(d, 3, 3)).toEqual([6, 7]);
  });

  it('is not confirmed by a learner', () => {
    const d = leader({ learners: [4, 5] });
    read(d, 5);
    expect(confirm(d, 4, 1)).toEqual([]);
    expect(confirm(d, 5, 1)).toEqual([]);
    expect(confirm(d, 2, 1)).toEqual([5]);
  });

  it('keeps a confirmation when an older answer of the same member arrives late', () => {
    const d = leader({ voters: [1, 2, 3, 4, 5] });
    for (const ctx of [5, 6]) read(d, ctx);
    expect(confirm(d, 2, 2)).toEqual([]);
    expect(confirm(d, 2, 1)).toEqual([]);
    expect(confirm(d, 3, 2)).toEqual([5, 6]);
  });

  it('has its round repeated by the regular heartbeats until it is confirmed', () => {
    const d = leader({ learners: [4] });
    const rounds = () => {
      d.tick();
      return d.sent.map((m) => m.context);
    };
    read(d, 5);
    expect(rounds()).toEqual([1, 1, 1]);
    confirm(d, 2, 1);
    expect(rounds()).toEqual([0, 0, 0]);
  });

  it('is served at once by the only voter', () => {
    const d = leader({ voters: [1] });
    expect([read(d, 5), d.served]).toEqual([[], [{ ctx: 5, index: 1 }]]);
  });

  it('waits for the first commit of the term, and is started only once', () => {
    const d = newLeader();
    expect([read(d, 5), d.result]).toEqual([[], ['accepted']]);
    expect(d.traced).toEqual(['postpones read 5 of 1: nothing of term 1 is committed']);
    expect(d.ack(2, 1)).toContain('1->2 MsgHeartbeat term=1 commit=1 round=1');
    expect(confirm(d, 2, 1)).toEqual([5]);
    d.propose('a');
    expect(d.ack(2, 2).join()).not.toContain('MsgHeartbeat');
  });

  it.each([
    ['for its round', leader],
    ['for the first commit', newLeader],
  ])('is dropped at the end of the term if it waits %s', (_, make) => {
    const d = make();
    read(d, 5);
    d.step(K.TimeoutNow, 2, { term: 2 });
    d.step(K.VoteResp, 2);
    expect(d.ack(2, 2).join()).not.toContain('MsgHeartbeat');
    read(d, 6);
    expect(confirm(d, 2, d.sent[0]?.context ?? 0)).toEqual([6]);
  });

  it.each([
    ['for a round', leader],
    ['for the first commit', newLeader],
  ])('is refused while 16,384 others wait %s', (_, make) => {
    const { raft } = make();
    for (let ctx = 1; ctx < 16_384; ctx++) raft.readIndex(ctx);
    expect([raft.readIndex(16_384), raft.readIndex(16_385)]).toEqual(['accepted', 'dropped-too-many']);
  });

  it.each([0, -1, 1.5])('must not have the context %d', (ctx) => {
    expect(() => read(leader(), ctx)).toThrow(`raft: read context ${ctx}`);
  });

  it('stops the leader if a member confirms a round that was never sent', () => {
    expect(() => confirm(leader(), 2, 1)).toThrow('raft: 2 confirms round 1 of 0');
  });
});

describe('a read at a follower', () => {
  it('is refused without a leader', () => {
    const d = new Driver();
    expect([read(d, 5), d.result]).toEqual([[], ['no-leader']]);
  });

  it('goes to the leader, and is served at the index that the leader names', () => {
    const d = follower();
    expect([read(d, 5), d.result]).toEqual([['1->2 MsgReadIndex term=1 ctx=5'], ['accepted']]);
    d.step(K.ReadIndexResp, 2, { context: 5, index: 8 });
    expect(d.served).toEqual([{ ctx: 5, index: 8 }]);
  });

  it.each([
    ['in its term', 3],
    ['without a term, as etcd sends it', 0],
  ])('is answered by the leader if it comes %s', (_, term) => {
    const d = leader({ term: 2 });
    d.step(K.ReadIndex, 3, { term, context: 5 });
    expect(d.step(K.HeartbeatResp, 2, { context: 1 })).toEqual(['1->3 MsgReadIndexResp term=3 ctx=5 index=1']);
    expect(d.served).toEqual([]);
  });

  it('is ignored by the leader of a later term', () => {
    expect(leader({ term: 2 }).step(K.ReadIndex, 3, { term: 2, context: 5 })).toEqual([]);
  });

  it('is ignored by another follower', () => {
    const d = follower();
    expect([d.step(K.ReadIndex, 3, { context: 5 }), d.traced]).toEqual([[], ['ignores a read of 3: not the leader']]);
  });
});
