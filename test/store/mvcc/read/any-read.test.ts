import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import type { RangeRequest, TxnRequest } from '../../../../src/base/wire/index.js';
import { CompareResult, CompareTarget, SortOrder, SortTarget } from '../../../../src/base/wire/index.js';
import type { Caller, MvccOptions } from '../../../../src/store/mvcc/index.js';
import { check } from '../../../support/vitest/fc.js';
import { plainRange, plainTxn } from '../support/answers.js';
import { compare, del, opDel, opPut, opRange, range, txn } from '../support/requests.js';
import { Twin } from '../support/twin.js';
import { firstKeys, keysOf, ObservedStore } from './support/observed-store.js';
import { Reader, readAll, SPILL } from './support/reader.js';

/** The keys fill several leaves of the index, or a part of one. */
const anyKeyCount = fc.constantFrom(5, 60, 700, 1400);
const anyOptions: fc.Arbitrary<MvccOptions> = fc.record({
  readMemoryBytes: fc.constantFrom(8000, 100_000, 1 << 28),
  spill: fc.constantFrom(null, SPILL),
  readChunkBytes: fc.constantFrom(150, 2000, 1 << 19),
  readSliceKeys: fc.constantFrom(7, 100, 1000),
  valueCacheBytes: fc.constantFrom(0, 0, 20_000, 1 << 24),
});

interface Asked {
  readonly reader: Reader;
  readonly req: RangeRequest | TxnRequest;
  readonly caller: { isOver: boolean };
  /** Revision of the store when the request came. */
  readonly revision: number;
}

/** A store and its plain twin, with reads that overlap with writes, compactions and snapshots. */
class Story {
  readonly subject: ObservedStore;
  readonly asked: Asked[] = [];
  readonly #twin = new Twin();
  readonly #rng: Rng;
  readonly #keyCount: number;

  constructor(seed: number, keyCount: number, options: MvccOptions) {
    this.#rng = new Rng(seed);
    this.#keyCount = keyCount;
    this.subject = new ObservedStore(options);
    for (const id of [7n, -300n]) {
      this.subject.apply((_, lessor) => lessor.grant(id, 60));
      this.#twin.grant(id);
    }
    for (let i = 0; i < 12; i++) this.#put(keyCount / 5);
    this.subject.toDisk();
  }

  step(): void {
    const rng = this.#rng;
    const { subject } = this;
    const kind = rng.below(100);
    const some = this.asked.length > 0 ? rng.pick(this.asked) : null;
    if (kind < 25) this.#ask();
    else if (kind < 35) this.#put(rng.pick([1, this.#keyCount / 4]));
    else if (kind < 39) this.#delete();
    else if (kind < 44) subject.toDisk();
    else if (kind < 50) this.#compact();
    else if (kind < 51) subject.restore(subject.backend);
    else if (kind < 53 && some !== null) this.#leave(some);
    else for (const { reader } of this.asked) if (rng.chance(1, 2)) reader.take();
    subject.loop.run(rng.pick([0, 3, 40]));
  }

  /** Checks a response against the twin as it was at the response's revision. */
  judge({ reader: { outcome }, req, caller, revision }: Asked): void {
    if (outcome instanceof Error || outcome === null) throw outcome;
    if (typeof outcome === 'string') {
      const ranges =
        'compare' in req ? [...req.success, ...req.failure].map((op) => op.request as RangeRequest) : [req];
      const mayBeCompacted = ranges.some((one) => one.revision > 0 && one.revision < this.#twin.compactRev);
      const allowed = [...(caller.isOver ? ['abandoned'] : []), ...(mayBeCompacted ? ['compacted'] : [])];
      expect(allowed).toContain(outcome);
      return;
    }
    expect(outcome.revision).toBeGreaterThanOrEqual(revision);
    const then = new Twin();
    then.states = this.#twin.states.slice(0, outcome.revision + 1);
    const got = 'parts' in outcome ? plainTxn(outcome) : plainRange(outcome);
    const wanted = 'compare' in req ? then.txn(req) : then.range(req);
    // A comparison of texts is much faster than one of objects, which only describes a failure.
    if (textOf(got) !== textOf(wanted)) expect({ req, answer: got }).toEqual({ req, answer: wanted });
  }

  #key(): string {
    return `k${1000 + this.#rng.below(this.#keyCount)}`;
  }

  /** Values are often equal, begin alike, or are prefixes of each other. */
  #value(): string {
    const rng = this.#rng;
    return Array.from({ length: rng.below(4) }, () =>
      rng.pick(['a', '\0', '\xff', 'm'.repeat(13), 'm'.repeat(30)]),
    ).join('');
  }

  #put(count: number): void {
    const keys = new Set(Array.from({ length: Math.ceil(count) }, () => this.#key()));
    const success = [...keys].map((key) => opPut(key, this.#value(), { lease: this.#rng.pick([0n, 0n, 7n, -300n]) }));
    this.subject.write(...success);
    this.#twin.txn(txn({ success }));
  }

  #delete(): void {
    const req = del(this.#key(), this.#key());
    this.subject.apply((store) => store.applyDeleteRange(req));
    this.#twin.deleteRange(req);
  }

  #compact(): void {
    const revision = this.#twin.rev - this.#rng.below(3);
    if (this.#twin.compact(revision) === null) this.subject.compact(revision);
  }

  #leave({ reader, caller }: Asked): void {
    caller.isOver = true;
    reader.leave();
    this.subject.store.tick(0);
  }

  #range(): RangeRequest {
    const rng = this.#rng;
    const sometimes = (value: number): number => (rng.chance(1, 3) ? value : 0);
    const revision = (): number => rng.between(1, this.#twin.rev);
    const filter = (): number => sometimes(sometimes(revision()));
    return range({
      key: rng.chance(1, 2) ? 'k' : this.#key(),
      rangeEnd: rng.pick(['', 'l', 'l', '\0', this.#key()]),
      limit: rng.pick([0, 0, 0, 1, 3, 100, 600]),
      revision: sometimes(revision()),
      sortOrder: rng.pick(Object.values(SortOrder)),
      sortTarget: rng.chance(1, 2) ? SortTarget.KEY : rng.pick(Object.values(SortTarget)),
      keysOnly: rng.chance(1, 2),
      countOnly: rng.chance(1, 12),
      minModRevision: filter(),
      maxModRevision: filter(),
      minCreateRevision: filter(),
      maxCreateRevision: filter(),
    });
  }

  #txn(): TxnRequest {
    const rng = this.#rng;
    const ranges = () => Array.from({ length: rng.below(4) }, () => opRange(this.#range()));
    const { key, rangeEnd } = this.#range();
    const target = rng.pick([CompareTarget.VERSION, CompareTarget.VALUE]);
    const compared = compare({ key, rangeEnd, target, result: CompareResult.GREATER });
    return txn({ compare: [compared], success: ranges(), failure: ranges() });
  }

  #ask(): void {
    const rng = this.#rng;
    const req = rng.chance(1, 4) ? this.#txn() : this.#range();
    const delivery = rng.pick<Caller['delivery']>([undefined, 'streamed', 'streamed', 'streamed']);
    const caller = { remote: `client-${rng.below(3)}`, delivery, isOver: false };
    this.asked.push({ reader: new Reader(this.subject.store, req, caller), req, caller, revision: this.#twin.rev });
  }
}

function textOf(answer: unknown): string {
  return JSON.stringify(answer, (_, value) => (typeof value === 'bigint' ? `${value}` : value));
}

test('every read gets the response of a plain map, whatever its fields, the memory and the changes meanwhile', () => {
  const property = fc.property(fc.nat(), anyKeyCount, anyOptions, (seed, keyCount, options) => {
    const story = new Story(seed, keyCount, options);
    const { subject, asked } = story;
    for (let i = 0; i < 60; i++) story.step();
    const compaction = { isDone: false };
    subject.store.onCompacted(() => (compaction.isDone = true));
    subject.loop.run();
    expect(compaction.isDone, 'a compaction waits for no client').toBe(true);
    readAll(
      subject,
      asked.map(({ reader }) => reader),
    );
    for (const one of asked) story.judge(one);
    const { openViews, blockingReads } = subject.disk;
    expect({ openViews, blockingReads }).toEqual({ openViews: 0, blockingReads: 0 });
  });
  check(property, { runs: 80 });
});

test('a sort with keys_only finds the newest of a few keys that are too long to be held together', () => {
  const subject = new ObservedStore({ readChunkBytes: 4000, oneReadBytesMax: 100_000 });
  const keys = firstKeys(40).map((key) => key.padEnd(1000, '-'));
  for (const key of keys) subject.write(opPut(key));
  const revision = subject.space.currentRev;
  // The index no longer knows when the first key was created, so the sort cannot drop keys early. The filter spares its row.
  subject.write(opDel(keys[0]!));
  const newestFirst = { sortTarget: SortTarget.CREATE, sortOrder: SortOrder.DESCEND };
  const { kvs } = subject.toDisk().read({ revision, minModRevision: 3, keysOnly: true, limit: 1, ...newestFirst });
  expect(keysOf(kvs)).toEqual([keys.at(-1)]);
});

test.each([2 ** 31, 2 ** 32, 2 ** 45])('lists are right around revision %d, as after a restore with a bump', (bump) => {
  const subject = new ObservedStore({ readChunkBytes: 1000 });
  subject.space.currentRev = bump - 20;
  const keys = firstKeys(40);
  for (const key of keys) subject.write(opPut(key, 'v'.repeat(100)));
  subject.toDisk();
  const newestFirst = { sortTarget: SortTarget.MOD, sortOrder: SortOrder.DESCEND };
  expect(keysOf(subject.read().kvs)).toEqual(keys);
  expect(keysOf(subject.read(newestFirst).kvs)).toEqual([...keys].reverse());
});
