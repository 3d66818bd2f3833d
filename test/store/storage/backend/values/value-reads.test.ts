import { describe, expect, test } from 'vitest';
import type { KvRow, KvScan } from '../../../../../src/base/util/interfaces/env.js';
import { b, failure, range } from '../rig.js';
import { keyOf, REVISIONS, ValueRig } from './value-rig.js';

const getMany = (rig: ValueRig, rows: number[]) =>
  rig.wait<(Buffer | undefined)[]>((cb) => rig.store.getMany(rows.map(keyOf), cb));
const next = (rig: ValueRig, scan: KvScan, n: number) => rig.wait<KvRow[]>((cb) => scan.next(n, cb));
const firstBytes = (rows: KvRow[]) => rows.map(([, value]) => value[0]);

/** Creates a store whose row `n` has the n-th size and is filled with the byte `n`. */
function withSizes(sizes: number[]): ValueRig {
  const rig = new ValueRig();
  const batch = rig.store.newBatch();
  for (const [n, size] of sizes.entries()) batch.put(keyOf(n), Buffer.alloc(size, n), true);
  rig.wait<number>((cb) => batch.write({ sync: true }, cb));
  rig.take();
  return rig;
}

describe('a read of many rows', () => {
  test('reads neighbouring values at once, whatever the order of the keys', () => {
    const rig = new ValueRig([4, 3]);
    const asked = [5, 1, 99, 4, 3, 0, 6];
    expect(getMany(rig, asked).map((value) => value?.[999])).toEqual([5, 1, undefined, 4, 3, 0, 6]);
    expect(rig.take('read')).toEqual(['read 1 0+2000', 'read 1 3000+1000', 'read 2 0+3000']);
  });

  test('reads no file for small rows', () => {
    const rig = withSizes([3, 1000]);
    expect(getMany(rig, [0, 5])).toEqual([b('\0\0\0'), undefined]);
    expect(rig.calls).toEqual(['getMany 2']);
  });

  test.each(['getMany', 'read'] as const)('returns no value if its %s fails, and keeps no file', (call) => {
    const rig = new ValueRig([1, 1]);
    const answers: unknown[] = [];
    rig.fail(call);
    rig.store.getMany([keyOf(0), keyOf(1)], (...answer) => answers.push(answer));
    rig.pass();
    expect(answers).toEqual([[failure('EIO'), []]]);
    rig.delete([0, 1]);
    rig.collect();
    expect(rig.files).toEqual({});
  });

  test('keeps the file of a row that is deleted before the read ends', () => {
    const rig = new ValueRig([1]);
    const release = rig.hold('getMany');
    const found: unknown[] = [];
    rig.store.getMany([keyOf(0)], (err, values) => found.push(err, values[0]?.length));
    rig.delete([0]);
    rig.collect();
    release();
    rig.pass();
    expect([found, rig.files]).toEqual([[null, 1000], {}]);
  });
});

describe('a scan', () => {
  test('returns small and large rows in order, as many as it is asked for', () => {
    const rig = withSizes([3, 1000, 3, 1000, 3]);
    const scan = rig.store.scan(REVISIONS);
    expect(next(rig, scan, 4).map(([key, value]) => [key, value.length])).toEqual(
      [3, 1000, 3, 1000].map((size, n) => [keyOf(n), size]),
    );
    expect([firstBytes(next(rig, scan, 4)), next(rig, scan, 4)]).toEqual([[4], []]);
  });

  test('takes no further row after 512 KiB of values, and returns the rest in a later turn', () => {
    const rig = withSizes([(512 << 10) - 1000, 1000, 3]);
    const scan = rig.store.scan(REVISIONS);
    expect(firstBytes(next(rig, scan, 10))).toEqual([0, 1]);
    const rest: unknown[] = [];
    scan.next(10, (_, rows) => rest.push(...firstBytes(rows)));
    expect(rest).toEqual([]);
    rig.pass();
    expect([rest, rig.take('next')]).toEqual([[2], ['next 10']]);
  });

  test('gives each step its own memory, unless it may reuse memory', () => {
    const rig = new ValueRig([4]);
    const scan = rig.store.scan(REVISIONS);
    expect(firstBytes(range(0, 4).flatMap(() => next(rig, scan, 1)))).toEqual([0, 1, 2, 3]);
  });

  test.each(['store', 'snapshot'])('of a %s that reuses its memory returns values of any size', (source) => {
    const sizes = [1000, 1000, 1250, 1000, 3000, 1000];
    const rig = withSizes(sizes);
    const scan = (source === 'store' ? rig.store : rig.store.snapshot()).scan({ ...REVISIONS, reuse: true });
    const values = sizes.map(() => Buffer.from(next(rig, scan, 1)[0]![1]));
    expect(values).toEqual(sizes.map((size, n) => Buffer.alloc(size, n)));
  });

  test.each(['next', 'read'] as const)('returns no row if its %s fails', (call) => {
    const rig = new ValueRig([2]);
    const answers: unknown[] = [];
    rig.fail(call);
    rig.store.scan(REVISIONS).next(2, (...answer) => answers.push(answer));
    rig.pass();
    expect(answers).toEqual([[failure('EIO'), []]]);
  });

  test('that is closed twice during a step keeps its file until that step has ended', () => {
    const rig = new ValueRig([1]);
    const scan = rig.store.scan(REVISIONS);
    const release = rig.hold('next');
    const found: unknown[] = [];
    scan.next(1, (err, rows) => found.push(err, ...firstBytes(rows)));
    rig.pass();
    scan.close();
    scan.close();
    rig.delete([0]);
    rig.collect();
    release();
    rig.pass();
    expect([found, rig.files]).toEqual([[null, 0], {}]);
    rig.close(rig.store);
  });
});
