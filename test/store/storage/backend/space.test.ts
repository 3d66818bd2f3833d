import { describe, expect, test } from 'vitest';
import { Bucket } from '../../../../src/store/storage/backend/index.js';
import { apply, b, DIR, failure, ioError, Outcomes, Rig, STORE } from './rig.js';

/** Opens a backend that has flushed the small rows `a` and `b` and the large row `c`, and has deleted `a` since. */
function setUp() {
  const [rig, told] = [new Rig(), new Outcomes()];
  const backend = rig.open({ largeRowBytes: 500 });
  apply(backend, { a: 'x'.repeat(83), b: '1', c: 'x'.repeat(996) });
  rig.flush(backend);
  apply(backend, { a: null });
  rig.take();
  const reclaim = (): string[] => {
    backend.reclaim(Bucket.key, b('a'), b('b'));
    rig.pass();
    return rig.take('write', 'compact');
  };
  return { rig, backend, told, reclaim };
}

describe('the reclaiming of a range', () => {
  test('flushes the deletions, and then compacts that range', () => {
    expect(setUp().reclaim()).toEqual(['write', 'compact 0161-0162']);
  });

  test('in a large store waits until an eighth of it can be freed, and then covers the earlier ranges too', () => {
    const rig = new Rig();
    const backend = rig.open();
    const keys = Array.from({ length: 4000 }, (_, i) => `k${1000 + i}`);
    apply(backend, Object.fromEntries(keys.map((key) => [key, 'x'.repeat(1000)])));
    rig.flush(backend);
    const deleteAndReclaim = (from: number, to: number): string[] => {
      apply(backend, Object.fromEntries(keys.slice(from, to).map((key) => [key, null])));
      backend.reclaim(Bucket.key, b(keys[from]!), b(keys[to]!));
      rig.pass();
      return rig.take('compact');
    };
    const range = (from: number, to: number) =>
      `compact 01${b(keys[from]!).toString('hex')}-01${b(keys[to]!).toString('hex')}`;
    expect(deleteAndReclaim(0, 250)).toEqual([]);
    expect(deleteAndReclaim(250, 500)).toEqual([range(0, 500)]);
    expect(deleteAndReclaim(500, 510)).toEqual([]);
  });

  test('ends if the flush fails', () => {
    const { rig, reclaim } = setUp();
    rig.fail('write');
    expect(reclaim()).toEqual(['write']);
  });

  test('is repeated at the close of a view that kept the rows', () => {
    const { rig, backend, reclaim } = setUp();
    const view = backend.view(Bucket.key);
    reclaim();
    view.close();
    expect(rig.calls).toEqual(['compact 0161-0162']);
  });

  test('needs room for the rows in LevelDB, less the 100 bytes that it frees', () => {
    const { rig, backend, reclaim } = setUp();
    const needed = backend.sizeInUse - 1000 - 100;
    rig.disk.free = () => needed - 1;
    expect(reclaim()).toEqual(['write']);
    const error = `backend: the disk is too full to compact the store, which needs ${needed} bytes; free some space on it`;
    expect(rig.log).toMatchObject([{ level: 'warn', fields: { error } }]);
    rig.disk.free = () => needed;
    expect(reclaim()).toEqual(['compact 0161-0162']);
  });

  test('needs no more than 32 MiB in a large store', () => {
    const rig = new Rig();
    rig.close(rig.open());
    const sizes = { sizeInUse: 1e9, size: 1e9, rowCount: 0 };
    rig.edit({ '\0c': JSON.stringify({ format: 1, flush: 1, window: 1, index: 0, term: 0, ...sizes }) });
    const backend = rig.open();
    rig.disk.free = () => 0;
    expect(() => rig.wait((cb) => backend.defragment(cb))).toThrow(`which needs ${32 << 20} bytes`);
  });

  test('ends with a warning if the free space is unknown', () => {
    const { rig, reclaim } = setUp();
    rig.disk.free = () => {
      throw ioError('EIO');
    };
    expect(reclaim()).toEqual(['write']);
    expect(rig.log).toMatchObject([{ level: 'warn', fields: { error: `backend: ${DIR}: injected EIO` } }]);
  });
});

describe('a defragmentation', () => {
  test('lowers the size at once and durably, and leaves no deleted row in a table', () => {
    const { rig, backend } = setUp();
    rig.flush(backend);
    const { sizeInUse } = backend;
    backend.defragment();
    expect(backend.size).toBe(sizeInUse);
    rig.pass();
    expect([rig.world.stores.deletedRows(STORE), rig.log]).toEqual([[], []]);
    rig.world.crash();
    expect(rig.open().size).toBe(sizeInUse);
  });

  test.each([
    ['write', 'backend: flush 3: injected EIO'],
    ['compact', 'backend: defragment: injected EIO'],
  ] as const)('fails with its %s', (call, words) => {
    const { rig, backend } = setUp();
    rig.fail(call);
    expect(() => rig.wait((cb) => backend.defragment(cb))).toThrow(failure('ERR_IO', words));
    expect(rig.take('compact')).toHaveLength(call === 'compact' ? 1 : 0);
  });

  test.each([
    ['is repeated when a slow reader ends', false, ['write', 'compact 00-ff thorough']],
    ['is not repeated after the close', true, []],
  ])('%s', (_, isClosed, calls) => {
    const { rig, backend } = setUp();
    const view = backend.view(Bucket.key);
    rig.wait((cb) => backend.defragment(cb));
    expect(rig.log).toMatchObject([
      { level: 'warn', msg: expect.stringContaining('a slow reader keeps deleted values') },
    ]);
    rig.take();
    if (isClosed) backend.close();
    view.close();
    expect(rig.timers.size).toBe(0);
    rig.pass();
    expect(rig.take('write', 'compact')).toEqual(calls);
  });

  test('that has failed is not repeated for a slow reader', () => {
    const { rig, backend } = setUp();
    const view = backend.view(Bucket.key);
    rig.fail('compact');
    expect(() => rig.wait((cb) => backend.defragment(cb))).toThrow(failure('ERR_IO'));
    rig.take();
    view.close();
    rig.pass();
    expect(rig.calls).toEqual([]);
  });
});
