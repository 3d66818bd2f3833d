import { describe, expect, test } from 'vitest';
import type { BackendPin } from '../../../../src/store/storage/backend/index.js';
import { Bucket, MemoryBackend } from '../../../../src/store/storage/backend/index.js';
import { ALL, b, failure, Outcomes, Rig, text } from './rig.js';

/** Bytes of an empty database, and of the rows consistent_index and term. */
const [EMPTY, INDEX_ROWS] = [20480, 68];

function setUp() {
  const rig = new Rig();
  const backend = new MemoryBackend(rig.env.timers.defer);
  const put = (key: string, value: string, before?: number) => backend.put(Bucket.key, b(key), b(value), before);
  const del = (key: string, valueBytes?: number) => backend.del(Bucket.key, b(key), valueBytes);
  return { rig, backend, put, del, told: new Outcomes() };
}

describe('a backend in memory', () => {
  test('is empty at first, and has no rows for its index before the first apply', () => {
    const { rig, backend } = setUp();
    backend.endLocal();
    backend.flush();
    const sizes = { sizeInUse: EMPTY, size: EMPTY, rowCount: 0, overlayBytes: 0, full: false };
    expect(backend).toMatchObject({ appliedIndex: 0, appliedTerm: 0, flushedIndex: 0, confState: undefined, ...sizes });
    expect(rig.rows(backend.scan(Bucket.meta, ...ALL))).toEqual([]);
  });

  test('counts sizes as etcd does, and keeps the highest until a defragmentation', () => {
    const { backend, put, del } = setUp();
    put('key', '1234567890', -1);
    expect(backend).toMatchObject({ sizeInUse: EMPTY + 29, size: EMPTY + 29, rowCount: 1, overlayBytes: 13 });
    put('key', '12', 10);
    expect(backend).toMatchObject({ sizeInUse: EMPTY + 21, size: EMPTY + 29, rowCount: 1, overlayBytes: 18 });
    for (const index of [1, 2]) backend.setApplied(index, 1);
    expect(backend).toMatchObject({ size: EMPTY + INDEX_ROWS + 21, rowCount: 3 });
    del('key');
    del('missing');
    backend.endLocal();
    expect(backend).toMatchObject({ sizeInUse: EMPTY + INDEX_ROWS, rowCount: 2, overlayBytes: 21 });
    backend.defragment();
    expect(backend).toMatchObject({ size: EMPTY + INDEX_ROWS, rowCount: 2, overlayBytes: 0, flushedIndex: 2 });
  });

  test('checks keys, sizes and the order of applies', () => {
    const { backend, put, del } = setUp();
    put('a', '1');
    expect(() => put('', '1')).toThrow('an empty key');
    for (const wrong of [() => put('a', '1', -1), () => del('a', 0), () => del('a', 2)])
      expect(wrong).toThrow('size of 61');
    del('a', 1);
    backend.setApplied(5, 2);
    expect(() => backend.setApplied(4, 2)).toThrow('applied 4/2 after 5/2');
    expect(() => backend.setApplied(6, 1)).toThrow('applied 6/1 after 5/2');
  });

  test('reads rows by key, and peeks only at those that have changed since the flush', () => {
    const { rig, backend, put, del } = setUp();
    for (const key of 'abc') put(key, 'old');
    backend.setApplied(1, 1);
    backend.flush();
    const view = backend.view();
    put('b', 'new');
    del('c');
    const keys = [...'abc'].map(b);
    const getMany = (source: Pick<MemoryBackend, 'getMany'>) =>
      rig.wait<(Buffer | undefined)[]>((cb) => source.getMany(Bucket.key, [...keys, b('d')], cb)).map(text);
    expect(keys.map((key) => text(backend.get(Bucket.key, key)))).toEqual(['old', 'new', undefined]);
    expect(keys.map((key) => text(backend.peek(Bucket.key, key)))).toEqual([undefined, 'new', null]);
    expect(getMany(backend)).toEqual(['old', 'new', undefined, undefined]);
    expect(getMany(view)).toEqual(['old', 'old', 'old', undefined]);
  });

  test('scans a range in order, until the cursor is closed', () => {
    const { rig, backend, put } = setUp();
    for (const key of 'cebad') put(key, '1');
    const cursor = backend.scan(Bucket.key, b('b'), b('e'));
    expect(rig.wait((cb) => cursor.next(1, cb))).toEqual([[b('b'), b('1')]]);
    expect(rig.rows(cursor)).toEqual(['c=1', 'd=1']);
    const answers: unknown[] = [];
    cursor.next(1, (...answer) => answers.push(answer));
    rig.pass();
    expect(answers).toEqual([[failure('ERR_CLOSED', 'the cursor is closed'), []]]);
  });

  test.each(['put', 'deletion'])('flushes only on request, and only after the apply of a %s is closed', (change) => {
    const { rig, backend, put, del, told } = setUp();
    backend.onFlushed = (index, term) => told.list.push(`durable ${index}/${term}`);
    put('a', '1');
    backend.setApplied(1, 1);
    if (change === 'put') put('b', '2');
    else del('a');
    backend.flush(told.of('flushed'));
    rig.pass();
    expect([backend.flushedIndex, told.list]).toEqual([0, []]);
    backend.setApplied(3, 2);
    expect(backend.flushedIndex).toBe(3);
    expect(backend.flushedTerm).toBe(2);
    expect(told.list).toEqual([]);
    backend.setApplied(4, 2);
    rig.pass();
    expect(told.list).toEqual(['durable 3/2', 'flushed']);
  });

  test('has the state of its last flush in a pin and after a crash', () => {
    const { rig, backend, put } = setUp();
    backend.setConfState(b('{}'));
    backend.setApplied(3, 2);
    rig.wait((cb) => backend.flush(cb));
    backend.setConfState(b('{"new":1}'));
    backend.setApplied(4, 3);
    expect(text(backend.confState)).toBe('{"new":1}');
    const pin = rig.wait<BackendPin>((cb) => backend.pin(cb));
    const reopened = backend.reopen();
    const state = { confState: b('{}'), sizeInUse: EMPTY + INDEX_ROWS + 27, rowCount: 3 };
    expect(pin).toMatchObject({ ...state, index: 3, term: 2, stateHash: -1 });
    expect(reopened).toMatchObject({ ...state, appliedIndex: 3, appliedTerm: 2 });
    const rows = ['confState={}', 'consistent_index=\0\0\0\0\0\0\0\x03', 'term=\0\0\0\0\0\0\0\x02'];
    for (const source of [pin, reopened]) expect(rig.rows(source.scan(Bucket.meta, ...ALL))).toEqual(rows);
    expect(() => put('a', '1')).toThrow('written to after close');
  });

  test('flushes once at its close, and then refuses reads and writes', () => {
    const { rig, backend, put, del, told } = setUp();
    backend.onFlushed = (index) => told.list.push(`durable ${index}`);
    backend.setApplied(1, 1);
    backend.close(told.of('first'));
    backend.close();
    backend.close(told.of('second'));
    rig.pass();
    expect(told.list).toEqual(['durable 1', 'first', 'second']);
    for (const write of [() => put('a', '1'), () => del('a'), () => backend.endLocal()]) {
      expect(write).toThrow('written to after close');
    }
    for (const read of [() => backend.get(Bucket.key, b('a')), () => backend.scan(Bucket.key, ...ALL)]) {
      expect(read).toThrow(failure('ERR_CLOSED', 'backend: closed'));
    }
  });
});
