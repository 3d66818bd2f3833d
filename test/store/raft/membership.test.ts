import { describe, expect, it } from 'vitest';
import type { ConfChange } from '../../../src/store/raft/index.js';
import { ConfChangeType, MessageKind as K, NONE, Role } from '../../../src/store/raft/index.js';
import { VoteResult } from '../../../src/store/raft/quorum.js';
import { Tracker } from '../../../src/store/raft/tracker.js';
import type { DriverOptions } from './support/driver.js';
import { candidate, change, changeEntry, Driver, follower, leader, newLeader, to } from './support/driver.js';
import { entries } from './support/solo.js';

const add = (id: number) => change(ConfChangeType.ADD_NODE, id);
const addLearner = (id: number) => change(ConfChangeType.ADD_LEARNER_NODE, id);
const remove = (id: number) => change(ConfChangeType.REMOVE_NODE, id);
const update = (id: number) => change(ConfChangeType.UPDATE_NODE, id);

const apply = (d: Driver, cc: ConfChange) => d.input((raft) => raft.applyConfChange(cc));
const propose = (d: Driver, cc: ConfChange) => d.input((raft) => raft.proposeConfChange(cc));

describe('a change of the configuration', () => {
  it.each<[string, number[], number[], ConfChange, number[], number[]]>([
    ['adds a voter in the order of ids', [1, 5], [], add(3), [1, 3, 5], []],
    ['adds a learner', [1], [5], addLearner(3), [1], [3, 5]],
    ['promotes a learner', [1], [2], add(2), [1, 2], []],
    ['demotes a voter', [1, 2], [], addLearner(2), [1], [2]],
    ['removes a voter', [1, 2], [3], remove(2), [1], [3]],
    ['removes a learner beside the last voter', [1], [2], remove(2), [1], []],
    ['does not demote the last voter', [1], [2], addLearner(1), [1], [2]],
    ['does not remove the last voter', [1], [2], remove(1), [1], [2]],
    ['does nothing if it removes a stranger', [1, 2], [], remove(9), [1, 2], []],
    ['does nothing if it updates a member', [1, 2], [], update(2), [1, 2], []],
    ['does nothing if the state machine refused it', [1, 2], [], add(0), [1, 2], []],
  ])('%s, also when it is applied twice', (_, voters, learners, cc, votersAfter, learnersAfter) => {
    const d = new Driver({ voters, learners });
    for (let i = 0; i < 2; i++) {
      apply(d, cc);
      expect(d.result).toEqual({ voters: votersAfter.map(BigInt), learners: learnersAfter.map(BigInt) });
    }
  });

  it('is traced with the ids in hexadecimal', () => {
    const d = new Driver({ voters: [1, 10], learners: [11] });
    apply(d, addLearner(255));
    expect(d.traced).toEqual(['has voters 1 a, learners b ff']);
  });

  it.each<[string, DriverOptions, boolean]>([
    ['a voter', {}, false],
    ['a learner', { voters: [2], learners: [1] }, true],
    ['a member that was removed', { voters: [2] }, false],
  ])('shows at %s whether it is a learner', (_, options, isLearner) => {
    const { raft } = new Driver(options);
    expect([raft.isLearner, raft.status().isLearner]).toEqual([isLearner, isLearner]);
  });

  it('is refused until the term has a commit, and until the change before it is applied', () => {
    const d = newLeader();
    propose(d, add(4));
    expect(d.result).toBe('dropped-term-not-committed');
    d.ack(2, 1);
    propose(d, add(4));
    expect(d.result).toBe('accepted');
    d.holdsEntries = true;
    d.ack(2, 2);
    propose(d, add(5));
    expect([d.result, d.raft.lastIndex]).toEqual(['dropped-conf-pending', 2]);
    d.apply();
    expect(d.raft.confChangeRejection()).toBeNull();
  });

  it('counts as committed at a restart if another change follows it in the log', () => {
    const log = [...entries([1]), changeEntry(1, 2, add(4)), changeEntry(1, 3, add(5)), ...entries([1], 4)];
    expect(new Driver({ log }).raft.commitIndex).toBe(2);
  });

  it('ends the campaign of a member that it removes, and of no other', () => {
    const d = candidate();
    apply(d, remove(3));
    expect(d.raft.role).toBe(Role.Candidate);
    apply(d, remove(1));
    expect(d.raft.role).toBe(Role.Follower);
  });

  it('leaves a follower that it removes its leader', () => {
    const d = follower();
    apply(d, remove(1));
    expect(d.raft.leader).toBe(2n);
  });
});

describe('a configuration without voters', () => {
  it('commits nothing and elects nobody', () => {
    const tracker = new Tracker({ voters: [], learners: [1n] }, 4, 1000);
    expect([tracker.quorumMatch(), tracker.voteResult(new Map())]).toEqual([0, VoteResult.Lost]);
  });
});

describe('a leader that applies a change', () => {
  it('probes a new member, and counts it as active at the next check of the quorum', () => {
    const d = leader({ voters: [1] });
    expect(apply(d, add(2))).toEqual(['1->2 MsgApp term=1 prev=1/1 commit=1']);
    d.tick(10);
    expect(d.raft.isLeader).toBe(true);
  });

  it('commits the entries and serves the reads that the smaller quorum has confirmed', () => {
    const d = leader({ voters: [1, 2] });
    d.propose('a');
    d.input((raft) => raft.readIndex(5));
    apply(d, remove(2));
    expect([d.raft.commitIndex, d.served]).toEqual([2, [{ ctx: 5, index: 1 }]]);
  });

  it.each([
    ['ends a transfer to a member that loses its vote', addLearner(3), NONE],
    ['goes on with a transfer to a member that keeps its vote', remove(2), 3n],
  ])('%s', (_, cc, transferee) => {
    const d = leader();
    d.input((raft) => raft.transferLeadership(3n));
    apply(d, cc);
    expect(d.raft.status().leadTransferee).toBe(transferee);
  });
});

describe('a leader that is no longer a voter', () => {
  /** Its removal is entry 2, which member 2 has acknowledged. Nobody else knows that it is committed. */
  function leaving(options: DriverOptions = {}, ...later: string[]): Driver {
    const d = leader(options);
    propose(d, remove(1));
    d.propose(...later);
    d.ack(2, 2, { commit: 1 });
    return d;
  }

  it('leads on, and refuses proposals', () => {
    const d = leaving();
    expect(d.traced).toContain('is no longer a voter and hands over');
    d.propose('a');
    expect([d.raft.isLeader, d.result]).toEqual([true, 'dropped-transferring']);
  });

  it.each<[string, number, (d: Driver) => string[]]>([
    ['a repeated acknowledgement', 2, (d) => d.ack(2, 2, { commit: 2 })],
    ['a new acknowledgement', 3, (d) => d.ack(3, 2, { commit: 2 })],
    ['the answer to a heartbeat', 2, (d) => d.step(K.HeartbeatResp, 2, { commit: 2 })],
  ])('hands over when %s shows that a voter knows of the change', (_, id, answer) => {
    const d = leaving();
    expect(answer(d)).toEqual([`1->${id} MsgTimeoutNow term=1`]);
    expect(d.raft.status()).toMatchObject({ role: Role.Follower, leader: NONE, term: 1 });
  });

  it.each<[string, (d: Driver) => unknown]>([
    ['a voter that does not know of the change', (d) => d.ack(3, 2, { commit: 1 })],
    ['a voter whose log is not known to be whole', (d) => d.step(K.HeartbeatResp, 3, { commit: 2 })],
    ['a learner', (d) => d.ack(4, 2, { commit: 2 })],
  ])('does not hand over to %s', (_, answer) => {
    const d = leaving({ learners: [4] });
    answer(d);
    expect(d.raft.isLeader).toBe(true);
  });

  it('hands over at once, to one voter, if the others knew of the change before it was applied', () => {
    const d = leader();
    d.holdsEntries = true;
    propose(d, remove(1));
    for (const id of [2, 3]) d.ack(id, 2, { commit: 2 });
    expect(d.apply()).toEqual(['1->2 MsgTimeoutNow term=1']);
  });

  it('commits later entries without itself, and asks for responses to its notices', () => {
    const d = leaving({}, 'a');
    d.ack(2, 3, { commit: 1 });
    expect(d.raft.commitIndex).toBe(2);
    expect(to(2, d.ack(3, 3, { commit: 1 }))).toEqual(['1->2 MsgApp term=1 prev=1/3 commit=3']);
    apply(d, remove(1));
    expect(d.ack(2, 3, { commit: 2 })).toEqual(['1->2 MsgTimeoutNow term=1']);
  });

  it('confirms reads without itself', () => {
    const d = leaving();
    d.input((raft) => raft.readIndex(5));
    d.step(K.HeartbeatResp, 2, { context: 1 });
    expect(d.served).toEqual([]);
    d.step(K.HeartbeatResp, 3, { context: 1 });
    expect(d.served).toEqual([{ ctx: 5, index: 2 }]);
  });

  it('takes proposals again when it gets its vote back', () => {
    const d = leader();
    apply(d, addLearner(1));
    apply(d, add(1));
    d.propose('a');
    expect(d.result).toBe('accepted');
  });
});
