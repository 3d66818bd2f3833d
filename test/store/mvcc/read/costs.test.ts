import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { RangeRequest } from '../../../../src/base/wire/index.js';
import { decodeKeyValue, SortOrder, SortTarget } from '../../../../src/base/wire/index.js';
import type { Caller, MvccOptions, RangeResult } from '../../../../src/store/mvcc/index.js';
import { RangePlan } from '../../../../src/store/mvcc/read/plan.js';
import { opPut, opRange, range, txn } from '../support/requests.js';
import { ObservedStore } from './support/observed-store.js';
import { Reader, readAll, SPILL } from './support/reader.js';

const KEYS = 3000;
const ALL = { key: 'k', rangeEnd: 'l' };
const DESCEND = { sortOrder: SortOrder.DESCEND };
const BY_VALUE = { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND };
const CHUNKS = { readChunkBytes: 16_000, readSliceKeys: 100 };

/** Writes the keys in 30 revisions from 2 on, by default in rows of some 270 bytes. */
function filled(options: MvccOptions = {}, valueAt = (_: number) => 'v'.repeat(250)): ObservedStore {
  const subject = new ObservedStore({ ...CHUNKS, ...options });
  for (let from = 0; from < KEYS; from += 100)
    subject.write(...Array.from({ length: 100 }, (_, i) => opPut(`k${10_000 + from + i}`, valueAt(from + i))));
  return subject.toDisk();
}

const streamed = (remote: string): Caller => ({ remote, delivery: 'streamed' });
const answered = (readers: readonly Reader[]): number => readers.filter(({ isAnswered }) => isAnswered).length;

function ask(subject: ObservedStore, init: Partial<RangeRequest>, caller = streamed('a')): Reader {
  return new Reader(subject.store, range({ ...ALL, ...init }), caller);
}

function read(subject: ObservedStore, init: Partial<RangeRequest>, caller = streamed('a')): RangeResult {
  const reader = ask(subject, init, caller);
  readAll(subject, [reader]);
  return reader.outcome as RangeResult;
}

/** Lets clients ask for a range, take its first chunk if they get one, and stop reading. */
function freeze(subject: ObservedStore, count: number, init: Partial<RangeRequest> = {}): Reader[] {
  return Array.from({ length: count }, (_, i) => {
    const reader = ask(subject, init, streamed(`frozen-${i}`));
    subject.loop.run();
    reader.take();
    subject.loop.run();
    return reader;
  });
}

describe('the rows that a range reads from the disk', () => {
  test.each<[Partial<RangeRequest>, { kvs: number; fetched: number }]>([
    [{ keysOnly: true }, { kvs: KEYS, fetched: 0 }],
    [
      { keysOnly: true, revision: 21 },
      { kvs: 2000, fetched: 0 },
    ],
    [
      { keysOnly: true, sortTarget: SortTarget.CREATE, ...DESCEND },
      { kvs: KEYS, fetched: 0 },
    ],
    [
      { keysOnly: true, key: 'k10005', rangeEnd: '' },
      { kvs: 1, fetched: 0 },
    ],
    [{ countOnly: true }, { kvs: 0, fetched: 0 }],
    [
      { limit: 1, ...DESCEND },
      { kvs: 1, fetched: 1 },
    ],
    [
      { limit: 5, sortTarget: SortTarget.VERSION, ...DESCEND },
      { kvs: 5, fetched: 5 },
    ],
    [{ minModRevision: 31 }, { kvs: 100, fetched: 100 }],
    [
      { maxCreateRevision: 20, limit: 7 },
      { kvs: 7, fetched: 7 },
    ],
    [
      { limit: 2, ...BY_VALUE },
      { kvs: 2, fetched: KEYS + 4 },
    ],
  ])('are those that the index cannot answer for: %j', (init, wanted) => {
    const subject = filled();
    expect({ kvs: read(subject, init).kvs.length, fetched: subject.disk.rowsFetched }).toEqual(wanted);
  });

  test('are few for the last key at a revision since which all keys have changed', () => {
    const subject = filled();
    subject.write(...Array.from({ length: KEYS }, (_, i) => opPut(`k${10_000 + i}`)));
    const { kvs } = read(subject.toDisk(), { limit: 1, keysOnly: true, revision: 31, ...DESCEND });
    expect(kvs.map((row) => decodeKeyValue(row))).toMatchObject([{ key: 'k12999', version: 1 }]);
    expect(subject.disk.rowsFetched).toBeLessThan(KEYS / 50);
  });

  test('are few for a list of keys that a compaction overtakes', () => {
    const subject = filled();
    const reader = ask(subject, { keysOnly: true });
    subject.loop.run();
    subject.write(opPut('k12500')).compact();
    readAll(subject, [reader]);
    const { kvs } = reader.outcome as RangeResult;
    expect(kvs.map((row) => decodeKeyValue(row).version)).toEqual(new Array(KEYS).fill(1));
    expect(subject.disk.rowsFetched).toBeLessThan(KEYS / 10);
  });

  test('are few passes for a sort of values that are prefixes of each other', () => {
    const subject = filled({}, (i) => 'v'.repeat(i));
    const { kvs } = read(subject, { ...BY_VALUE, ...DESCEND, keysOnly: true });
    expect(kvs.map((row) => decodeKeyValue(row).key)).toEqual(Array.from({ length: KEYS }, (_, i) => `k${12_999 - i}`));
    expect(subject.disk.rowsFetched).toBeLessThan(3 * KEYS);
  });

  test('are fetched in the order of their revisions if they are small and scattered', () => {
    const subject = new ObservedStore(CHUNKS);
    for (let i = 0; i < 1000; i++) subject.write(opPut(`k${(i * 7919) % 1000}`));
    expect(read(subject.toDisk(), {}).kvs).toHaveLength(1000);
    const revisions = subject.disk.fetches.flat();
    expect(revisions).toEqual(revisions.toSorted((a, b) => a - b));
  });
});

describe('a range of 800 KB, if one read may hold 150 KB,', () => {
  test.each<Partial<RangeRequest>>([
    {},
    { keysOnly: true },
    { limit: 1, ...DESCEND },
    { limit: 10, keysOnly: true, sortTarget: SortTarget.MOD, ...DESCEND },
    { limit: 10, ...BY_VALUE },
    { minModRevision: 31 },
  ])('is served: %j', (init) => {
    const subject = filled({ oneReadBytesMax: 150_000, readMemoryBytes: 100_000 });
    expect(read(subject, init).count).toBe(KEYS);
  });

  test('is refused if a transaction asks for it a hundred times', () => {
    const subject = filled({ oneReadBytesMax: 150_000 });
    const reader = new Reader(subject.store, txn({ success: new Array(100).fill(opRange(ALL)) }), streamed('a'));
    subject.loop.run();
    expect(reader.outcome).toBe('no-memory');
  });
});

test('a sort by value needs no memory for the values', () => {
  const subject = filled({ oneReadBytesMax: 400_000 }, (i) => `${'v'.repeat(2000)}${KEYS - i}`);
  expect(read(subject, BY_VALUE).kvs).toHaveLength(KEYS);
});

test('a response beyond the largest message is refused before any row is read', () => {
  const subject = new ObservedStore();
  for (let i = 0; i < 20; i++) subject.write(opPut(`k${i}`, 'x'.repeat(1e6)));
  const reader = new Reader(subject.toDisk().store, txn({ success: new Array(128).fill(opRange(ALL)) }), {});
  subject.loop.run();
  expect({ outcome: reader.outcome, fetched: subject.disk.rowsFetched }).toEqual({ outcome: 'too-large', fetched: 0 });
});

describe('beside clients that have stopped reading', () => {
  test.each<Partial<RangeRequest>>([{}, { keysOnly: true }, DESCEND])(
    'the same list is served at once, and they get theirs when they read again: %j',
    (init) => {
      const subject = filled({ readMemoryBytes: 100_000, spill: SPILL });
      const frozen = freeze(subject, 15, init);
      const wanted = Buffer.concat(read(subject, init).kvs);
      subject.write(opPut('k12500')).compact();
      readAll(subject, frozen);
      for (const { outcome } of frozen) expect(Buffer.concat((outcome as RangeResult).kvs).equals(wanted)).toBe(true);
    },
  );

  test('a spilled plan that cannot be read ends only its own call', () => {
    const spill = { write: () => ({ read: () => expect.unreachable('the disk fails'), remove: () => {} }) };
    const subject = filled({ readMemoryBytes: 300_000, spill });
    const [first] = freeze(subject, 10);
    readAll(subject, [first!]);
    expect(first!.outcome).toMatchObject({ code: 'ERR_IO' });
    expect(read(subject, {}).kvs).toHaveLength(KEYS);
  });

  test('further lists wait if no plan can be spilled, and all are served when the clients read again', () => {
    const subject = filled({ readMemoryBytes: 300_000 });
    const frozen = freeze(subject, 20);
    expect(answered(frozen)).toBeLessThan(10);
    expect(frozen[0]!.large!.isWanted).toBe(true);
    readAll(subject, frozen);
    expect(frozen.map(({ outcome }) => (outcome as RangeResult).kvs.length)).toEqual(new Array(20).fill(KEYS));
  });

  test.each(['another client', 'frozen-0'])(
    'a paginated range is served while large ranges wait for memory, for the client %j',
    (remote) => {
      const subject = filled({ readMemoryBytes: 300_000 });
      freeze(subject, 20);
      for (let i = 0; i < 3; i++) expect(read(subject, { limit: 120 }, streamed(remote)).kvs).toHaveLength(120);
    },
  );

  test('a waiting read leaves the queue when its caller is gone', () => {
    const subject = filled({ readMemoryBytes: 300_000 });
    freeze(subject, 20);
    const caller = { ...streamed('late'), isOver: false };
    const reader = ask(subject, {}, caller);
    subject.loop.run();
    caller.isOver = true;
    subject.store.tick(0);
    expect(reader.outcome).toBe('abandoned');
  });
});

test('lists of keys that must read their old rows are planned a few at a time while memory is short', () => {
  const subject = filled({ readMemoryBytes: 100_000 });
  subject.write(...Array.from({ length: 100 }, (_, i) => opPut(`k${10_000 + i}`))).toDisk();
  const old = { keysOnly: true, revision: 2, rangeEnd: 'k10100' };
  const many = Array.from({ length: 60 }, (_, i) => ask(subject, old, streamed(`client-${i}`)));
  while (answered(many) < 2) subject.loop.run(1);
  expect(subject.disk.rowsFetched).toBeLessThan(1000);
  readAll(subject, many);
  expect(many.map(({ outcome }) => (outcome as RangeResult).kvs.length)).toEqual(new Array(60).fill(100));
});

test('a new list does not wait behind a backlog of older ones, which go on meanwhile', () => {
  const subject = filled();
  const older = Array.from({ length: 30 }, (_, i) => ask(subject, { limit: 1000 }, { remote: `older-${i}` }));
  let served = 0;
  for (; answered(older) < older.length && served < 100; served++) {
    const newer = ask(subject, { limit: 1000 }, { remote: 'newer' });
    while (newer.outcome === null) subject.loop.run(1);
  }
  expect(served).toBeGreaterThan(10);
  expect(served).toBeLessThan(100);
});

test('a new list does not queue behind long lists that wait for the memory of their plans', () => {
  const subject = filled({ readMemoryBytes: 600_000, spill: SPILL });
  const older = Array.from({ length: 90 }, (_, i) => ask(subject, {}, streamed(`older-${i}`)));
  while (answered(older) < 15) subject.loop.run(1);
  const newer = ask(subject, { rangeEnd: 'k11000' }, streamed('newer'));
  while (!newer.isAnswered) subject.loop.run(1);
  expect(answered(older)).toBeLessThan(30);
});

describe('the many reads of one connection', () => {
  test('leave memory for the list of another', () => {
    const subject = filled({ readMemoryBytes: 600_000, spill: SPILL });
    const many = Array.from({ length: 30 }, () => ask(subject, {}));
    subject.loop.run();
    expect(read(subject, {}, streamed('b')).kvs).toHaveLength(KEYS);
    expect(many.some(({ large }) => large?.isWanted)).toBe(false);
  });

  test('take turns with the read of another', () => {
    const subject = filled();
    const many = Array.from({ length: 100 }, () => ask(subject, { limit: 200 }, { remote: 'flood' }));
    const other = ask(subject, { limit: 200 }, { remote: 'polite' });
    while (other.outcome === null) subject.loop.run(1);
    expect(answered(many)).toBe(0);
    expect(subject.disk.rowsFetched).toBeLessThan(1000);
  });

  test('are not all answered whole in one turn, unless they are tiny', () => {
    const subject = filled({ readMemoryBytes: 800_000, readSliceKeys: 1000, valueCacheBytes: 1 << 26 });
    const medium = Array.from({ length: 30 }, () => ask(subject, { limit: 40 }));
    const tiny = ask(subject, { key: 'none', rangeEnd: '' });
    subject.loop.run();
    expect(medium.filter(({ large }) => large === null).length).toBeLessThan(20);
    expect(tiny.outcome).toMatchObject({ count: 0 });
  });
});

test('only a tiny answer is given whole while the transport is overloaded', () => {
  const subject = filled({ readSliceKeys: 1000, readChunkBytes: 1 << 19, isOverloaded: () => true });
  const readers = [1, 100].map((limit) => ask(subject, { limit }));
  subject.loop.run();
  expect(readers.map(({ large }) => large === null)).toEqual([true, false]);
});

describe('an error of the disk', () => {
  test.each<Partial<RangeRequest>>([{ limit: 2 }, {}, BY_VALUE])('reaches the caller of %j', (init) => {
    const subject = filled();
    const failure = subject.disk.fail();
    expect(read(subject, init)).toBe(failure);
  });
});

test('a store that closes tells the responses that are being sent', () => {
  const subject = filled();
  const [reader] = freeze(subject, 1);
  subject.store.close();
  reader!.take();
  expect(reader!.outcome).toMatchObject({ code: 'ERR_CLOSED' });
});

test('a read closes its view of compacted rows when it is closed', () => {
  const subject = filled();
  const { large } = subject.read({}, streamed('a'));
  subject.write(opPut('k10000')).compact();
  subject.loop.run();
  let rows = 0;
  while (rows < KEYS) {
    expect(subject.disk.openViews).toBe(1);
    rows += subject.take(large!, 1)[0]!.length;
  }
  large!.close();
  expect(subject.disk.openViews).toBe(0);
});

test('a transaction of ten times the gets looks at its plans only ten times as often', () => {
  const subject = filled();
  const looks = vi.spyOn(RangePlan.prototype, 'rows', 'get');
  onTestFinished(() => looks.mockRestore());
  const looksFor = (count: number): number => {
    looks.mockClear();
    const success = Array.from({ length: count }, (_, i) => opRange({ key: `k${10_000 + i}` }));
    const reader = new Reader(subject.store, txn({ success }), streamed('a'));
    readAll(subject, [reader]);
    expect(reader.outcome).toMatchObject({ parts: success.map(() => ({ count: 1 })) });
    return looks.mock.calls.length;
  };
  expect(looksFor(1000)).toBeLessThan(11 * looksFor(100));
});
