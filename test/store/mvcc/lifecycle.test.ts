import { describe, expect, it, vi } from 'vitest';
import { CompareTarget } from '../../../src/base/wire/index.js';
import type { Caller, MvccOptions, MvccStore, RangeResult, TxnResult } from '../../../src/store/mvcc/index.js';
import { openMvcc } from '../../../src/store/mvcc/index.js';
import { BackendError } from '../../../src/store/storage/backend/index.js';
import type { TestStore } from './support/harness.js';
import { compare, del, opRange, put, range, txn, watch } from './support/requests.js';
import { answersOf, compact, contentOf, restart, storeAfter, takeCheckpoint, tell, textOf } from './support/stories.js';
import { plainEvent, RecordingSink } from './support/watch-log.js';

const ALL = { key: '\0', rangeEnd: '\0' };
/** Makes a read of a few small rows a large one. */
const SMALL_CHUNKS = { readChunkBytes: 10 };

/** Opens another store over the same backend, with no other options than these. */
const openedOver = (subject: TestStore, options: MvccOptions): MvccStore =>
  answersOf(subject, (cb) => openMvcc(subject.backend, options, cb))[0]![1] as MvccStore;

function failReads({ backend, loop }: TestStore): BackendError {
  const failure = new BackendError('ERR_IO', 'no disk');
  backend.getMany = (_bucket, _keys, cb) => loop.defer(() => cb(failure, []));
  backend.scan = () => ({ next: (_, cb) => loop.defer(() => cb(failure, [])), close: () => {} });
  return failure;
}

type Read = (store: MvccStore, cb: (...args: unknown[]) => void, caller?: Caller) => void;

describe.each<[string, Read, (result: never) => readonly Buffer[]]>([
  ['a range', (store, cb, caller) => store.rangeLater(range(ALL), cb, caller), (result: RangeResult) => result.kvs],
  [
    'a read-only transaction',
    (store, cb, caller) => store.txnLater(txn({ success: [opRange(ALL)] }), cb, caller),
    (result: TxnResult) => (result.parts[0] as RangeResult).kvs,
  ],
  [
    'the answer to a write',
    (store, cb, caller) =>
      store.readResponseRows(store.applyTxn(txn({ success: [opRange(ALL)] })) as TxnResult, cb, caller),
    (result: TxnResult) => (result.parts[0] as RangeResult).kvs,
  ],
])('%s', (_, read, rowsOf) => {
  function onDisk(options: MvccOptions = {}): TestStore {
    const subject = storeAfter('a=1,b=1,c=1', options);
    restart(subject);
    return subject;
  }

  it('is read from a snapshot that comes while it waits for the disk', () => {
    const subject = onDisk();
    const snapshot = storeAfter('a=2').snapshot(subject.loop);
    const cb = vi.fn();
    read(subject.store, cb);
    subject.restore(snapshot);
    expect(cb.mock.calls.map(([err, result]) => [err, textOf(rowsOf(result as never))])).toEqual([[null, 'a=2']]);
    expect(Object.keys(cb.mock.calls[0]![1]).filter((key) => /large|streamed|unread/.test(key))).toEqual([]);
  });

  it('ends with the error of the disk', () => {
    const subject = onDisk();
    const failure = failReads(subject);
    expect(answersOf(subject, (cb) => read(subject.store, cb))).toEqual([[failure, null]]);
  });

  it('comes in chunks if it is large and its caller can take that', () => {
    const subject = onDisk(SMALL_CHUNKS);
    const [[, result]] = answersOf(subject, (cb) => read(subject.store, cb, { delivery: 'streamed' })) as [
      [null, TxnResult],
    ];
    expect([result.revision, result.large?.sizes.length]).toEqual([2, 1]);
    expect(result.streamed).toEqual(result.parts);
  });

  it('ends at the next tick if its caller has left', () => {
    const subject = onDisk({ ...SMALL_CHUNKS, wake: () => {} });
    const [caller, cb] = [{ isOver: false }, vi.fn()];
    read(subject.store, cb, caller);
    caller.isOver = true;
    subject.store.tick(0);
    expect(cb.mock.calls).toEqual([[null, 'abandoned']]);
  });
});

describe('a read outside the log', () => {
  it.each([
    [-5, 'a=3'],
    [2, 'compacted'],
    [3, 'a=2'],
    [5, 'future'],
  ])('at revision %i is answered at once with %s', (revision, answer) => {
    const subject = storeAfter('a=1 a=2 a=3');
    compact(subject, 3);
    const cb = vi.fn();
    subject.store.rangeLater(range({ key: 'a', revision }), cb);
    expect(cb.mock.calls.map(([, result]) => (result.kvs ? textOf(result.kvs) : result))).toEqual([answer]);
  });

  it('takes the branch that the comparisons choose, at once if their rows are in memory', () => {
    const [subject, cb] = [storeAfter('a=1,b=1,d -d'), vi.fn()];
    const value = (key: string) => compare({ key, target: CompareTarget.VALUE, value: Buffer.from('1') });
    const request = txn({
      compare: [value('a'), value('c'), value('d')],
      failure: [opRange({ key: 'b', countOnly: true })],
    });
    subject.store.txnLater(request, cb);
    expect(cb.mock.calls).toMatchObject([[null, { revision: 3, succeeded: false, parts: [{ count: 1 }] }]]);
    restart(subject);
    const get = vi.spyOn(subject.backend, 'get');
    expect(answersOf(subject, (done) => subject.store.txnLater(request, done))).toEqual(cb.mock.calls);
    expect(get).not.toHaveBeenCalled();
  });

  it('of a response that is complete calls back at once', () => {
    const [applied, cb] = [{}, vi.fn()];
    storeAfter('').store.readResponseRows(applied, cb);
    expect(cb.mock.calls).toEqual([[null, applied]]);
  });
});

describe('a snapshot', () => {
  it('is seen first by the owner, and then by watchers and by the reads that waited', () => {
    const [subject, sink, order] = [storeAfter('a=1'), new RecordingSink(), [] as string[]];
    const { store } = subject;
    const snapshot = storeAfter('a=1 b=1').snapshot(subject.loop);
    store.watch.openStream(sink).create(watch(ALL));
    store.suspend();
    store.rangeLater(range({ key: 'b' }), (_, result) => order.push(`range ${(result as RangeResult).count}`));
    store.txnLater(txn({}), (_, result) => order.push(`txn at ${(result as TxnResult).revision}`));
    store.whenReadable(() => order.push('readable'));
    expect(store.step()).toBe(false);
    expect(store.checkpoint()).toBeNull();
    expect(order).toEqual([]);
    store.restore(snapshot, () => order.push(`owner at ${store.currentRev}`));
    subject.loop.run();
    expect(order.toSorted()).toEqual(['owner at 3', 'range 1', 'readable', 'txn at 3']);
    expect(order[0]).toBe('owner at 3');
    expect(sink.take().flatMap(({ events }) => events.map((event) => plainEvent(event).key))).toEqual(['b']);
  });

  it('that cannot be read is reported, and reads go on waiting', () => {
    const [subject, read] = [storeAfter('a'), vi.fn()];
    const failure = failReads(subject);
    expect(answersOf(subject, (cb) => subject.store.restore(subject.backend, cb))).toEqual([[failure]]);
    subject.store.whenReadable(read);
    expect(read).not.toHaveBeenCalled();
  });

  it('makes a checkpoint that is being written useless', () => {
    const { store } = storeAfter('a');
    const walk = store.checkpoint()!;
    expect(walk.abandoned).toBe(false);
    store.suspend();
    expect(walk.abandoned).toBe(true);
  });

  it('ends the large reads of the old rows, which start again', () => {
    const subject = storeAfter('a=1,b=1,c=1', SMALL_CHUNKS);
    const [snapshot, cb] = [storeAfter('d=1').snapshot(subject.loop), vi.fn()];
    subject.store.rangeLater(range(ALL), cb);
    subject.restore(snapshot);
    expect(cb.mock.calls.map(([, result]) => textOf(result.kvs))).toEqual(['d=1']);
  });

  it('continues the compaction that its sender had not finished', () => {
    const [subject, other] = [storeAfter(''), storeAfter('a a', { wake: () => {} })];
    compact(other, 3);
    subject.restore(other.snapshot(subject.loop));
    expect(subject.store.compactedRows).toBe(1);
  });
});

describe('the owner of a store', () => {
  it('is woken after a long transaction, for the work that it has held up', () => {
    const subject = storeAfter('a a,b,c', { txnSliceKeys: 1 });
    subject.store.applyCompact(3);
    subject.store.beginDeleteKeys(['b', 'c'], () => {});
    subject.loop.run();
    expect(subject.store.compactedRows).toBe(0);
    subject.store.continueTxn();
    subject.loop.run();
    expect(subject.store.compactedRows).toBe(1);
  });

  it('gets one checkpoint walk at a time', () => {
    const { store } = storeAfter('a');
    const walk = store.checkpoint()!;
    expect(store.checkpoint()).toBeNull();
    walk.close();
    expect(store.checkpoint()).not.toBeNull();
  });

  it('learns how many rows a restart would read, with each 4 KiB of them as one more', () => {
    const subject = storeAfter('');
    // With its key and revisions, each row has 2 KiB.
    const write = () => subject.apply((store) => store.applyPut(put('a', 'v'.repeat(2048 - 12))));
    write();
    write();
    subject.apply((store) => store.applyDeleteRange(del('a')));
    expect(subject.store.newRows).toBe(4);
    takeCheckpoint(subject, write);
    expect(subject.store.newRows).toBe(1.5);
  });

  it('can shrink the row cache and the recent events, and let them grow again', () => {
    const sizes = { valueCacheBytes: 1000, eventLogBytes: 10_000 };
    const subject = storeAfter('a=1', sizes);
    const stream = subject.store.watch.openStream(new RecordingSink());
    const get = vi.spyOn(subject.backend, 'get');
    const getMany = vi.spyOn(subject.backend, 'getMany');
    /** Counts how often a replay of a new row's event, and two reads of that row, go to the backend. */
    const readsAt = (scale: number): { replay: number; reads: number } => {
      subject.store.resize({ ...sizes, readMemoryBytes: 1e6, oneReadBytesMax: 1e6, watchPlanBytes: 1e6 }, scale);
      tell(subject, 'a=2').flush();
      getMany.mockClear();
      stream.create(watch({ key: 'a', startRevision: subject.store.currentRev }));
      subject.loop.run();
      const replay = getMany.mock.calls.length;
      get.mockClear();
      for (let i = 0; i < 2; i++) contentOf(subject);
      return { replay, reads: get.mock.calls.length };
    };
    expect(readsAt(0.001)).toEqual({ replay: 1, reads: 2 });
    expect(readsAt(1)).toEqual({ replay: 0, reads: 1 });
  });
});

describe('a closed store', () => {
  it('tells its owner, and does no more work', () => {
    const wake = vi.fn();
    const { store } = storeAfter('a a', { wake });
    store.onClose = vi.fn();
    expect(store.closed).toBe(false);
    store.close();
    expect([store.closed, store.checkpoint()]).toEqual([true, null]);
    expect(store.onClose).toHaveBeenCalledTimes(1);
    store.applyCompact(3);
    expect(store.step()).toBe(false);
    expect(store.compactedRows).toBe(0);
    expect(wake.mock.calls).toEqual([]);
  });

  it('ends the large responses that are being sent', () => {
    const subject = storeAfter('a=1,b=1,c=1', SMALL_CHUNKS);
    const answers = answersOf(subject, (cb) => subject.store.rangeLater(range(ALL), cb, { delivery: 'streamed' }));
    subject.store.close();
    const { large } = answers[0]![1] as RangeResult;
    expect(answersOf(subject, (cb) => large!.next(cb))).toMatchObject([[{ code: 'ERR_CLOSED' }, []]]);
  });
});

describe('the options of a store', () => {
  it.each<[MvccOptions, string]>([
    [{ sliceRows: 0 }, 'slices hold at least one row'],
    [{ compactionSliceRows: 0 }, 'slices hold at least one row'],
    [{ readSliceKeys: 0 }, 'chunks hold at least one row'],
    [{ readChunkBytes: 0 }, 'chunks hold at least one row'],
    [{ eventLogRevisions: -1 }, 'a size is negative'],
    [{ valueCacheBytes: -1 }, 'a size is negative'],
  ])('may not be %o', (options, message) => {
    expect(() => openedOver(storeAfter(''), options)).toThrow(message);
  });

  it('may turn off the cache and the recent events', () => {
    expect(contentOf(storeAfter('a', { valueCacheBytes: 0, eventLogRevisions: 0 }))).toBe('a');
  });

  it.each([true, false])(
    'name the receiver of a failure in the background, which is thrown otherwise: %s',
    (isNamed) => {
      const [subject, onError] = [storeAfter('a'), vi.fn()];
      subject.flush();
      const store = openedOver(subject, isNamed ? { onError } : {});
      const failure = failReads(subject);
      store.watch.openStream(new RecordingSink()).create(watch({ key: 'a', startRevision: 2 }));
      while (store.step());
      if (!isNamed) return expect(() => subject.loop.run()).toThrow(failure);
      subject.loop.run();
      expect(onError.mock.calls).toEqual([[failure]]);
    },
  );

  it('refuse a read above the limit for one read', () => {
    const subject = storeAfter('a=1,b=1,c=1', { ...SMALL_CHUNKS, readMemoryBytes: 8, oneReadBytesMax: 8 });
    expect(answersOf(subject, (cb) => subject.store.rangeLater(range(ALL), cb))).toEqual([[null, 'no-memory']]);
  });
});

it('begins no checkpoint after a snapshot until the lessor has taken the leases of the new keys', () => {
  const subject = storeAfter('a');
  const restored = vi.fn();
  subject.store.restore(storeAfter('a b').snapshot(subject.loop), restored);
  subject.loop.run();
  expect(restored).toHaveBeenCalledWith(null);
  expect(subject.store.checkpoint()).toBeNull();
  subject.store.attachments();
  expect(subject.store.checkpoint()).not.toBeNull();
});
