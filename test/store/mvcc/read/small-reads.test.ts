import { describe, expect, it } from 'vitest';
import type { Compare } from '../../../../src/base/wire/index.js';
import { CompareTarget } from '../../../../src/base/wire/index.js';
import { compare, opPut } from '../support/requests.js';
import { ALL, firstKeys, keysOf, ObservedStore, VALUE, valuesOf } from './support/observed-store.js';
import { ranges, Scheduled, STREAMED } from './support/scheduled.js';

describe('a small read', () => {
  it('is answered within its call if its rows are in memory', () => {
    const subject = new Scheduled().fill(10);
    const { result } = subject.begin({}, STREAMED);
    expect(result).toMatchObject({ revision: 2, succeeded: true, ranges: [{ count: 10, more: false }] });
    expect(keysOf(result.ranges[0]!.kvs)).toEqual(firstKeys(10));
    expect(subject.loop.pending).toBe(0);
  });

  it('fetches the rows of all its ranges together, takes no turn, and leaves them in the cache', () => {
    const subject = new Scheduled({ valueCacheBytes: 10_000 }).fill(5).toDisk();
    const success = ranges({ limit: 2 }, { key: 'x' }, { key: 'k003', keysOnly: true });
    const { result } = subject.run({ success });
    expect(result.ranges.map(({ kvs }) => keysOf(kvs))).toEqual([['k000', 'k001'], [], ['k003', 'k004']]);
    expect(result.ranges.map(({ kvs }) => valuesOf(kvs))).toEqual([[VALUE, VALUE], [], ['', '']]);
    expect(result.ranges.map(({ more }) => more)).toEqual([true, false, false]);
    expect(subject.begin({ success }).result).toEqual(result);
    expect([subject.disk.fetches.length, subject.steps]).toEqual([1, 0]);
  });

  it('is refused within its call, and only once', () => {
    const subject = new Scheduled().fill(1);
    const asked = subject.begin({ success: ranges({ revision: 3 }) });
    expect([asked.told, subject.loop.pending]).toEqual([['future'], 0]);
  });

  it('passes an error of the disk on, without a result', () => {
    const subject = new Scheduled().fill(3).toDisk();
    const failure = subject.disk.fail();
    const told: unknown[] = [];
    const reading = { compare: [], success: ranges({}), failure: [], within: null };
    subject.scheduler.read(subject.space, reading, {}, (...args) => told.push(args));
    subject.loop.run();
    expect(told).toEqual([[failure, null]]);
  });

  it('answers from the snapshot if one replaces the store during its fetch', () => {
    const subject = new ObservedStore().fill(2, 'old').toDisk();
    const snapshot = new ObservedStore().fill(2, 'old').fill(2, 'new').snapshot(subject.loop);
    const asked = subject.ask();
    subject.restore(snapshot);
    expect([asked.result.revision, valuesOf(asked.result.kvs)]).toEqual([3, ['new', 'new']]);
  });

  it.each<[string, Partial<Compare>, boolean]>([
    ['a version', { key: 'k000', target: CompareTarget.VERSION, version: 1 }, true],
    ['a value in memory', { key: 'new', target: CompareTarget.VALUE, value: Buffer.from('1') }, true],
    ['a value on the disk', { key: 'k000', target: CompareTarget.VALUE, value: Buffer.from(VALUE) }, false],
    ['a range of keys', { ...ALL, target: CompareTarget.VERSION, version: 1 }, false],
  ])('that compares %s takes turns only if it must, and never blocks', (_, init, isAtOnce) => {
    const subject = new Scheduled().fill(3).toDisk().write(opPut('new', '1'));
    const asked = subject.begin({ compare: [compare(init)], success: ranges({ key: 'new', rangeEnd: '' }) }, STREAMED);
    expect(asked.isAnswered).toBe(isAtOnce);
    subject.loop.run();
    expect([asked.result.succeeded, keysOf(asked.result.ranges[0]!.kvs)]).toEqual([true, ['new']]);
    expect([subject.disk.blockingReads, subject.asks]).toEqual([0, []]);
  });

  it.each([
    [4, true],
    [5, false],
  ])('goes on to its next range within its call after %i keys of a slice of 4: %s', (count, isAtOnce) => {
    const subject = new Scheduled({ readSliceKeys: 4 }).fill(count);
    expect(subject.begin({ success: ranges({ countOnly: true }, { limit: 1 }) }).isAnswered).toBe(isAtOnce);
  });

  it('counts more keys than a slice in turns', () => {
    const subject = new Scheduled({ readSliceKeys: 1 }).fill(260, '');
    const asked = subject.begin({ success: ranges({ countOnly: true }) });
    expect(asked.isAnswered).toBe(false);
    subject.loop.run();
    expect(asked.result.ranges[0]!.count).toBe(260);
  });
});

describe('the small reads of one turn', () => {
  /** They may take 4000 bytes, and a read of 10 bytes is tiny. */
  const limited = (): Scheduled => new Scheduled({ readMemoryBytes: 32_000, readPieceBytes: 1280 });
  const admitted = ({ scheduler }: Scheduled, ...sizes: number[]) => sizes.map((bytes) => scheduler.admitSmall(bytes));

  it('have at most a piece each', () => {
    expect(admitted(limited(), 1281, 1280)).toEqual([false, true]);
  });

  it('take an eighth of the memory of reads, beyond which only tiny reads are small', () => {
    const subject = limited();
    expect(admitted(subject, 1000, 1000, 1000, 989, 10, 11)).not.toContain(false);
    expect(admitted(subject, 11, 10)).toEqual([false, true]);
  });

  it('ask for a step once they have taken a quarter of that, and the step makes room again', () => {
    const subject = limited();
    admitted(subject, 1000);
    expect(subject.wakes).toBe(0);
    admitted(subject, 1000, 1000, 1000);
    subject.loop.run();
    expect(admitted(subject, 1000)).toEqual([true]);
  });

  it('stay counted until the next tick if they were read from the disk', () => {
    const subject = limited().fill(10).toDisk();
    for (let i = 0; i < 4; i++) subject.run();
    expect(subject.run({}, STREAMED).large.sizes).toEqual([1000]);
    subject.scheduler.tick();
    expect(subject.run({}, STREAMED).large).toBeUndefined();
  });
});
