import { describe, expect, it } from 'vitest';
import { MessageKind as K } from '../../../src/store/raft/index.js';
import type { Driver } from './support/driver.js';
import { follower, leader, snapshotAt } from './support/driver.js';
import { entries } from './support/solo.js';

describe('a follower that gets an append', () => {
  it('accepts an empty one at the start of an empty log', () => {
    expect(follower().step(K.App, 2)).toEqual(['1->2 MsgAppResp term=1']);
  });

  it('answers one from before its commit index with that index', () => {
    const d = follower({ log: entries([1, 1, 1]), commit: 2 });
    expect(d.step(K.App, 2, { index: 1, logTerm: 1 })).toEqual(['1->2 MsgAppResp term=1 index=2 commit=2']);
  });

  it('takes the commit index of an announcement without a response', () => {
    const d = follower({ log: entries([1, 1]) });
    expect(d.step(K.App, 2, { index: 2, logTerm: 1, commit: 2, isOneWay: true })).toEqual([]);
    expect([d.raft.commitIndex, d.traced]).toEqual([2, ['commits up to 2']]);
  });

  it('rejects an announcement that does not continue its log, and says where the logs may match', () => {
    const d = follower({ log: entries([1, 3, 3]), commit: 1 });
    expect(d.step(K.App, 2, { index: 5, logTerm: 2, isOneWay: true })).toEqual([
      '1->2 MsgAppResp term=3 reject index=5 hint=1/1 commit=1',
    ]);
  });
});

describe('a follower that gets a snapshot', () => {
  const three = () => follower({ log: entries([1, 1, 1]), commit: 2, term: 2 });

  it.each([
    ['at its commit index', snapshotAt(1, 2), 'ignores snapshot 2: commit is 2'],
    ['before its commit index', snapshotAt(1, 1), 'ignores snapshot 1: commit is 2'],
    ['without it as a member', snapshotAt(2, 9, [2, 3], [4]), 'ignores snapshot 9: we are not in its configuration'],
  ])('keeps its log and reports its commit index if the snapshot is one %s', (_, snapshot, line) => {
    const d = three();
    expect(d.step(K.Snap, 2, { snapshot })).toEqual(['1->2 MsgAppResp term=2 index=2 commit=2']);
    expect(d.raft.log.firstIndex).toBe(1);
    expect(d.raft.lastIndex).toBe(3);
    expect(d.traced).toEqual([line]);
  });

  it('only commits if it has the last entry of the snapshot', () => {
    const d = follower({ log: entries([1, 1, 1]) });
    expect(d.step(K.Snap, 2, { snapshot: snapshotAt(1, 2) })).toEqual(['1->2 MsgAppResp term=1 index=2 commit=2']);
    expect([d.raft.lastIndex, d.traced]).toEqual([3, ['needs no snapshot 2: commits up to it']]);
  });

  it('takes the configuration of the snapshot and answers when the snapshot is installed', () => {
    const d = three();
    d.holdsWrites = true;
    expect(d.step(K.Snap, 2, { snapshot: snapshotAt(2, 9, [2, 4], [1]) })).toEqual([]);
    expect(d.raft.isLearner).toBe(false);
    expect(d.raft.appliedIndex).toBe(2);
    expect(d.raft.log.stable).toBe(2);
    expect(d.persist()).toEqual(['1->2 MsgAppResp term=2 index=9 commit=9']);
    expect(d.raft.isLearner).toBe(true);
    expect(d.raft.appliedIndex).toBe(9);
    expect(d.raft.log.stable).toBe(9);
    expect(d.raft.confState).toEqual({ voters: [2n, 4n], learners: [1n] });
  });

  it('ignores a second snapshot until the first is installed', () => {
    const d = three();
    d.holdsWrites = true;
    d.step(K.Snap, 2, { snapshot: snapshotAt(2, 9) });
    d.step(K.Snap, 2, { snapshot: snapshotAt(2, 12) });
    expect(d.traced).toEqual(['ignores snapshot 12: another is being installed']);
    d.holdsWrites = false;
    expect(d.persist()).toEqual(['1->2 MsgAppResp term=2 index=9 commit=9']);
    expect(d.step(K.Snap, 2, { snapshot: snapshotAt(2, 12) })).toEqual(['1->2 MsgAppResp term=2 index=12 commit=12']);
  });

  it('ignores a MsgSnap without a snapshot', () => expect(three().step(K.Snap, 2)).toEqual([]));
});

describe('a follower without clients', () => {
  const setClients = (d: Driver, hasLocalClients: boolean) =>
    d.input((raft) => raft.lazyReplication.setHasLocalClients(hasLocalClients));
  const append = { entries: entries([1]), commit: 1 };

  it('says so in its acknowledgements', () => {
    const d = follower();
    expect(setClients(d, false)).toEqual([]);
    expect(setClients(d, false)).toEqual([]);
    expect(d.step(K.App, 2, append)).toEqual(['1->2 MsgAppResp term=1 index=1 commit=1 no-clients']);
  });

  it('tells the leader at once of the first client, and only once', () => {
    const d = follower({ log: entries([1, 1]), commit: 1 });
    setClients(d, false);
    expect(setClients(d, true)).toEqual(['1->2 MsgAppResp term=1 index=1 commit=1']);
    expect(setClients(d, true)).toEqual([]);
  });

  it('tells nobody of a client while it knows no leader or leads itself', () => {
    const orphan = follower();
    orphan.step(K.AppResp, 3, { term: 2 });
    for (const d of [orphan, leader()]) {
      setClients(d, false);
      expect(setClients(d, true)).toEqual([]);
    }
  });
});
