/** What operators see of a backup that is behind: the metrics and the warnings. */
import { describe, expect, test } from 'vitest';
import { Lag } from '../../../../src/store/server/backup/lag.js';
import type { Writer } from '../../../../src/store/server/backup/writer.js';
import { markAt } from './files.js';
import { START, WALL } from './machine.js';
import { Member, URL } from './member.js';

/** Returns a writer that can restore the state at `safe`. */
function writerAt(safe: number | null, vouchedAt = -Infinity, gapAt = -1): Writer {
  const progress = { gapAt, safe: safe === null ? null : { ...markAt(safe), time: WALL } };
  return { vouchedAt, shipper: { progress } } as never;
}
const unlisted = (): Writer => ({ vouchedAt: -Infinity, shipper: { progress: null } }) as never;

function setUp() {
  const member = new Member();
  const parts = member.writerParts();
  const lag = new Lag(parts);
  const secondsAfter = (ms: number, writer: Writer | null) => {
    member.pass(ms);
    return lag.metrics(writer).lagSeconds;
  };
  return { ...parts, member, lag, secondsAfter };
}

test('the metrics tell the newest state that can be restored, the failures, and the skew of the clock', () => {
  const { member, lag } = setUp();
  member.pass(1500);
  const nothing = { revision: 0, ageSeconds: null, lagSeconds: 1.5, failures: 0, clockSkewSeconds: 0 };
  for (const writer of [null, unlisted(), writerAt(null)]) expect(lag.metrics(writer)).toEqual(nothing);
  lag.failed(new Error('full'));
  expect(lag.metrics(writerAt(10))).toEqual({ ...nothing, revision: 110, ageSeconds: 1.5, lagSeconds: 0, failures: 1 });
  member.wallErrorMs = -5000;
  expect(lag.metrics(writerAt(10))).toMatchObject({ ageSeconds: 0, clockSkewSeconds: 5 });
});

describe('the lag', () => {
  test('is the age of the oldest write that cannot be restored, and is never 0 while there is one', () => {
    const { member, tail, lag, secondsAfter } = setUp();
    expect([secondsAfter(0, writerAt(10)), lag.isBehind]).toEqual([0, false]);
    member.apply();
    member.pass(1000);
    member.apply();
    expect([secondsAfter(500, writerAt(10)), lag.isBehind]).toEqual([1.5, true]);
    tail.keepAfter(11);
    expect([secondsAfter(0, writerAt(10)), secondsAfter(0, writerAt(11))]).toEqual([1.5, 0.5]);
    tail.keepAfter(12);
    expect(secondsAfter(0, writerAt(12))).toBe(0);
    member.apply();
    expect(secondsAfter(0, writerAt(12))).toBe(0.001);
  });

  test('counts from the moment at which uploaded writes turn out to be lost, until all of them are safe again', () => {
    const { secondsAfter } = setUp();
    secondsAfter(0, writerAt(10));
    expect([secondsAfter(5000, writerAt(null)), secondsAfter(1000, writerAt(9))]).toEqual([0.001, 1]);
  });

  test('does not start again when only a member without progress has new writes', () => {
    const { member, secondsAfter } = setUp();
    member.pass(1000);
    member.apply();
    expect(secondsAfter(1000, null)).toBe(2);
  });

  test('of an idle cluster counts from the last check, once that is three pulses ago', () => {
    const { lag, secondsAfter } = setUp();
    const writer = writerAt(10, START + 1000);
    expect([secondsAfter(31_000, writer), lag.isUnchecked]).toEqual([0, false]);
    expect([secondsAfter(1, writer), lag.isUnchecked]).toEqual([30.001, true]);
    lag.vouch(START + 2000);
    expect(secondsAfter(0, writer)).toBe(0);
  });
});

describe('the log', () => {
  const BEHIND = 'the backup is behind: the newest writes cannot be restored';

  test.each([
    ['it is not known yet whether another cluster writes to this history', () => null, null, 0],
    ['a snapshot is not complete or not checked yet', unlisted, null, 0],
    ['a snapshot is not complete or not checked yet', () => writerAt(null, 0, 10), null, 0],
    ['the destination is slow', () => writerAt(9), null, 109],
    ['full', () => writerAt(9), new Error('full'), 109],
  ])('warns after ten seconds of lag, with the reason: %s', (reason, writer, failure, revision) => {
    const { member, lag } = setUp();
    for (const ms of [9999, 1]) {
      expect(member.lines).toEqual([]);
      member.pass(ms);
      lag.warn(writer(), failure);
    }
    const fields = { 'backup-url': URL, 'behind-seconds': 10, 'restorable-revision': revision, reason };
    expect(member.logged('warn')).toEqual([{ msg: BEHIND, ...fields }]);
  });

  test('says once that the backup has caught up, and only after a warning', () => {
    const { member, lag } = setUp();
    lag.update(null);
    member.pass(10_000);
    lag.warn(null, null);
    lag.update(null);
    expect(member.logged('info')).toEqual([]);
    lag.update(writerAt(10));
    lag.update(writerAt(10));
    expect(member.logged('info')).toEqual([{ msg: 'the backup has caught up' }]);
  });

  test('has each warning at most once a minute', () => {
    const { member, lag } = setUp();
    for (const ms of [0, 59_999, 1]) {
      member.pass(ms);
      lag.failed(new Error(`at ${member.elapsed}`));
    }
    lag.warn(null, null);
    const failed = { msg: 'a write to the backup failed, and is tried again', 'backup-url': URL };
    expect(member.logged('warn')).toMatchObject([
      { ...failed, error: 'at 0' },
      { ...failed, error: 'at 60000' },
      { msg: BEHIND },
    ]);
  });

  test('warns of a clock that no other one agrees with', () => {
    const { member, lag } = setUp();
    member.wallErrorMs = 7000;
    lag.warn(null, null);
    const msg = expect.stringMatching(/^this member's clock differs .* exports by time may be refused$/);
    expect(member.logged('warn')).toEqual([{ msg, 'backup-url': URL, 'skew-seconds': 7 }]);
  });
});
