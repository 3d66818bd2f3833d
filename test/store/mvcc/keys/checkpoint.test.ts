import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { CheckpointSource, CheckpointWalk } from '../../../../src/store/mvcc/index.js';
import { check } from '../../../support/vitest/fc.js';
import { TestStore } from '../support/harness.js';
import { del, opDel, opPut, put, range, txn } from '../support/requests.js';

type Step =
  | { kind: 'put'; key: number; leased: boolean }
  | { kind: 'delete'; key: number; count: number }
  | { kind: 'txn'; keys: number[]; gone: number }
  | { kind: 'compact'; back: number; settle: boolean }
  | { kind: 'begin' }
  | { kind: 'slice'; bytes: number }
  | { kind: 'durable' }
  | { kind: 'run'; turns: number }
  | { kind: 'restart' };

const key = fc.nat({ max: 12 });
const anyStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ kind: fc.constant('put' as const), key, leased: fc.boolean() }) },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('delete' as const), key, count: fc.integer({ min: 1, max: 5 }) }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('txn' as const), keys: fc.array(key, { maxLength: 4 }), gone: key }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('compact' as const), back: fc.nat({ max: 8 }), settle: fc.boolean() }),
  },
  { weight: 3, arbitrary: fc.constant({ kind: 'begin' as const }) },
  { weight: 6, arbitrary: fc.record({ kind: fc.constant('slice' as const), bytes: fc.integer({ min: 1, max: 300 }) }) },
  { weight: 2, arbitrary: fc.constant({ kind: 'durable' as const }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('run' as const), turns: fc.nat({ max: 3 }) }) },
  { weight: 2, arbitrary: fc.constant({ kind: 'restart' as const }) },
);

const name = (n: number): string => `k${String(n).padStart(2, '0')}`;

interface Written {
  revision: number;
  compacted: number;
  blocks: Buffer[];
}

/** Checkpoint in memory. `refused` is the reason why it was not used. */
class Kept implements CheckpointSource {
  readonly revision: number;
  readonly compacted: number;
  refused: string | null = null;
  readonly #blocks: Buffer[];
  readonly #defer: (fn: () => void) => void;

  constructor(written: Written, defer: (fn: () => void) => void) {
    this.revision = written.revision;
    this.compacted = written.compacted;
    this.#blocks = [...written.blocks];
    this.#defer = defer;
  }

  next(cb: (block: Buffer | null | undefined) => void): void {
    this.#defer(() => cb(this.#blocks.shift()));
  }

  refuse(why: string): void {
    this.refused = why;
  }
}

class Run {
  readonly options = { sliceRows: 3, compactionSliceRows: 2, checkpoint: null as CheckpointSource | null };
  readonly it = new TestStore(this.options);
  used = 0;
  #walk: CheckpointWalk | null = null;
  #blocks: Buffer[] = [];
  /** The file was written, but not renamed yet. */
  #written: Written | null = null;
  #kept: Written | null = null;

  constructor() {
    this.it.apply((_, lessor) => lessor.grant(7n, 100));
  }

  step(step: Step): void {
    const { it } = this;
    switch (step.kind) {
      case 'put':
        it.apply((store) => store.applyPut(put(name(step.key), 'v', { lease: step.leased ? 7n : 0n })));
        return;
      case 'delete':
        it.apply((store) => store.applyDeleteRange(del(name(step.key), name(step.key + step.count))));
        return;
      case 'txn': {
        const keys = [...new Set(step.keys)].filter((n) => n !== step.gone);
        it.apply((store) =>
          store.applyTxn(txn({ success: [opDel(name(step.gone)), ...keys.map((n) => opPut(name(n), 't'))] })),
        );
        return;
      }
      case 'compact':
        it.apply((store) => store.applyCompact(Math.max(1, store.currentRev - step.back)));
        if (step.settle) it.loop.run();
        return;
      case 'begin':
        if (this.#walk !== null || this.#written !== null) return;
        this.#walk = it.store.checkpoint();
        this.#blocks = [];
        return;
      case 'slice': {
        const walk = this.#walk;
        if (walk === null) return;
        const block = walk.next(step.bytes);
        if (block !== null) {
          this.#blocks.push(Buffer.from(block));
          return;
        }
        walk.close();
        it.flush();
        this.#written = { revision: walk.revision, compacted: walk.compacted, blocks: this.#blocks };
        this.#walk = null;
        return;
      }
      case 'durable':
        if (this.#written === null) return;
        this.#kept = this.#written;
        this.#written = null;
        it.store.checkpointed(this.#kept.revision);
        return;
      case 'run':
        it.loop.run(step.turns);
        return;
      case 'restart':
        this.restart();
    }
  }

  /** Asserts that the store is the same when loaded from its rows alone and with the checkpoint. */
  restart(): void {
    const { it } = this;
    this.#walk = null;
    // A crash after the renaming leaves the file, a crash before does not.
    if (this.#written !== null && this.#written.revision % 2 === 0) this.#kept = this.#written;
    this.#written = null;
    this.options.checkpoint = null;
    it.flush();
    it.crash();
    const plain = this.look();
    if (this.#kept === null) return;
    this.#crashWith(this.#kept);
    this.used++;
    expect(this.look()).toEqual(plain);
    // The following steps start with an index of which nothing was read yet.
    this.#crashWith(this.#kept);
  }

  #crashWith(written: Written): void {
    const kept = new Kept(written, (fn) => this.it.loop.defer(fn));
    this.options.checkpoint = kept;
    this.it.crash();
    expect(kept.refused).toBeNull();
    this.options.checkpoint = null;
  }

  takeCheckpoint(): void {
    this.it.loop.run();
    this.step({ kind: 'begin' });
    while (this.#walk !== null) this.step({ kind: 'slice', bytes: 1000 });
    this.step({ kind: 'durable' });
  }

  look(): unknown {
    const { store, lessor } = this.it;
    const states: unknown[] = [];
    for (let revision = Math.max(1, store.compactRev); revision <= store.currentRev; revision++) {
      const result = store.range(range({ key: '\0', rangeEnd: '\0', revision }));
      states.push(typeof result === 'string' ? result : result.kvs.map((row) => row.toString('latin1')));
    }
    const leases = Array.from({ length: 20 }, (_, n) => lessor.leaseOf(name(n)));
    return { revision: store.currentRev, compact: store.compactRev, states, leases };
  }

  /** Finishes compactions, and asserts that a newer checkpoint leaves the same rows as none. */
  settle(): unknown {
    for (let n = 0; n < 2; n++) {
      this.takeCheckpoint();
      this.it.loop.run();
    }
    this.it.flush();
    const { rowCount, sizeInUse } = this.it.backend as unknown as { rowCount: number; sizeInUse: number };
    return { rowCount, sizeInUse, look: this.look() };
  }
}

describe('an index checkpoint', () => {
  let used = 0;
  it('restores the same index as a scan of the rows, whenever it was taken', () => {
    check(
      fc.property(fc.array(anyStep, { maxLength: 80, size: 'max' }), (steps) => {
        const run = new Run();
        for (const step of steps) run.step(step);
        run.restart();
        used += run.used;
        const twin = new Run();
        for (const step of steps.filter(({ kind }) => !['begin', 'slice', 'durable', 'restart', 'run'].includes(kind)))
          twin.step(step);
        expect(run.settle()).toEqual(twin.settle());
      }),
      { runs: 300 },
    );
    expect(used).toBeGreaterThan(50);
  });

  it('stays valid when a compaction overtakes it: later tombstones keep their rows until the next checkpoint', () => {
    const run = new Run();
    const rows = (): number => (run.it.backend as unknown as { rowCount: number }).rowCount;
    for (let n = 0; n < 5; n++) run.step({ kind: 'put', key: n, leased: false });
    run.takeCheckpoint();
    run.step({ kind: 'delete', key: 1, count: 2 });
    run.step({ kind: 'put', key: 1, leased: false });
    run.step({ kind: 'put', key: 3, leased: false });
    const before = rows();
    run.step({ kind: 'compact', back: 0, settle: true });
    // Three states and a tombstone were deleted, and a mark of each kind was added.
    expect(rows()).toBe(before - 4 + 2);
    run.restart();
    expect(run.used).toBe(1);
    run.takeCheckpoint();
    run.it.loop.run();
    expect(rows()).toBe(before - 5 + 2);
  });

  it('pauses compactions while it is written, and no longer', () => {
    const run = new Run();
    for (let n = 0; n < 5; n++) run.step({ kind: 'put', key: 1, leased: false });
    const walk = run.it.store.checkpoint();
    run.step({ kind: 'compact', back: 0, settle: true });
    let done = false;
    run.it.store.onCompacted(() => {
      done = true;
    });
    run.it.loop.run();
    expect(done).toBe(false);
    expect(run.it.store.checkpoint()).toBeNull();
    walk?.close();
    run.it.loop.run();
    expect(done).toBe(true);
  });

  it('answers for ranges of thousands of keys as the rows do, read or not', () => {
    const run = new Run();
    const long = (n: number): string => `registry/${n % 3}/${String(n).padStart(4, '0')}`;
    for (let n = 0; n < 3000; n += 100) {
      const puts = Array.from({ length: 100 }, (_, i) => opPut(long(n + i), 'v'));
      run.it.apply((store) => store.applyTxn(txn({ success: puts })));
    }
    run.it.apply((store) => store.applyDeleteRange(del(long(300), long(600))));
    run.takeCheckpoint();
    run.it.apply((store) => store.applyPut(put(long(900), 'later')));
    run.it.flush();
    const ask = (from: string, end: string, more: object): unknown => {
      const answer = run.it.store.range(range({ key: from, rangeEnd: end, ...more }));
      return typeof answer === 'string' ? answer : [answer.count, answer.kvs.map((row) => row.toString('latin1'))];
    };
    const questions = (): unknown[] => [
      ask('\0', '\0', { countOnly: true }),
      ask(long(31), '\0', { countOnly: true }),
      ask('\0', long(1500), { countOnly: true }),
      ask(long(7), long(2000), { countOnly: true, revision: 20 }),
      ask(long(40), long(1300), { limit: 5 }),
      ask('\0', '\0', {}),
    ];
    run.it.crash();
    const plain = questions();
    run.restart();
    expect(run.used).toBe(1);
    expect(questions()).toEqual(plain);
    // A checkpoint of leaves that were never read is as good.
    run.restart();
    run.takeCheckpoint();
    run.restart();
    expect(questions()).toEqual(plain);
  });

  it('stores keys, revisions and sizes of any magnitude', () => {
    const run = new Run();
    run.it.apply((store) => store.applyPut(put('x'.repeat(100_000), 'y'.repeat(200_000))));
    run.it.apply((store) => store.applyPut(put('\xff\x00\x80', '')));
    for (let n = 0; n < 200; n++) run.step({ kind: 'put', key: 3, leased: n % 2 === 0 });
    run.step({ kind: 'begin' });
    for (let n = 0; n < 10; n++) run.step({ kind: 'slice', bytes: 10 });
    run.step({ kind: 'durable' });
    run.restart();
    expect(run.used).toBe(1);
  });
});

it('a long history is encoded over many calls, to the same bytes, while the key is written further', () => {
  const harness = new TestStore();
  const write = () => harness.apply((store) => store.applyPut(put('k', 'v')));
  for (let i = 0; i < 10_000; i++) write();
  const atOnce = harness.store.checkpoint()!;
  const whole = atOnce.next(1 << 20)!;
  atOnce.close();

  const walk = harness.store.checkpoint()!;
  let calls = 1;
  let block = walk.next(1000)!;
  for (; block.length === 0; calls++) {
    write();
    block = walk.next(1000)!;
  }
  expect(calls).toBeGreaterThan(15);
  expect(block.equals(whole)).toBe(true);
  expect(walk.next(1000)).toBeNull();
});
