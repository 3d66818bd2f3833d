/** What one member does for the backup as a leader and as a follower, with peers that are played by the test. */
import { describe, expect, test } from 'vitest';
import { AssertionError } from '../../../../src/base/util/assert.js';
import { Backup } from '../../../../src/store/server/backup/backup.js';
import type { Status } from '../../../../src/store/server/backup/peers.js';
import { HISTORY, log, markAt, snapshot } from './files.js';
import { WALL } from './machine.js';
import type { Settings } from './member.js';
import { Member, URL } from './member.js';

const OURS = { name: HISTORY, epoch: 1 };
const progressAt = (index: number) => ({ shipped: index, isResumed: false, gapAt: -1, safe: markAt(index) });

function start(member: Member) {
  const { env, objects } = member;
  const backup = new Backup({ ...member, clusterId: 0xc1n } as never);
  member.onApplied = (entries) => backup.applied(entries);
  /** Ticks every `stepMs` for that time, or once without a time. */
  const run = (ms = 0, stepMs = 100) => {
    const end = member.elapsed + ms;
    do {
      member.pass(Math.min(stepMs, ms));
      backup.tick(env.clock.now());
      member.pass();
    } while (member.elapsed < end);
  };
  /** Sends a peer's status, which has good news unless `more` says otherwise. @returns the member's own */
  const tell = (from: bigint, more: Partial<Status> = {}) => {
    let status: unknown;
    backup.answer(
      from,
      { history: OURS, url: URL, progress: progressAt(10), wall: 0, ...more },
      (err, body) => (status = err ?? body),
    );
    return status as Status;
  };
  const askForSnapshot = () => {
    const answers: unknown[] = [];
    backup.snapshot({
      ok: (made) => answers.push(made),
      fail: ({ code, message }) => answers.push(`${code}: ${message}`),
    });
    member.pass();
    return answers;
  };
  const stop = () => {
    const ends: number[] = [];
    backup.stop(() => ends.push(member.elapsed));
    member.pass();
    return ends;
  };
  const [uploads, pulses] = [() => objects.count(/^put.*log/), () => objects.count(/^put.*pulse/)];
  const status = () => tell(3n, { history: null });
  return { member, objects, backup, run, tell, status, askForSnapshot, stop, uploads, pulses };
}

/** Returns the leader of a new cluster, after its first snapshot. */
function leader(settings?: Settings) {
  const all = start(new Member(settings));
  all.run();
  return all;
}

/** Returns a follower of member 2, whose backup is up to date. Its own questions get no answers. */
function follower(settings?: Settings) {
  const member = new Member(settings);
  member.setLeader(2n);
  member.objects.add(snapshot(10));
  const all = start(member);
  member.hub.answer = () => ({ history: OURS, url: URL, progress: progressAt(10), destination: [WALL, WALL] });
  all.run();
  all.run();
  member.hub.answer = () => undefined;
  return all;
}

describe('the leader', () => {
  test('opens the destination with its settings, and encrypts to its keys', () => {
    const member = new Member({ backupS3Sse: 'aws:kms', backupS3SseKmsKeyId: 'id', backupEncryptTo: 'k' });
    const opened: unknown[] = [];
    member.env.openObjects = (...all) => {
      opened.push(...all);
      return member.objects;
    };
    start(member).run();
    expect(opened).toEqual([URL, { sse: 'aws:kms', sseKmsKeyId: 'id' }]);
    expect(member.objects.names(/\.snap\.age$/)).toHaveLength(1);
    expect(member.logged('info')[0]).toMatchObject({ msg: 'backing up', caller: 'store/server/backup/backup.ts' });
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
  ])('with a pulse set to %s ms asks all peers and writes the pulse every %d ms', (backupPulseMs, ms) => {
    const { member, run, pulses } = leader({ tuning: { backupPulseMs } as never });
    const before = [pulses(), member.hub.sent.length];
    run(ms - 1000, 1000);
    expect([pulses(), member.hub.sent.length]).toEqual(before);
    run(1000, 1000);
    expect([pulses(), member.hub.sent.slice(before[1]).map(({ to }) => to)]).toEqual([before[0]! + 1, [2n, 3n]]);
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

  test('counts a failure, names it when the backup is late, and stays in charge', () => {
    const { member, objects, run, backup, pulses } = leader();
    const before = pulses();
    objects.disturb(/^put.*log/, new Error('full'));
    member.apply();
    run();
    expect(backup.metrics().failures).toBe(1);
    run(10_000, 5000);
    expect([member.logged('warn').at(-1)?.reason, pulses(), member.fatals]).toEqual(['full', before + 1, []]);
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

  test('asks the leader once a pulse while nothing waits, and makes no request to the destination', () => {
    const { member, objects, run, backup } = follower();
    run(20_000, 1000);
    expect([askedAt(member), objects.calls, backup.metrics().lagSeconds]).toEqual([[0, 10_000, 20_000], [], 0]);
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

  test('uploads by itself 1.5 s after the last tick at which nothing waited, and takes charge ten seconds later', () => {
    const { member, run, uploads, pulses } = follower();
    run(5000, 5000);
    member.apply();
    run(1500, 500);
    expect(uploads()).toBe(0);
    run(1);
    expect(uploads()).toBe(1);
    const asked = member.hub.sent.length;
    run(10_000, 1000);
    expect([pulses(), member.hub.sent.length - asked]).toEqual([0, 10]);
    run(1);
    expect(pulses()).toBe(1);
  });

  test('does not stand in after a long pause in which nothing was written', () => {
    const { member, run, uploads } = follower();
    run(5000, 5000);
    member.apply();
    run();
    expect(uploads()).toBe(0);
  });

  /** Returns a follower that has just begun to stand in. */
  function standingIn() {
    const all = follower();
    all.member.apply();
    all.run(1501, 1501);
    return all;
  }

  test.each<[string, (member: Member) => unknown]>([
    ['knows no leader', (member) => member.setLeader(0n)],
    ["has not applied an entry of the leader's term", (member) => member.raft.term++],
  ])('does not take charge while it %s', (_, change) => {
    const { member, run, pulses } = standingIn();
    change(member);
    run(22_000, 11_000);
    expect(pulses()).toBe(0);
  });

  test('gives the leader the first try after a failure of the destination', () => {
    const { member, objects, run, pulses } = standingIn();
    objects.disturb(/^put/, new Error('away'));
    member.apply();
    run(9000, 9000);
    objects.heal();
    run(10_000, 5000);
    expect(pulses()).toBe(0);
    run(1);
    expect(pulses()).toBe(1);
  });

  test.each<[string, bigint, Partial<Status>, number]>([
    ["the leader's progress", 2n, {}, 1],
    ['a leader that is checking its claim', 2n, { progress: null, doubt: 'checking' }, 1],
    ['a leader whose uploads fail', 2n, { progress: null }, 2],
    ['a leader whose check fails', 2n, { progress: null, doubt: 'failing' }, 2],
    ['a leader with another destination', 2n, { url: 'file:///other' }, 2],
    ['a leader with a history that was left', 2n, { history: { name: '1900000000-c1-0000000b', epoch: 0 } }, 2],
    ['another follower', 3n, {}, 2],
  ])('that stands in goes on uploading only without good news, given %s', (_, from, status, count) => {
    const { member, run, tell, uploads } = standingIn();
    member.pass(2000);
    member.apply();
    tell(from, status);
    run();
    expect(uploads()).toBe(count);
  });

  test('follows again even after it has taken charge', () => {
    const { run, tell, pulses } = standingIn();
    run(10_001, 10_001);
    tell(2n, { progress: progressAt(11) });
    run(20_000, 10_000);
    expect(pulses()).toBe(1);
  });

  test('reports a lag when the leader has not vouched for three pulses, and leaves the warning to those who upload', () => {
    const { member, run, tell, backup, status } = follower();
    run(30_000, 30_000);
    run(1);
    expect([backup.metrics().lagSeconds, status().progress, member.logged('warn')]).toEqual([30.001, null, []]);
    tell(2n);
    expect([backup.metrics().lagSeconds, status().progress]).toEqual([0, progressAt(10)]);
  });

  test('goes on at once when it becomes the leader', () => {
    const { member, run, uploads, pulses } = follower();
    member.apply();
    member.setLeader(1n);
    run();
    expect([uploads(), pulses()]).toEqual([1, 1]);
  });
});

describe('the status for peers', () => {
  test('is refused to those who are no members', () => {
    expect(leader().tell(0n)).toEqual({ code: 'ERR_BAD_REQUEST', message: 'only members ask for the backup' });
  });

  test('of a new member has no history, and none is taken from a peer whose history has no valid name', () => {
    const status = start(new Member()).tell(2n, { history: { name: '..', epoch: 1 } });
    expect(status).toEqual({
      history: null,
      url: URL,
      progress: null,
      wall: WALL,
      doubt: 'none',
      ages: [],
      destination: null,
    });
  });

  test('has the history, the progress, and the ages that any peer has told', () => {
    const { member, tell } = follower();
    tell(3n, { ages: [[5, 70]] });
    const status = tell(3n, { ages: [[6, 0.5]] });
    const known = { history: OURS, url: URL, wall: WALL, doubt: 'none', destination: [WALL, WALL] };
    expect(status).toEqual({ ...known, progress: progressAt(10), ages: [[5, 70]] });
    expect(member.hub.sent[0]?.body).toMatchObject({ url: URL, history: null });
  });

  test('says whether the check of a doubted history goes on or fails', () => {
    const { member, objects, tell, run, status } = start(new Member());
    expect(tell(2n, { doubt: 'checking' })).toMatchObject({ history: OURS, doubt: 'checking', progress: null });
    objects.disturb(/^list/, new Error('away'));
    run(10_000, 5000);
    expect([status().doubt, member.logged('warn').at(-1)?.reason]).toEqual(['failing', 'away']);
  });

  test('of a member in doubt does not take the progress of a leader in doubt', () => {
    const { member, tell } = start(new Member());
    member.setLeader(2n);
    expect(tell(2n, { doubt: 'checking' }).progress).toBeNull();
  });
});

describe('a request for a snapshot', () => {
  test('is answered once by a follower, with the file, without a tick', () => {
    const { member, objects, askForSnapshot, run } = follower();
    member.apply();
    const answers = askForSnapshot();
    run();
    const file = objects.names(/\.snap$/)[1]!;
    expect(answers).toEqual([{ revision: 111, file, size: objects.stored.get(file)?.bytes.length }]);
    expect(objects.count(/^finish/)).toBe(1);
  });

  test('is not answered with a snapshot that began before the newest write', () => {
    const { member, objects, askForSnapshot } = leader();
    objects.disturb(/^finish/, 100);
    const first = askForSnapshot();
    member.apply();
    const second = askForSnapshot();
    member.pass(200);
    expect([first, second]).toMatchObject([[{ revision: 110 }], [{ revision: 111 }]]);
  });

  test('fails with the error of the destination, after which a follower still follows', () => {
    const { member, objects, askForSnapshot, run, uploads } = follower();
    objects.disturb(/^write/, new Error('full'));
    expect(askForSnapshot()).toEqual(['ERR_INTERNAL: the backup cannot be written: full']);
    member.apply();
    run();
    expect(uploads()).toBe(0);
  });

  test('fails when the member stops, which releases the store', () => {
    const { member, objects, askForSnapshot, stop } = leader();
    objects.disturb(/^write/, 5000);
    const answers = askForSnapshot();
    expect([stop(), answers, member.openPins]).toEqual([[0], ['ERR_STOPPED: ERR_STOPPED'], 0]);
  });
});

describe('a member that stops', () => {
  test('uploads its last entries after the upload in flight, and then closes the destination once', () => {
    const { member, objects, run, stop, uploads } = leader();
    objects.disturb(/^put.*log/, 100);
    member.apply();
    run();
    member.apply();
    const ends = stop();
    member.pass(5000);
    expect([ends, uploads(), objects.count(/^close/)]).toEqual([[200], 2, 1]);
  });

  test('waits for one second at most, and not for entries that are applied later', () => {
    const [slow, busy] = [leader(), leader()];
    slow.objects.disturb(/^put/, 1500);
    busy.objects.disturb(/^put/, 100);
    const ends = [slow, busy].map(({ member, stop }) => {
      member.apply();
      const stopped = stop();
      member.apply();
      member.pass(5000);
      return stopped;
    });
    expect(ends).toEqual([[1000], [100]]);
  });

  test('does not repeat an upload that fails', () => {
    const { member, objects, stop, uploads } = leader();
    objects.disturb(/^put/, new Error('full'));
    member.apply();
    expect([stop(), uploads()]).toEqual([[0], 1]);
  });

  test('ends at once if it does not know yet where the log goes on', () => {
    const { tell, stop, uploads } = start(new Member());
    tell(2n);
    expect([stop(), uploads()]).toEqual([[0], 0]);
  });

  test('begins no history, takes none from a peer, and runs no more rounds of ReadIndex', () => {
    const { member, run, tell, stop, status } = start(new Member());
    member.hub.ms = 100;
    run();
    expect(stop()).toEqual([0]);
    tell(2n);
    run(3000, 1000);
    expect([status().history, member.reads.rounds, member.objects.calls]).toEqual([null, 1, ['close']]);
  });

  test('saves the ages of the snapshots for its next start', () => {
    const { member, stop } = leader();
    member.pass(700);
    stop();
    expect(start(member).status().ages).toEqual([[10, 700]]);
  });
});
