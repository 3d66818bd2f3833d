import { describe, expect, it } from 'vitest';
import type { RangeRequest } from '../../../../src/base/wire/index.js';
import { SortOrder, SortTarget } from '../../../../src/base/wire/index.js';
import type { Caller } from '../../../../src/store/mvcc/index.js';
import { compare, opPut } from '../support/requests.js';
import { ALL, firstKeys, keysOf, VALUE } from './support/observed-store.js';
import { ranges, Scheduled, STREAMED } from './support/scheduled.js';

/** Memory of a read without its plan and rows. A row of `VALUE` takes 24 bytes in a plan, and 200 bytes as a buffer. */
const READ = 4096;
const BUFFERED: Caller = { remote: 'reader', delivery: 'buffered' };

describe('the share of a large read of 30 rows', () => {
  it.each<[string, Partial<RangeRequest>, Caller, number]>([
    ['two pieces if it is streamed', {}, STREAMED, 30 * 24 + 2000],
    ['all rows if it is buffered', {}, BUFFERED, 30 * (24 + 200)],
    ['the sort keys', { sortTarget: SortTarget.MOD }, STREAMED, 30 * (24 + 64) + 2000],
    ['the rows during a sort by value', { sortTarget: SortTarget.VALUE }, STREAMED, 30 * (24 + 64 + 200) + 2000],
    ['short rows in full if their values are left out', { keysOnly: true }, BUFFERED, 30 * (24 + 64 + 200)],
  ])('covers its plan and %s, and the read is refused if that exceeds the limit', (_, init, caller, bytes) => {
    const fits = new Scheduled({ oneReadBytesMax: READ + bytes }).fill(30);
    expect(fits.run({ success: ranges(init) }, caller).large).toBeDefined();
    expect(fits.asks).toEqual([READ + bytes]);
    const exceeds = new Scheduled({ oneReadBytesMax: READ + bytes - 1 }).fill(30);
    expect(exceeds.run({ success: ranges(init) }, caller).told).toEqual(['no-memory']);
  });

  it('covers large values only if the answer has them, and shrinks to the answer once that is selected', () => {
    const subject = new Scheduled().fill(30, 'v'.repeat(982));
    subject.run({ success: ranges({ keysOnly: true }) }, BUFFERED);
    expect([subject.asks, subject.held]).toEqual([[READ + 30 * (24 + 64 + 250)], READ + 30 * (24 + 14 + 100)]);
    subject.run({ success: ranges({ sortOrder: SortOrder.DESCEND }) }, BUFFERED);
    expect(subject.asks[1]).toBe(READ + 30 * (24 + 64 + 1100));
  });

  it('covers long keys in full once they are selected', () => {
    const subject = new Scheduled().write(...firstKeys(30).map((key) => opPut(key.padEnd(288, '-'))));
    subject.run({ success: ranges({ keysOnly: true }) }, BUFFERED);
    expect(subject.held).toBe(READ + 30 * (24 + 300 + 100));
  });
});

describe('a read whose plan takes several slices of 256 keys', () => {
  const sliced = (options = {}): Scheduled => new Scheduled({ readSliceKeys: 100, ...options }).fill(300);

  it.each([
    ['streamed', STREAMED, READ + 2 * 256 * 24 + 2000, READ + 300 * 24 + 2000],
    ['buffered', BUFFERED, READ + 2 * 256 * 224, READ + 300 * 224],
  ])('asks for room for twice its first slice if it is %s, and gives the rest back', (_, caller, asked, held) => {
    const subject = sliced();
    subject.run({}, caller);
    expect([subject.asks, subject.held]).toEqual([[asked], held]);
  });

  it.each([
    [5, 0],
    [6, 1],
  ])('needs no share while its plan and rows fit into a piece: with %i rows it asks %i times', (limit, asks) => {
    const subject = sliced({ readSliceKeys: 1, readPieceBytes: 5 * 224 });
    expect(keysOf(subject.run({ success: ranges({ limit }) }).result.ranges[0]!.kvs)).toEqual(firstKeys(limit));
    expect(subject.asks).toHaveLength(asks);
  });

  it('waits after its first slice if the budget is used up', () => {
    const subject = sliced();
    const free = subject.crowd();
    const asked = subject.run({}, STREAMED);
    expect([asked.isAnswered, subject.steps]).toEqual([false, 1]);
    free();
    subject.loop.run();
    expect([asked.large.sizes, subject.asks.length]).toEqual([[30_000], 1]);
  });

  it('keeps the privilege of a brief answer only as long as it is brief', () => {
    const outcomes = [300, 299].map((rows) => {
      const subject = sliced({ readPieceBytes: (rows * 224) / 4 });
      subject.crowd();
      return [subject.run({}, STREAMED).isAnswered, subject.asks.length];
    });
    expect(outcomes).toEqual([
      [true, 1],
      [false, 2],
    ]);
  });

  it('gives its share back and waits for a larger one if its plan outgrows the budget', () => {
    // The first slice has 56 keys of the range, and the second has all the others.
    const subject = new Scheduled({ readSliceKeys: 10 }).fill(400);
    const free = subject.crowd(READ + 2 * 56 * 224);
    const others = subject.held;
    const asked = subject.run({ success: ranges({ key: 'k200' }) }, BUFFERED);
    expect([asked.isAnswered, subject.held]).toEqual([false, others]);
    free();
    subject.loop.run();
    expect([asked.large.sizes, subject.asks]).toEqual([[20_000], [READ + 2 * 56 * 224, READ + 200 * 224]]);
  });

  it('enlarges its share without a new request if there is room', () => {
    const subject = new Scheduled({ readSliceKeys: 10 }).fill(400);
    subject.run({ success: ranges({ key: 'k200' }) }, BUFFERED);
    expect([subject.asks.length, subject.held]).toEqual([1, READ + 200 * 224]);
  });
});

describe('a large read while the budget is used up', () => {
  function crowded(options = {}): [Scheduled, () => void] {
    const subject = new Scheduled(options).fill(30);
    return [subject, subject.crowd()];
  }

  it.each([
    [20, STREAMED, true],
    [21, STREAMED, false],
    [20, {}, false],
  ])('runs at once only if it has four pieces and a client: %i rows for %j', (limit, caller, runs) => {
    const [subject] = crowded({ readPieceBytes: 5 * 224 });
    expect(subject.run({ success: ranges({ limit }) }, caller).isAnswered).toBe(runs);
  });

  it('compares and reads at the revision that is current when its turn comes', () => {
    const [subject, free] = crowded();
    const isRewritten = compare({ ...ALL, version: 2 });
    const asked = subject.run({ compare: [isRewritten], success: ranges({ limit: 25 }), failure: ranges({}) });
    subject.fill(30, VALUE);
    free();
    subject.loop.run();
    expect([asked.result.revision, asked.result.succeeded, asked.result.ranges[0]!.kvs.length]).toEqual([3, true, 25]);
  });

  it('leaves the line at the next tick if its caller has left', () => {
    const [subject] = crowded();
    const caller = { isOver: false };
    const asked = subject.run({}, caller);
    subject.scheduler.tick();
    expect(asked.told).toEqual([]);
    caller.isOver = true;
    subject.scheduler.tick();
    expect([asked.told, subject.scheduler.budget.isShort]).toEqual([['abandoned'], false]);
  });

  it.each([
    ['that came first', undefined, [true, false]],
    ['that came last, if its own client has stalled', true, [false, true]],
  ])('gets the memory of a closed answer if it is the one %s', (_, hasStalled, answered) => {
    const subject = new Scheduled().fill(30);
    const { large } = subject.run({}, STREAMED);
    subject.crowd();
    expect(large.isWanted).toBe(false);
    const waiting = ['first', 'last'].map((remote) => subject.run({}, { ...STREAMED, remote }));
    expect(large.isWanted).toBe(true);
    large.close(hasStalled);
    subject.loop.run();
    expect(waiting.map(({ isAnswered }) => isAnswered)).toEqual(answered);
  });
});

describe('the largest message', () => {
  const MESSAGE = 2 ** 31 - 2 ** 20;

  /** The index claims a row that takes so many bytes of a response. No test reads that row. */
  function claiming(bytes: number): Scheduled {
    const subject = new Scheduled().fill(10);
    subject.space.index.put('huge', 2, 10, 1, 2, bytes - 6);
    return subject;
  }

  it.each([
    ['plain rows', {}],
    ['rows that must be selected first', { sortOrder: SortOrder.DESCEND }],
  ])('bounds the sum of all ranges, with %s', (_, init) => {
    const success = ranges({ key: 'huge', rangeEnd: '' }, init);
    expect(claiming(MESSAGE - 1000).run({ success }, STREAMED).large.sizes).toEqual([MESSAGE - 1000, 1000]);
    expect(claiming(MESSAGE - 999).run({ success }, STREAMED).told).toEqual(['too-large']);
  });

  it('refuses a read as soon as its plan shows the size, before it waits for memory', () => {
    // The first range plans two rows, which count with 24 bytes each until they are selected.
    const subject = claiming(MESSAGE - 2 * 24 + 1);
    subject.crowd();
    const success = ranges({ keysOnly: true, limit: 1 }, { key: 'huge', rangeEnd: '' });
    expect(subject.run({ success }).told).toEqual(['too-large']);
  });

  it('does not count the values of a list of keys', () => {
    const subject = claiming(MESSAGE + 1);
    subject.disk.hold();
    expect(subject.run({ success: ranges({ key: 'huge', rangeEnd: '', keysOnly: true }) }).told).toEqual([]);
  });
});
