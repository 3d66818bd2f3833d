import { describe, expect, test } from 'vitest';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import type { KvRow } from '../../../../src/base/util/interfaces/env.js';
import type { Backend, BackendOptions, BackendPin } from '../../../../src/store/storage/backend/index.js';
import { Bucket } from '../../../../src/store/storage/backend/index.js';
import { ALL, apply, b, DIR, failure, Outcomes, Rig, STORE, text } from './rig.js';

/** Opens a backend whose store has the rows `a` and `b`, at index 1. */
function setUp(options: Partial<BackendOptions> = {}) {
  const [rig, told] = [new Rig(), new Outcomes()];
  const backend = rig.open(options);
  apply(backend, { a: 'old', b: 'old' });
  rig.flush(backend);
  rig.take();
  rig.blockingReads = 0;
  const getMany = (keys: string, source: Pick<Backend, 'getMany'> = backend) =>
    rig.wait<(Buffer | undefined)[]>((cb) => source.getMany(Bucket.key, [...keys].map(b), cb)).map(text);
  const pin = () => rig.wait<BackendPin>((cb) => backend.pin(cb));
  return { rig, backend, told, getMany, pin };
}

describe('a write', () => {
  test('changes the sizes by the row that it replaces, in the store or in memory', () => {
    const { backend } = setUp();
    const start = backend.sizeInUse;
    const steps = [
      { a: '' },
      { a: '12345' },
      { a: '' },
      { a: null },
      { a: null },
      { a: '1' },
      { b: null },
      { c: null },
    ];
    const seen = steps.map((rows) => {
      apply(backend, rows as Record<string, string | null>);
      return `${backend.sizeInUse - start} ${backend.size - start} ${backend.rowCount}`;
    });
    expect(seen).toEqual(['-3 0 4', '2 2 4', '-3 2 4', '-20 2 3', '-20 2 3', '-2 2 4', '-22 2 3', '-22 2 3']);
  });

  test('counts the rows of index and term from the first apply on, and not for local work before it', () => {
    const backend = new Rig().open();
    backend.put(Bucket.key, b('a'), Buffer.alloc(100));
    backend.del(Bucket.key, b('a'));
    backend.endLocal();
    expect(backend).toMatchObject({ sizeInUse: 20480, size: 20597, rowCount: 0 });
    apply(backend, {});
    expect(backend).toMatchObject({ sizeInUse: 20548, size: 20597, rowCount: 2 });
  });

  test('does not read the store if the caller knows the old size', () => {
    const { rig, backend } = setUp();
    apply(backend, { empty: '' });
    rig.flush(backend);
    rig.blockingReads = 0;
    backend.put(Bucket.key, b('new'), b('1'), -1);
    backend.put(Bucket.key, b('a'), b('1'), 3);
    backend.del(Bucket.key, b('b'), 3);
    backend.del(Bucket.key, b('empty'), 0);
    expect([rig.blockingReads, backend.rowCount]).toEqual([0, 4]);
  });

  test('has its sizes checked by a paranoid backend', () => {
    const { rig, backend } = setUp({ paranoid: true });
    expect(() => backend.put(Bucket.key, b('a'), b('1'), 2)).toThrow('size of 61');
    expect(() => backend.del(Bucket.key, b('a'), 0)).toThrow('size of 61');
    backend.put(Bucket.key, b('a'), b('1'), 3);
    backend.del(Bucket.key, b('a'), 1);
    rig.blockingReads = 0;
    backend.del(Bucket.key, b('b'));
    expect(rig.blockingReads, 'a size that was not given is not checked').toBe(1);
  });

  test('needs a key, and an index that is a safe integer and does not go back', () => {
    const { backend } = setUp();
    expect(() => backend.put(Bucket.key, b(''), b('1'))).toThrow('an empty key');
    expect(() => backend.setApplied(2 ** 53, 1)).toThrow('applied index');
    backend.setApplied(5, 2);
    expect(() => backend.setApplied(4, 2)).toThrow('applied 4/2 after 5/2');
    expect(() => backend.setApplied(6, 1)).toThrow('applied 6/1 after 5/2');
  });

  test('is refused from the close on', () => {
    const { backend } = setUp();
    backend.close();
    const writes = [
      () => backend.put(Bucket.key, b('a'), b('1')),
      () => backend.del(Bucket.key, b('a')),
      () => backend.endLocal(),
      () => backend.defragment(),
      () => backend.replaceWith(backend.sidePath(), () => {}),
    ];
    for (const write of writes) expect(write).toThrow('written to after close');
  });

  test('of a large row reads the file KEEL once, and does not replace one of the current format', () => {
    const { rig, backend } = setUp({ largeRowBytes: 5 });
    const [read, paths] = [rig.disk.read.bind(rig.disk), [] as string[]];
    rig.disk.read = (path, ...rest) => {
      paths.push(path);
      return read(path, ...rest);
    };
    const changes = rig.disk.changes;
    apply(backend, { c: '1234' });
    expect(paths).toEqual([]);
    apply(backend, { d: '12345', e: '12345' });
    expect([paths, rig.disk.changes]).toEqual([[`${DIR}/KEEL`], changes]);
  });
});

describe('the hash of the state', () => {
  const hashOf = (bytes: string) => crc32c(b(bytes)) >>> 0;

  test('covers puts and deletions of rows that exist, but not the values of leases or local work, and survives a restart', () => {
    const { rig, backend } = setUp();
    backend.put(Bucket.lease, b('id'), b('ttl'));
    backend.del(Bucket.key, b('a'));
    backend.del(Bucket.key, b('missing'));
    const expected = hashOf('\x01aold\x01bold\x03id\x81a');
    expect(backend.stateHash >>> 0).toBe(expected);
    apply(backend, {});
    backend.del(Bucket.key, b('b'));
    backend.endLocal();
    expect(backend.stateHash >>> 0).toBe(expected);
    rig.close(backend);
    expect(rig.open().stateHash >>> 0).toBe(expected);
  });

  test('stays unknown in a store of a version without one', () => {
    const rig = new Rig();
    rig.close(rig.open());
    rig.edit({ '\0c': '{"format":1,"flush":1,"window":1,"index":0,"term":0,"sizeInUse":0,"size":0,"rowCount":0}' });
    const backend = rig.open();
    apply(backend, { a: '1' });
    apply(backend, { a: null });
    expect(backend.stateHash).toBe(-1);
  });
});

describe('a read', () => {
  test('asks the store only for rows that are not in memory', () => {
    const { rig, backend, getMany } = setUp();
    apply(backend, { b: null, c: 'new' });
    expect([...'abc'].map((key) => text(backend.peek(Bucket.key, b(key))))).toEqual([undefined, null, 'new']);
    expect([...'abcd'].map((key) => text(backend.get(Bucket.key, b(key))))).toEqual([
      'old',
      undefined,
      'new',
      undefined,
    ]);
    expect(getMany('cdba')).toEqual(['new', undefined, undefined, 'old']);
    expect(getMany('bc')).toEqual([undefined, 'new']);
    expect(rig.calls).toEqual(['getMany 2']);
    expect(rig.rows(backend.scan(Bucket.key, ...ALL))).toEqual(['a=old', 'c=new']);
  });

  test('through a view sees the rows of its start, and the close waits for the view', () => {
    const { rig, backend, told, getMany } = setUp();
    apply(backend, { b: null, '\xe9': 'new' });
    const view = backend.view(Bucket.key);
    apply(backend, { a: null, b: 'later', '\xe9': null });
    rig.flush(backend);
    expect(getMany('ab\xe9', view)).toEqual(['old', undefined, 'new']);
    backend.close(told.of('closed'));
    rig.pass();
    expect(told.list).toEqual([]);
    view.close();
    rig.pass();
    expect(told.list).toEqual(['closed']);
  });

  test('through a pin waits for the flush in flight, and then stays at its index', () => {
    const { rig, backend, pin } = setUp();
    backend.setConfState(b('{}'));
    apply(backend, { b: null });
    const { sizeInUse, stateHash } = backend;
    backend.flush();
    backend.setConfState(b('{"later":1}'));
    apply(backend, { a: 'later' });
    const pinned = pin();
    expect([text(backend.flushedConfState), text(backend.confState)]).toEqual(['{}', '{"later":1}']);
    rig.flush(backend);
    expect(pinned).toMatchObject({ index: 2, term: 1, confState: b('{}'), rowCount: 4, sizeInUse, stateHash });
    expect(rig.rows(pinned.scan(Bucket.key, ...ALL))).toEqual(['a=old']);
    pinned.close();
    rig.close(backend);
  });

  test('with reuse reads ahead, in a scan of the backend and of a pin', () => {
    const { rig, backend, pin } = setUp();
    for (const source of [backend, pin()]) {
      rig.wait<KvRow[]>((cb) => source.scan(Bucket.key, ...ALL, { reuse: true }).next(1, cb));
    }
    expect(rig.calls).toEqual(['next 256', 'next 256']);
  });

  test('fails from the close on', () => {
    const { rig, backend, pin } = setUp();
    const refusal = failure('ERR_CLOSED', 'backend: closed');
    const answers: unknown[] = [];
    backend.close();
    backend.getMany(Bucket.key, [b('a')], (...answer) => answers.push(answer));
    for (const read of [() => backend.get(Bucket.key, b('a')), () => backend.scan(Bucket.key, ...ALL), pin]) {
      expect(read).toThrow(refusal);
    }
    expect([answers, rig.take('getMany')]).toEqual([[[refusal, []]], []]);
  });
});

describe('a read that goes wrong', () => {
  type Made = ReturnType<typeof setUp>;
  const READS: [string, (made: Made) => unknown, string][] = [
    ['get', ({ backend }) => backend.get(Bucket.key, b('a')), 'read'],
    ['getMany', ({ getMany }) => getMany('a'), 'read'],
    ['scan', ({ rig, backend }) => rig.rows(backend.scan(Bucket.key, ...ALL)), 'scan'],
    ['pin', ({ rig, pin }) => rig.rows(pin().scan(Bucket.key, ...ALL)), 'scan'],
  ];

  test.each(READS)('in %s reports a damaged row to the owner, once', (_, read) => {
    const made = setUp({ onError: (err): void => made.told.of('owner')(err) });
    made.rig.world.stores.rot(STORE, b('\x01a'));
    const error = 'backend: row key/61 fails its checksum';
    for (let i = 0; i < 2; i++) expect(() => read(made)).toThrow(failure('ERR_CORRUPT', error));
    const fields = { caller: 'store/storage/backend/stored-backend.ts', error };
    expect(made.rig.log).toEqual([{ level: 'error', msg: 'damaged data in the store', fields }]);
    expect(made.told.list).toEqual(['owner ERR_CORRUPT']);
  });

  test.each(READS)('in %s leaves a failure of the disk to the reader, but not a damaged table', (_, read, doing) => {
    const made = setUp();
    made.rig.world.stores.failNext('read', 'EIO');
    expect(() => read(made)).toThrow(failure('ERR_IO', `backend: ${doing}: injected failure`));
    expect(made.rig.log).toEqual([]);
    made.rig.world.stores.failNext('read', 'ERR_CORRUPT');
    expect(() => read(made)).toThrow(failure('ERR_CORRUPT'));
    expect(made.rig.log).toHaveLength(1);
  });

  test.each(['ERR_IO', 'ERR_CORRUPT'])('with %s during the close gives no values, and is not reported', (code) => {
    const { rig, backend } = setUp();
    const answers: unknown[] = [];
    if (code === 'ERR_IO') rig.fail('getMany');
    else rig.world.stores.rot(STORE, b('\x01b'));
    backend.getMany(Bucket.key, [b('a'), b('b')], (...answer) => answers.push(answer));
    rig.close(backend);
    expect([answers, rig.log]).toEqual([[[failure(code), []]], []]);
  });
});
