import { describe, expect, it } from 'vitest';
import type { MessageKind } from '../../../src/store/raft/index.js';
import { MessageKind as K, MESSAGE_NAMES, Message, NONE, Role } from '../../../src/store/raft/index.js';
import { candidate, Driver, follower, leader, snapshotAt } from './support/driver.js';

describe('the kinds of messages', () => {
  // Reference: MessageType in etcd-io/raft, raftpb/raft.proto.
  const etcd = [
    ...['Hup', 'Beat', 'Prop', 'App', 'AppResp', 'Vote', 'VoteResp', 'Snap', 'Heartbeat', 'HeartbeatResp'],
    ...['Unreachable', 'SnapStatus', 'CheckQuorum', 'TransferLeader', 'TimeoutNow', 'ReadIndex', 'ReadIndexResp'],
    ...['PreVote', 'PreVoteResp'],
  ];

  it('have the names and numbers of etcd', () => {
    expect(MESSAGE_NAMES).toEqual(etcd.map((name) => `Msg${name}`));
    for (const [name, kind] of Object.entries(K)) expect(etcd[kind]).toBe(name);
  });

  it('have the contexts that released members send', () => {
    const contextOf = (fields: Partial<Message>) => Object.assign(new Message(K.App, 1n, 2n, 1), fields).context;
    const flags = [{ isOneWay: true }, { hasNoLocalClients: true }, { isForTransfer: true }, { isOneWay: false }];
    expect([...flags, { readRound: 7 }, { readId: 9 }].map(contextOf)).toEqual([1, 1, 1, 0, 7, 9]);
  });
});

describe('a member', () => {
  it.each([
    ['for another member', 2, 3n, 'ignores MsgHeartbeat from 2 to 3'],
    ['from itself', 1, 1n, 'ignores MsgHeartbeat from 1 to 1'],
    ['from nobody', 0, 1n, 'ignores MsgHeartbeat from 0 to 1'],
  ])('ignores a message %s', (_, from, to, line) => {
    const d = new Driver();
    expect(d.step(K.Heartbeat, from, { to, term: 5 })).toEqual([]);
    expect([d.raft.term, d.traced]).toEqual([0, [line]]);
  });

  it('ignores a message of an unknown kind', () => {
    const d = follower({ term: 2 });
    expect([d.step(99 as MessageKind, 2), d.traced]).toEqual([[], ['ignores a message of kind 99']]);
    d.step(99 as MessageKind, 2, { term: 1 });
    expect(d.traced).toEqual(['ignores 99 from 2: term 1 < 2']);
  });

  it.each([
    ['MsgVote', K.Vote, ['1->3 MsgVoteResp term=5 reject']],
    ['MsgPreVote', K.PreVote, ['1->3 MsgPreVoteResp term=5 reject']],
    ['MsgApp', K.App, ['1->3 MsgAppResp term=5']],
    ['MsgHeartbeat', K.Heartbeat, ['1->3 MsgAppResp term=5']],
    ['MsgAppResp', K.AppResp, []],
    ['MsgTimeoutNow', K.TimeoutNow, []],
  ])('tells its term to the sender of a stale %s only if that is a request', (name, kind, answers) => {
    const d = follower({ term: 5 });
    expect(d.step(kind, 3, { term: 4 })).toEqual(answers);
    expect(d.traced).toEqual([`ignores ${name} from 3: term 4 < 5`]);
  });

  it('does not answer a stale leader without checkQuorum, since its own campaign will be heard', () => {
    const d = follower({ term: 5, preVote: false, checkQuorum: false });
    expect(d.step(K.Heartbeat, 3, { term: 4 })).toEqual([]);
  });

  it('takes a message without a term for stale, unless it is a read', () => {
    expect(follower({ term: 5 }).step(K.Heartbeat, 3, { term: 0 })).toEqual(['1->3 MsgAppResp term=5']);
  });

  it.each([
    ['MsgApp', K.App, 'becomes follower in term 2 of 3'],
    ['MsgHeartbeat', K.Heartbeat, 'becomes follower in term 2 of 3'],
    ['MsgSnap', K.Snap, 'becomes follower in term 2 of 3'],
    ['MsgHeartbeatResp', K.HeartbeatResp, 'becomes follower in term 2'],
  ])('enters the higher term of a %s, and follows its sender only if a leader sends that kind', (_, kind, line) => {
    const d = leader();
    d.step(kind, 3, { term: 2 });
    expect(d.traced[0]).toBe(line);
  });

  it('handles a message that begins a term', () => {
    const d = follower();
    d.step(K.TimeoutNow, 3, { term: 2 });
    expect(d.raft.status()).toMatchObject({ role: Role.Candidate, term: 3 });
  });

  it.each([
    ['MsgAppResp', K.AppResp, { index: 9 }],
    ['MsgHeartbeatResp', K.HeartbeatResp, { context: 9 }],
    ['MsgVoteResp', K.VoteResp, {}],
  ])('ignores a %s as a follower', (_, kind, fields) => {
    const d = follower();
    expect([d.step(kind, 3, fields), d.traced]).toEqual([[], []]);
  });

  it('ignores MsgTimeoutNow while it campaigns or leads', () => {
    for (const d of [candidate(), leader()]) expect([d.step(K.TimeoutNow, 2), d.raft.term]).toEqual([[], 1]);
  });

  it('knows no leader in a term that a response has begun', () => {
    const d = follower();
    d.step(K.VoteResp, 3, { term: 2, reject: true });
    expect([d.raft.term, d.raft.leader]).toEqual([2, NONE]);
  });

  it('stops when two members lead one term', () => {
    expect(() => leader().step(K.Heartbeat, 2)).toThrow('raft: 2 leads term 1 as we do');
    expect(() => follower().step(K.Snap, 3, { snapshot: snapshotAt(1, 5) })).toThrow('raft: both 2 and 3 lead term 1');
  });
});
