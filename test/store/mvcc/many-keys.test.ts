/** Stores of more keys than one leaf of the index holds. The histories of model.test.ts have only a few. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { KeyValue } from '../../../src/base/wire/index.js';
import { CompareResult, CompareTarget, decodeKeyValue } from '../../../src/base/wire/index.js';
import type { RangeResult, TxnResult } from '../../../src/store/mvcc/index.js';
import { check } from '../../support/vitest/fc.js';
import { TestStore } from './support/harness.js';
import { keyOf, numbers } from './support/indexes.js';
import { compare, del, opDel, opPut, opRange, range, txn } from './support/requests.js';
import { answersOf, compact, restart, storeAfter, takeCheckpoint, tell } from './support/stories.js';

const KEYS = 900;
const ALL = { key: '\0', rangeEnd: '\xff\xff\xff' };

/** Keys that share prefixes of many lengths, differ late or only in trailing zeros, or are a prefix of another. */
function oddKey(n: number): string {
  const path = ['a', 'registry/pods/', 'registry/pods/default/a-long-name-', '\xff\xff'][n % 4]!;
  const stem = `${path}${Math.floor(n / 12).toString(36)}`;
  return stem + ['', '\0', `${'\0'.repeat(7)}x`][n % 3]!;
}

type State = Pick<KeyValue, 'key' | 'createRevision' | 'modRevision' | 'version'>;
type Content = ReadonlyMap<string, State>;

const anyKey = fc.nat(KEYS - 1).map(oddKey);
const anyRange = fc.oneof(
  fc.constant(ALL),
  fc.tuple(anyKey, anyKey).map(([a, b]) => (a < b ? { key: a, rangeEnd: b } : { key: b, rangeEnd: a })),
);
type Range = typeof ALL;
const anyKeys = fc
  .record({ from: fc.nat(KEYS), count: fc.integer({ min: 1, max: KEYS }), stride: fc.constantFrom(1, 7, KEYS - 1) })
  .map(({ from, count, stride }) => numbers(0, count).map((i) => oddKey((from + i * stride) % KEYS)));
const anyStep = fc.record({
  action: fc.constantFrom('put', 'put', 'put', 'delete keys', 'delete range', 'compact', 'restart'),
  keys: anyKeys,
  bounds: anyRange,
  limit: fc.constantFrom(0, 1, 300),
  /** How many revisions before the newest one a compaction or a read is. */
  age: fc.nat(3),
});
const anySlice = fc.constantFrom(1, 100, 10_000);
const anyOptions = fc.record({ readSliceKeys: anySlice, txnSliceKeys: anySlice, compactionSliceRows: anySlice });

function within(content: Content, { key, rangeEnd }: Range): State[] {
  const found = [...content.values()].filter((state) => state.key >= key && state.key < rangeEnd);
  return found.sort((a, b) => (a.key < b.key ? -1 : 1));
}

function expectAnswer(answer: RangeResult, states: State[], limit: number): void {
  const text = ({ key, createRevision, modRevision, version }: State) =>
    [key, createRevision, modRevision, version].join();
  const wanted = limit === 0 ? states : states.slice(0, limit);
  expect(answer.kvs.map((row) => text(decodeKeyValue(row))).join('\n')).toBe(wanted.map(text).join('\n'));
  expect(answer.count).toBe(states.length);
}

test('ranges, counts and comparisons equal those of a map, through compactions and restarts from a checkpoint', () => {
  check(
    fc.property(anyOptions, fc.array(anyStep, { maxLength: 12, size: 'max' }), (options, steps) => {
      const subject = new TestStore({ ...options });
      /** The content at each revision. */
      const history: Content[] = [new Map(), new Map()];
      let compacted = 1;
      for (const { action, keys, bounds, limit, age } of steps) {
        const before = history.at(-1)!;
        const past = Math.max(compacted, history.length - 1 - age);
        if (action === 'compact') {
          compact(subject, past);
          compacted = past;
        } else if (action === 'restart') {
          subject.loop.run();
          expect(restart(subject, takeCheckpoint(subject))).toEqual([]);
        } else {
          const after = new Map(before);
          const revision = history.length;
          const changed = action === 'delete range' ? within(before, bounds).map(({ key }) => key) : keys;
          for (const key of changed) {
            const { createRevision = revision, version = 0 } = before.get(key) ?? {};
            if (action === 'put') after.set(key, { key, createRevision, modRevision: revision, version: version + 1 });
            else after.delete(key);
          }
          if (action === 'put' || after.size < before.size) history.push(after);
          const writes =
            action === 'delete range'
              ? [opDel(bounds.key, bounds.rangeEnd)]
              : keys.map((key) => (action === 'put' ? opPut(key) : opDel(key)));
          const read = opRange({ ...bounds, limit });
          const { parts } = subject.apply((store) =>
            store.applyTxn(txn({ success: [read, ...writes, read] })),
          ) as TxnResult;
          expectAnswer(parts[0] as RangeResult, within(before, bounds), limit);
          expectAnswer(parts.at(-1) as RangeResult, within(after, bounds), limit);
        }

        const { store } = subject;
        const [[, answer]] = answersOf(subject, (cb) =>
          store.rangeLater(range({ ...bounds, limit, revision: past }), cb),
        ) as [[null, RangeResult]];
        expectAnswer(answer, within(history[past]!, bounds), limit);
        const now = within(history.at(-1)!, bounds);
        expect(store.measureKeys(bounds.key, bounds.rangeEnd).count).toBe(now.length);
        expect(store.keyCount).toBe(history.at(-1)!.size);
        const isOlder = compare({
          ...bounds,
          target: CompareTarget.MOD,
          result: CompareResult.LESS,
          modRevision: past,
        });
        const { succeeded } = subject.apply(() => store.applyTxn(txn({ compare: [isOlder] }))) as TxnResult;
        expect(succeeded).toBe(now.every(({ modRevision }) => modRevision < past));
      }
    }),
    { runs: 25 },
  );
});

const manyKeys = (count: number): string => numbers(0, count).map(keyOf).join();

test('the index gives most memory back when nine of ten keys are deleted and compacted', () => {
  const subject = storeAfter('');
  const growthBy = (keys: number[]): number => {
    const before = subject.store.indexBytes;
    const deletions = keys.filter((n) => n % 10 !== 0).map((n) => `-${keyOf(n)}`);
    tell(subject, `${keys.map(keyOf).join()} ${deletions.join()} a`);
    compact(subject, subject.store.currentRev);
    return subject.store.indexBytes - before;
  };
  // The first round also makes the room for old revisions, which later rounds use again.
  growthBy(numbers(0, 3000));
  expect(growthBy(numbers(3000, 6000))).toBeLessThan(storeAfter(manyKeys(3000)).store.indexBytes / 2);
});

test('after a restart from a checkpoint, counts, compactions and checkpoints leave the index at a fraction of its memory', () => {
  const subject = storeAfter(manyKeys(5000));
  const full = subject.store.indexBytes;
  restart(subject, takeCheckpoint(subject));
  expect(subject.store.range(range({ ...ALL, countOnly: true }))).toMatchObject({ count: 5000 });
  expect(subject.store.measureKeys('k', 'l')).toEqual({ count: 5000, bytes: 5000 * 'k0000'.length, rowBytes: 65_000 });
  compact(subject, 2);
  takeCheckpoint(subject);
  expect(subject.store.indexBytes).toBeLessThan(full / 3);
});

test('the size of a range, which limits its deletion, leaves out the keys that a compaction has removed', () => {
  const deletions = numbers(0, 1000).map((n) => `-${keyOf(3 * n)}`);
  const subject = storeAfter(`${manyKeys(3000)} ${deletions.join()} a`);
  compact(subject, 4);
  expect(subject.store.measureKeys('k', 'l')).toEqual({ count: 2000, bytes: 2000 * 'k0000'.length, rowBytes: 26_000 });
});

test('a compaction costs next to nothing for keys without older revisions', () => {
  const { store } = storeAfter(manyKeys(5000), { wake: () => {}, compactionSliceRows: 100 });
  store.applyCompact(2);
  let steps = 1;
  while (store.step()) steps++;
  expect(steps).toBeLessThan(3);
});

test.each<[string, (subject: TestStore) => unknown]>([
  ['the deletion of a range', ({ store }) => store.beginDeleteRange(del('k', 'l'))],
  ['the end of a lease', ({ store }) => store.beginDeleteKeys(numbers(0, 5000).map(keyOf), () => {})],
  [
    'many deletions of one key',
    ({ store }) => store.beginTxn(txn({ success: numbers(0, 5000).map((n) => opDel(keyOf(n))) })),
  ],
  ['the comparison of a range', ({ store }) => store.beginTxn(txn({ compare: [compare({ ...ALL, version: 1 })] }))],
])('%s in a large store leaves turns to other work', (_, begin) => {
  const subject = storeAfter(manyKeys(5000), { txnSliceKeys: 500 });
  let turns = 1;
  for (let result = begin(subject); result === null; result = subject.store.continueTxn()) turns++;
  expect(turns).toBeGreaterThan(5);
  expect(turns).toBeLessThan(20);
});
