/** The whole backup of one member, with peers that are played by the test. */
import { Backup } from '../../../../src/store/server/backup/backup.js';
import type { Status } from '../../../../src/store/server/backup/peers.js';
import { HISTORY, markAt, snapshot } from './files.js';
import { WALL } from './machine.js';
import type { Settings } from './member.js';
import { Member, URL } from './member.js';

export const OURS = { name: HISTORY, epoch: 1 };
export const progressAt = (index: number) => ({ shipped: index, isResumed: false, gapAt: -1, safe: markAt(index) });

export function start(member: Member, quarantine = { isActive: false }) {
  const { env, objects } = member;
  const backup = new Backup({
    ...member,
    clusterId: 0xc1n,
    quarantine: Object.assign(quarantine, { mayWriteBackup: () => !quarantine.isActive }),
  } as never);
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
  /** Sends a peer's status, which reports progress unless `more` says otherwise. @returns the member's own */
  const tell = (from: bigint, more: Partial<Status> = {}) => {
    let status: unknown;
    backup.onRequest(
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
  const [uploads, heartbeats] = [() => objects.count(/^put.*log/), () => objects.count(/^put.*pulse/)];
  const status = () => tell(3n, { history: null });
  return { member, objects, backup, run, tell, status, askForSnapshot, stop, uploads, heartbeats };
}

/** Returns the leader of a new cluster, after its first snapshot. */
export function leader(settings?: Settings) {
  const all = start(new Member(settings));
  all.run();
  return all;
}

/** Returns a follower of member 2, whose backup is up to date. Its own questions get no responses. */
export function follower(settings?: Settings) {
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
