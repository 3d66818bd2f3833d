import { describe, expect, test } from 'vitest';
import { failure, Outcomes, range } from '../rig.js';
import { keyOf, REVISIONS, ValueRig } from './value-rig.js';

/** Deletes a row without its size, so that the catalog does not count its bytes as dead. */
function deleteUncounted(rig: ValueRig, n: number): void {
  const batch = rig.store.newBatch();
  batch.del(keyOf(n));
  rig.wait<number>((cb) => batch.write({ sync: true }, cb));
}

describe('a purge of value files', () => {
  test('rewrites every file with a deleted value, and no other', () => {
    const rig = new ValueRig([4, 4, 4]);
    rig.delete([1, 11]);
    rig.purge();
    expect(rig.files).toEqual({ 2: [4, 5, 6, 7], 3: [8, 9, 10], 4: [0, 2, 3] });
    expect(rig.take('write')).toHaveLength(2);
  });

  test.each([[[]], [[2, 2]]])('writes nothing to a store without deleted values, whose files have %j rows', (files) => {
    const rig = new ValueRig(files);
    rig.purge();
    rig.pass();
    expect([rig.take('write', 'append', 'compact'), rig.log]).toEqual([[], []]);
  });

  test('finds a deleted value that the catalog has not counted, and leaves the small neighbours alone', () => {
    const rig = new ValueRig([1, 2, 1], 1e6);
    deleteUncounted(rig, 1);
    rig.purge();
    expect(rig.files).toEqual({ 1: [0], 3: [3], 4: [2] });
  });

  test('merges a file with counted deletions and its small neighbours', () => {
    const rig = new ValueRig([1, 4, 1], 1e6);
    rig.delete([1]);
    rig.purge();
    expect(rig.files).toEqual({ 4: [0, 2, 3, 4, 5] });
  });

  test('goes on with a file that it has cut, until no deleted value is left', () => {
    const rig = new ValueRig([8]);
    rig.delete([0]);
    rig.setFree(2 * (4000 + 4096));
    rig.purge();
    expect(rig.files).toEqual({ 2: [4, 5, 6, 7], 3: [1, 2, 3] });
  });

  test('is answered before files that became sparse after its start are copied', () => {
    const rig = new ValueRig([4, 1]);
    rig.delete([0]);
    const release = rig.hold('append');
    let filesAtEnd = {};
    rig.store.purgeValues(() => {
      filesAtEnd = rig.files;
    });
    rig.pass();
    rig.put([5, 6]);
    rig.delete([5]);
    release();
    rig.pass();
    expect(filesAtEnd).toEqual({ 2: [4], 3: [1, 2, 3], 4: [5, 6] });
    expect(rig.files).toEqual({ 2: [4], 3: [1, 2, 3], 5: [6] });
  });

  test('that is asked for during another one also removes what was deleted between them', () => {
    const rig = new ValueRig([6, 6]);
    rig.delete([0, 6]);
    const release = rig.hold('append', 5);
    const found: number[][] = [];
    const note = () => found.push(Object.values(rig.files).flat());
    rig.store.purgeValues(note);
    rig.pass();
    rig.delete([1]);
    rig.store.purgeValues(note);
    release();
    rig.pass(100);
    expect(found).toEqual([
      [...range(1, 6), ...range(7, 12)],
      [...range(7, 12), ...range(2, 6)],
    ]);
  });

  test('waits for a file whose removal began before it', () => {
    const [rig, told] = [new ValueRig([1, 1]), new Outcomes()];
    const scan = rig.store.scan(REVISIONS);
    rig.delete([0]);
    rig.collect();
    const release = rig.hold('discard');
    scan.close();
    rig.store.purgeValues(told.of('purged'));
    rig.pass();
    expect(told.list).toEqual([]);
    release();
    expect(told.list).toEqual(['purged']);
  });

  test('waits a second for a reader, and tells when that reader has ended', () => {
    const [rig, told] = [new ValueRig([2]), new Outcomes()];
    const snapshot = rig.store.snapshot();
    rig.delete([0]);
    expect(rig.store.afterLateReaders(told.of('too early'))).toBe(false);
    rig.store.purgeValues(told.of('purged'));
    rig.pass(990);
    expect([told.list, rig.calls]).toEqual([[], []]);
    rig.pass();
    expect(rig.store.afterLateReaders(told.of('ended'))).toBe(true);
    expect([told.list, rig.numbers(snapshot)]).toEqual([['purged'], [0, 1]]);
    snapshot.close();
    rig.pass();
    expect([told.list, rig.files]).toEqual([['purged', 'ended'], { 2: [1] }]);
  });

  test('fails if the old files cannot be given up', () => {
    const rig = new ValueRig([4]);
    rig.delete([0]);
    rig.fail('compact');
    expect(() => rig.purge()).toThrow(failure('EIO'));
  });

  test('fails on a full disk, and the next collection does not continue it', () => {
    const rig = new ValueRig([4]);
    rig.delete([0]);
    rig.setFree(0);
    expect(() => rig.purge()).toThrow('the disk is too full');
    rig.setFree(1e6);
    rig.collect();
    expect(rig.files).toEqual({ 1: [0, 1, 2, 3] });
  });

  test('fails if the store is closed before its start', () => {
    const [rig, told] = [new ValueRig([4]), new Outcomes()];
    rig.store.purgeValues(told.of('purged'));
    rig.close(rig.store);
    expect(told.list).toEqual(['purged ERR_CLOSED']);
  });
});
