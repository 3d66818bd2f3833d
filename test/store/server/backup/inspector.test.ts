import { describe, expect, test } from 'vitest';
import { Inspector } from '../../../../src/store/server/backup/inspector.js';
import type { BackupFile } from '../../../../src/store/server/backup/layout.js';
import type { TestFile } from './files.js';
import { HISTORY, log, snapshot, span } from './files.js';
import { errorWith, HOUR, Machine } from './machine.js';

const indexes = (files: readonly BackupFile[]) => files.map(({ index }) => index);
const logs = (first: number, last: number) => span(first, last).map((index) => log(index, index));

function setUp(...files: TestFile[]) {
  const machine = new Machine();
  const { objects, env } = machine;
  objects.add(...files);
  const inspector = new Inspector(env.clock, env.log, objects, HISTORY);
  const snapshots = () => machine.run(inspector.snapshots());
  const isIntact = () => machine.run(inspector.isIntact(snapshots().at(-1)!));
  const survey = () => {
    const { end, latest, samples, files, bytes } = machine.run(inspector.surveyLog(snapshots().at(-1)));
    return { end: end?.index ?? null, latest: indexes(latest), samples: indexes(samples), files, bytes };
  };
  return { machine, objects, inspector, snapshots, isIntact, survey, reads: () => objects.count(/^read/) };
}

test('files of layout 1 are listed only in a history that has some', () => {
  const { machine, objects, inspector, snapshots } = setUp(snapshot(4));
  expect(indexes(snapshots())).toEqual([4]);
  machine.run(inspector.findLayouts());
  expect([indexes(snapshots()), objects.count(/^list v1.*snapshots/)]).toEqual([[4], 0]);
  objects.add(snapshot(2, { layout: 1 }));
  machine.run(inspector.findLayouts());
  expect(indexes(snapshots())).toEqual([2, 4]);
});

describe('a snapshot', () => {
  test('is read back once a day, without its key', () => {
    const { machine, isIntact, reads } = setUp(snapshot(4, { key: 'k' }));
    expect([isIntact(), reads()]).toEqual([true, 1]);
    machine.pass(24 * HOUR - 1);
    expect([isIntact(), reads()]).toEqual([true, 1]);
    machine.pass(1);
    expect([isIntact(), reads()]).toEqual([true, 2]);
  });

  test('is read again as soon as it has changed, and its damage is logged once', () => {
    const file = snapshot(4);
    const { machine, objects, isIntact } = setUp(file);
    isIntact();
    machine.pass(1);
    objects.flip(file.name);
    expect([isIntact(), isIntact()]).toEqual([false, false]);
    const error = `${file.name} fails its checksum`;
    expect(machine.logged('warn')).toEqual([{ msg: 'a file of the backup is damaged', error }]);
  });

  test('is read again if it was missing from a list', () => {
    const file = snapshot(4);
    const { objects, snapshots, isIntact, reads } = setUp(file);
    isIntact();
    objects.stored.clear();
    snapshots();
    objects.add(file);
    expect([isIntact(), reads()]).toEqual([true, 2]);
  });

  test('is not intact without its sum, whether or not it was read before', () => {
    const file = snapshot(4);
    expect(setUp({ ...file, sumName: null }).isIntact()).toBe(false);
    const { objects, isIntact } = setUp(file);
    isIntact();
    objects.stored.delete(file.sumName!);
    expect(isIntact()).toBe(false);
  });

  test('does not count as damaged if the destination fails', () => {
    const { objects, isIntact } = setUp(snapshot(4));
    objects.disturb(/^read/, new Error('no answer'));
    expect(isIntact).toThrow('no answer');
  });

  test('is checked by its size alone once S3 has denied a read, with one warning', () => {
    const file = snapshot(4);
    const { machine, objects, isIntact, reads } = setUp(file);
    objects.disturb(/^read/, errorWith('ERR_S3_DENIED', 'denied'));
    expect(isIntact()).toBe(true);
    objects.add(snapshot(5));
    expect([isIntact(), reads()]).toEqual([true, 1]);
    objects.add({ ...snapshot(6), bytes: Buffer.alloc(3) });
    expect(isIntact()).toBe(false);
    const msg = 'the backup is checked by sizes alone; allow this member s3:GetObject';
    expect(machine.logged('warn')).toEqual([{ msg, error: `${file.name} cannot be read (denied)` }]);
  });
});

test('files of layout 1, which have no sums, are checked by their content', () => {
  const [base, file] = [snapshot(4, { layout: 1 }), log(5, 6, { layout: 1 })];
  const { machine, objects, inspector, isIntact } = setUp(base, file);
  machine.run(inspector.findLayouts());
  expect([isIntact(), machine.run(inspector.areIntact([file]))]).toEqual([true, true]);
  machine.pass(1);
  for (const { name } of [base, file]) objects.flip(name);
  expect([isIntact(), machine.run(inspector.areIntact([file]))]).toEqual([false, false]);
});

describe('a survey of the log', () => {
  test('ends at the first hole, and counts all files after the snapshot', () => {
    const after = [log(4, 6), log(7, 8), log(10, 11)];
    const bytes = after.reduce((sum, { size }) => sum + size, 0);
    const { survey } = setUp(log(1, 2), log(3, 4), snapshot(4), ...after);
    expect(survey()).toEqual({ end: 8, latest: [4, 6, 8, 11], samples: [11, 8, 6], files: 3, bytes });
  });

  test('ends at the snapshot if no log follows, and has no end without a snapshot', () => {
    expect(setUp(snapshot(4)).survey()).toMatchObject({ end: 4, files: 0 });
    expect(setUp(log(1, 2)).survey()).toMatchObject({ end: null, latest: [2], samples: [2] });
  });

  test('ends before a file of the wrong size', () => {
    const { survey } = setUp(snapshot(4), log(5, 6), { ...log(7, 8), bytes: Buffer.alloc(3) }, log(9, 10));
    expect(survey()).toMatchObject({ end: 6, files: 2 });
  });

  test('ends before a file that was found damaged', () => {
    const files = logs(5, 7);
    const { machine, objects, inspector, survey } = setUp(snapshot(4), ...files);
    objects.flip(files[1]!.name);
    expect([survey().end, machine.run(inspector.areIntact(files)), survey().end]).toEqual([7, false, 5]);
  });

  test('has the 16 newest files for the comparison of links, and up to 32 changed or new ones to read back', () => {
    const files = logs(5, 40);
    const { machine, objects, survey } = setUp(snapshot(4), ...files);
    expect(survey()).toMatchObject({ latest: span(25, 40), samples: span(9, 40).reverse() });
    machine.pass(1);
    objects.add(...files);
    expect(survey().samples).toEqual(span(5, 36));
  });

  test('has only the files to read back that were added or changed since the last survey', () => {
    const { machine, objects, survey } = setUp(snapshot(4), ...logs(5, 7));
    survey();
    machine.pass(1);
    objects.add(...logs(7, 9));
    expect(survey().samples).toEqual([7, 9, 8]);
    expect(survey().samples).toEqual([]);
  });

  test('has at most 8 MiB of new files to read back', () => {
    const { machine, objects, inspector } = setUp();
    const listed = logs(5, 7).map(({ name }) => ({
      name: name.replace(/\d+(-\w+\.log)$/, `${4 << 20}$1`),
      size: 4 << 20,
      modifiedAt: 1,
    }));
    objects.list = (_, done) => done(null, listed);
    expect(indexes(machine.run(inspector.surveyLog(snapshot(4))).samples)).toEqual([7, 6]);
  });
});
