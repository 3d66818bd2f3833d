import fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { KeyEntry } from '../../../../src/store/mvcc/keys/key-entry.js';
import { KeyIndex } from '../../../../src/store/mvcc/keys/key-index.js';
import { Leaf } from '../../../../src/store/mvcc/keys/leaf.js';
import { check } from '../../../support/vitest/fc.js';

describe('a key entry', () => {
  it('knows which state existed at which revision', () => {
    // The history drawn in key-entry.ts.
    const index = new KeyIndex();
    index.put('a', 3, 0, 1, 3, 10);
    index.put('a', 5, 0, 2, 3, 11);
    index.put('a', 6, 2, 0, 0, 0);
    index.put('a', 9, 0, 1, 9, 12);
    const a = index.get('a') as KeyEntry;
    const at = (revision: number): string => {
      const state = a.at(revision);
      return state === null ? '-' : `${state.main}.${state.sub}`;
    };
    expect([2, 3, 4, 5, 6, 7, 8, 9, 99].map(at)).toEqual(['-', '3.0', '3.0', '5.0', '-', '-', '-', '9.0', '9.0']);
  });

  it('is a copy that later writes do not change', () => {
    const index = new KeyIndex();
    index.put('a', 3, 0, 1, 3, 10);
    const before = index.get('a') as KeyEntry;
    index.put('a', 5, 1, 2, 3, 11);
    index.put('0', 6, 0, 1, 6, 11);
    expect(before).toMatchObject({ key: 'a', main: 3, sub: 0, version: 1, created: 3 });
    expect(index.get('a')).toMatchObject({ key: 'a', main: 5, sub: 1, version: 2, created: 3 });
  });
});

/** Nothing comes from a checkpoint here, so every leaf is open. */
const leafAfter = (index: KeyIndex, key: string): Leaf | undefined => index.leafAfter(key) as Leaf | undefined;

describe('the key index', () => {
  /** Keys that share prefixes of many lengths, some of them a prefix of another. */
  const keyOf = (n: number): string => {
    const path = ['', 'k', 'registry/pods/', 'registry/pods/default/a-long-name-', '\xff\xff'][n % 5] as string;
    return `${path}${n % 7 === 0 ? '\0'.repeat(n % 9) : ''}${n.toString(36)}`;
  };
  const anyKey = fc.integer({ min: 0, max: 3000 }).map(keyOf);

  it('keeps leaves, order and counts right while keys are added and removed', () => {
    const anyBatch = fc.record({
      insert: fc.boolean(),
      from: fc.nat(3000),
      count: fc.nat(600),
      step: fc.integer({ min: 1, max: 7 }),
    });
    check(
      fc.property(fc.array(anyBatch, { maxLength: 12 }), anyKey, anyKey, (batches, low, high) => {
        const index = new KeyIndex();
        /** Revision of creation. */
        const twin = new Map<string, number>();
        let main = 1;
        for (const { insert, from, count, step } of batches) {
          for (let i = 0; i < count; i++) {
            const key = keyOf((from + i * step) % 3001);
            const before = `${key.slice(0, -1)}${String.fromCharCode(key.charCodeAt(key.length - 1) - 1)}`;
            const leaf = leafAfter(index, before);
            if (insert) {
              main++;
              index.put(key, main, 0, 1, twin.get(key) ?? main, 0);
              twin.set(key, twin.get(key) ?? main);
            } else if (twin.has(key)) {
              const holder = [leaf, leafAfter(index, '')].find((one) => one !== undefined && one.search(key) >= 0);
              if (holder === undefined) continue;
              index.remove(holder, holder.search(key));
              twin.delete(key);
            }
          }
          index.check();
        }
        const keys = [...twin.keys()].filter((key) => key >= low && key < high).sort();
        expect(index.size).toBe(twin.size);
        expect(index.entries(low, high).map((entry) => entry.key)).toEqual(keys);
        expect(index.count(low, high, main)).toBe(keys.length);
        const all = index.range(low, high, main, 0);
        const limited = index.range(low, high, main, 3);
        expect(limited.count).toBe(keys.length);
        expect(limited.mains).toEqual(all.mains.slice(0, 3));
        expect(all.mains).toEqual(keys.map((key) => index.get(key)?.main));
        expect(index.count('', '', main)).toBe(twin.size);
        const half = [...twin].filter(([, at]) => at <= main / 2).length;
        expect(index.count('', '', main / 2)).toBe(half);
        expect(index.someAt(main / 2)).toBe(half > 0);
      }),
      { runs: 60 },
    );
  });

  it('holds keys that are longer than the space in a leaf', () => {
    const index = new KeyIndex();
    const keys = Array.from({ length: 700 }, (_, i) => `${'long/'.repeat(i)}${i}`);
    for (const [i, key] of keys.entries()) index.put(key, i + 2, 0, 1, i + 2, 0);
    index.check();
    for (const [i, key] of keys.entries()) expect(index.get(key)?.main).toBe(i + 2);
  });

  it('walks over all keys leaf by leaf', () => {
    const index = new KeyIndex();
    for (let i = 0; i < 2000; i++) index.put(`${(i * 7919) % 2000}`, i + 2, 0, 1, i + 2, 0);
    const seen: string[] = [];
    for (let leaf = leafAfter(index, ''); leaf !== undefined; leaf = leafAfter(index, seen[seen.length - 1]!)) {
      for (let i = 0; i < leaf.count; i++) seen.push(leaf.key(i));
    }
    expect(seen).toEqual([...seen].sort());
    expect(seen).toHaveLength(2000);
  });

  it('rejects a revision of a key below its newest', () => {
    const index = new KeyIndex();
    index.put('a', 5, 1, 1, 5, 0);
    expect(() => index.put('a', 5, 1, 2, 5, 0)).toThrow(/goes back/);
    expect(() => index.put('a', 4, 9, 2, 5, 0)).toThrow(/goes back/);
  });
});

it('a range neither searches the leaves that it covers, nor reads those whose keys are all deleted', () => {
  const index = new KeyIndex();
  const count = 20_000;
  for (let i = 0; i < count; i++) index.put(`k${count + i}`, 2, i, 1, 2, 10);
  for (let i = 0; i < count - 1; i++) index.put(`k${count + i}`, 3, i, 0, 0, 10);
  const [searches, reads] = [vi.spyOn(Leaf.prototype, 'search'), vi.spyOn(Leaf.prototype, 'version')];
  onTestFinished(() => void vi.restoreAllMocks());
  expect(index.entries('k', 'l').map(({ key }) => key)).toEqual(['k39999']);
  expect(index.range('k', 'l', 3, 1)).toMatchObject({ count: 1, subs: [count - 1] });
  expect(searches.mock.calls.length).toBeLessThan(10);
  expect(reads.mock.calls.length).toBeLessThan(1000);
  expect(index.count('k', 'l', 2)).toBe(count);
});
