/** What one member does for the backup as a leader and as a follower. */
import { describe, expect, test } from 'vitest';
import { AssertionError } from '../../../../src/base/util/assert.js';
import type { Status } from '../../../../src/store/server/backup/peers.js';
import { log } from './files.js';
import { WALL } from './machine.js';
import { Member, URL } from './member.js';
import { follower, leader, progressAt, start } from './roles-setup.js';

describe('the leader', () => {
  test('opens the destination with its settings, and encrypts to its keys', () => {
    const member = new Member({ backupS3Sse: 'aws:kms', backupS3SseKmsKeyId: 'id', backupEncryptTo: 'k' });
    const opened: unknown[] = [];
    member.env.openObjects = (...all) => {
      opened.push(...all);
      return member.objects;
    };
    start(member).run();
    expect(opened).toMatchObject([URL, { sse: 'aws:kms', sseKmsKeyId: 'id' }]);
    expect(member.objects.names(/\.snap\.age$/)).toHaveLength(1);
    expect(member.logged('info')[0]).toMatchObject({ msg: 'backing up', caller: 'store/server/backup/backup.ts' });
  });

  test('writes nothing while its state may differ from the majority', () => {
    const member = new Member();
    start(member, { isActive: true }).run(20_000);
    expect(member.objects.names(/./)).toEqual([]);
  });

  test('of a new cluster writes a snapshot after its first entry, without waiting for a tick', () => {
    const { member, backup } = start(new Member());
    member.apply();
    member.pass();
    expect(backup.metrics()).toMatchObject({ revision: 111, lagSeconds: 0 });
  });

  test('uploads a small write at the next tick, with the last tick before it as the lower bound of its time', () => {
    const { member, objects, run, uploads } = leader();
    run(200);
    member.pass(50);
    member.apply();
    member.pass();
    expect(uploads()).toBe(0);
    run();
    expect(objects.names(/\.log$/)).toEqual([expect.stringContaining(`-111-${WALL + 200}-${WALL + 250}-`)]);
  });

  test.each([
    [{ tuning: { backupTailBytes: 80_000 } }, 10_000],
    [{ memoryBudget: 96 << 20 }, 512 << 10],
  ])('with %j uploads without a tick once %d bytes wait', (settings, bytes) => {
    const { member, uploads } = leader(settings);
    member.apply(1, bytes - 1000);
    member.pass();
    expect(uploads()).toBe(0);
    member.apply(1, 1000);
    member.pass();
    expect(uploads()).toBe(1);
  });

  test.each([
    [undefined, 10_000],
    [3000, 3000],
  ])('with a heartbeat set to %s ms asks all peers and writes the heartbeat every %d ms', (backupPulseMs, ms) => {
    const { member, run, heartbeats } = leader({ tuning: { backupPulseMs } as never });
    const before = [heartbeats(), member.hub.sent.length];
    run(ms - 1000, 1000);
    expect([heartbeats(), member.hub.sent.length]).toEqual(before);
    run(1000, 1000);
    expect([heartbeats(), member.hub.sent.slice(before[1]).map(({ to }) => to)]).toEqual([before[0]! + 1, [2n, 3n]]);
  });

  test('decides on no history before it has applied an entry of its term', () => {
    const { member, run, status } = start(new Member());
    member.raft.term = 2;
    run(300);
    expect(status().history).toBeNull();
    member.apply();
    run();
    expect(status().history).toMatchObject({ epoch: 1 });
  });

  test('leaves for a new history when it finds the file of another cluster', () => {
    const { member, objects, run, status, backup } = leader();
    const foreign = log(11, 12, { history: status().history!.name });
    objects.add(foreign);
    run(30_000, 10_000);
    const msg = expect.stringMatching(/^the backup has writes that this cluster has not, .* a new history begins$/);
    expect(member.logged('warn')).toMatchObject([{ msg, file: foreign.name }]);
    expect([status().history?.epoch, backup.metrics().lagSeconds]).toEqual([2, 0]);
  });

  test('counts a failure, names it when the backup is late, and stays the primary', () => {
    const { member, objects, run, backup, heartbeats } = leader();
    const before = heartbeats();
    objects.disturb(/^put.*log/, new Error('full'));
    member.apply();
    run();
    expect(backup.metrics().failures).toBe(1);
    run(10_000, 5000);
    expect(member.logged('warn').at(-1)?.reason).toBe('full');
    expect(heartbeats()).toEqual(before + 1);
    expect(member.fatals).toEqual([]);
  });

  test('stops the member for a bug, and does not count it as a failure of the destination', () => {
    const { member, objects, run, backup } = leader();
    const bug = new AssertionError('bug');
    objects.disturb(/^put.*log/, bug);
    member.apply();
    run();
    expect([member.fatals, backup.metrics().failures]).toEqual([[bug], 0]);
  });

  test('leaves the uploads to its successor for 1.5 s', () => {
    const { member, run, uploads } = leader();
    run(5000, 5000);
    member.setLeader(2n);
    member.apply();
    run();
    run(1500, 500);
    expect(uploads()).toBe(0);
    run(1);
    expect(uploads()).toBe(1);
  });
});

describe('a follower', () => {
  const askedAt = (member: Member) => member.hub.sent.map(({ at }) => at);

  test('asks the leader once per heartbeat while nothing waits, and makes no request to the destination', () => {
    const { member, objects, run, backup } = follower();
    run(20_000, 1000);
    expect(askedAt(member)).toEqual([0, 10_000, 20_000]);
    expect(objects.calls).toEqual([]);
    expect(backup.metrics().lagSeconds).toBe(0);
  });

  test.each([
    [1, [0, 400]],
    [19_000, [0, 400]],
    [20_000, [0, 50, 100, 150, 200, 250, 300, 350, 400]],
  ])('with a write of %d bytes, and files of 10,000, asks the leader at %j ms', (bytes, times) => {
    const { member, run } = follower({ tuning: { backupTailBytes: 80_000 } });
    member.apply(1, bytes);
    run(400, 25);
    expect(askedAt(member)).toEqual(times);
  });

  test('uploads by itself 1.5 s after the last tick at which nothing waited, and becomes the primary ten seconds later', () => {
    const { member, run, uploads, heartbeats } = follower();
    run(5000, 5000);
    member.apply();
    run(1500, 500);
    expect(uploads()).toBe(0);
    run(1);
    expect(uploads()).toBe(1);
    const asked = member.hub.sent.length;
    run(10_000, 1000);
    expect([heartbeats(), member.hub.sent.length - asked]).toEqual([0, 10]);
    run(1);
    expect(heartbeats()).toBe(1);
  });

  test('does not start uploading after a long pause in which nothing was written', () => {
    const { member, run, uploads } = follower();
    run(5000, 5000);
    member.apply();
    run();
    expect(uploads()).toBe(0);
  });

  test('waits for 1.5 s even if it knows no leader', () => {
    const { member, run, uploads } = follower();
    member.setLeader(0n);
    member.apply();
    run(1500, 500);
    expect(uploads()).toBe(0);
    run(1);
    expect(uploads()).toBe(1);
  });

  /** Returns a follower that has just become an uploader. */
  function newUploader() {
    const all = follower();
    all.member.apply();
    all.run(1501, 1501);
    return all;
  }

  test.each<[string, (member: Member) => unknown]>([
    ['knows no leader', (member) => member.setLeader(0n)],
    ['is not connected to its leader', (member) => Object.assign(member.hub, { activeSince: () => -1 })],
    ["has not applied an entry of the leader's term", (member) => member.raft.term++],
  ])('does not become the primary while it %s', (_, change) => {
    const { member, run, heartbeats } = newUploader();
    change(member);
    run(22_000, 11_000);
    expect(heartbeats()).toBe(0);
  });

  test('gives the leader the first try after a failure of the destination', () => {
    const { member, objects, run, heartbeats } = newUploader();
    objects.disturb(/^put/, new Error('away'));
    member.apply();
    run(9000, 9000);
    objects.heal();
    run(10_000, 5000);
    expect(heartbeats()).toBe(0);
    run(1);
    expect(heartbeats()).toBe(1);
  });

  test.each<[string, bigint, Partial<Status>, number]>([
    ["the leader's progress", 2n, {}, 1],
    ['a leader that is checking its claim', 2n, { progress: null, doubt: 'checking' }, 1],
    ['a leader whose uploads fail', 2n, { progress: null }, 2],
    ['a leader whose check fails', 2n, { progress: null, doubt: 'failing' }, 2],
    ['a leader with another destination', 2n, { url: 'file:///other' }, 2],
    ['a leader with a history that was left', 2n, { history: { name: '1900000000-c1-0000000b', epoch: 0 } }, 2],
    ['another follower', 3n, {}, 2],
  ])('that is an uploader continues only while the leader reports no progress, given %s', (_, from, status, count) => {
    const { member, run, tell, uploads } = newUploader();
    member.pass(2000);
    member.apply();
    tell(from, status);
    run();
    expect(uploads()).toBe(count);
  });

  test('becomes a standby again even after it was the primary', () => {
    const { run, tell, heartbeats } = newUploader();
    run(10_001, 10_001);
    tell(2n, { progress: progressAt(11) });
    run(20_000, 10_000);
    expect(heartbeats()).toBe(1);
  });

  test('reports a lag when the leader has not verified the destination for three heartbeats, and leaves the warning to those who upload', () => {
    const { member, run, tell, backup, status } = follower();
    run(30_000, 30_000);
    run(1);
    expect(backup.metrics().lagSeconds).toBe(30.001);
    expect(status().progress).toBeNull();
    expect(member.logged('warn')).toEqual([]);
    tell(2n);
    expect([backup.metrics().lagSeconds, status().progress]).toEqual([0, progressAt(10)]);
  });

  test('goes on at once when it becomes the leader', () => {
    const { member, run, uploads, heartbeats } = follower();
    member.apply();
    member.setLeader(1n);
    run();
    expect([uploads(), heartbeats()]).toEqual([1, 1]);
  });
});
