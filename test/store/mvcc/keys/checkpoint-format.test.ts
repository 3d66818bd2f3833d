import { describe, expect, it } from 'vitest';
import { TextMap } from '../../../../src/base/util/collections/text-map.js';
import type { LeaseAttachments } from '../../../../src/store/mvcc/index.js';
import { CheckpointReader, CheckpointWalk } from '../../../../src/store/mvcc/keys/checkpoint.js';
import { EntryReader } from '../../../../src/store/mvcc/keys/checkpoint-entry.js';
import type { Keyspace } from '../../../../src/store/mvcc/keyspace.js';
import { blocksOf, keyOf, numbers, restarted, spaceOf } from '../support/indexes.js';

/** A write of the key `a`. Version 0 is a deletion. */
type Write = [main: number, sub: number, version: number, created: number, size: number];

const bytesOf = (hex: string): Buffer => Buffer.from(hex.replaceAll(' ', ''), 'hex');
const walkOf = (space: Keyspace, leases: LeaseAttachments | null = null) => new CheckpointWalk(space, leases, () => {});

function leasesOf(lease: bigint): LeaseAttachments {
  return { exists: () => true, attach: () => {}, detach: () => {}, leaseOf: () => lease, attachedCount: 1 };
}

/** Content at revision 100, in which the later writes have come after the start of the checkpoint. */
function written(writes: readonly Write[]): Keyspace {
  const space = spaceOf();
  for (const write of writes) space.index.put('a', ...write);
  space.currentRev = 100;
  return space;
}

function read(hex: string, finishedCompactRev = -1) {
  const [space, attachments] = [spaceOf(), new TextMap<bigint>()];
  space.finishedCompactRev = finishedCompactRev;
  const reader = new CheckpointReader(space, attachments, 100);
  reader.add(bytesOf(hex));
  return { index: space.index, attachments, reader };
}

// The format is on users' disks: the bytes here follow from its description in checkpoint-entry.ts.
describe('an entry of a checkpoint', () => {
  const FIRST: Write = [5, 0, 1, 5, 9];

  it.each<[string, Write[], string]>([
    ['a new key', [FIRST], '02 05 09'],
    ['a key written at the revision of the checkpoint', [[100, 0, 1, 100, 9]], '02 64 09'],
    ['a key with a sub revision', [[5, 3, 1, 5, 9]], '0a 05 03 09'],
    ['a later version', [[7, 0, 3, 5, 9]], '00 07 09 03 05'],
    ['a key put twice in one revision', [[7, 0, 2, 7, 9]], '00 07 09 02 07'],
    ['a first version with another create revision', [[7, 0, 1, 0, 9]], '00 07 09 01 00'],
    ['a tombstone', [[7, 0, 0, 0, 3]], '01 07 03'],
    ['a key with a history', [FIRST, [6, 2, 0, 0, 3], [8, 0, 1, 8, 10]], '22 08 0a 02 05 00 09 06 05 03'],
    ['the largest number of two bytes', [[7, 0, 3, 5, 16383]], '00 07 ff7f 03 05'],
    ['numbers around 128', [[5, 127, 128, 300, 16384]], '08 05 7f 808001 8001 ac02'],
    [
      'numbers beyond 31 bits',
      [[5, 0, 2 ** 31, 2 ** 49 + 5, 2 ** 31 - 1]],
      '00 05 ffffffff07 8080808008 8580808080808001',
    ],
  ])('has the bytes of its format for %s, and is read back', (_, writes, hex) => {
    const space = written(writes);
    expect(blocksOf(walkOf(space))).toEqual([bytesOf(`01 61 ${hex}`)]);
    const [main, sub, version, created, size] = writes.at(-1)!;
    const entry = read(`01 61 ${hex}`).index.get('a')!;
    expect(entry).toMatchObject({ main, sub, version, created, size });
    expect(writes.map(([main]) => entry.at(main))).toMatchObject(
      writes.map(([main, sub, version, , size]) => (version === 0 ? null : { main, sub, size })),
    );
  });

  it.each<[string, Write[], string]>([
    ['a live key', [FIRST], '12 05 09 feffffffffffffff'],
    ['a deleted key', [[7, 0, 0, 0, 3]], '01 07 03'],
    [
      'a key that was written again',
      [
        [5, 2, 1, 5, 9],
        [101, 0, 2, 5, 8],
      ],
      '0c 05 02 09',
    ],
    ['a key that was deleted since', [FIRST, [101, 0, 0, 0, 3]], '04 05 09'],
    [
      'a key that was created again',
      [FIRST, [6, 0, 0, 0, 3], [101, 0, 1, 101, 8], [102, 0, 2, 101, 8]],
      '21 06 03 01 05 00 09',
    ],
  ])('has the state at the revision of the checkpoint, and a lease only if that is current: %s', (_, writes, hex) => {
    expect(blocksOf(walkOf(written(writes), leasesOf(-2n)))).toEqual([bytesOf(`01 61 ${hex}`)]);
  });

  it('is left out for a key that was created after the start', () => {
    expect(blocksOf(walkOf(written([[101, 0, 1, 101, 9]])))).toEqual([]);
  });

  it('gives its lease to its own key only', () => {
    const { attachments, index } = read('01 61 12 05 09 feffffffffffffff  01 ff 02 06 09');
    expect([...attachments]).toEqual([['a', -2n]]);
    expect(index.get('\xff')?.main).toBe(6);
  });

  it('is complete only once a newer row has followed each superseded entry', () => {
    const { index, reader } = read('01 61 04 05 09  01 62 04 64 09  01 63 02 06 09');
    index.put('a', 101, 0, 2, 5, 9);
    expect(reader.complete).toBe(false);
    index.put('b', 101, 1, 2, 5, 9);
    expect(reader.complete).toBe(true);
  });

  it.each([
    ['a tombstone below it', '01 06 03', true],
    ['a tombstone at it', '01 07 03', false],
    ['a put below it', '02 06 09', false],
    ['an older tombstone below it', '22 09 09 01 06 01 03', true],
    ['an older tombstone at it', '22 09 09 01 07 01 03', false],
    ['an older put below it', '22 09 09 01 06 02 09', false],
  ])('tells whether the last compaction has kept a deletion: %s', (_, hex, isKept) => {
    expect(read(`01 61 ${hex}`, 7).reader.keptDeletions).toBe(isKept);
  });
});

describe('the blocks of a checkpoint', () => {
  const lengthsOf = (space: Keyspace, bytes: number): number[] =>
    blocksOf(walkOf(space), bytes).map((block) => block.length);

  it('end with the entry that reaches the size that was asked for', () => {
    // Each entry has nine bytes.
    expect(lengthsOf(spaceOf(5), 18)).toEqual([18, 18, 9]);
    expect(lengthsOf(spaceOf(5), 19)).toEqual([27, 18]);
  });

  it('have each key once and in order, the empty key too', () => {
    const space = spaceOf(300);
    space.index.put('', 2, 1, 1, 2, 0);
    const block = Buffer.concat(blocksOf(walkOf(space), 100));
    const keys: string[] = [];
    for (const entry = new EntryReader(block); entry.at < block.length; keys.push(entry.key)) entry.next();
    expect(keys).toEqual(['', ...numbers(0, 300).map(keyOf)]);
  });

  it('are none for an empty index', () => {
    expect(lengthsOf(spaceOf(), 100)).toEqual([]);
  });

  it('are the same for an index that was read from a checkpoint, and used in part', () => {
    const space = spaceOf(600);
    const packed = restarted(space);
    packed.index.get(keyOf(300));
    const blocks = blocksOf(walkOf(packed), 2000);
    expect(Buffer.concat(blocks).equals(Buffer.concat(blocksOf(walkOf(space))))).toBe(true);
  });

  it.each([65_520, 70_000, 200_000])('grow for a key of %i bytes, also from a packed leaf', (length) => {
    const space = spaceOf(1);
    const key = 'x'.repeat(length);
    space.index.put(key, 2 ** 39, 2 ** 30, 2 ** 38, 2 ** 37, 2 ** 31);
    const { index } = restarted(restarted(space));
    expect(index.get(keyOf(0))?.main).toBe(2);
    expect(index.get(key)).toMatchObject({ main: 2 ** 39, version: 2 ** 38, created: 2 ** 37, size: 2 ** 31 });
  });

  it('grow for a history of large numbers', () => {
    const space = spaceOf();
    space.index.put('a'.repeat(64_000), 2, 0, 1, 2, 9);
    for (let n = 0; n < 200; n++) space.index.put('b', 2 ** 39 + n, 2 ** 30, n + 1, 2, 2 ** 31 + n);
    space.currentRev = 2 ** 40;
    const { index } = read(blocksOf(walkOf(space), 100_000)[0]!.toString('hex'));
    const entry = index.get('b')!;
    expect(entry.at(2 ** 39 + 198)).toMatchObject({ main: 2 ** 39 + 198, sub: 2 ** 30, size: 2 ** 31 + 198 });
  });
});
