import { describe, expect, test } from 'vitest';
import type { KvRow } from '../../../../src/base/util/interfaces/env.js';
import type { StoredRows } from '../../../../src/store/storage/backend/index.js';
import { Bucket, checkedCounters, readOnlyStore, withValues } from '../../../../src/store/storage/backend/index.js';
import { ALL, apply, b, failure, ioError, Rig, STORE, stored, text } from './rig.js';
import { pathOf } from './values/value-rig.js';

const COUNTERS = { index: 7, term: 3, sizeInUse: 30_000, rowCount: 5 };

const listed =
  (rows: KvRow[]): StoredRows =>
  (gte, lt) =>
    rows.filter(([key]) => key.compare(gte) >= 0 && key.compare(lt) < 0);
const rowsOf = (rig: Rig) => listed(rig.world.stores.rows(STORE).map(({ key, value }) => [key, value]));
const row = (key: string, value: string): KvRow => [b(key), stored(key, value)];

/** Creates a closed store with the small row `a` and the large rows `b` and `c`. */
function closedStore(): Rig {
  const rig = new Rig();
  const backend = rig.open({ largeRowBytes: 5 });
  apply(backend, { a: '1', b: 'large', c: 'larger' });
  rig.close(backend);
  return rig;
}

describe('the rows of a closed store', () => {
  const revisions = (rows: StoredRows) => [...rows(b('\x01'), b('\x02'))];

  test('have their values in place of pointers', () => {
    const rig = closedStore();
    const expected = [row('\x01a', '1'), row('\x01b', 'large'), row('\x01c', 'larger')];
    expect(revisions(withValues(rig.disk, STORE, rowsOf(rig)))).toEqual(expected);
  });

  test('fail without their value file, or are empty if the reader takes such errors', () => {
    const rig = closedStore();
    rig.disk.unlink(pathOf(1));
    expect(() => revisions(withValues(rig.disk, STORE, rowsOf(rig)))).toThrow(failure('ENOENT'));
    const errors: string[] = [];
    const rows = revisions(withValues(rig.disk, STORE, rowsOf(rig), (what) => errors.push(what)));
    expect(rows.map(([, value]) => value.length)).toEqual([5, 0, 0]);
    expect(errors).toEqual(new Array(2).fill(`no such file: ${pathOf(1)}`));
  });

  test('give their counters, unless those or a flush are missing', () => {
    const rig = closedStore();
    expect(checkedCounters(rowsOf(rig))).toMatchObject({ index: 1, term: 1, rowCount: 5 });
    rig.edit({ '\0f\0\0\0\0\0\0\0\x02': null });
    expect(() => checkedCounters(rowsOf(rig))).toThrow(failure('ERR_HOLE'));
    expect(() => checkedCounters(listed([]))).toThrow(failure('ERR_CORRUPT', 'the store has no counters'));
  });
});

describe('a store that is only read', () => {
  function setUp(rows: StoredRows) {
    const rig = new Rig();
    return { rig, store: readOnlyStore(rows, COUNTERS, rig.env.timers) };
  }

  test('has its counters, and reads rows by key and by range', () => {
    const { rig, store } = setUp(listed([row('\x01a', '1'), row('\x01b\0', '2'), row('\x02b', '3')]));
    expect(store).toMatchObject({ ...COUNTERS, confState: undefined, stateHash: -1 });
    expect([text(store.get(Bucket.key, b('a'))), store.get(Bucket.key, b('b'))]).toEqual(['1', undefined]);
    expect(rig.wait((cb) => store.getMany(Bucket.meta, [b('a'), b('b')], cb))).toEqual([undefined, b('3')]);
    expect(rig.rows(store.scan(Bucket.key, ...ALL))).toEqual(['a=1', 'b\0=2']);
    store.close();
  });

  test.each([
    ['as many rows as are asked for', '1', 2],
    ['no further row after 512 KiB', 'x'.repeat((512 << 10) - 4), 1],
  ])('reads %s in one step of a scan', (_, first, count) => {
    let read = 0;
    const { rig, store } = setUp(function* () {
      for (const next of [row('\x01a', first), row('\x01b', '2'), row('\x01c', '3')]) {
        read++;
        yield next;
      }
    });
    const rows = rig.wait<KvRow[]>((cb) => store.scan(Bucket.key, ...ALL).next(2, cb));
    expect([rows.length, read]).toEqual([count, count]);
  });

  test('passes a failed read to the callback, and finds a damaged row', () => {
    const { rig, store } = setUp(() => {
      throw ioError('EIO');
    });
    const answers: unknown[] = [];
    store.getMany(Bucket.key, [b('a')], (...answer) => answers.push(answer));
    rig.pass();
    expect(answers).toEqual([[failure('ERR_IO', 'backend: read: injected EIO'), []]]);
    const damaged = setUp(listed([[b('\x01a'), b('damaged')]])).store;
    expect(() => damaged.get(Bucket.key, b('a'))).toThrow(failure('ERR_CORRUPT'));
  });
});
