import { describe, expect, test } from 'vitest';
import { Writer } from '../../../../src/store/server/backup/writer.js';
import { HISTORY, snapshot } from './files.js';
import { ASKED, IN_CHARGE, STANDING_IN } from './keeper-setup.js';
import { START } from './machine.js';
import { Member } from './member.js';

function setUp(knowsDestination = true) {
  const member = new Member();
  const { objects } = member;
  const parts = member.writerParts({ knowsDestination });
  objects.add(snapshot(10));
  const writer = new Writer(parts, HISTORY, false);
  /** Lets time pass, gives the writer a turn, and returns the number of pulses that it has begun so far. */
  const workAfter = (ms = 0, duty = IN_CHARGE, uploads = true) => {
    member.pass(ms);
    writer.work(uploads, duty);
    member.pass();
    return objects.count(/^put.*pulse/);
  };
  return { ...parts, member, objects, writer, workAfter };
}

test('a member that follows makes no request, unless it is asked for a snapshot', () => {
  const { member, objects, workAfter, snapshots } = setUp();
  workAfter(0, STANDING_IN, false);
  expect(objects.calls).toEqual([]);
  workAfter(0, ASKED, false);
  member.apply();
  workAfter(0, STANDING_IN, false);
  expect([snapshots.length, objects.count(/^put.*log/)]).toEqual([1, 0]);
});

test('a member checks the files at once when it is in charge again', () => {
  const { objects, workAfter } = setUp();
  for (const duty of [IN_CHARGE, IN_CHARGE, STANDING_IN]) workAfter(0, duty);
  expect(objects.count(/^list v2.*log/)).toBe(1);
  workAfter();
  expect(objects.count(/^list v2.*log/)).toBe(2);
});

describe('the pulse', () => {
  test("is written every ten seconds once the folder is known to be this cluster's, and vouches for the backup", () => {
    const { objects, writer, workAfter, ends } = setUp();
    objects.disturb(/^put/, 300);
    expect([workAfter(), writer.vouchedAt]).toEqual([0, -Infinity]);
    expect([workAfter(), workAfter(100), workAfter(9899), workAfter(1)]).toEqual([1, 1, 1, 2]);
    expect([writer.vouchedAt, ends]).toEqual([START + 300, Array(2).fill([null, null])]);
  });

  test("is written by a member that stands in only to read the destination's clock", () => {
    const { workAfter } = setUp(false);
    workAfter(0, STANDING_IN);
    expect([workAfter(0, STANDING_IN, false), workAfter(0, STANDING_IN), workAfter(20_000, STANDING_IN)]).toEqual([
      0, 1, 1,
    ]);
  });

  test.each([
    ['it fails', /^put/],
    ['the files cannot be checked', /^list.*snapshots/],
  ])('does not vouch, and is repeated after a second, while %s', (_, call) => {
    const { objects, writer, workAfter } = setUp();
    workAfter(0, STANDING_IN);
    objects.trouble = (made) => (call.test(made) ? new Error('away') : made.startsWith('put') ? 1 : undefined);
    expect([workAfter(), workAfter(999), workAfter(2)]).toEqual([1, 1, 2]);
    expect([writer.vouchedAt, writer.failure?.message]).toEqual([-Infinity, 'away']);
  });
});

describe('the progress is no good news', () => {
  test('while an upload has hung for three seconds', () => {
    const { member, objects, writer, workAfter } = setUp();
    workAfter();
    objects.disturb(/^put/, 5000);
    member.apply();
    workAfter();
    member.pass(2999);
    expect(writer.goodProgress?.shipped).toBe(10);
    member.pass(1);
    expect(writer.goodProgress).toBeNull();
    member.pass(2000);
    expect([writer.goodProgress?.shipped, writer.failure]).toEqual([11, null]);
  });

  test('after an upload has failed', () => {
    const { member, objects, writer, workAfter, ends } = setUp();
    const full = new Error('full');
    workAfter();
    objects.disturb(/^put.*log/, full);
    member.apply();
    workAfter();
    expect([writer.goodProgress, writer.failure]).toEqual([null, full]);
    expect(ends).toContainEqual([full, null]);
  });
});

test.each([
  ['retire', 1],
  ['close', 0],
] as const)('after %s, of a round, a pulse and an upload of the log, %d comes to its end', (end, count) => {
  const { member, objects, writer, workAfter, ends } = setUp();
  workAfter();
  ends.length = 0;
  objects.disturb(/./, 100);
  member.apply();
  workAfter(30_000);
  writer[end]();
  member.pass(5000);
  expect([ends.length, writer.shipper.progress?.shipped]).toEqual([count, 10 + count]);
});
