import { describe, expect, test } from 'vitest';
import type { KvStore } from '../../../../src/base/util/interfaces/env.js';
import { be64 } from '../../../../src/store/storage/backend/counters.js';
import type { BackendOptions } from '../../../../src/store/storage/backend/index.js';
import { Bucket, readKeelFile } from '../../../../src/store/storage/backend/index.js';
import { ALL, apply, b, DIR, failure, Outcomes, Rig, text } from './rig.js';

const OWNER = { memberId: 1n, clusterId: 2n };
const SIZES = { sizeInUse: 30_000, size: 40_000, rowCount: 4 };

/** Opens a backend that has applied a row at index 1 and not flushed it, beside a snapshot at `index`. */
function setUp(options: Partial<BackendOptions> = {}, index = 9) {
  const [rig, told] = [new Rig(), new Outcomes()];
  const backend = rig.open({ owner: OWNER, ...options });
  const path = backend.sidePath();
  const rows = {
    '\0c': JSON.stringify({ format: 1, flush: 1, window: 1, index, term: 4, ...SIZES, stateHash: 77 }),
    '\0f\0\0\0\0\0\0\0\x01': '',
    '\x01new': '1',
    '\x02confState': '{}',
    ...(index > 0 && { '\x02consistent_index': be64(index).toString('latin1') }),
  };
  rig.edit(rows, path);
  apply(backend, { old: '1' });
  rig.take();
  const swap = () => rig.wait((cb) => backend.replaceWith(path, cb));
  return { rig, backend, told, path, swap };
}

describe('the swap of a store', () => {
  test('replaces the whole state, drops the overlay and removes the old store', () => {
    const { rig, backend, swap } = setUp();
    swap();
    const position = { appliedIndex: 9, appliedTerm: 4, flushedIndex: 9, flushedTerm: 4 };
    expect(backend).toMatchObject({ ...position, ...SIZES, stateHash: 77, overlayBytes: 0 });
    expect(text(backend.confState)).toBe('{}');
    expect(text(backend.flushedConfState)).toBe('{}');
    expect(rig.timers.size).toBe(0);
    expect(rig.rows(backend.scan(Bucket.key, ...ALL))).toEqual(['new=1']);
    rig.pass();
    expect(readKeelFile(rig.disk, DIR)).toEqual({ format: 2, store: 'db-2', owner: OWNER });
    expect([rig.disk.list(DIR), rig.take('write')]).toEqual([['KEEL', 'db-2'], []]);
    apply(backend, { later: '1' });
    rig.close(backend);
    const reopened = rig.open();
    expect([reopened.appliedIndex, reopened.sidePath()]).toEqual([10, `${DIR}/db-3`]);
  });

  test('answers a flush that was asked for during it, and the next apply waits for its own time', () => {
    const { rig, backend, told, path } = setUp();
    backend.onFlushed = (index, term) => told.list.push(`durable ${index}/${term}`);
    backend.onDrain = told.of('drained');
    backend.replaceWith(path, told.of('swapped'));
    backend.flush(told.of('flushed'));
    rig.pass();
    expect(told.list).toEqual(['durable 9/4', 'flushed', 'swapped']);
    apply(backend, {});
    expect([rig.take('write'), rig.timers.size]).toEqual([[], 1]);
  });

  test.each([true, false])('drains a full overlay (with a listener: %s)', (listens) => {
    const { rig, backend, told, swap } = setUp({ flushBytes: 1000, overlayBytesMax: 2000 });
    if (listens) backend.onDrain = told.of('drained');
    backend.flush();
    apply(backend, { large: 'x'.repeat(2000) });
    expect(backend.full).toBe(true);
    swap();
    expect([backend.full, told.list]).toEqual([false, []]);
    rig.pass();
    expect([told.list, rig.take('write')]).toEqual([listens ? ['drained'] : [], ['write']]);
  });

  test('cannot begin within an apply, and takes no writes', () => {
    const { backend, path } = setUp();
    backend.put(Bucket.key, b('a'), b('1'));
    expect(() => backend.replaceWith(path, () => {})).toThrow('cannot be swapped in within an apply');
    apply(backend, {});
    backend.replaceWith(path, () => {});
    expect(() => apply(backend, {})).toThrow('written to while a snapshot is swapped in');
  });

  test('takes a snapshot at the applied index', () => {
    const { backend, swap } = setUp({}, 1);
    swap();
    expect(backend.appliedTerm).toBe(4);
  });

  test('refuses an older snapshot, closes it, and goes on flushing the old store', () => {
    const { rig, backend, told, swap } = setUp({}, 0);
    rig.env.timers.defer(() => backend.flush(told.of('flushed')));
    expect(swap).toThrow(failure('ERR_STALE', 'a snapshot at index 0 is older than the applied index 1'));
    rig.pass();
    expect([told.list, rig.take('close', 'write')]).toEqual([['flushed'], ['close', 'write']]);
  });

  test('creates no store where the snapshot is missing', () => {
    const { rig, backend } = setUp();
    expect(() => rig.wait((cb) => backend.replaceWith(backend.sidePath(), cb))).toThrow(failure('ERR_CORRUPT', 'db-3'));
    expect(rig.disk.list(DIR)).toEqual(['KEEL', 'db-1', 'db-2']);
  });

  test('keeps the old state if the file KEEL cannot be written', () => {
    const { rig, backend, swap } = setUp();
    rig.disk.crashAt = rig.disk.changes;
    expect(swap).toThrow(failure('ERR_IO', 'backend: swap: '));
    expect([backend.appliedIndex, readKeelFile(rig.disk, DIR)?.store]).toEqual([1, 'db-1']);
  });

  test('fails with the flush that it waits for', () => {
    const { rig, backend, swap } = setUp();
    rig.fail('write');
    backend.flush();
    expect(swap).toThrow(failure('ERR_IO', 'backend: flush 2'));
  });

  test('ends before a close that begins during it, which writes nothing to the old store', () => {
    const { rig, backend, told, path } = setUp();
    backend.replaceWith(path, told.of('swapped'));
    backend.close(told.of('closed'));
    rig.pass();
    expect([told.list, rig.take('write', 'close')]).toEqual([
      ['swapped', 'closed'],
      ['close', 'close'],
    ]);
    expect(rig.open().appliedIndex).toBe(9);
  });

  test('makes a running defragmentation succeed, since the new store has no deleted rows', () => {
    const { rig, backend, told, swap } = setUp();
    const view = backend.view(Bucket.key);
    backend.defragment(told.of('defragmented'));
    rig.pass();
    swap();
    view.close();
    rig.pass();
    expect([told.list, rig.log]).toEqual([['defragmented'], []]);
  });

  test('cancels the repetition of a defragmentation for a slow reader', () => {
    const { rig, backend, swap } = setUp();
    const view = backend.view(Bucket.key);
    rig.wait((cb) => backend.defragment(cb));
    swap();
    rig.take();
    view.close();
    rig.pass();
    expect(rig.take('write', 'compact')).toEqual([]);
  });

  test('does not take the end of a move of the old log for one of the new log', () => {
    const { rig, backend, swap } = setUp({ numbersMax: 0 });
    const release = rig.hold('compact');
    rig.flush(backend);
    rig.pass();
    swap();
    release();
    apply(backend, {});
    rig.flush(backend);
    expect(rig.world.stores.value(`${DIR}/db-2`, b('\0f\0\0\0\0\0\0\0\x02'))).toBeDefined();
  });

  test('leaves the log of the old store alone when a rest after much writing ends during it', () => {
    const { rig, backend, path } = setUp();
    backend.put(Bucket.lease, b('a'), Buffer.alloc(4 << 20));
    backend.del(Bucket.lease, b('a'));
    apply(backend, {});
    rig.flush(backend);
    rig.hold('next');
    backend.replaceWith(path, () => {});
    rig.pass(3000);
    expect(rig.take('compact')).toEqual([]);
  });
});

test('a side store is created empty in a folder of its own, with the options of the backend', () => {
  const { rig, backend } = setUp({ largeRowBytes: 5 });
  const store = rig.wait<KvStore>((cb) => backend.createSide(backend.sidePath(), cb));
  const batch = store.newBatch();
  batch.put(b('\x01a'), b('a large value'));
  rig.wait<number>((cb) => batch.write({ sync: true }, cb));
  expect(rig.disk.list(`${DIR}/db-3`)).toContain('000001.val');
});
