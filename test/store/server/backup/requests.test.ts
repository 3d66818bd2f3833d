/** How a member's backup answers a peer, a request for a snapshot, and the order to stop. */
import { describe, expect, test } from 'vitest';
import { WALL } from './machine.js';
import { Member, URL } from './member.js';
import { follower, leader, OURS, progressAt, start } from './roles-setup.js';

describe('the status for peers', () => {
  test('is refused to those who are no members', () => {
    expect(leader().tell(0n)).toEqual({ code: 'ERR_BAD_REQUEST', message: 'only members ask for the backup' });
  });

  test('of a new member has no history, and none is taken from a peer whose history has no valid name', () => {
    const status = start(new Member()).tell(2n, { history: { name: '..', epoch: 1 } });
    expect(status).toMatchObject({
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
    expect(status).toMatchObject({ ...known, progress: progressAt(10), ages: [[5, 70]] });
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
    expect(stop()).toEqual([0]);
    expect(answers).toEqual(['ERR_STOPPED: ERR_STOPPED']);
    expect(member.openPins).toBe(0);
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
    expect(ends).toEqual([200]);
    expect(uploads()).toBe(2);
    expect(objects.count(/^close/)).toBe(1);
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
    expect(status().history).toBeNull();
    expect(member.reads.rounds).toBe(1);
    expect(member.objects.calls).toEqual(['close']);
  });

  test('saves the ages of the snapshots for its next start', () => {
    const { member, stop } = leader();
    member.pass(700);
    stop();
    expect(start(member).status().ages).toEqual([[10, 700]]);
  });
});
