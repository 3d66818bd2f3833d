/** When the keeper writes snapshots, and when it deletes old files. */
import { describe, expect, test } from 'vitest';
import { HISTORY, log, markAt, snapshot } from './files.js';
import { ASKED, keeperOf, STANDING_IN } from './keeper-setup.js';
import { HOUR, WALL } from './machine.js';

describe('a new history', () => {
  test('begins with a snapshot that is read back, and lists no log before it', () => {
    const { member, objects, workAfter, shipper, snapshots, ends } = keeperOf('new');
    workAfter();
    const [name] = objects.names(/\.snap$/);
    const mark = { ...markAt(10), earliest: 0, time: WALL };
    expect(snapshots).toMatchObject([{ ...mark, name, isEncrypted: false }]);
    expect(shipper.progress).toEqual({ shipped: 10, isResumed: true, gapAt: -1, safe: mark });
    expect([objects.count(/^read/), objects.count(/^list.*log|pulse/), member.openPins, ends]).toEqual([
      1,
      0,
      0,
      [[null, null]],
    ]);
    const bytes = objects.stored.get(name!)?.bytes.length;
    expect(member.logged('info')).toEqual([
      { msg: 'wrote a snapshot to the backup', file: name, revision: 110, bytes },
    ]);
    workAfter(30_000);
    expect(snapshots).toHaveLength(1);
  });

  test("reads the destination's clock before it names the snapshot", () => {
    const { objects, workAfter } = keeperOf('new', {}, { knowsDestination: false, recipients: ['k'] });
    workAfter();
    expect(objects.calls[0]).toBe(`put v2/${HISTORY}/pulse`);
    expect(objects.names(/-[0-9a-f]{8}\.snap\.age$/)).toHaveLength(1);
  });

  test('is not blind if its first snapshot fails', () => {
    const { objects, workAfter, keeper } = keeperOf('new');
    objects.disturb(/^write/, new Error('full'));
    workAfter();
    expect([keeper.failure?.message, keeper.isBlind]).toEqual(['full', false]);
  });
});

describe('a snapshot', () => {
  test('that is asked for is written by any member, at any time', () => {
    const { workAfter, written, kept, snapshots } = keeperOf([snapshot(10)]);
    workAfter();
    workAfter(0, ASKED);
    expect([written(), kept(), snapshots[0]?.time]).toEqual([[10], [10, 10], WALL]);
  });

  test('is due at once after a gap', () => {
    const { member, workAfter, write, written } = keeperOf([snapshot(10)]);
    workAfter();
    member.skip(3);
    write();
    workAfter();
    expect(written()).toEqual([14]);
  });

  test.each([
    [7 * 24 * HOUR, 24 * HOUR],
    [2 * HOUR, HOUR],
  ])('with a retention of %d ms is due after %d ms, unless the cluster is idle', (backupRetentionMs, ms) => {
    const [busy, idle] = [
      keeperOf([snapshot(9), log(10, 10)], { backupRetentionMs }),
      keeperOf([snapshot(10)], { backupRetentionMs }),
    ];
    for (const { workAfter } of [busy, idle]) for (const wait of [0, ms - 1]) workAfter(wait);
    expect(busy.written()).toEqual([]);
    busy.keeper.forget();
    busy.workAfter(1);
    idle.workAfter(30_000);
    expect([busy.written(), idle.written()]).toEqual([[10], []]);
  });

  test('has an age from the start of its upload on', () => {
    const { member, objects, workAfter, ages } = keeperOf('new');
    objects.disturb(/^finish/, 700);
    workAfter();
    member.pass(700);
    expect(ages.list()).toEqual([[10, 700]]);
  });

  test.each([
    [7000, 7000],
    [HOUR, 600_000],
  ])('that took %d ms is followed by a rest of %d ms, once', (tookMs, restMs) => {
    const { member, objects, workAfter, keeper } = keeperOf('new');
    objects.disturb(/^finish/, tookMs);
    workAfter();
    member.pass(tookMs);
    keeper.forget();
    expect([workAfter(restMs - 1), workAfter(1)]).toEqual([1, 2]);
    keeper.forget();
    expect(workAfter()).toBe(3);
  });

  test('does not count if it cannot be read back, even if an older one can', () => {
    const { member, objects, workAfter, keeper, written } = keeperOf([snapshot(10)]);
    objects.disturb(/^finish/, 100);
    workAfter(0, ASKED);
    objects.stored.delete(objects.names(/-0-.*\.sum$/)[0]!);
    member.pass(100);
    expect(keeper.failure?.message).toMatch(/\.snap was written, and is gone or damaged$/);
    expect([written(), keeper.isBlind]).toEqual([[], false]);
  });

  test('releases the store and aborts its upload when the keeper is closed', () => {
    const { member, objects, workAfter, keeper, ends } = keeperOf('new');
    keeper.close();
    objects.disturb(/^write/, 100);
    workAfter();
    expect(member.openPins).toBe(1);
    keeper.close();
    member.pass(100);
    expect([member.openPins, objects.count(/^abort/), ends]).toEqual([0, 1, []]);
  });
});

describe('the log since the last snapshot makes another one due', () => {
  const limit = { tuning: { backupLogBytes: 2500 } };

  test('when it reaches both the limit and the size of the store', () => {
    const { member, shipper, workAfter, write, written } = keeperOf([snapshot(10)], limit);
    workAfter();
    write(3000);
    member.backend.sizeInUse = shipper.uploadedBytes + 1;
    expect(workAfter()).toBe(1);
    member.backend.sizeInUse--;
    workAfter();
    expect([written(), workAfter()]).toEqual([[11], 2]);
  });

  test('also if other members have uploaded it', () => {
    const { workAfter, write, written } = keeperOf([snapshot(9), log(10, 10, { stored: Buffer.alloc(2000) })], limit);
    workAfter();
    expect(written()).toEqual([]);
    write(1000);
    workAfter();
    expect(written()).toEqual([11]);
  });

  test.each(['new', 'found'] as const)('by its size before compression, after a snapshot that is %s', (kind) => {
    const { env, workAfter, write, written } = keeperOf(kind === 'new' ? kind : [snapshot(10)], limit);
    workAfter();
    const { pack } = env.packer;
    const writeCompressed = () => {
      env.packer.pack = () => pack((done) => done(null, null), []);
      write(1500);
      env.packer.pack = pack;
    };
    writeCompressed();
    workAfter(30_000);
    writeCompressed();
    workAfter();
    expect(written().at(-1)).toBe(12);
  });

  test('but not by what came before a snapshot of another member', () => {
    const { objects, tail, workAfter, write, written } = keeperOf([snapshot(10)], limit);
    workAfter();
    write(1500);
    objects.add(snapshot(11, { mark: { link: tail.last.link } }));
    workAfter(30_000);
    write(1500);
    workAfter();
    expect(written()).toEqual([]);
    write(1500);
    workAfter();
    expect(written()).toEqual([13]);
  });
});

describe('retention', () => {
  /** The names of all files say that they are decades old. */
  function setUp(backupRetentionMs = 8 * HOUR) {
    const files = [snapshot(2), log(3, 4), snapshot(4), log(5, 7), snapshot(7), log(8, 10), snapshot(10)];
    const all = keeperOf(files, { backupRetentionMs });
    const age = (index: number, ms = backupRetentionMs) => all.ages.note([[index, ms]]);
    return { ...all, age, logs: () => all.objects.names(/\.log$/).length };
  }

  test('deletes nothing because of the times in the names, as after a clock that was years behind', () => {
    const { workAfter, objects, member } = setUp();
    workAfter();
    expect([objects.count(/^delete/), member.lines]).toEqual([0, []]);
  });

  test('deletes all before the newest snapshot that is old enough, and no recent file', () => {
    const { age, workAfter, kept, logs, member } = setUp();
    age(4);
    age(7, 7 * HOUR);
    workAfter();
    workAfter(HOUR - 1);
    expect([kept(), logs()]).toEqual([[4, 7, 10], 2]);
    expect(member.logged('info')).toEqual([
      { msg: 'deleted backup files that are older than --backup-retention', files: 3 },
    ]);
    workAfter(30_000);
    expect([kept(), logs()]).toEqual([[7, 10], 1]);
  });

  test('is left to the member in charge', () => {
    const { age, workAfter, kept } = setUp();
    age(7);
    workAfter(0, STANDING_IN);
    expect(kept()).toEqual([2, 4, 7, 10]);
  });

  test('keeps the files before a damaged snapshot', () => {
    const { age, objects, workAfter, kept } = setUp();
    age(7);
    objects.flip(snapshot(7).name);
    workAfter();
    expect(kept()).toEqual([4, 7, 10]);
  });

  test('looks for old files once for each snapshot, and logs nothing if there are none', () => {
    const { ages, objects, workAfter, member } = keeperOf([snapshot(1), log(2, 10), snapshot(10)], {
      backupRetentionMs: HOUR,
    });
    ages.note([[1, HOUR]]);
    workAfter();
    workAfter(30_000);
    expect([objects.count(/^list v1.*log/), member.lines]).toEqual([1, []]);
  });

  test('goes on while no snapshot can be written, since the destination may be full', () => {
    const { age, objects, workAfter, kept, keeper } = setUp();
    age(7);
    objects.disturb(/^write/, new Error('full'));
    workAfter(0, { isInCharge: true, wantsSnapshot: true });
    expect([kept(), keeper.failure?.message]).toEqual([[7, 10], 'full']);
  });

  test.each([
    [8 * HOUR, HOUR],
    [HOUR, HOUR / 4],
  ])('of %d ms only logs a failed deletion, and tries again after %d ms', (retentionMs, ms) => {
    const { age, member, objects, workAfter, kept, keeper } = setUp(retentionMs);
    age(7);
    objects.disturb(/^delete/, new Error('denied'));
    workAfter();
    expect([keeper.failure, member.logged('warn')]).toEqual([
      null,
      [{ msg: 'cannot delete old backup files', error: 'denied' }],
    ]);
    objects.heal();
    workAfter(ms - 1);
    expect(kept()).toEqual([2, 4, 7, 10]);
    keeper.forget();
    workAfter(1);
    expect(kept()).toEqual([7, 10]);
  });
});
