import { describe, expect, test } from 'vitest';
import { readHistory, readState } from '../../../../src/store/server/backup/history.js';
import { Ownership } from '../../../../src/store/server/backup/ownership.js';
import { HISTORY } from './files.js';
import { errorWith } from './machine.js';
import { Member, URL } from './member.js';

const OURS = { name: HISTORY, epoch: 3 };
const HEARTBEAT = `v2/${HISTORY}/pulse`;

/** Starts a process on the member's disk. */
function start(member = new Member()) {
  const { env, config, objects: store } = member;
  const writers: { history: string; isNew: boolean; isClosed: boolean }[] = [];
  const ends: (Error | null)[] = [];
  const asked = { count: 0 };
  const ownership = new Ownership({
    ...{ env, log: env.log, config, store, clusterId: 0xc1n, heartbeatMs: 1000 },
    askAll: (done) => env.timers.set(10, done) && asked.count++,
    makeWriter: ({ history }, { isNew }) => {
      const writer = { history: history.name, isNew, isClosed: false };
      writers.push(writer);
      return { close: () => (writer.isClosed = true) } as never;
    },
    onDone: (err) => ends.push(err),
  });
  const tickAfter = (ms = 0, isPrimary = true) => {
    member.pass(ms);
    ownership.tick(env.clock.now(), isPrimary);
    member.pass();
  };
  return { member, ownership, writers, ends, asked, tickAfter };
}

/** Starts again on a disk whose member has owned the history. */
function restart(after: 'exit' | 'reboot' | 'copy') {
  const { member, ownership } = start();
  ownership.heard(OURS, true);
  if (ownership.claim.state === 'owned') ownership.claim.ages.note([[5, 70]]);
  ownership.save();
  member.pass();
  member.disk.crash(after === 'exit' ? 'process' : 'none');
  if (after === 'copy') member.disk.identify = () => ({ inode: 'other', createdAt: '', mount: '1' });
  member.lines.length = 0;
  member.objects.set(HEARTBEAT);
  return start(member);
}

describe('a member without a history', () => {
  test('waits until it is the primary, asks its peers, begins a history, and tells them', () => {
    const { member, ownership, writers, ends, asked, tickAfter } = start();
    tickAfter(0, false);
    ownership.save();
    expect(asked.count).toBe(0);
    expect(ownership.claim.state).toBe('none');
    expect(ownership.writer).toBeNull();
    tickAfter();
    tickAfter();
    expect([asked.count, writers]).toEqual([1, []]);
    member.pass(10);
    const history = readHistory(member.disk, '/data');
    expect(ownership.claim).toMatchObject({ state: 'owned', history: { ...history, epoch: 1 } });
    expect(asked.count).toBe(2);
    expect(ends).toEqual([null]);
    expect(writers).toEqual([{ history: history?.name, isNew: true, isClosed: false }]);
    expect(member.lines).toEqual([
      { level: 'info', msg: 'backing up', fields: { 'backup-url': URL, history: history?.name } },
    ]);
  });

  test.each([
    [true, 'owned'],
    [false, 'doubted'],
  ])('takes the history of a peer instead, whose claim is settled: %s', (isOwned, state) => {
    const { member, ownership, ends, tickAfter } = start();
    tickAfter();
    ownership.heard(OURS, isOwned);
    member.pass(100);
    expect(ownership.claim).toMatchObject({ state, history: OURS });
    expect(ends).toEqual([]);
    expect(readHistory(member.disk, '/data')).toEqual(OURS);
  });

  test('gives up its attempt when it is no longer the primary', () => {
    const { member, ownership, tickAfter } = start();
    tickAfter();
    tickAfter(0, false);
    member.pass(100);
    expect(ownership.claim.state).toBe('none');
  });
});

describe('a member that starts again', () => {
  test('goes on at once after an exit, with the ages of its snapshots', () => {
    const { ownership, writers } = restart('exit');
    expect(writers).toEqual([{ history: HISTORY, isNew: false, isClosed: false }]);
    expect(ownership.claim.state === 'owned' && ownership.claim.ages.list()).toEqual([[5, 70]]);
  });

  test('forgets the history if its data directory is a copy', () => {
    const { member, ownership } = restart('copy');
    const msg = expect.stringMatching(/^the data directory is a copy; .* a new history begins$/);
    expect([ownership.claim.state, member.logged('warn')]).toEqual(['none', [{ msg, history: HISTORY }]]);
  });

  test('keeps the history after a reboot if no heartbeat comes', () => {
    const { member, ownership, writers, ends, tickAfter } = restart('reboot');
    tickAfter();
    member.pass(2500);
    expect([ownership.claim.state, writers]).toEqual(['doubted', []]);
    member.pass(10);
    expect([writers, ends]).toEqual([[{ history: HISTORY, isNew: false, isClosed: false }], [null]]);
    const msg = 'checking that no other cluster writes to the history in the backup';
    expect(member.logged('info')[0]).toEqual({ msg, history: HISTORY });
  });

  /** Returns a member that has just seen the second heartbeat of a running cluster, and asks its peers once more. */
  function seeingHeartbeats() {
    const all = restart('reboot');
    all.tickAfter();
    for (const ms of [100, 300]) {
      all.member.pass(ms);
      all.member.objects.set(HEARTBEAT);
    }
    all.member.pass(110);
    return all;
  }

  test('leaves for a new history with a higher epoch if the heartbeat goes on', () => {
    const { member, ownership, writers } = seeingHeartbeats();
    member.pass(10);
    expect([ownership.claim, writers]).toMatchObject([{ state: 'owned', history: { epoch: 4 } }, [{ isNew: true }]]);
    const msg = expect.stringMatching(/^another cluster writes to the history .* a new history begins$/);
    expect(member.logged('warn')).toEqual([{ msg, history: HISTORY }]);
  });

  test('stays if a peer says at the last moment that the heartbeat is its own', () => {
    const { member, ownership, writers } = seeingHeartbeats();
    ownership.heard(OURS, true);
    member.pass(10);
    expect([writers, member.logged('warn')]).toEqual([[{ history: HISTORY, isNew: false, isClosed: false }], []]);
  });

  test('tries again each second while the destination is away, and logs its check once', () => {
    const { member, ownership, asked, ends, tickAfter } = restart('reboot');
    const away = new Error('away');
    member.objects.disturb(/^list/, away);
    tickAfter();
    tickAfter(1009);
    expect(asked.count).toBe(1);
    expect(ends).toEqual([away]);
    expect(ownership.failure).toEqual(away);
    expect(ownership.claim.state).toBe('doubted');
    tickAfter(1);
    member.pass(10);
    expect([asked.count, member.lines.length]).toEqual([2, 1]);
    ownership.heard(OURS, true);
    expect(ownership.failure).toBeNull();
  });

  test('does not own its history because a peer doubts the same one, or owns one that is left', () => {
    const { ownership } = restart('reboot');
    ownership.heard(OURS, false);
    ownership.heard({ name: '1600000000-c1-0000000b', epoch: 2 }, true);
    expect(ownership.claim).toMatchObject({ state: 'doubted', history: OURS });
  });
});

describe('a member that owns a history', () => {
  test('closes its writer when a peer has a history of a later epoch, and not for the same history', () => {
    const { ownership, writers } = restart('exit');
    const later = { name: '1900000000-c1-0000000b', epoch: 4 };
    ownership.heard(OURS, true);
    ownership.heard(later, true);
    expect(writers).toEqual([
      { history: HISTORY, isNew: false, isClosed: true },
      { history: later.name, isNew: false, isClosed: false },
    ]);
  });

  test.each([
    [86_400_000, 600_000],
    [40_000, 10_000],
  ])('with a retention of %d ms saves the first age at once, and then every %d ms', (backupRetentionMs, ms) => {
    const { member, ownership, tickAfter } = start(new Member({ backupRetentionMs }));
    ownership.heard(OURS, true);
    if (ownership.claim.state === 'owned') ownership.claim.ages.note([[5, 0]]);
    tickAfter(0, false);
    tickAfter(ms - 1, false);
    expect(readState(member.disk, '/data', OURS)).toMatchObject({ origin: 'same', ages: [[5, 0]] });
    tickAfter(1, false);
    expect(readState(member.disk, '/data', OURS).ages).toEqual([[5, ms]]);
  });

  test('remembers after a crash that it could read its files, also if the first read came after the first snapshot', () => {
    const { member, ownership, tickAfter } = restart('exit');
    tickAfter();
    if (ownership.claim.state === 'owned') ownership.claim.readAccess.allowed();
    tickAfter(100);
    member.disk.crash('process');
    expect(start(member).ownership.claim).toMatchObject({ readAccess: { readAgeMs: 100 } });
  });

  test('goes on with a warning if its disk takes no note', () => {
    const { member, ownership } = restart('exit');
    member.disk.open = () => {
      throw errorWith('ENOSPC', 'no room');
    };
    ownership.save();
    const msg = 'cannot note the state of the backup in the data directory';
    expect([ownership.claim.state, member.logged('warn')]).toEqual(['owned', [{ msg, error: 'no room' }]]);
  });
});
