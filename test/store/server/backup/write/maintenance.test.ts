/** What the leader does about the files that it finds in its history. */
import { describe, expect, test } from 'vitest';
import type { TestFile } from '../files.js';
import { log, snapshot, span } from '../files.js';
import type { Objects } from '../machine.js';
import { HOUR } from '../machine.js';
import type { Settings } from '../member.js';
import { Member } from '../member.js';
import { start } from '../roles-setup.js';

/** Returns a leader that has applied ten entries, and has inspected these files. */
function leaderWith(files: TestFile[], settings?: Settings) {
  const member = new Member(settings);
  member.objects.add(...files);
  const all = start(member);
  all.tell(2n, { progress: null });
  all.run();
  const snapshots = () => all.objects.count(/^finish/);
  const warnings = () => member.logged('warn').map(({ msg }) => msg);
  return { ...all, snapshots, warnings };
}

const whole = (layout = 2) => [snapshot(4, { layout }), log(5, 7, { layout }), log(8, 10, { layout })];

describe.each([1, 2])('in layout %d', (layout) => {
  test('an intact history goes on without a snapshot, and its snapshot is read once a day', () => {
    const { member, objects, run, backup, snapshots } = leaderWith([snapshot(10, { layout })]);
    run(23 * HOUR, HOUR);
    expect({ snapshots: snapshots(), reads: objects.count(/^read/) }).toEqual({ snapshots: 0, reads: 1 });
    run(HOUR, HOUR);
    expect(objects.count(/^read/)).toBe(2);
    member.apply();
    run();
    expect(backup.metrics()).toMatchObject({ revision: 111, lagSeconds: 0 });
  });

  test.each<[string, (objects: Objects, files: TestFile[]) => unknown, string]>([
    ['the loss of the snapshot', (objects, files) => objects.stored.delete(files[0]!.name), 'has vanished'],
    ['damage to the snapshot', (objects, files) => objects.flip(files[0]!.name), 'is damaged'],
    ['the loss of a file of the log', (objects, files) => objects.stored.delete(files[2]!.name), 'are missing'],
    ['damage to a file of the log', (objects, files) => objects.flip(files[1]!.name), 'is damaged'],
  ])('%s is followed by a warning and a new snapshot', (_, damage, warning) => {
    const files = whole(layout);
    const { member, objects, run, backup, snapshots, warnings } = leaderWith(files);
    member.pass(1);
    damage(objects, files);
    run(30_000, 10_000);
    expect(warnings()).toEqual([expect.stringContaining(warning)]);
    expect({ snapshots: snapshots(), lag: backup.metrics().lagSeconds }).toEqual({ snapshots: 1, lag: 0 });
  });
});

test('a snapshot without its sum is replaced, unless another one has the same state', () => {
  const files = [...whole(), { ...snapshot(7), sumName: null }];
  expect(leaderWith(files).snapshots()).toBe(1);
  expect(leaderWith([...files, snapshot(7, { random: '0b' })]).snapshots()).toBe(0);
});

test.each([
  ['a file of the log with another link', log(8, 9, { mark: { link: 99 } })],
  ['a snapshot with another link', snapshot(9, { mark: { link: 99 } })],
  ['a file beyond the log', log(8, 11)],
])('a history with %s is left as it is', (_, foreign) => {
  const { objects, status } = leaderWith([snapshot(4), log(5, 7), foreign]);
  expect(status().history?.epoch).toBe(2);
  expect(objects.count(new RegExp(`^(put|write|delete) v2/${foreign.name.split('/')[1]}`))).toBe(0);
});

test('a snapshot is due when the log since the last one reaches both its limit and the size of the store', () => {
  const { member, run, snapshots } = leaderWith([snapshot(10)], { tuning: { backupLogBytes: 5000 } });
  const snapshotsAfter = (bytes: number): number => {
    member.apply(1, bytes);
    run(2000, 1000);
    return snapshots();
  };
  expect(snapshotsAfter(3000)).toBe(0);
  expect(snapshotsAfter(3000)).toBe(1);
  expect(snapshotsAfter(3000)).toBe(1);
  member.backend.sizeInUse = 8000;
  expect([snapshotsAfter(3000), snapshotsAfter(3000)]).toEqual([1, 2]);
});

test('a log of 2,000 files is listed once a minute, and at once if its snapshot is damaged', () => {
  const repeats = span(1000, 2999).map((revision) => log(10, 10, { mark: { revision } }));
  const { objects, run, snapshots } = leaderWith([snapshot(9), ...repeats]);
  run(120_000, 30_000);
  expect(objects.count(/^list v2.*log/)).toBe(3);
  objects.flip(snapshot(9).name);
  run(30_000, 30_000);
  expect(snapshots()).toBe(1);
});

test('a destination that fails is asked less and less often, and the log says once a minute that the backup is behind', () => {
  const { member, objects, run, warnings } = leaderWith(whole());
  objects.disturb(/./, new Error('away'));
  run(60_000, 500);
  objects.calls = [];
  member.lines.length = 0;
  run(60_000, 500);
  expect(objects.count(/^list v1/)).toBe(12);
  expect(warnings().filter((text) => String(text).startsWith('the backup is behind'))).toHaveLength(1);
  objects.heal();
  run(7000, 500);
  expect(member.logged('info')).toEqual([expect.objectContaining({ msg: 'the backup has caught up' })]);
});

test('a full destination loses its old files, although no snapshot can be written', () => {
  const { member, objects, run } = leaderWith([snapshot(2), log(3, 4), ...whole()], { backupRetentionMs: 10_000 });
  objects.disturb(/^(put|write)/, new Error('full'));
  member.apply();
  run(11_000, 500);
  expect(objects.names(/\.(snap|log)$/)).toEqual(
    whole()
      .map(({ name }) => name)
      .sort(),
  );
});
