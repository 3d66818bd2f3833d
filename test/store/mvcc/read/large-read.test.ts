import { describe, expect, it } from 'vitest';
import type { Compare } from '../../../../src/base/wire/index.js';
import { CompareResult, CompareTarget, SortOrder } from '../../../../src/base/wire/index.js';
import { compare, opPut } from '../support/requests.js';
import { ALL, firstKeys, keyAt, keysOf, VALUE, valuesOf } from './support/observed-store.js';
import { ranges, Scheduled, STREAMED } from './support/scheduled.js';

const onDisk = (count: number, options = {}): Scheduled => new Scheduled(options).fill(count).toDisk();

describe('a streamed answer', () => {
  it('tells its sizes before any row is read, and fetches one piece of one range for each request', () => {
    const subject = onDisk(25);
    const { result, large } = subject.run({ success: ranges({ limit: 15 }, { key: 'x' }, { key: 'k022' }) }, STREAMED);
    expect(result.ranges.map(({ kvs, count, more }) => [kvs, count, more])).toEqual([
      [[], 25, true],
      [[], 0, false],
      [[], 3, false],
    ]);
    expect([large.sizes, subject.disk.rowsFetched]).toEqual([[1500, 0, 300], 0]);
    expect(subject.take(large, 1).map(keysOf)).toEqual([firstKeys(10)]);
    expect(subject.disk.rowsFetched).toBe(10);
    expect(subject.take(large, 2).map(keysOf)).toEqual([firstKeys(15).slice(10), firstKeys(25).slice(22)]);
  });

  it('is given whole if a filter leaves no row', () => {
    const subject = onDisk(25);
    const { result } = subject.run({ success: ranges({ minModRevision: 3 }) }, STREAMED);
    expect([result.large, result.ranges[0]!.kvs, subject.held]).toEqual([undefined, [], 0]);
  });

  it('goes on although its caller counts as over once it has the answer', () => {
    const subject = onDisk(15);
    const caller = { ...STREAMED, isOver: false };
    const { large } = subject.run({}, caller);
    caller.isOver = true;
    subject.scheduler.tick();
    expect(keysOf(subject.take(large, 2).flat())).toEqual(firstKeys(15));
  });

  it('tells an error of the disk to the request that waits and to every later one', () => {
    const subject = onDisk(25);
    const asked = subject.run({}, STREAMED);
    const failure = subject.disk.fail();
    const told: unknown[] = [];
    for (let i = 0; i < 2; i++) {
      asked.large.next((...args) => told.push(args));
      subject.loop.run();
    }
    expect(told).toEqual([
      [failure, []],
      [failure, []],
    ]);
    expect([subject.held, subject.disk.fetches.length]).toEqual([0, 1]);
  });

  it.each(['succeeds', 'fails'])('says nothing after it is closed during a fetch that %s', (outcome) => {
    const subject = onDisk(25);
    const { large } = subject.run({}, STREAMED);
    const told: unknown[] = [];
    large.next((...args) => told.push(args));
    subject.loop.run(1);
    large.close();
    large.close();
    if (outcome === 'fails') subject.disk.fail();
    subject.loop.run();
    large.next((...args) => told.push(args));
    expect([told, subject.held, subject.loop.pending]).toEqual([[], 0, 0]);
  });
});

describe('a large answer that is given whole', () => {
  it('has the rows of each range, and gives its share back', () => {
    const subject = onDisk(25);
    const { result } = subject.run({ success: ranges({}, { key: 'k020' }) });
    expect(result.ranges.map(({ kvs }) => keysOf(kvs))).toEqual([firstKeys(25), firstKeys(25).slice(20)]);
    expect([result.large, subject.held]).toEqual([undefined, 0]);
  });

  it('takes a turn for each piece, also if the rows are in memory', () => {
    const subject = new Scheduled().fill(25);
    expect(keysOf(subject.run().result.ranges[0]!.kvs)).toEqual(firstKeys(25));
    expect([subject.steps, subject.disk.fetches]).toEqual([3, []]);
  });

  it('is replaced by an error of the disk', () => {
    const subject = onDisk(25);
    const failure = subject.disk.fail();
    expect([subject.run().told, subject.held]).toEqual([[failure], 0]);
  });

  it('is given up at the next piece once its caller has left', () => {
    const subject = onDisk(25);
    const caller = { isOver: false };
    const asked = subject.begin({}, caller);
    subject.loop.run(1);
    caller.isOver = true;
    subject.loop.run();
    expect([asked.told, subject.disk.rowsFetched, subject.held]).toEqual([['abandoned'], 10, 0]);
  });

  it.each([
    [32_000, {}, 0],
    [31_999, {}, 20],
    [32_000, { limit: 15 }, 0],
    [31_999, { limit: 15 }, 15],
  ])(
    'is cached only if its whole list fits into an eighth of a cache of %i bytes: %j',
    (valueCacheBytes, init, again) => {
      // The list has 20 rows, each of which takes 200 bytes of memory.
      const subject = onDisk(20, { valueCacheBytes });
      subject.run({ success: ranges(init) });
      subject.disk.fetches = [];
      subject.run({ success: ranges(init) });
      expect(subject.disk.rowsFetched).toBe(again);
    },
  );
});

describe('large reads together', () => {
  it('take turns', () => {
    const subject = new Scheduled().fill(40);
    const [long, short] = [subject.begin(), subject.begin({ success: ranges({ limit: 20 }) })];
    while (!short.isAnswered) subject.loop.run(1);
    expect([long.isAnswered, subject.steps]).toEqual([false, 4]);
  });

  it('ask for another step only while one of them is ready', () => {
    const subject = onDisk(25);
    subject.begin({}, STREAMED);
    subject.begin({}, STREAMED);
    expect([1, 2, 3].map(() => subject.scheduler.step())).toEqual([true, false, false]);
  });

  it('do not keep a turn for a read that has ended', () => {
    const subject = onDisk(25);
    subject.begin({}, STREAMED);
    subject.begin({}, { isOver: true });
    subject.scheduler.tick();
    expect(subject.scheduler.step()).toBe(false);
  });

  it('have two fetches at a time, and the end of a fetch lets the next one begin', () => {
    const subject = onDisk(25);
    const answers = [1, 2, 3].map(() => subject.run({}, STREAMED).large);
    subject.disk.hold();
    for (const large of answers) subject.take(large, 1);
    expect(subject.disk.fetches).toHaveLength(2);
    subject.disk.answerOne();
    subject.loop.run();
    expect(subject.disk.fetches).toHaveLength(3);
  });

  it('cost one step for each piece of a streamed answer, and none for its end', () => {
    const subject = onDisk(25);
    const { large } = subject.run({}, STREAMED);
    subject.take(large, 3);
    large.close();
    subject.loop.run();
    expect(subject.steps).toBe(1 + 3);
  });
});

describe('the comparisons of a large read', () => {
  const isValue = (init: Partial<Compare>) =>
    compare({ ...ALL, target: CompareTarget.VALUE, value: Buffer.from(VALUE), ...init });
  const branches = { success: ranges({ limit: 1 }), failure: [] };

  it.each<[string, Compare[], boolean, number]>([
    ['hold if every row agrees', [isValue({ rangeEnd: 'k015' })], true, 15 + 1],
    ['fail at the first piece with a row that differs', [isValue({})], false, 20],
    ['fail although a later comparison would hold', [isValue({}), isValue({ rangeEnd: 'k015' })], false, 20],
    ['fail although an earlier comparison holds', [isValue({ rangeEnd: 'k005' }), isValue({})], false, 5 + 20],
    ['of a value fail for an empty range', [isValue({ key: 'x', rangeEnd: 'y' })], false, 0],
    ['of a version see 0 for an empty range', [compare({ key: 'x', rangeEnd: 'y', version: 0 })], true, 1],
  ])('%s', (_, compares, succeeded, rowsFetched) => {
    const subject = new Scheduled()
      .fill(35)
      .write(opPut('k015', 'w'.repeat(84)))
      .toDisk();
    const { result } = subject.run({ compare: compares, ...branches });
    expect([result.succeeded, result.ranges.length]).toEqual([succeeded, succeeded ? 1 : 0]);
    expect(subject.disk.rowsFetched).toBe(rowsFetched);
  });

  it.each([0, 259])('fail for key %i of a range of several slices', (n) => {
    const subject = new Scheduled({ readSliceKeys: 100, readPieceBytes: 1e6 }).fill(260, '').write(opPut(keyAt(n)));
    const isNew = compare({ ...ALL, result: CompareResult.LESS, version: 2 });
    expect(subject.run({ compare: [isNew], ...branches }).result.succeeded).toBe(false);
  });

  it('add nothing to the cache', () => {
    const subject = onDisk(15, { valueCacheBytes: 1e6 });
    subject.run({ compare: [isValue({})], success: [] });
    expect(subject.space.cache.bytes).toBe(0);
  });
});

describe('a large read that is sorted or without values', () => {
  const DESCENDING = { sortOrder: SortOrder.DESCEND };

  it('fetches its rows once if the budget can lend the memory to keep them', () => {
    const subject = onDisk(25);
    const { result, large } = subject.run({ success: ranges({ ...DESCENDING, limit: 23 }) }, STREAMED);
    expect([large.sizes, result.ranges[0]!.more, subject.lent]).toEqual([[2300], true, 5000]);
    const pieces = subject.take(large, 3);
    expect(pieces.map(({ length }) => length)).toEqual([10, 10, 3]);
    expect(keysOf(pieces.flat())).toEqual(firstKeys(25).slice(2).reverse());
    expect([subject.disk.rowsFetched, subject.lent]).toEqual([25, 0]);
  });

  it('fetches the rest of its rows again if the budget takes that memory back', () => {
    const subject = onDisk(25);
    const { large } = subject.run({ success: ranges({ ...DESCENDING, keysOnly: true }) }, STREAMED);
    const first = subject.take(large, 1);
    subject.crowd();
    const rows = [...first, ...subject.take(large, 2)].flat();
    expect([keysOf(rows), valuesOf(rows).join('')]).toEqual([firstKeys(25).reverse(), '']);
    expect([large.sizes, subject.disk.rowsFetched]).toEqual([[25 * 14], 25 + 15]);
  });

  it.each([
    [241, 8],
    [242, 16],
  ])('keeps no more than it has borrowed: with keys of %i bytes it fetches %i rows', (keyBytes, rowsFetched) => {
    // The estimate for a row without its value is 250 bytes.
    const keys = firstKeys(8).map((key) => key.padEnd(keyBytes, '-'));
    const subject = new Scheduled().write(...keys.map((key) => opPut(key, VALUE))).toDisk();
    expect(keysOf(subject.run({ success: ranges({ keysOnly: true }) }).result.ranges[0]!.kvs)).toEqual(keys);
    expect(subject.disk.rowsFetched).toBe(rowsFetched);
  });
});
