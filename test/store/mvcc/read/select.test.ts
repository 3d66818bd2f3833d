import { describe, expect, it } from 'vitest';
import type { RangeRequest } from '../../../../src/base/wire/index.js';
import { SortOrder, SortTarget } from '../../../../src/base/wire/index.js';
import type { MvccOptions, RangeResult } from '../../../../src/store/mvcc/index.js';
import { assemble, fetchLimit } from '../../../../src/store/mvcc/index.js';
import { opDel, opPut, range } from '../support/requests.js';
import { keysOf, ObservedStore, valuesOf } from './support/observed-store.js';

const { ASCEND, DESCEND } = SortOrder;
const { CREATE, MOD, VALUE, VERSION } = SortTarget;

/**
 *   key   create   mod   version   value
 *   a     4        8     3         x
 *   b     2        7     2         z
 *   c     5        5     1         y
 *   d     3        3     1         w
 */
function written(options: MvccOptions = {}): ObservedStore {
  const subject = new ObservedStore(options);
  for (const [key, value] of ['b0', 'dw', 'a0', 'cy', 'a1', 'bz', 'ax']) subject.write(opPut(key!, value));
  return subject.toDisk();
}

const RANGES: [Partial<RangeRequest>, keys: string, more: boolean][] = [
  [{}, 'abcd', false],
  [{ limit: 3 }, 'abc', true],
  [{ limit: 4 }, 'abcd', false],
  [{ limit: -1, sortOrder: DESCEND }, 'dcba', false],
  [{ limit: 2, sortOrder: ASCEND }, 'ab', true],
  [{ limit: 2, sortOrder: DESCEND }, 'dc', true],
  [{ limit: 4, sortOrder: DESCEND }, 'dcba', false],
  [{ sortTarget: CREATE }, 'bdac', false],
  [{ sortTarget: MOD, sortOrder: ASCEND, limit: 1 }, 'd', true],
  // As in etcd, a target without an order sorts only one row more than the limit.
  [{ sortTarget: MOD, limit: 1 }, 'b', true],
  [{ sortTarget: MOD, sortOrder: DESCEND }, 'abcd', false],
  [{ sortTarget: VERSION, sortOrder: ASCEND }, 'cdba', false],
  [{ sortTarget: VERSION, sortOrder: DESCEND }, 'abcd', false],
  [{ sortTarget: VALUE, sortOrder: ASCEND }, 'dacb', false],
  [{ sortTarget: VALUE, sortOrder: DESCEND, keysOnly: true }, 'bcad', false],
  [{ minModRevision: 5 }, 'abc', false],
  [{ maxModRevision: 5, limit: 1 }, 'c', true],
  [{ maxModRevision: -1 }, '', false],
  [{ minCreateRevision: 4 }, 'ac', false],
  [{ maxCreateRevision: 3 }, 'bd', false],
  [{ minModRevision: 4, maxCreateRevision: 4, sortTarget: CREATE }, 'ba', false],
  [{ maxModRevision: 7, sortTarget: VALUE }, 'dcb', false],
  [{ keysOnly: true, limit: 2 }, 'ab', true],
  [{ countOnly: true, limit: 2, sortOrder: DESCEND }, '', false],
];
const VALUES: Record<string, string> = { a: 'x', b: 'z', c: 'y', d: 'w' };

describe('filters, order and limit of a range', () => {
  it.each(RANGES)('%j select the keys "%s" in a blocking, a small and a large read', (init, keys, more) => {
    const req = range({ key: 'a', rangeEnd: 'z', ...init });
    const [small, large] = [written(), written({ readPieceBytes: 20 })];
    const values = [...keys].map((key) => (req.keysOnly ? '' : VALUES[key]));
    for (const { kvs, ...rest } of [small.store.range(req) as RangeResult, small.read(req), large.read(req)]) {
      expect([keysOf(kvs).join(''), valuesOf(kvs), rest]).toEqual([keys, values, { revision: 8, more, count: 4 }]);
    }
  });

  it.each<[Partial<RangeRequest>, number]>([
    [{ countOnly: true }, 0],
    [{}, Number.POSITIVE_INFINITY],
    [{ limit: 5 }, 6],
    [{ limit: 5, sortOrder: ASCEND }, 6],
    [{ limit: 5, sortOrder: DESCEND }, Number.POSITIVE_INFINITY],
  ])('%j need %d rows', (init, rows) => {
    expect(fetchLimit(range(init))).toBe(rows);
  });

  it.each([0, 2, 3])('cost no copy of two rows that are plain and within the limit %i', (limit) => {
    const rows = [Buffer.from('first'), Buffer.from('second')];
    expect(assemble(range({ limit }), rows, 2, 5).kvs).toBe(rows);
  });
});

describe('a blocking range', () => {
  const valueAt = (subject: ObservedStore, revision: number): string => {
    const result = subject.store.range(range({ key: 'a', revision }));
    return typeof result === 'string' ? result : valuesOf(result.kvs).join();
  };

  it('reads the revisions from the compact one to the current one, and takes 0 or less for the current one', () => {
    const subject = written();
    subject.compact(6);
    const values = [-1, 0, 5, 6, 8, 9].map((revision) => valueAt(subject, revision));
    expect(values).toEqual(['x', 'x', 'compacted', '1', 'x', 'future']);
  });

  it('reads no row for a count', () => {
    const subject = written();
    subject.store.range(range({ key: 'a', rangeEnd: 'z', countOnly: true }));
    expect(subject.disk.blockingReads).toBe(0);
  });
});

describe('a range of a single key', () => {
  const single = (key: string, init: Partial<RangeRequest> = {}) => ({ key, rangeEnd: '', ...init });

  it('is answered within its call if it needs no row from the disk', () => {
    const subject = written().write(opPut('e', 'new'), opDel('d')).write(opPut('e', 'newer'));
    const answers = [
      single('e'),
      single('e', { revision: 9 }),
      single('d'),
      single('f'),
      single('a', { countOnly: true }),
    ]
      .map((init) => subject.ask(init).result)
      .map(({ kvs, count }) => [valuesOf(kvs), count]);
    expect(answers).toEqual([
      [['newer'], 1],
      [['new'], 1],
      [[], 0],
      [[], 0],
      [[], 1],
    ]);
  });

  it('leaves its row in the cache, whether it came from the disk or from a recent write', () => {
    const subject = written({ valueCacheBytes: 10_000 }).write(opPut('e', 'new'));
    for (const key of 'ae') subject.read(single(key));
    subject.toDisk();
    expect(['a', 'e'].map((key) => valuesOf(subject.ask(single(key)).result.kvs))).toEqual([['x'], ['new']]);
    expect(subject.disk.fetches).toEqual([[8]]);
  });

  it('is a large read if its row exceeds a piece', () => {
    const subject = new ObservedStore({ readPieceBytes: 100 }).write(opPut('a', 'x'.repeat(100)));
    expect(subject.read(single('a'), { delivery: 'streamed' }).large?.sizes).toEqual([113]);
  });
});
