import { describe, expect, test } from 'vitest';
import type { KvBatch } from '../../../../../src/base/util/interfaces/env.js';
import { b, failure, Outcomes, STORE } from '../rig.js';
import { bytesOfRow, entry, idOf, keyOf, pathOf, REVISIONS, ValueRig } from './value-rig.js';

function writeBatch(rig: ValueRig, fill: (batch: KvBatch) => void, isBulk?: boolean): void {
  const batch = rig.store.newBatch(isBulk);
  fill(batch);
  rig.wait<number>((cb) => batch.write({ sync: true }, cb));
}

describe('a batch', () => {
  test.each([
    ['a revision of 500 bytes', idOf(1), 500, 16],
    ['a revision of 499 bytes', idOf(1), 499, 503],
    ['a lease of 500 bytes', '\x03lease', 500, 504],
  ])('with %s leaves a pointer in LevelDB only for a large revision', (_, id, bytes, bytesInLevel) => {
    const rig = new ValueRig();
    const value = Buffer.alloc(bytes + 4, 'v');
    writeBatch(rig, (batch) => batch.put(b(id), value));
    expect(rig.world.stores.value(STORE, b(id))).toHaveLength(bytesInLevel);
    expect(rig.store.getSync(b(id))?.equals(value)).toBe(true);
  });

  test('is written after its values are durable, which go to the last file until that is full', () => {
    const rig = new ValueRig([], 3000);
    for (const rows of [[0, 1], [2], [3]]) rig.put(rows);
    const calls = ['append 1 0+2000', 'write', 'append 1 2000+1000', 'write', 'append 2 0+1000', 'write'];
    expect(rig.calls).toEqual(calls);
    expect(rig.catalog).toEqual([entry(1, 0, 2, 3000), entry(2, 3, 3, 1000)]);
    expect(rig.descriptors).toEqual([2]);
  });

  test('begins a new file after an open', () => {
    const rig = new ValueRig([1]);
    rig.put([1]);
    expect(rig.files).toEqual({ 1: [0], 2: [1] });
  });

  test('keeps a large row in LevelDB unless its key is above all keys of the files', () => {
    const rig = new ValueRig([1, 1, 2]);
    rig.put([3, 2]);
    rig.put([6, 5, 6]);
    expect([rig.files, rig.numbers()]).toEqual([{ 1: [0], 2: [1], 3: [2, 3] }, [0, 1, 2, 3, 5, 6]]);
  });

  test.each([1, 2, 3])('keeps a later change of its large row %i', (n) => {
    const rig = new ValueRig();
    writeBatch(rig, (batch) => {
      for (const row of [1, 2, 3]) batch.put(keyOf(row), bytesOfRow(row));
      batch.put(keyOf(n), b('small'));
    });
    writeBatch(rig, (batch) => {
      for (const row of [4, 5, 6]) batch.put(keyOf(row), bytesOfRow(row));
      batch.del(keyOf(n + 3));
    });
    expect(rig.store.getSync(keyOf(n))).toEqual(b('small'));
    expect(rig.numbers()).toEqual([1, 2, 3, 4, 5, 6].flatMap((row) => (row === n + 3 ? [] : row === n ? -1 : row)));
  });

  test.each([
    [undefined, 1],
    [false, 1],
    [true, 9],
  ])('copies a large value unless the caller promises to keep it (isKept %s)', (isKept, written) => {
    const rig = new ValueRig();
    writeBatch(rig, (batch) => {
      const value = bytesOfRow(1);
      batch.put(keyOf(1), value, isKept);
      value.fill(9);
    });
    expect(rig.files).toEqual({ 1: [written] });
  });

  test.each([false, true])('makes the same kind of batch in LevelDB (isBulk %s)', (isBulk) => {
    const rig = new ValueRig();
    writeBatch(rig, (batch) => batch.put(keyOf(1), b('small')), isBulk);
    expect(rig.batches).toMatchObject([{ isBulk }]);
  });

  test('counts the bytes of deleted large rows for the file that has them', () => {
    const rig = new ValueRig([4, 4]);
    writeBatch(rig, (batch) => {
      for (const n of [0, 7, 50]) batch.del(keyOf(n), 996);
      batch.del(keyOf(1), 499);
      batch.del(keyOf(2));
      batch.put(keyOf(8), bytesOfRow(8));
    });
    expect(rig.catalog).toEqual([entry(1, 0, 3, 4000, 1000), entry(2, 4, 7, 4000, 1000), entry(3, 8, 8, 1000)]);
    expect(rig.store.liveBytes).toBe(7000);
  });

  test.each([
    [3, 6],
    [undefined, 0],
  ])('reports the sum of the disk times of its append and its write (%s ms each)', (diskMs, sum) => {
    const rig = new ValueRig();
    rig.diskMs = diskMs;
    expect(rig.wait<number>((cb) => rig.write([1], [], cb))).toBe(sum);
  });

  test('waits for the batch before it, and the close waits for both', () => {
    const [rig, told] = [new ValueRig(), new Outcomes()];
    rig.delete([]);
    rig.write([1], [], told.of('first'));
    rig.write([2], [], told.of('second'));
    rig.write([], [], told.of('third'));
    expect(rig.calls).toEqual(['append 1 0+1000']);
    rig.pass();
    rig.write([3], [], told.of('fourth'));
    rig.write([4], [], told.of('fifth'));
    expect(rig.store.isClosing).toBe(false);
    rig.store.close(told.of('closed'));
    expect(rig.store.isClosing).toBe(true);
    rig.pass();
    expect(told.list).toEqual(['first', 'second', 'third', 'fourth', 'fifth', 'closed']);
    expect([rig.files, rig.descriptors]).toEqual([{ 1: [1, 2, 3, 4] }, []]);
  });

  test.each(['append', 'write'] as const)('whose %s fails makes all later batches fail unwritten', (call) => {
    const [rig, told] = [new ValueRig(), new Outcomes()];
    rig.fail(call, 0, 'ENOSPC');
    rig.write([1], [], told.of('first'));
    rig.write([2], [], told.of('second'));
    rig.pass();
    rig.write([], [], told.of('third'));
    expect(told.list).toEqual(['first ENOSPC', 'second ENOSPC']);
    rig.pass();
    expect(told.list.at(-1)).toBe('third ENOSPC');
    expect(rig.numbers()).toEqual([]);
    expect(rig.take('append')).toEqual(['append 1 0+1000']);
  });
});

describe('a store with value files', () => {
  test('keeps the rows whose keys have bytes above 127 when it copies their file', () => {
    const rig = new ValueRig();
    const keys = ['\x01\x80', '\x01\x90', '\x01\xf0'].map(b);
    writeBatch(rig, (batch) => {
      for (const [n, key] of keys.entries()) batch.put(key, bytesOfRow(n));
    });
    writeBatch(rig, (batch) => batch.del(keys[1]!, 996));
    rig.purge();
    expect([rig.files, keys.map((key) => rig.store.getSync(key)?.[0])]).toEqual([{ 2: [0, 2] }, [0, undefined, 2]]);
  });

  test('removes the files and the ends of files that its catalog lacks, when it is told to', () => {
    const rig = new ValueRig([1, 1]);
    rig.close(rig.store);
    rig.writeFile(pathOf(1), Buffer.concat([bytesOfRow(0), bytesOfRow(7)]));
    rig.writeFile(pathOf(5), bytesOfRow(8));
    rig.openValues();
    expect(rig.files).toEqual({ 1: [0, 7], 2: [1], 5: [8] });
    rig.store.removeLeftovers();
    rig.pass();
    expect([rig.files, rig.take('shorten')]).toEqual([{ 1: [0], 2: [1] }, ['shorten 1 1000']]);
  });

  test('keeps the values of a snapshot for its scan, although the snapshot is closed twice', () => {
    const rig = new ValueRig([2]);
    const snapshot = rig.store.snapshot();
    const scan = snapshot.scan(REVISIONS);
    snapshot.close();
    snapshot.close();
    rig.delete([0, 1]);
    rig.collect();
    expect(rig.numbers({ scan: () => scan })).toEqual([0, 1]);
    rig.pass();
    expect(rig.files).toEqual({});
  });

  test('closes after its last snapshot', () => {
    const [rig, told] = [new ValueRig([1]), new Outcomes()];
    const snapshot = rig.store.snapshot();
    rig.store.close(told.of('closed'));
    rig.pass();
    expect([told.list, rig.numbers(snapshot)]).toEqual([[], [0]]);
    snapshot.close();
    rig.pass();
    expect([told.list, rig.descriptors]).toEqual([['closed'], []]);
  });

  test('passes on a failure of LevelDB to close', () => {
    const rig = new ValueRig();
    rig.fail('close');
    expect(() => rig.close(rig.store)).toThrow(failure('EIO'));
  });
});
