import { describe, expect, test } from 'vitest';
import { setFailpointListener } from '../../../../src/base/store/failpoints.js';
import type { BackendOptions } from '../../../../src/store/storage/backend/index.js';
import { Bucket } from '../../../../src/store/storage/backend/index.js';
import { backendOptions, OFFLINE_RULES } from '../../../../src/store/storage/backend/options.js';
import { ALL, apply, b, failure, Outcomes, Rig, STORE, stored, text } from './rig.js';

function setUp(options: Partial<BackendOptions> = {}) {
  const [rig, told] = [new Rig(), new Outcomes()];
  const backend = rig.open(options);
  // The first write starts a run of the collector, which would delay the next write by a turn.
  rig.pass();
  rig.take();
  const flushRow = (value = '1'): void => {
    apply(backend, { a: value });
    rig.flush(backend);
  };
  return { rig, backend, told, flushRow };
}

/** Returns a value whose row, with a key of one byte, counts as so many bytes of the overlay. */
const weighing = (bytes: number) => 'x'.repeat(bytes - 201);
const flushNumbers = (rig: Rig) =>
  rig.world.stores.peek(STORE).flatMap((key) => (text(key)!.startsWith('\0f') ? [key.at(-1)] : []));

test('the options have their documented defaults, and the overlay has room for two flushes', () => {
  const flushes = { flushMs: 100, flushBytes: 4 << 20, overlayBytesMax: 32 << 20, sliceRows: 1000, numbersMax: 4096 };
  expect(backendOptions(OFFLINE_RULES)).toEqual({
    ...OFFLINE_RULES,
    ...flushes,
    largeRowBytes: 2048,
    valueFileBytes: 64 << 20,
    paranoid: false,
  });
  expect(backendOptions({ ...OFFLINE_RULES, flushBytes: 100, overlayBytesMax: 150 }).overlayBytesMax).toBe(200);
});

describe('a flush', () => {
  test('is one synced batch of the rows, the index, the term, the counters and its own number', () => {
    const { rig, backend } = setUp();
    backend.put(Bucket.key, b('a'), b('1'));
    backend.setApplied(7, 3);
    rig.flush(backend);
    const { rows, sync } = rig.batches.at(-1)!;
    const { '\0c': counters, ...others } = Object.fromEntries(rows.map(({ key, value }) => [key, value]));
    const expected = [
      ['\x01a', '1'],
      ['\x02consistent_index', '\0\0\0\0\0\0\0\x07'],
      ['\x02term', '\0\0\0\0\0\0\0\x03'],
      ['\0f\0\0\0\0\0\0\0\x02', '\0\0\0\0\0\0\0\x07'],
    ].map(([key, value]) => [key, stored(key!, value!)]);
    expect([sync, others]).toEqual([true, { ...Object.fromEntries(expected), '\0f\0\0\0\0\0\0\0\x01': null }]);
    const sizes = { sizeInUse: 20566, size: 20566, rowCount: 3 };
    expect(JSON.parse(text(counters)!.slice(0, -4))).toMatchObject({
      format: 1,
      flush: 2,
      index: 7,
      term: 3,
      ...sizes,
    });
  });

  test('makes index and term readable while it is in flight, but not before the first apply', () => {
    const { rig, backend } = setUp();
    backend.put(Bucket.key, b('a'), b('1'));
    backend.endLocal();
    rig.flush(backend);
    expect(rig.rows(backend.scan(Bucket.meta, ...ALL))).toEqual([]);
    backend.setApplied(7, 3);
    backend.flush();
    expect(['consistent_index', 'term'].map((key) => backend.get(Bucket.meta, b(key))?.at(-1))).toEqual([7, 3]);
  });

  test('begins 100 ms after the first apply, and no timer stays behind', () => {
    const { rig, backend } = setUp();
    for (const ms of [60, 39]) {
      apply(backend, {});
      rig.pass(ms);
    }
    expect([rig.calls, rig.timers.size]).toEqual([[], 1]);
    rig.pass(1);
    expect(rig.calls).toEqual(['write']);
    rig.pass();
    backend.endLocal();
    expect([backend.flushedIndex, rig.timers.size]).toEqual([2, 0]);
  });

  test('of many rows waits for only a tenth of its time', () => {
    const { rig, backend } = setUp({ flushMs: 1000 });
    apply(backend, { a: '1' });
    rig.pass(200);
    expect(backend.flushedIndex).toBe(0);
    apply(backend, { b: 'x'.repeat(300_000) });
    rig.pass(200);
    expect(backend.flushedIndex).toBe(2);
  });

  test('that is due during an apply begins at the end of that apply', () => {
    const { rig, backend } = setUp();
    apply(backend, {});
    backend.put(Bucket.key, b('a'), b('1'));
    rig.pass(200);
    expect(rig.calls).toEqual([]);
    apply(backend, {});
    expect(rig.calls).toEqual(['write']);
  });

  test('that waits for the end of an apply fails if the backend closes first', () => {
    const { rig, backend } = setUp();
    const codes: unknown[] = [];
    backend.put(Bucket.key, b('a'), b('1'));
    backend.flush((err) => codes.push(err?.code));
    backend.close();
    rig.pass(200);
    expect(codes).toEqual(['ERR_CLOSED']);
  });

  test.each([
    [999, []],
    [1000, ['write']],
  ])('of %i bytes begins at once only if that is the limit of 1000', (bytes, calls) => {
    const { rig, backend } = setUp({ flushBytes: 1000 });
    apply(backend, { a: weighing(bytes) });
    expect(rig.calls).toEqual(calls);
  });

  test('starts the time for the applies during it at its end', () => {
    const { rig, backend } = setUp();
    const release = rig.hold('write');
    apply(backend, {});
    backend.flush();
    apply(backend, {});
    rig.pass(200);
    release();
    rig.pass(99);
    expect(backend.flushedIndex).toBe(1);
    rig.pass(5);
    expect(backend.flushedIndex).toBe(2);
  });

  test('answers each caller when the applies before its call are durable', () => {
    const { rig, backend, told } = setUp();
    backend.onFlushed = (index, term) => told.list.push(`durable ${index}/${term}`);
    backend.flush();
    backend.flush(told.of('idle'));
    apply(backend, {});
    backend.flush(told.of('first'));
    backend.flush();
    backend.flush(told.of('in flight'));
    apply(backend, {});
    backend.flush(told.of('next'));
    expect(told.list).toEqual([]);
    rig.pass();
    expect(told.list).toEqual(['idle', 'durable 1/1', 'first', 'in flight', 'durable 2/1', 'next']);
    expect([rig.calls, rig.timers.size]).toEqual([['write', 'write'], 0]);
  });

  test.each([
    ['begins when the write-ahead log has its index', null, 1],
    ['never begins if the write-ahead log fails', new Error('EIO'), 0],
  ])('%s', (_, outcome, writes) => {
    const waiting: ((err: Error | null) => void)[] = [];
    const { rig, backend } = setUp({ beforeFlush: (proceed) => void waiting.push(proceed) });
    apply(backend, {});
    const failed: boolean[] = [];
    backend.flush((err) => failed.push(err !== null));
    rig.pass();
    expect([rig.calls, failed]).toEqual([[], []]);
    waiting[0]!(outcome);
    rig.pass();
    expect([rig.calls.length, backend.flushedIndex, failed]).toEqual([writes, writes, [outcome !== null]]);
  });

  test('has its time on the disk counted in seconds', () => {
    const { rig, backend, flushRow } = setUp();
    flushRow();
    rig.diskMs = 250;
    flushRow();
    expect([backend.commits.count, backend.commits.sum]).toEqual([2, 0.25]);
  });

  test("passes etcd's failpoints in their order", () => {
    const { rig, flushRow } = setUp();
    setFailpointListener((name) => rig.calls.push(name));
    try {
      flushRow();
    } finally {
      setFailpointListener(null);
    }
    const hook = ['commitBeforePreCommitHook', 'commitAfterPreCommitHook'];
    expect(rig.calls).toEqual(['beforeStartDBTxn', 'afterStartDBTxn', ...hook, 'beforeCommit', 'write', 'afterCommit']);
  });
});

describe('a failed flush', () => {
  test('is logged, reported to the owner and then to all who wait, and is the last', () => {
    const { rig, backend, told } = setUp({ onError: (err): void => told.of('owner')(err) });
    rig.fail('write', 0, 'ENOSPC');
    for (const name of ['first', 'second']) {
      apply(backend, { a: name });
      backend.flush(told.of(name));
    }
    backend.pin(told.of('pin'));
    rig.pass();
    backend.flush();
    backend.flush(told.of('later'));
    apply(backend, {});
    rig.pass(200);
    backend.close(told.of('close'));
    rig.pass();
    expect(told.list).toEqual(['owner', 'first', 'second', 'pin', 'later', 'close'].map((name) => `${name} ERR_IO`));
    const fields = { caller: 'store/storage/backend/flusher.ts', error: 'backend: flush 2: injected ENOSPC' };
    expect(rig.log).toEqual([{ level: 'error', msg: 'backend flush failed', fields }]);
    expect([rig.calls, backend.flushedIndex]).toEqual([['write', 'close'], 0]);
  });

  test('ends a pin that waits for it, and keeps its rows readable', () => {
    const { rig, backend } = setUp();
    rig.world.stores.failNext('write', 'EIO');
    apply(backend, { a: '1' });
    backend.flush();
    expect(() => rig.wait((cb) => backend.pin((err) => cb(err)))).toThrow(failure('ERR_IO'));
    expect(text(backend.get(Bucket.key, b('a')))).toBe('1');
  });
});

describe('the overlay', () => {
  test.each([
    [999, true],
    [1000, false],
  ])('is full from its limit of 2000 bytes on, and drains below half of it (%i bytes left)', (left, drains) => {
    const { rig, backend, told } = setUp({ flushBytes: 1000, overlayBytesMax: 2000 });
    backend.onDrain = told.of('drained');
    backend.put(Bucket.key, b('a'), b(weighing(1798)));
    backend.put(Bucket.key, b('b'), b(''));
    expect([backend.overlayBytes, backend.full]).toEqual([1999, false]);
    backend.put(Bucket.key, b('b'), b('1'));
    expect(backend.full).toBe(true);
    const release = rig.hold('write');
    apply(backend, {});
    apply(backend, { c: weighing(left) });
    rig.pass();
    release();
    expect([backend.full, told.list.length]).toEqual([!drains, Number(drains)]);
    rig.pass(200);
    expect([backend.full, told.list]).toEqual([false, ['drained']]);
  });

  test('drains without anybody who listens', () => {
    const { backend, flushRow } = setUp({ flushBytes: 100, overlayBytesMax: 200 });
    flushRow();
    expect(backend.full).toBe(false);
  });
});

describe("LevelDB's log", () => {
  test('goes to a table when the flush numbers are too many, which the next flush then removes', () => {
    const { rig, flushRow } = setUp({ numbersMax: 2 });
    const seen = [1, 2, 3, 4, 5, 6].map(() => {
      flushRow();
      rig.pass();
      return `${flushNumbers(rig).join('')} ${rig.take('compact')}`.trim();
    });
    expect(seen).toEqual(['2', '23', '234 compact log', '5', '56', '567 compact log']);
  });

  test('is moved once at a time, and the numbers of the flushes during the move stay', () => {
    const { rig, flushRow } = setUp({ numbersMax: 1 });
    const release = rig.hold('compact');
    for (let i = 0; i < 3; i++) flushRow();
    rig.pass();
    expect([flushNumbers(rig), rig.take('compact')]).toEqual([[2, 3, 4], ['compact log']]);
    release();
    flushRow();
    expect(flushNumbers(rig)).toEqual([4, 5]);
  });

  test('is not moved again for the flush that was in flight when a move ended', () => {
    const { rig, backend, flushRow } = setUp({ numbersMax: 1 });
    const release = rig.hold('compact');
    for (let i = 0; i < 2; i++) flushRow();
    rig.pass();
    apply(backend, {});
    backend.flush();
    release();
    rig.pass();
    expect(rig.take('compact')).toEqual(['compact log']);
  });

  test('keeps its flush numbers if the move fails', () => {
    const { rig, flushRow } = setUp({ numbersMax: 1 });
    rig.fail('compact');
    for (let i = 0; i < 3; i++) flushRow();
    expect([flushNumbers(rig), rig.take('compact').length]).toEqual([[2, 3, 4], 2]);
  });

  /** Applies one row, and then replaces it, so that the overlay has 2 MiB and the flush is small. */
  function writeMuch({ rig, backend }: ReturnType<typeof setUp>, less = 0): void {
    backend.put(Bucket.lease, b('a'), Buffer.alloc((2 << 20) - 201 - less));
    backend.del(Bucket.lease, b('a'));
    apply(backend, {});
    rig.flush(backend);
  }

  test('goes to a table after 2 MiB of flushes and two seconds without one', () => {
    const made = setUp();
    const { rig, backend, flushRow } = made;
    writeMuch(made, 202);
    expect(rig.timers.size).toBe(0);
    flushRow();
    rig.pass(1500);
    apply(backend, {});
    rig.flush(backend);
    rig.pass(1999);
    expect(rig.take('compact')).toEqual([]);
    rig.pass(1);
    expect(rig.take('compact')).toEqual(['compact log']);
    flushRow();
    expect(rig.timers.size).toBe(0);
  });

  test('is left to LevelDB while heavy writes keep replacing the memtable', () => {
    const made = setUp();
    for (let second = 0; second < 100; second++) {
      made.rig.pass(1000);
      writeMuch(made);
    }
    expect(made.rig.take('compact')).toEqual([]);
  });

  test('goes to a table within half a minute of 2 MiB, even if the flushes never pause', () => {
    const made = setUp();
    const { rig, flushRow } = made;
    const flushFor = (seconds: number): string[] => {
      for (let second = 0; second < seconds; second++) {
        rig.pass(1000);
        flushRow();
      }
      return rig.take('compact');
    };
    writeMuch(made);
    expect([flushFor(20), flushFor(12), flushFor(40)]).toEqual([[], ['compact log'], []]);
  });

  test('is left alone from the close on', () => {
    const made = setUp();
    const { rig, backend } = made;
    writeMuch(made);
    apply(backend, {});
    rig.close(backend);
    expect([rig.timers.size, rig.take('compact')]).toEqual([0, []]);
  });
});

describe('a close', () => {
  test('flushes the applies behind a flush in flight, refuses later flushes, and answers all its callers', () => {
    const { rig, backend, told } = setUp();
    apply(backend, {});
    backend.flush();
    apply(backend, {});
    backend.close(told.of('first'));
    backend.close();
    backend.close(told.of('second'));
    expect(() => rig.flush(backend)).toThrow(failure('ERR_CLOSED', 'backend: closed'));
    rig.pass();
    backend.close(told.of('later'));
    expect(told.list).toEqual(['first', 'second']);
    rig.pass();
    expect([told.list.at(-1), rig.calls, rig.timers.size]).toEqual(['later', ['write', 'write', 'close'], 0]);
    expect(rig.open().appliedIndex).toBe(2);
  });

  test.each([false, true])('during an apply writes nothing more, and leaves no timer (flushing: %s)', (isFlushing) => {
    const { rig, backend } = setUp();
    if (isFlushing) {
      apply(backend, {});
      backend.flush();
    }
    apply(backend, { a: '1' });
    backend.put(Bucket.key, b('half'), b('1'));
    rig.close(backend);
    expect([rig.timers.size, rig.open().appliedIndex]).toEqual([0, Number(isFlushing)]);
  });

  test('reports a failure of the store', () => {
    const { rig, backend } = setUp();
    rig.fail('close');
    expect(() => rig.close(backend)).toThrow(failure('ERR_IO', 'backend: close: injected EIO'));
  });
});
