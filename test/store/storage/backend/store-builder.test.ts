import { describe, expect, test } from 'vitest';
import type { IoCallback, KvStore } from '../../../../src/base/util/interfaces/env.js';
import type { StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { Bucket, buildBackend, readKeelFile } from '../../../../src/store/storage/backend/index.js';
import { rowCrc } from '../../../../src/store/storage/backend/row.js';
import { StoreBuilder } from '../../../../src/store/storage/backend/store-builder.js';
import type { Call } from './rig.js';
import { ALL, b, DIR, failure, ioError, Outcomes, Rig, range, STORE, stored } from './rig.js';

const STATE = { index: 0, term: 0, stateHash: 0 };

function put(builder: StoreBuilder, key: string, value: string): void {
  builder.put(Bucket.key, b(key), b(value), rowCrc(Bucket.key, b(key), b(value)));
}

describe('a builder', () => {
  /** Creates a builder whose store keeps the values of each batch without a copy, and ends a write on request. */
  function setUp(isBulk?: boolean) {
    const writes: { values: Buffer[]; isBulk: boolean | undefined; end: IoCallback }[] = [];
    const newBatch: KvStore['newBatch'] = (isBulk) => {
      const values: Buffer[] = [];
      return {
        put: (_, value) => values.push(value),
        del: () => {},
        write: (_, end) => writes.push({ values, isBulk, end }),
      };
    };
    const builder = new StoreBuilder({ newBatch } as KvStore, isBulk);
    /** Puts a row that takes so many bytes with its bucket, its key and its checksum. */
    const add = (bytes: number, fill = 0) => builder.put(Bucket.key, b('k'), Buffer.alloc(bytes - 6, fill), 0);
    return { builder, writes, add, told: new Outcomes() };
  }

  test.each([
    ['8 MiB', undefined, [(8 << 20) - 6]],
    ['2 MiB in bulk', true, [(2 << 20) - 6]],
    ['8000 rows in bulk', true, new Array<number>(7999).fill(6)],
  ])('writes a batch when it has %s, and begins the next at nothing', (_, isBulk, sizes) => {
    const { builder, writes, add, told } = setUp(isBulk);
    for (const bytes of sizes) add(bytes);
    builder.whenRoom(told.of('almost full'));
    expect(writes).toHaveLength(0);
    for (const name of ['full', 'next']) {
      add(6);
      builder.whenRoom(told.of(name));
    }
    expect(told.list).toEqual(['almost full', 'full', 'next']);
    expect(writes.map((write) => [write.values.length, write.isBulk])).toEqual([[sizes.length + 1, isBulk === true]]);
  });

  test('fills one batch while the one before is written, without touching the rows of that one', () => {
    const { builder, writes, add, told } = setUp(true);
    const fill = (n: number): void => {
      add(7, n);
      add(2 << 20, n);
      builder.whenRoom(told.of(`room after ${n}`));
    };
    fill(1);
    fill(2);
    expect([told.list, writes.length]).toEqual([['room after 1'], 1]);
    expect(writes[0]!.values.map((value) => value[0])).toEqual([1, 1]);
    writes[0]!.end(null);
    writes[1]!.end(null);
    fill(3);
    expect(told.list).toEqual(['room after 1', 'room after 2', 'room after 3']);
    expect(writes[1]!.values.map((value) => value[0])).toEqual([2, 2]);
  });

  test('writes the index and the term of its snapshot as rows', () => {
    const rig = new Rig();
    const builder = new StoreBuilder(rig.wait<KvStore>((cb) => rig.env.stores.open(STORE, { create: true }, cb)));
    rig.wait<unknown>((cb) => builder.finish({ index: 7, term: 3, stateHash: 0 }, cb));
    const values = ['\x02consistent_index', '\x02term'].map((key) => rig.world.stores.value(STORE, b(key)));
    expect(values.map((value) => value?.readBigUInt64BE())).toEqual([7n, 3n]);
  });

  test('writes nothing after a failed write, and tells every later caller', () => {
    const { builder, writes, add, told } = setUp(true);
    add(2 << 20);
    builder.whenRoom(told.of('first'));
    writes[0]!.end(ioError('ENOSPC'));
    add(6);
    builder.whenRoom(told.of('second'));
    builder.finish(STATE, told.of('finished'));
    expect([told.list, writes.length]).toEqual([['first', 'second ENOSPC', 'finished ENOSPC'], 1]);
  });
});

describe('a backend that is built', () => {
  const build = (rig: Rig, fill: (builder: StoreBuilder) => void, fillError: Error | null = null) => {
    const filled = (builder: StoreBuilder, done: IoCallback): void => {
      fill(builder);
      done(fillError);
    };
    return rig.wait<StoredBackend>((cb) => buildBackend(rig.env, DIR, filled, cb, 77));
  };

  test('has its rows in a table before its counters are written, and all of it is synced', () => {
    const rig = new Rig();
    const backend = build(rig, (builder) => {
      put(builder, 'a', '1');
      put(builder, 'bb', '222');
    });
    expect(rig.take('write', 'compact')).toEqual(['write', 'compact log', 'write']);
    expect(rig.batches).toMatchObject([{ isBulk: true, sync: true }, { sync: true }]);
    expect(rig.batches[0]!.rows[1]).toMatchObject({ key: '\x01bb', value: stored('\x01bb', '222') });
    const state = { appliedIndex: 0, appliedTerm: 0, rowCount: 2, sizeInUse: 20519, size: 20519, stateHash: 77 };
    expect(backend).toMatchObject(state);
    expect(readKeelFile(rig.disk, DIR)).toBeUndefined();
    backend.adopt({ memberId: 1n, clusterId: 2n });
    rig.close(backend);
    expect(rig.open()).toMatchObject(state);
  });

  test('keeps rows that outgrow the first memory of its builder', () => {
    const rig = new Rig();
    const rows = range(0, 20).map((n) => [String.fromCharCode(97 + n), String(n % 10).repeat(3000)] as const);
    const backend = build(rig, (builder) => {
      for (const [key, value] of rows) put(builder, key, value);
    });
    expect(rig.rows(backend.scan(Bucket.key, ...ALL))).toEqual(rows.map((row) => row.join('=')));
  });

  test('may have no rows', () => {
    expect(build(new Rig(), () => {}).sizeInUse).toBe(20480);
  });

  test.each<[string, Call, number, string[]]>([
    ['the write of its rows', 'write', 0, ['write', 'close']],
    ['the move to a table', 'compact', 0, ['write', 'compact log', 'close']],
    ['the write of its counters', 'write', 1, ['write', 'compact log', 'write', 'close']],
  ])('is closed without counters if %s fails', (_, call, after, calls) => {
    const rig = new Rig();
    rig.fail(call, after);
    expect(() => build(rig, (builder) => put(builder, 'a', '1'))).toThrow(failure('EIO'));
    expect(rig.take('write', 'compact', 'close')).toEqual(calls);
    expect(rig.world.stores.value(STORE, b('\0c'))).toBeUndefined();
  });

  test('is closed unwritten if its source fails', () => {
    const rig = new Rig();
    expect(() => build(rig, (builder) => put(builder, 'a', '1'), ioError('EPIPE'))).toThrow(failure('EPIPE'));
    expect(rig.take('write', 'close')).toEqual(['close']);
  });

  test('names its folder if its store cannot be created', () => {
    const rig = new Rig();
    rig.world.stores.failNext('open', 'EACCES');
    expect(() => build(rig, () => {})).toThrow(failure('ERR_IO', `backend: ${DIR}: injected failure of open`));
  });
});
