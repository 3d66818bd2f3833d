import { describe, expect, it } from 'vitest';
import { Leaf } from '../../../../src/store/mvcc/keys/leaf.js';
import { keyOf, numbers } from '../support/indexes.js';

/** Bytes of the numbers of 256 keys. */
const NUMBER_BYTES = 256 * 56;

/** Inserts live keys in the given order. A key's main revision is its length. */
function inserted(keys: readonly string[], leaf = new Leaf()): Leaf {
  for (const key of keys) {
    const position = ~leaf.search(key);
    leaf.insert(position, key);
    leaf.set(position, key.length, 0, 1, 1, 0, 0);
    leaf.live++;
  }
  return leaf;
}

function appended(keys: readonly string[], leaf = new Leaf()): Leaf {
  for (const key of keys) leaf.append(Buffer.from(`<<${key}>>`, 'latin1'), 2, key.length);
  leaf.appended();
  return leaf;
}

const keysOf = (leaf: Leaf): string[] => numbers(0, leaf.count).map((position) => leaf.key(position));

/** Expects that the leaf places its keys, their prefixes and their neighbours as a sorted array does. */
function expectOrder(leaf: Leaf, keys: readonly string[]): void {
  const stems = keys.flatMap((key) => [key, key.slice(0, -1), key.slice(0, 2)]);
  const probes = [...new Set(['', ...stems])].flatMap((stem) => [stem, `${stem}\0`, `${stem}m`, `${stem}\xff`]);
  const below = (probe: string): number => keys.filter((key) => key < probe).length;
  expect(keysOf(leaf)).toEqual(keys);
  expect(probes.map((probe) => leaf.search(probe))).toEqual(
    probes.map((probe) => (keys.includes(probe) ? below(probe) : ~below(probe))),
  );
  expect(probes.map((probe) => leaf.after(probe))).toEqual(probes.map((probe) => below(`${probe}\0`)));
}

describe.each<[string, string[]]>([
  ['without a common prefix', ['a', 'b\xff', 'c', 'm', 'z', '\xff']],
  ['with a common prefix', ['pods/a', 'pods/b', 'pods/c1', 'pods/c2', 'pods/x']],
  ['that are prefixes of each other', ['ab', 'abab', 'ababab', 'abababab', 'ababababababab']],
  ['that differ only in trailing zeros', ['k', 'k\0', 'k\0\0', `k${'\0'.repeat(6)}`, `k${'\0'.repeat(8)}`]],
  ['that differ late', ['a', 'b1234a', 'b1234b', 'b12345a', 'b12345b', 'b123456a', 'b123456zz', 'c'].sort()],
  ['that differ late after a prefix', ['pre/a', 'pre/b12345az', 'pre/b12345b', 'pre/b12345ca', 'pre/c']],
])('a leaf of keys %s', (_, keys) => {
  it('finds them in whatever order they were inserted', () => {
    expectOrder(inserted(keys), keys);
    expectOrder(inserted(keys.toReversed()), keys);
    expectOrder(inserted([...keys.slice(2), ...keys.slice(0, 2)]), keys);
  });

  it('finds them when they were appended from a checkpoint', () => {
    expectOrder(appended(keys), keys);
  });

  it('finds them after a split, and after the halves are joined again', () => {
    const left = inserted(keys);
    const right = left.split(2);
    expectOrder(left, keys.slice(0, 2));
    expectOrder(right, keys.slice(2));
    left.join(right);
    expectOrder(left, keys);
  });

  it('finds the rest when keys are removed', () => {
    const leaf = inserted(keys);
    leaf.remove(keys.length - 1);
    leaf.remove(1);
    expectOrder(leaf, keys.slice(0, -1).toSpliced(1, 1));
  });
});

describe('a leaf', () => {
  const totalsOf = (leaf: Leaf): object => ({ ...leaf, keyBytes: leaf.keyBytes });
  const stateAt = (leaf: Leaf, at: number): number[] => [
    leaf.main(at),
    leaf.sub(at),
    leaf.version(at),
    leaf.created(at),
    leaf.size(at),
    leaf.history(at),
  ];

  it('places any key first once it is empty, and then takes keys with another prefix', () => {
    const leaf = inserted(['pods/a']);
    leaf.remove(0);
    expect(['', 'pods/a', 'z'].map((key) => leaf.search(key))).toEqual([~0, ~0, ~0]);
    expectOrder(inserted(['nodes/b', 'nodes/a'], leaf), ['nodes/a', 'nodes/b']);
  });

  it('keeps the numbers of each key while its neighbours come and go', () => {
    const leaf = inserted(['b', 'd', 'f']);
    leaf.set(1, 2 ** 40, 2 ** 31, 2 ** 41, 2 ** 39, 5, 6);
    leaf.set(2, 11, 12, 13, 14, 15, 16);
    inserted(['a', 'c'], leaf).remove(1);
    leaf.setHistory(3, 17);
    expect(keysOf(leaf)).toEqual(['a', 'c', 'd', 'f']);
    expect(stateAt(leaf, 2)).toEqual([2 ** 40, 2 ** 31, 2 ** 41, 2 ** 39, 5, 6]);
    expect(stateAt(leaf, 3)).toEqual([11, 12, 13, 14, 15, 17]);
    expect([leaf.mainMax, leaf.last, leaf.garbage]).toEqual([2 ** 40, 'f', false]);
  });

  it('divides its states and its count of live keys when it is split', () => {
    const left = inserted(['a', 'bb', 'ccc', 'dddd', 'eeeee']);
    left.set(3, 9, 1, 0, 0, 4, 7);
    left.live--;
    left.garbage = true;
    const right = left.split(2);
    expect(totalsOf(left)).toMatchObject({ count: 2, live: 2, keyBytes: 3 });
    expect(totalsOf(right)).toMatchObject({ count: 3, live: 2, keyBytes: 12, mainMax: 9, garbage: true });
    expect(stateAt(right, 1)).toEqual([9, 1, 0, 0, 4, 7]);
  });

  it.each([
    [false, false, false],
    [true, false, true],
    [false, true, true],
  ])('with garbage: %s, joined with one with garbage: %s, has garbage: %s', (own, other, garbage) => {
    const [left, right] = [inserted(['a', 'bbbb']), inserted(['cc', 'ddd'])];
    [left.garbage, right.garbage] = [own, other];
    left.join(right);
    expect(totalsOf(left)).toMatchObject({ count: 4, live: 4, mainMax: 4, garbage });
    expect(numbers(0, 4).map((at) => left.main(at))).toEqual([1, 4, 2, 3]);
  });

  it('copies a key to a place in a buffer', () => {
    const target = Buffer.from('......');
    expect(inserted(['a', 'bcd', 'e']).copyKey(1, target, 2)).toBe(3);
    expect(target.toString()).toBe('..bcd.');
  });

  it('holds 256 keys and refuses another', () => {
    const leaf = appended(numbers(0, 256).map(keyOf));
    expect(() => leaf.insert(256, 'z')).toThrow('a leaf is full');
    expect(() => leaf.append(Buffer.from('z'), 0, 1)).toThrow('a leaf is full');
  });
});

describe('the memory for the keys of a leaf', () => {
  const long = (letters: string): string[] => [...letters].map((letter) => letter.repeat(1024));
  const joined = (keys: readonly string[]): Leaf => {
    const leaf = inserted(keys.slice(0, 2));
    leaf.join(inserted(keys.slice(2)));
    return leaf;
  };

  it('is 4 KiB, or what the keys are expected to need', () => {
    expect(new Leaf(100).memoryBytes).toBe(NUMBER_BYTES + 4096);
    expect(new Leaf(9000).memoryBytes).toBe(NUMBER_BYTES + 9000);
  });

  it.each([
    ['inserted', inserted],
    ['appended', appended],
    ['joined', joined],
  ])('is used up by %s keys before it grows to half as much again as they need', (_, build) => {
    expect(build(long('abcd')).memoryBytes).toBe(NUMBER_BYTES + 4096);
    const leaf = build(long('abcde'));
    expect(leaf.memoryBytes).toBe(NUMBER_BYTES + 7680);
    expect(keysOf(leaf)).toEqual(long('abcde'));
  });

  it('is reused after keys were removed', () => {
    const leaf = inserted(long('abcd'));
    for (let i = 0; i < 3; i++) leaf.remove(0);
    expect(leaf.keyBytes).toBe(1024);
    inserted(long('e'), leaf);
    expect([leaf.keyBytes, leaf.memoryBytes]).toEqual([2048, NUMBER_BYTES + 4096]);
    expect(keysOf(leaf)).toEqual(long('de'));
  });
});
