import { describe, expect, it } from 'vitest';
import type { MessageKind } from '../../../src/store/raft/index.js';
import { MessageKind as K, Message, NONE, Raft, Ready, Role } from '../../../src/store/raft/index.js';
import type { DriverOptions } from './support/driver.js';
import { configOf, snapshotAt } from './support/driver.js';
import { printMessage } from './support/print.js';
import { entries } from './support/solo.js';

function step(raft: Raft, kind: MessageKind, fields: Partial<Message> = {}): void {
  raft.step(Object.assign(new Message(kind, 1n, 2n, raft.term), fields));
}

/** A follower of member 2 in term 1, without work. */
function following(options: DriverOptions = {}): Raft {
  const raft = new Raft(configOf({ term: 1, ...options }));
  step(raft, K.Heartbeat);
  raft.persisted(raft.ready().token);
  return raft;
}

/** Takes the Ready that must be there. */
function take(raft: Raft): Ready {
  expect(raft.hasReady()).toBe(true);
  return raft.ready();
}

const NOTHING = {
  hardState: null,
  entries: [],
  snapshot: null,
  messages: [],
  messagesAfterPersist: [],
  committedEntries: [],
  readStates: [],
  softState: null,
  mustSync: false,
};

describe('a Ready', () => {
  it('holds no work when it is made', () => expect({ ...new Ready(7) }).toEqual({ token: 7, ...NOTHING }));

  it('holds no work if nothing has happened since the start', () => {
    const raft = new Raft(configOf({ term: 3, vote: 2 }));
    expect(raft.hasReady()).toBe(false);
    const rd = raft.ready();
    expect({ ...rd }).toEqual({ token: 1, ...NOTHING });
  });

  it('has a new term synced', () => {
    const raft = new Raft(configOf());
    step(raft, K.AppResp, { term: 2 });
    const rd = take(raft);
    expect(rd).toMatchObject({ ...NOTHING, hardState: { term: 2, vote: NONE, commit: 0 }, mustSync: true });
    expect(raft.hasReady()).toBe(false);
  });

  it('has a vote synced before the response is sent', () => {
    const raft = new Raft(configOf({ term: 2 }));
    step(raft, K.Vote);
    const rd = take(raft);
    expect(rd).toMatchObject({ hardState: { term: 2, vote: 2n, commit: 0 }, mustSync: true, messages: [] });
    expect(rd.messagesAfterPersist.map(printMessage)).toEqual(['1->2 MsgVoteResp term=2']);
  });

  it('has entries synced, without a hard state that has not changed', () => {
    const raft = following();
    step(raft, K.App, { entries: entries([1]), isOneWay: true });
    const rd = take(raft);
    expect(rd).toMatchObject({ ...NOTHING, entries: [{ index: 1 }], mustSync: true });
  });

  it('has a new commit index written without a sync, even while its entries are on their way to the disk', () => {
    const raft = following();
    step(raft, K.App, { entries: entries([1]) });
    const write = take(raft);
    step(raft, K.App, { index: 1, logTerm: 1, commit: 1, isOneWay: true });
    expect(take(raft)).toMatchObject({ ...NOTHING, hardState: { term: 1, vote: NONE, commit: 1 } });
    expect(raft.hasReady()).toBe(false);
    raft.persisted(write.token);
    expect(take(raft)).toMatchObject({ ...NOTHING, committedEntries: [{ index: 1 }] });
  });

  it('names a new leader, also if the role stays', () => {
    const raft = new Raft(configOf({ term: 1 }));
    step(raft, K.App, { isOneWay: true });
    expect(take(raft)).toMatchObject({ ...NOTHING, softState: { leader: 2n, role: Role.Follower } });
    expect(raft.ready().softState).toBeNull();
  });

  it('names a new role, also if no leader is known before or after', () => {
    const raft = new Raft(configOf({ voters: [1, 2], term: 1 }));
    raft.campaign();
    expect(take(raft).softState).toEqual({ leader: NONE, role: Role.PreCandidate });
    step(raft, K.PreVoteResp, { reject: true });
    expect(take(raft)).toMatchObject({ ...NOTHING, softState: { leader: NONE, role: Role.Follower } });
  });

  it('has a snapshot synced alone, and leaves what depends on later entries to the next Ready', () => {
    const raft = following();
    const snapshot = snapshotAt(1, 5);
    step(raft, K.Snap, { snapshot });
    step(raft, K.App, { index: 5, logTerm: 1, entries: entries([1], 6), commit: 6 });
    expect(take(raft)).toMatchObject({ ...NOTHING, snapshot, hardState: { commit: 5 }, mustSync: true });
    const next = take(raft);
    expect(next).toMatchObject({ snapshot: null, entries: [{ index: 6 }], hardState: { commit: 6 } });
    expect(next.messagesAfterPersist.map((m) => m.index)).toEqual([5, 6]);
  });

  it('holds the appends of a leader even if hasReady() was not called', () => {
    const raft = new Raft(configOf({ voters: [1], learners: [2] }));
    raft.campaign();
    raft.persisted(raft.ready().token);
    expect(raft.ready().messages.map(printMessage)).toEqual(['1->2 MsgApp term=1 prev=0/0 [1/1]']);
  });

  it('holds no appends of a follower, whatever the server asks for', () => {
    const raft = following({ log: entries([1]) });
    raft.replicate();
    raft.lazyReplication.sendHeld();
    raft.lazyReplication.clientWaitsAt(2n);
    expect(raft.hasReady()).toBe(false);
  });
});

describe('persisted()', () => {
  it('covers the Readys up to its token, and no later one', () => {
    const raft = following();
    const tokens = [0, 1, 2].map((index) => {
      step(raft, K.App, { index, logTerm: Math.min(index, 1), entries: entries([1], index + 1) });
      return raft.ready().token;
    });
    expect(tokens).toEqual([2, 3, 4]);
    raft.persisted(3);
    expect(raft.log.stable).toBe(2);
  });

  it.each([
    ['again', 1],
    ['that was not handed out', 2],
  ])('refuses a token %s', (_, token) => {
    expect(() => following().persisted(token)).toThrow(`raft: persisted(${token}), after 1 of 1`);
  });
});

describe('the log of a member', () => {
  it('can be read, measured and compacted by the server', () => {
    const raft = following({ log: entries([1, 1, 1]), commit: 2 });
    raft.applied(2);
    expect(raft.log.bytes).toBe(96);
    expect(raft.appliedIndex).toBe(2);
    expect(raft.log.compactableTo(64)).toBe(1);
    raft.compact(1);
    expect(raft.log.bytes).toBe(64);
    expect(raft.log.firstIndex).toBe(2);
    expect(raft.log.at(2).index).toBe(2);
  });
});
