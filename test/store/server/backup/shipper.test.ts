import { describe, expect, test } from 'vitest';
import type { Progress } from '../../../../src/store/server/backup/shipper.js';
import { isProgress, Shipper } from '../../../../src/store/server/backup/shipper.js';
import { HISTORY, log, markAt, record, snapshot } from './files.js';
import { WALL } from './machine.js';
import { Member } from './member.js';

const at = (index: number): Progress => ({ shipped: index, isResumed: false, gapAt: -1, safe: markAt(index) });

function setUp(progress: Progress | null = at(10), options: Parameters<Member['writerParts']>[0] = {}) {
  const member = new Member();
  const parts = member.writerParts(options);
  const shipper = new Shipper(parts, HISTORY);
  if (progress !== null) shipper.told(progress);
  /** Lets time pass, gives the shipper a turn, and returns the number of uploads that it has begun so far. */
  const shipAfter = (ms = 0, isUrgent?: boolean) => {
    member.pass(ms);
    shipper.ship(isUrgent);
    member.pass();
    return member.objects.count(/^put/);
  };
  const state = () => ({ ...shipper.progress, safe: shipper.progress?.safe?.index ?? null });
  return { ...parts, member, objects: member.objects, shipper, shipAfter, state };
}

test.each([
  [at(10), true],
  [{ ...at(10), safe: null }, true],
  [null, false],
  [{ ...at(10), safe: undefined }, false],
  [{ ...at(10), safe: { ...markAt(10), link: 'x' } }, false],
  [{ ...at(10), shipped: 1.5 }, false],
  [{ ...at(10), isResumed: 0 }, false],
])('whether %j from a peer is a progress: %s', (value, expected) => {
  expect(isProgress(value)).toBe(expected);
});

describe('an upload', () => {
  test.each(['', 'k'])('stores the tail as one file for the keys %j, and moves the progress', (key) => {
    const { member, objects, shipper, shipAfter, state, tail, ends } = setUp(at(10), { recipients: key ? [key] : [] });
    member.apply(2);
    member.pass(100);
    member.apply();
    shipAfter();
    const records = [
      record(11, 12, { earliest: WALL - 5, time: WALL }),
      record(13, 13, { earliest: WALL + 95, time: WALL + 100 }),
    ];
    const file = log(11, 13, { records, key });
    expect(objects.names()).toEqual([file.name]);
    expect(objects.stored.get(file.name)?.bytes.equals(file.bytes)).toBe(true);
    expect(state()).toEqual({ shipped: 13, isResumed: false, gapAt: -1, safe: 13 });
    expect([tail.bytes, ends, member.lines]).toEqual([0, [[null]], []]);
    expect(shipper.uploadedBytes).toBe(file.size - `packed for ${key}\n`.length);
  });

  test("waits for the end of the uploaded log, for the destination's clock, and for an entry", () => {
    for (const { member, shipAfter } of [setUp(null), setUp(at(10), { knowsDestination: false })]) {
      member.apply();
      expect(shipAfter()).toBe(0);
    }
    const { shipAfter, ends } = setUp();
    expect([shipAfter(0, true), ends]).toEqual([0, []]);
  });

  test('begins two seconds after the one before it began, unless it is urgent', () => {
    const { member, objects, shipAfter } = setUp();
    objects.disturb(/^put/, 300);
    member.apply();
    shipAfter();
    member.apply();
    expect([shipAfter(299, true), shipAfter(1700), shipAfter(1)]).toEqual([1, 1, 2]);
    member.apply();
    expect(shipAfter(300, true)).toBe(3);
  });

  test('begins at once when the tail has the size of a file, and takes up to twice that size', () => {
    const probe = setUp();
    probe.member.apply();
    const { member, shipAfter, state } = setUp(at(10), { fileBytes: 2 * probe.tail.bytes });
    member.apply();
    shipAfter();
    for (let i = 0; i < 6; i++) member.apply();
    expect([shipAfter(), state().shipped, shipAfter(), state().shipped]).toEqual([2, 15, 3, 17]);
  });

  test('that fails is repeated after half a second, and then every two seconds, however large the tail is', () => {
    const { member, objects, shipper, shipAfter, state, ends } = setUp(at(10), { fileBytes: 100 });
    const full = new Error('full');
    objects.disturb(/^put/, full);
    member.apply();
    expect([0, 499, 1, 1999, 1].map((ms) => shipAfter(ms))).toEqual([1, 1, 2, 2, 3]);
    expect([shipper.failure, ends[0], state().shipped, shipper.uploadedBytes]).toEqual([full, [full], 10, 0]);
    objects.heal();
    shipAfter(2000);
    expect([shipper.failure, state().safe]).toEqual([null, 11]);
  });

  test('changes nothing after the shipper is closed', () => {
    const { member, objects, shipper, shipAfter, state, ends } = setUp();
    shipper.close();
    objects.disturb(/^put/, 300);
    member.apply();
    shipAfter();
    shipper.close();
    member.pass(300);
    expect([state().shipped, ends]).toEqual([10, []]);
  });

  test('uses the memory of the file before it, unless that is too small or over eight times too large', () => {
    const { member, env, shipAfter, state } = setUp();
    const memories: ArrayBufferLike[] = [];
    const { pack } = env.packer;
    env.packer.pack = (source, keys) =>
      pack((done) => source((err, bytes) => done(err, bytes && (memories.push(bytes.buffer) ? bytes : null))), keys);
    for (const valueBytes of [1000, 1100, 200, 10, 2000]) {
      member.apply(1, valueBytes);
      shipAfter(2000);
    }
    expect([state().safe, memories.map((memory) => memories.indexOf(memory))]).toEqual([15, [0, 0, 0, 3, 4]]);
  });
});

describe("the leader's progress", () => {
  test('is taken unless this member has come further, and ends a failure', () => {
    const { member, objects, shipper, shipAfter } = setUp();
    objects.disturb(/^put/, new Error('full'));
    member.apply();
    shipAfter();
    shipper.told(at(9));
    expect([shipper.progress, shipper.failure?.message]).toEqual([at(10), 'full']);
    shipper.told({ ...at(10), gapAt: 10 });
    expect([shipper.progress?.gapAt, shipper.failure]).toEqual([10, null]);
  });

  test('spares the upload of entries that this member applies only later', () => {
    const { member, shipAfter, tail } = setUp(at(12));
    member.apply(2);
    expect([shipAfter(), tail.bytes]).toEqual([0, 0]);
  });

  test('may end within a piece of the tail, which is then uploaded whole', () => {
    const { member, objects, shipAfter, state } = setUp(at(11));
    member.apply(2);
    shipAfter();
    expect([objects.names(/-11-\d+-\w+\.log$/).length, state().safe]).toEqual([1, 12]);
  });

  test.each([11, 12])('stands if it reaches %d during the upload of entry 11', (shipped) => {
    const { member, shipper, ends } = setUp();
    member.apply();
    shipper.ship();
    const progress = { shipped, isResumed: true, gapAt: shipped, safe: null };
    shipper.told(progress);
    member.pass();
    expect([shipper.progress, ends]).toEqual([progress, [[null]]]);
  });
});

describe('a gap', () => {
  /** Entry 11 is uploaded, 12 to 14 are lost, and 15 is uploaded. */
  function withGap() {
    const all = setUp();
    all.member.apply();
    all.shipAfter();
    all.member.skip(3);
    all.member.apply();
    all.shipAfter(2000);
    return all;
  }

  test('is logged, is marked in the name of the next file, and keeps later files from counting as restorable', () => {
    const { member, objects, shipAfter, state } = withGap();
    member.apply();
    shipAfter(2000);
    expect(objects.names().map((name) => name.includes('.resumed'))).toEqual([false, true, false]);
    expect(state()).toEqual({ shipped: 16, isResumed: false, gapAt: 14, safe: 11 });
    const msg = expect.stringMatching(/^the backup has a gap: .* a new snapshot follows$/);
    expect(member.logged('warn')).toEqual([{ msg, 'first-index': 12, 'last-index': 14 }]);
  });

  test('is also found when the tail is empty', () => {
    const { member, tail, shipAfter, state } = setUp(at(10), { fileBytes: 1 });
    member.apply();
    member.apply();
    shipAfter();
    shipAfter();
    expect([tail.bytes, state()]).toEqual([0, { shipped: 12, isResumed: true, gapAt: 12, safe: 11 }]);
  });

  test('is not closed by a snapshot from before it', () => {
    const { shipper, state } = withGap();
    shipper.restorable(markAt(13));
    expect(state()).toMatchObject({ gapAt: 14, safe: 13 });
    shipper.restorable(markAt(12));
    expect(state()).toMatchObject({ gapAt: 14, safe: 13 });
  });

  test.each([
    [14, 15],
    [16, 16],
  ])('is closed by a snapshot at %d, after which the state at %d can be restored', (index, safe) => {
    const { shipper, state } = withGap();
    shipper.restorable(markAt(index));
    expect(state()).toMatchObject({ gapAt: -1, safe });
  });

  test('at the very start of the log keeps files from counting as restorable too', () => {
    const { shipAfter, state } = setUp({ shipped: 0, isResumed: true, gapAt: 0, safe: null });
    shipAfter();
    expect(state()).toEqual({ shipped: 10, isResumed: false, gapAt: 0, safe: null });
  });
});

describe('after a list of the destination, the log goes on', () => {
  test.each([
    ['after its last file', () => log(7, 8), 8, false],
    ['as resumed after a snapshot', () => snapshot(8), 8, true],
    ['as resumed after the newest entry if there is no snapshot', () => null, 10, true],
  ])('%s, and nothing counts as restorable yet', (_, end, shipped, isResumed) => {
    const { shipper } = setUp(null);
    shipper.resume(end());
    expect(shipper.progress).toEqual({ shipped, isResumed, gapAt: shipped, safe: null });
  });

  test('where it was, if that is known already', () => {
    const { shipper } = setUp();
    shipper.resume(log(7, 8));
    expect(shipper.progress).toEqual(at(10));
  });
});

describe('a check of the destination', () => {
  const unchecked = { shipped: 10, isResumed: true, gapAt: 10, safe: null };

  test.each([
    ['reaches nothing', at(10), () => null, { ...at(10), gapAt: 10, safe: null }],
    ['reaches less than was uploaded', at(10), () => log(9, 9), { ...at(10), gapAt: 10, safe: 9 }],
    ['reaches what was uploaded', unchecked, () => log(9, 10), { ...unchecked, gapAt: -1, safe: 10 }],
    ["finds another member's files", unchecked, () => log(11, 12), { ...at(12), safe: 12 }],
    ['finds a snapshot ahead of the log', at(10), () => snapshot(12), { ...at(10), safe: 12 }],
    ['has missed uploads since its start', at(12), () => log(9, 10), { ...at(12), safe: 12 }],
  ])('that %s sets the progress accordingly', (_, before, end, after) => {
    const { shipper, state } = setUp(before);
    shipper.checked(end(), 10);
    expect(state()).toEqual(after);
  });

  test('is a bug before the end of the log is known', () => {
    expect(() => setUp(null).shipper.checked(null, 0)).toThrow('the end of the uploaded log is not known yet');
  });
});
