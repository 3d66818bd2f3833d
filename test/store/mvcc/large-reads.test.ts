import { describe, expect, it, vi } from 'vitest';
import type { RangeRequest } from '../../../src/base/wire/index.js';
import { rowFieldBytes } from '../../../src/base/wire/index.js';
import type { Caller, LargeRows, RangeResult, TxnResult } from '../../../src/store/mvcc/index.js';
import { plainRange, plainTxn } from './support/answers.js';
import type { TestOptions, World } from './support/harness.js';
import { MemoryWorld, TestStore } from './support/harness.js';
import { compare, del, opPut, opRange, put, range, txn } from './support/requests.js';
import { SimBackendWorld } from './support/sim-backend.js';

const ALL = { key: '\0', rangeEnd: '\0' };
const KEYS = 3000;
/** A streamed answer of all keys has a share of 1.1 MB. Large reads have seven eighths of the budget. */
const EIGHT_FOR_A_CLIENT = { readMemoryBytes: 45_000_000 };

/** Writes every key once, in rows of some 270 bytes. */
function fill(subject: TestStore, letter: string): void {
  for (let i = 0; i < KEYS; i += 100) {
    const success = Array.from({ length: 100 }, (_, k) => opPut(`k${10_000 + i + k}`, letter.repeat(250)));
    subject.apply((store) => store.applyTxn(txn({ success })));
  }
}

function filled(options: TestOptions = {}, world?: World): TestStore {
  const subject = new TestStore({ valueCacheBytes: 0, ...options }, world);
  fill(subject, 'a');
  subject.flush();
  return subject;
}

/** Writes every key again and compacts at the new revision. */
function compactAll(subject: TestStore): { isDone: boolean } {
  fill(subject, 'b');
  subject.apply((store) => store.applyDeleteRange(del('k12000', 'k12500')));
  subject.apply((store) => store.applyCompact(store.currentRev));
  const compaction = { isDone: false };
  subject.store.onCompacted(() => {
    compaction.isDone = true;
  });
  return compaction;
}

interface Asked {
  result?: RangeResult | string;
}

function ask(subject: TestStore, init: Partial<RangeRequest>, caller: Caller = {}): Asked {
  const asked: Asked = {};
  const note = (err: Error | null, result: RangeResult | string | null): void => {
    asked.result = err?.message ?? result!;
  };
  subject.store.rangeLater(range({ ...ALL, ...init }), note, caller);
  return asked;
}

const streamed = (remote: string): Caller => ({ remote, delivery: 'streamed' });
const largeOf = ({ result }: Asked): LargeRows => (result as RangeResult).large!;
const answered = (all: readonly Asked[]): number => all.filter(({ result }) => result !== undefined).length;

/** Takes all rows of a large answer. @param kvs those that were taken before */
function take(subject: TestStore, asked: Asked, kvs: Buffer[] = []): ReturnType<typeof plainRange> {
  const large = largeOf(asked);
  let left = kvs.reduce((rest, row) => rest - rowFieldBytes(row.length), large.sizes[0]!);
  while (left > 0) {
    const before = left;
    large.next((err, rows) => {
      expect(err).toBe(null);
      kvs.push(...rows.map((row) => Buffer.from(row)));
      for (const row of rows) left -= rowFieldBytes(row.length);
    });
    subject.loop.run();
    expect(left).toBeLessThan(before);
  }
  expect(left).toBe(0);
  large.close();
  return plainRange({ ...(asked.result as RangeResult), kvs });
}

describe('a large range of scattered rows', () => {
  const COUNT = 12_000;

  function scattered(): TestStore {
    const subject = new TestStore({ valueCacheBytes: 0, readMemoryBytes: 6 << 20 });
    for (let i = 0; i < COUNT; i++)
      subject.apply((store) => store.applyPut(put(`k${(i * 7919) % COUNT}`, 'v'.repeat(i % 150))));
    subject.flush();
    return subject;
  }

  it('is read in the order of revisions, and answered in that of keys', () => {
    const subject = scattered();
    const getMany = vi.spyOn(subject.backend, 'getMany');
    const asked = ask(subject, {}, streamed('a'));
    subject.loop.run();
    expect(take(subject, asked)).toEqual(plainRange(subject.store.range(range(ALL)) as RangeResult));
    const keys = getMany.mock.calls[0]![1].map((key) => key.toString('hex'));
    expect(keys).toEqual([...keys].sort());
  });

  it('is the same for more readers than may read ahead, and after a compaction', () => {
    const subject = scattered();
    const expected = plainRange(subject.store.range(range(ALL)) as RangeResult);
    const all = ['a', 'b', 'c'].map((remote) => ask(subject, {}, streamed(remote)));
    subject.loop.run();
    const firsts = all.map((asked) => {
      const first: Buffer[] = [];
      largeOf(asked).next((_, rows) => first.push(...rows.map((row) => Buffer.from(row))));
      subject.loop.run();
      return first;
    });
    subject.apply((store) => store.applyDeleteRange(del('k', 'l')));
    subject.apply((store) => store.applyCompact(store.currentRev));
    subject.loop.run();
    for (const i of [2, 1, 0]) expect(take(subject, all[i]!, firsts[i])).toEqual(expected);
  });
});

describe('a compaction with concurrent readers', () => {
  it('ends while lists overlap, none of which fails', () => {
    const subject = filled();
    const counts: unknown[] = [];
    const list = (): void =>
      subject.store.rangeLater(range(ALL), (_err, result) => {
        counts.push((result as RangeResult).kvs?.length ?? result);
        list();
      });
    for (let i = 0; i < 6; i++) {
      list();
      subject.loop.run(3);
    }
    const compaction = compactAll(subject);
    subject.loop.run(500);
    expect(compaction.isDone).toBe(true);
    expect(new Set(counts)).toEqual(new Set([KEYS, KEYS - 500]));
  });

  it.each([
    ['in memory', () => new MemoryWorld()],
    ['on LevelDB', () => new SimBackendWorld(1)],
  ])('ends while clients read nothing, and they get their whole answers later: %s', (_, world) => {
    const subject = filled({}, world());
    // Some of the rows are not flushed yet.
    subject.apply((store) => store.applyTxn(txn({ success: [opPut('k10001', 'late')] })));
    const revision = subject.store.currentRev;
    const requests = [{}, { revision }, { revision: 25 }, { sortOrder: 2 }, { limit: 2500 }];
    const wanted = requests.map((init) => plainRange(subject.store.range(range({ ...ALL, ...init }))));
    const all = [0, 1, 2].flatMap(() => requests.map((init) => ask(subject, init, streamed('a'))));
    const compaction = compactAll(subject);
    subject.loop.run();
    expect([compaction.isDone, subject.store.compactedRows > KEYS]).toEqual([true, true]);
    const got = new Map<Asked, unknown>();
    for (const _ of all) {
      const next = all.find((one) => one.result !== undefined && !got.has(one))!;
      got.set(next, take(subject, next));
      subject.loop.run();
    }
    expect(all.map((one) => got.get(one))).toEqual([...wanted, ...wanted, ...wanted]);
  });

  it('leaves a reader of an older revision its rows, also if it compacts no further than the store was at that read', () => {
    const subject = filled();
    const revision = subject.store.currentRev;
    fill(subject, 'b');
    const wanted = plainRange(subject.store.range(range({ ...ALL, revision })));
    const asked = ask(subject, { revision }, streamed('a'));
    subject.apply((store) => store.applyCompact(store.currentRev));
    subject.loop.run();
    expect(subject.store.compactedRows).toBe(KEYS);
    expect(take(subject, asked)).toEqual(wanted);
  });

  it('does not wait for queued reads, and a queued read of the current revision runs later', () => {
    const subject = filled({ readMemoryBytes: 3_500_000 });
    const revision = subject.store.currentRev;
    const hogs = ['a', 'b'].map((remote) => ask(subject, {}, streamed(remote)));
    subject.loop.run();
    const [current, old] = [ask(subject, {}), ask(subject, { revision })];
    const compaction = compactAll(subject);
    subject.loop.run();
    expect([compaction.isDone, answered([current, old]), largeOf(hogs[0]!).isWanted]).toEqual([true, 0, true]);
    for (const hog of hogs) largeOf(hog).close();
    subject.loop.run();
    expect(plainRange(current.result!)).toEqual(plainRange(subject.store.range(range(ALL))));
    expect(old.result).toBe('compacted');
  });

  it('keeps the revisions that a transaction begun earlier compares and reads', () => {
    const subject = filled();
    const req = txn({
      compare: [compare({ ...ALL, target: 3, targetUnion: 7, value: Buffer.from('a'.repeat(250)) })],
      success: [opRange(ALL), opRange({ ...ALL, revision: 20 }), opRange({ ...ALL, keysOnly: true })],
    });
    const wanted = plainTxn(subject.apply((store) => store.applyTxn(req)));
    let got: unknown;
    subject.store.txnLater(req, (_err, result) => {
      got = plainTxn(result as TxnResult);
    });
    const compaction = compactAll(subject);
    subject.loop.run();
    expect([compaction.isDone, got]).toEqual([true, wanted]);
    expect(got).toMatchObject({ succeeded: true });
  });

  it('ends before a slow HashKV, whose hash stays right', () => {
    const subject = filled({ sliceRows: 20 });
    fill(subject, 'c');
    subject.apply((store) => store.applyCompact(store.currentRev - 5));
    const hashes: unknown[] = [];
    subject.store.hashKv(0, (_err, result) => hashes.push(result));
    subject.loop.run();
    // A cursor that does not answer.
    const { backend } = subject;
    const scan = backend.scan.bind(backend);
    let resume = (): void => {};
    backend.scan = (...args) => {
      const cursor = scan(...args);
      let calls = 0;
      const next: typeof cursor.next = (n, cb) => {
        if (++calls === 3) resume = () => cursor.next(n, cb);
        else cursor.next(n, cb);
      };
      return { next, close: () => cursor.close() };
    };
    subject.store.hashKv(0, (_err, result) => hashes.push(result));
    const compaction = compactAll(subject);
    subject.loop.run();
    expect([compaction.isDone, hashes.length]).toEqual([true, 1]);
    resume();
    subject.loop.run();
    expect(hashes[1]).toEqual(hashes[0]);
  });
});

it('a small read whose rows arrive after a snapshot has begun to replace them is answered from the snapshot', () => {
  const [subject, leader] = [filled(), filled()];
  fill(leader, 'b');
  const snapshot = leader.snapshot(subject.loop);
  const asked = ask(subject, { limit: 2 });
  subject.restore(snapshot);
  expect(plainRange(asked.result!)).toEqual(plainRange(leader.store.range(range({ ...ALL, limit: 2 }))));
});

describe('reads beside clients that have stopped reading their lists', () => {
  /** Fills the budget with lists of 50 pieces, and lets more of them wait. */
  function crowded(): { subject: TestStore; frozen: Asked[] } {
    const subject = filled({ readMemoryBytes: 600_000, readPieceBytes: 16_000 });
    const frozen = Array.from({ length: 12 }, (_, i) => ask(subject, {}, streamed(`${i}`)));
    subject.loop.run();
    expect(answered(frozen)).toBeLessThan(8);
    return { subject, frozen };
  }

  it.each(['another client', '0'])(
    'are answered one after the other if they are pages, for the client %j',
    (remote) => {
      const { subject } = crowded();
      const pages = [1, 2, 3].map(() => ask(subject, { limit: 120 }, streamed(remote)));
      for (const page of pages) {
        subject.loop.run();
        expect(take(subject, page)).toEqual(plainRange(subject.store.range(range({ ...ALL, limit: 120 }))));
      }
    },
  );
});

describe('large reads', () => {
  it('are refused if one of them alone needs more than the limit, as a sort by value may', () => {
    const subject = filled({ oneReadBytesMax: 500_000, readPieceBytes: 16_000 });
    const all = [
      { sortTarget: 4, sortOrder: 1 },
      { sortTarget: 3, sortOrder: 1 },
    ].map((init) => ask(subject, init, streamed('a')));
    subject.loop.run();
    expect(all.map(({ result }) => result)).toMatchObject(['no-memory', { count: KEYS }]);
  });

  it('of one client take at most a quarter of the budget, beside those of other clients and small reads', () => {
    const subject = filled(EIGHT_FOR_A_CLIENT);
    const many = Array.from({ length: 20 }, () => ask(subject, {}, streamed('a')));
    const others = [ask(subject, {}, streamed('b')), ask(subject, { limit: 10 }, streamed('a'))];
    subject.loop.run();
    expect([answered(many), answered(others), largeOf(many[0]!).isWanted]).toEqual([8, 2, false]);
    largeOf(many[0]!).close();
    subject.loop.run();
    expect(answered(many)).toBe(9);
  });

  it('include hundreds of concurrent medium reads, but no tiny read', () => {
    const subject = filled({ valueCacheBytes: 64 << 20 });
    // Some 100 kB each.
    const all = Array.from({ length: 420 }, () => ask(subject, { limit: 370 }, streamed('a')));
    const tiny = ask(subject, { limit: 1 }, streamed('a'));
    subject.loop.run();
    expect(all.filter((one) => largeOf(one) === undefined).length).toBeLessThan(400);
    subject.store.tick();
    const later = ask(subject, { limit: 370 }, streamed('a'));
    subject.loop.run();
    expect([tiny, later].map(largeOf)).toEqual([undefined, undefined]);
  });

  it('of all clients together stay within the budget', () => {
    const subject = filled(EIGHT_FOR_A_CLIENT);
    const all = Array.from({ length: 50 }, (_, i) => ask(subject, {}, streamed(`${i}`)));
    subject.loop.run();
    expect([answered(all), largeOf(all[0]!).isWanted]).toEqual([35, true]);
  });

  it('wait for memory, client by client, if their callers keep them whole', () => {
    const subject = filled({ readMemoryBytes: 3_500_000 });
    const many = ['a', 'a', 'a', 'b', 'b'].map((remote) => ask(subject, {}, { remote, delivery: 'buffered' }));
    subject.loop.run();
    const other = ask(subject, {}, { remote: 'c', delivery: 'buffered' });
    subject.loop.run();
    expect([answered(many), answered([other])]).toEqual([2, 0]);
    const closed = new Set<Asked>();
    while (other.result === undefined) {
      const next = many.find((one) => one.result !== undefined && !closed.has(one))!;
      closed.add(next);
      largeOf(next).close();
      subject.loop.run();
    }
    expect(answered(many)).toBeLessThan(5);
    expect(take(subject, other)).toEqual(plainRange(subject.store.range(range(ALL))));
  });

  it.each([
    ['by key, downwards', { sortOrder: 2 }],
    ['by revision', { sortTarget: 3, sortOrder: 2 }],
    ['by value', { sortTarget: 4, sortOrder: 1 }],
    ['by version and without values', { sortTarget: 1, sortOrder: 1, keysOnly: true }],
  ])('that are sorted %s do not wait for a client that is slow to take its own sorted range', (_, init) => {
    // The rows are more than the whole budget.
    const subject = filled({ readMemoryBytes: 700_000, readPieceBytes: 16_000 });
    const wanted = plainRange(subject.store.range(range({ ...ALL, ...init })));
    const slow = ask(subject, init, streamed('slow'));
    subject.loop.run();
    const other = ask(subject, init, streamed('other'));
    subject.loop.run();
    expect(answered([slow, other])).toBe(2);
    expect([take(subject, other), take(subject, slow)]).toEqual([wanted, wanted]);
  });

  it('fetch sorted rows once if there is memory to spare, and again if another read has needed it', () => {
    const subject = filled({ readMemoryBytes: 3_000_000, readPieceBytes: 16_000 });
    const wanted = plainRange(subject.store.range(range({ ...ALL, sortOrder: 2 })));
    const getMany = vi.spyOn(subject.backend, 'getMany');
    const rowsFetched = (meanwhile: () => void): number => {
      getMany.mockClear();
      const asked = ask(subject, { sortOrder: 2 }, streamed('a'));
      subject.loop.run();
      meanwhile();
      subject.loop.run();
      expect(take(subject, asked)).toEqual(wanted);
      return getMany.mock.calls.flatMap(([, keys]) => keys).length;
    };
    expect(rowsFetched(() => {})).toBe(KEYS);
    const others = () => ['b', 'c'].map((remote) => ask(subject, {}, { remote, delivery: 'buffered' }));
    expect(rowsFetched(others)).toBe(2 * KEYS);
  });

  it('close their view with the last fetch, before their client has taken the last rows', () => {
    const subject = filled();
    const open = subject.backend.view.bind(subject.backend);
    const close = vi.fn();
    vi.spyOn(subject.backend, 'view').mockImplementation((bucket) => {
      const view = open(bucket);
      return { ...view, close: close.mockImplementation(() => view.close()) };
    });
    const asked = ask(subject, {}, streamed('a'));
    subject.loop.run();
    compactAll(subject);
    let rows = 0;
    for (; rows < KEYS; subject.loop.run()) {
      expect(close).not.toHaveBeenCalled();
      largeOf(asked).next((_, piece) => (rows += piece.length));
    }
    expect(close).toHaveBeenCalledOnce();
  });

  it('leave the queue when their callers are gone', () => {
    const subject = filled(EIGHT_FOR_A_CLIENT);
    const caller = { ...streamed('a'), isOver: false };
    const all = Array.from({ length: 10 }, () => ask(subject, {}, caller));
    subject.loop.run();
    caller.isOver = true;
    subject.store.tick();
    expect([answered(all), all.filter(({ result }) => result === 'abandoned').length]).toEqual([10, 2]);
  });

  it('that are being sent outlast the installation of a snapshot', () => {
    const subject = filled();
    const wanted = plainRange(subject.store.range(range(ALL)));
    const asked = ask(subject, {}, streamed('a'));
    subject.loop.run();
    const leader = filled();
    compactAll(leader);
    leader.loop.run();
    subject.restore(leader.snapshot({ defer: (fn) => subject.loop.defer(fn) }));
    expect(take(subject, asked)).toEqual(wanted);
  });

  it('are refused if the answer exceeds the largest message, before any row is read', () => {
    const subject = new TestStore();
    for (let i = 0; i < 20; i++)
      subject.apply((store) => store.applyTxn(txn({ success: [opPut(`${i}`, 'x'.repeat(1e6))] })));
    const answers: unknown[] = [];
    const success = Array.from({ length: 128 }, () => opRange(ALL));
    subject.store.txnLater(txn({ success }), (_err, result) => answers.push(result));
    subject.loop.run();
    expect(answers).toEqual(['too-large']);
  });
});
