import { describe, expect, it } from 'vitest';
import type { RangeRequest } from '../../../src/base/wire/index.js';
import { rowFieldBytes } from '../../../src/base/wire/index.js';
import type { Caller, LargeRows, RangeResult } from '../../../src/store/mvcc/index.js';
import { plainRange } from './support/answers.js';
import type { TestOptions, World } from './support/harness.js';
import { MemoryWorld, TestStore } from './support/harness.js';
import { del, opPut, range, txn } from './support/requests.js';
import { SimBackendWorld } from './support/sim-backend.js';

const ALL = { key: '\0', rangeEnd: '\0' };
const KEYS = 3000;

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

/** Takes all rows of a large response. @param kvs those that were taken before */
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
  ])('ends while clients read nothing, and they get their whole responses later: %s', (_, world) => {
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

it('a response that is being sent outlasts the installation of a snapshot', () => {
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
