import { describe, expect, it } from 'vitest';
import { ConfChangeType, MessageKind as K } from '../../../src/store/raft/index.js';
import type { Driver, DriverOptions } from './support/driver.js';
import { beat, change, follower, leader, newLeader, to } from './support/driver.js';
import { entries } from './support/solo.js';

const waits = (d: Driver, id: bigint) => d.input((raft) => raft.lazyReplication.clientWaitsAt(id));
const sendHeld = (d: Driver) => d.input((raft) => raft.lazyReplication.sendHeld());

describe('nothing counts as held back', () => {
  it('from members whose probes are not answered', () =>
    expect(newLeader().raft.lazyReplication.hasUnsent).toBe(false));

  it('by a follower', () =>
    expect(follower({ log: entries([1]), commit: 1 }).raft.lazyReplication.hasUnsent).toBe(false));
});

describe('a leader that replicates lazily', () => {
  const noClients = { hasNoLocalClients: true };
  const A = 'MsgApp term=1 prev=1/1 commit=1 [1/2 a]';

  /** No other member has clients. Member 2 was part of the last quorum. */
  function lazyLeader(options: DriverOptions = {}): Driver {
    const d = leader(options);
    for (const id of [2, 3, ...(options.learners ?? [])]) d.ack(id, 1, noClients);
    d.input((raft) => raft.lazyReplication.setEnabled(true));
    return d;
  }

  it('does so only when it is asked to', () => {
    const d = leader();
    d.ack(3, 1, noClients);
    expect(d.propose('a')).toEqual([`1->2 ${A}`, `1->3 ${A}`]);
  });

  it('sends everything to members that have not said that they have no local clients', () => {
    const d = leader();
    d.input((raft) => raft.lazyReplication.setEnabled(true));
    expect(d.propose('a')).toEqual([`1->2 ${A}`, `1->3 ${A}`]);
  });

  it('sends entries only to the last quorum, and the commit index to nobody', () => {
    const d = lazyLeader();
    expect([d.propose('a'), d.raft.lazyReplication.hasUnsent]).toEqual([[`1->2 ${A}`], true]);
    expect(d.ack(2, 2, noClients)).toEqual([]);
    expect(d.propose('b')).toEqual(['1->2 MsgApp term=1 prev=1/2 commit=1 [1/3 b]']);
  });

  it('lets another member take the place of one that stalls', () => {
    const d = lazyLeader();
    d.propose('a');
    expect(sendHeld(d)).toEqual([`1->3 ${A}`]);
    d.ack(3, 2, noClients);
    expect(d.propose('b')).toEqual(['1->3 MsgApp term=1 prev=1/2 commit=1 [1/3 b]']);
  });

  it('expects every voter in the quorum until the first commit of its term', () => {
    const d = newLeader({ voters: [1, 2, 3, 4, 5] });
    d.input((raft) => raft.lazyReplication.setEnabled(true));
    d.ack(2, 1, noClients);
    expect(d.propose('a')).toEqual(['1->2 MsgApp term=1 prev=1/1 [1/2 a]']);
  });

  it('never expects a learner in the quorum', () => {
    const d = lazyLeader({ learners: [4] });
    d.propose('a');
    sendHeld(d);
    for (const id of [4, 2]) d.ack(id, 2, noClients);
    expect(to(4, d.propose('b'))).toEqual([]);
  });

  it.each<[string, (d: Driver) => string[]]>([
    ['it stops replicating lazily', (d) => d.input((raft) => raft.lazyReplication.setEnabled(false))],
    ['a client waits there', (d) => waits(d, 3n)],
    ['the member reports a client', (d) => d.ack(3, 1)],
    ['leadership is handed to the member', (d) => d.input((raft) => raft.transferLeadership(3n))],
    ['the member has to be probed', (d) => d.input((raft) => raft.reportUnreachable(3n))],
    ['the member answers a heartbeat', beat],
  ])('sends a member its entries when %s', (_, act) => {
    const d = lazyLeader();
    d.propose('a');
    expect(act(d)).toEqual([`1->3 ${A}`]);
  });

  it('replicates lazily again one election timeout after a client has waited there', () => {
    const d = lazyLeader();
    waits(d, 3n);
    d.tick(9);
    expect(to(3, d.propose('a'))).toEqual([`1->3 ${A}`]);
    d.tick();
    expect(to(3, d.propose('b'))).toEqual([]);
  });

  it('takes a read of a member for a client that waits there', () => {
    const d = lazyLeader();
    d.propose('a');
    expect(d.step(K.ReadIndex, 3, { context: 5 })).toContain(`1->3 ${A}`);
  });

  it('ignores that a client waits at a stranger', () => {
    const d = lazyLeader();
    d.propose('a');
    expect(waits(d, 9n)).toEqual([]);
  });

  it('sends a change of the configuration to all', () => {
    const d = lazyLeader();
    expect(d.input((raft) => raft.proposeConfChange(change(ConfChangeType.ADD_NODE, 4)))).toHaveLength(2);
  });

  it('holds back at most 64 entries', () => {
    const d = lazyLeader();
    expect(to(3, d.propose(...Array<string>(64).fill('')))).toEqual([]);
    d.propose('');
    expect(d.sent.map((m) => [m.to, m.entries.length])).toEqual([
      [2n, 1],
      [3n, 65],
    ]);
  });
});
