/** When the keeper's rounds run, and what they find. */
import { describe, expect, test } from 'vitest';
import { refusal } from '../../../../src/store/server/errors.js';
import type { TestFile } from './files.js';
import { log, markAt, snapshot, span } from './files.js';
import { ASKED, IN_CHARGE, keeperOf, STANDING_IN } from './keeper-setup.js';
import type { Objects } from './machine.js';

const whole = () => [snapshot(4), log(5, 7), log(8, 10)];

test('the first round finds where the log goes on, and what can be restored', () => {
  const { workAfter, shipper, ends, written, member, keeper } = keeperOf([snapshot(4, { layout: 1 }), log(5, 8)]);
  workAfter();
  expect(shipper.progress).toEqual({ shipped: 8, isResumed: false, gapAt: -1, safe: markAt(8) });
  expect([ends, written(), member.lines, keeper.isBlind]).toEqual([[[null, null]], [], [], false]);
});

describe('a round', () => {
  test.each([
    [undefined, 30_000],
    [40_000, 10_000],
  ])('with a retention of %s ms comes every %d ms', (backupRetentionMs, ms) => {
    const { workAfter, objects } = keeperOf(whole(), backupRetentionMs ? { backupRetentionMs } : {});
    expect([workAfter(), workAfter(ms - 1), workAfter(1)]).toEqual([1, 1, 2]);
    expect([objects.count(/^list v1/), objects.count(/^list v2.*log/)]).toEqual([1, 2]);
  });

  test('runs once for a member that stands in, and again as soon as that member is in charge', () => {
    const { workAfter } = keeperOf(whole());
    expect([workAfter(0, STANDING_IN), workAfter(0, STANDING_IN), workAfter()]).toEqual([1, 1, 2]);
  });

  test('is due at once after others were in charge', () => {
    const { workAfter, keeper } = keeperOf(whole());
    workAfter();
    keeper.forget();
    expect(workAfter()).toBe(2);
  });

  test('does not begin while another one runs', () => {
    const { workAfter, keeper } = keeperOf(whole());
    keeper.work(IN_CHARGE);
    keeper.work(ASKED);
    expect(workAfter()).toBe(1);
  });

  test('that is still checking the files does not make the keeper blind', () => {
    const { workAfter, objects, keeper } = keeperOf(whole());
    objects.disturb(/^list/, 100);
    expect([workAfter(), keeper.isBlind]).toEqual([0, false]);
  });

  test('that fails is repeated after a pause that doubles from half a second up to five seconds', () => {
    const { workAfter, objects, keeper, ends } = keeperOf(whole());
    const away = new Error('away');
    objects.disturb(/^list/, away);
    workAfter();
    expect([ends, keeper.failure, keeper.isBlind]).toEqual([[[away, null]], away, true]);
    for (const [i, ms] of [500, 1000, 2000, 4000, 5000, 5000].entries()) {
      expect([workAfter(ms - 1), workAfter(1)]).toEqual([i + 1, i + 2]);
    }
    objects.heal();
    expect([workAfter(5000), keeper.failure, keeper.isBlind]).toEqual([8, null, false]);
    objects.disturb(/^list/, away);
    expect([workAfter(30_000), workAfter(500), workAfter(0, ASKED)]).toEqual([9, 10, 11]);
  });
});

describe('a new snapshot follows', () => {
  test.each<[string, (objects: Objects, files: TestFile[]) => unknown, number | undefined]>([
    ['the loss of the snapshot', (objects, files) => objects.stored.delete(files[0]!.name), undefined],
    ['damage to the snapshot', (objects, files) => objects.flip(files[0]!.name), undefined],
    ['the loss of the last file of the log', (objects, files) => objects.stored.delete(files[2]!.name), 7],
    ['damage to a file of the log', (objects, files) => objects.flip(files[1]!.name), undefined],
  ])('%s, which is a gap until then', (_, damage, safe) => {
    const files = whole();
    const { member, objects, workAfter, shipper, written } = keeperOf(files);
    workAfter();
    member.pass(1);
    damage(objects, files);
    objects.disturb(/^finish/, 100);
    workAfter(30_000);
    expect([shipper.progress?.gapAt, shipper.progress?.safe?.index]).toEqual([10, safe]);
    member.pass(100);
    expect([shipper.progress?.gapAt, shipper.progress?.safe?.index, written()]).toEqual([-1, 10, [10]]);
  });

  test('damage to the newest snapshot, unless another one has the same state', () => {
    const damaged = { ...snapshot(7), sumName: null };
    const [alone, twins] = [
      keeperOf([...whole(), damaged]),
      keeperOf([...whole(), damaged, snapshot(7, { random: '0b' })]),
    ];
    for (const { workAfter } of [alone, twins]) workAfter();
    expect([alone.written(), twins.written()]).toEqual([[10], []]);
  });

  test('the first round in an empty folder, but only for the member in charge', () => {
    const { workAfter, written, ends } = keeperOf([]);
    workAfter(0, STANDING_IN);
    expect([ends, written()]).toEqual([[[null, null]], []]);
    workAfter();
    expect(written()).toEqual([10]);
  });
});

describe('a file counts as foreign', () => {
  test.each([
    ['a file of the log with another link', () => log(8, 9, { mark: { link: 99 } })],
    ['the newest snapshot with another link', () => snapshot(9, { mark: { link: 99 } })],
    ['a file beyond the log', () => log(8, 11)],
  ])('if it is %s, and then nothing is written', (_, make) => {
    const foreign = make();
    const { workAfter, ends, shipper, written } = keeperOf([snapshot(2), snapshot(4), log(5, 7), foreign]);
    workAfter(0, ASKED);
    expect([ends, shipper.progress, written()]).toEqual([[[null, foreign.name]], null, []]);
  });

  test('if it is the only snapshot, and has another link', () => {
    const foreign = snapshot(9, { mark: { link: 99 } });
    const { workAfter, ends } = keeperOf([foreign]);
    workAfter();
    expect(ends).toEqual([[null, foreign.name]]);
  });

  test('only after a round of ReadIndex, in which a member that is behind catches up', () => {
    const { member, workAfter, ends, shipper } = keeperOf([...whole(), log(11, 12)]);
    member.reads.ms = 100;
    expect(workAfter()).toBe(0);
    member.apply(2);
    member.pass(100);
    expect([ends, shipper.progress?.shipped]).toEqual([[[null, null]], 12]);
  });

  test('never if that round fails', () => {
    const { member, workAfter, ends } = keeperOf([...whole(), log(11, 12)]);
    member.reads.failure = refusal('ERR_NO_LEADER');
    workAfter();
    expect(ends).toEqual([[member.reads.failure, null]]);
  });

  test('without such a round if no file is beyond the log, and only among the newest files', () => {
    const { member, workAfter, ends } = keeperOf([snapshot(2, { mark: { link: 99 } }), ...whole()]);
    workAfter();
    expect([ends, member.reads.rounds]).toEqual([[[null, null]], 0]);
  });
});

describe('a log of 2000 files', () => {
  function setUp() {
    const all = keeperOf([snapshot(9)]);
    const { objects, workAfter } = all;
    const { name, bytes } = log(10, 10);
    // All files have the same entry, which lets the test delete all but one after the first list.
    for (const revision of span(1000, 2999)) objects.set(name.replace('-110-', `-${revision}-`), bytes);
    workAfter();
    const lists = () => objects.count(/^list v2.*log/);
    for (const each of objects.names(/\.log$/).slice(1)) objects.stored.delete(each);
    return { ...all, lists };
  }

  test('is listed in every second round only', () => {
    const { workAfter, lists } = setUp();
    expect([workAfter(30_000), lists(), workAfter(30_000), lists()]).toEqual([2, 1, 3, 2]);
  });

  test.each<[string, (all: ReturnType<typeof setUp>) => unknown]>([
    ['others were in charge', ({ keeper }) => keeper.forget()],
    ['there is a newer snapshot', ({ objects }) => objects.add(snapshot(10))],
    ['the snapshot is damaged', ({ objects }) => objects.flip(snapshot(9).name)],
    ['the snapshot is gone', ({ objects }) => objects.stored.clear()],
  ])('is listed in the next round if %s', (_, change) => {
    const all = setUp();
    all.member.pass(30_000);
    change(all);
    expect([all.workAfter(), all.lists(), all.keeper.failure]).toEqual([2, 2, null]);
  });
});
