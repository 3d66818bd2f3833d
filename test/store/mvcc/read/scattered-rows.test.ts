import { describe, expect, it } from 'vitest';
import type { ReadLimits, RowPiece } from '../../../../src/store/mvcc/read/piece.js';
import { piecesToReadAhead, ReadAhead } from '../../../../src/store/mvcc/read/read-ahead.js';
import { opPut } from '../support/requests.js';
import { firstKeys, keyAt, keysOf, numbers, VALUE } from './support/observed-store.js';
import { LIMITS, Scheduled, STREAMED } from './support/scheduled.js';

const pieceOf = (mains: number[], sub = 0): RowPiece => Float64Array.from(mains.flatMap((main) => [main, sub, 98]));
const FAR_APART = [100, 200, 300, 400];

function chosen(first: RowPiece, count = 4, limits: Partial<ReadLimits> = {}): number {
  const pieces = [first, ...numbers(0, count - 1).map(() => pieceOf(FAR_APART))];
  return piecesToReadAhead(pieces, { ...LIMITS, readSliceKeys: 16, ...limits }).length;
}

describe('the choice of pieces to read ahead', () => {
  it('needs four pieces', () => {
    expect([3, 4, 5].map((count) => chosen(pieceOf(FAR_APART), count))).toEqual([0, 4, 5]);
  });

  it.each([
    ['has less than a quarter of the rows of a slice', pieceOf([100, 200, 300]), 0],
    ['spans four stored rows for each of its own', pieceOf([116, 100, 110, 105]), 0],
    ['spans more than that', pieceOf([117, 100, 110, 105]), 4],
    ['spans few revisions of two rows', pieceOf([108, 100, 105, 102], 1), 0],
    ['spans few revisions of three rows', pieceOf([100, 102, 104, 106], 2), 4],
    ['jumps once in 32 rows', pieceOf([...numbers(1, 31), 1000]), 0],
    ['jumps once in 31 rows', pieceOf([...numbers(1, 30), 1000]), 4],
    ['jumps back once in 31 rows', pieceOf([1000, ...numbers(1, 30)]), 4],
    ['jumps once, and otherwise skips only three rows', pieceOf([...numbers(1, 31).map((n) => 4 * n), 1000]), 0],
  ])('looks at the first piece, which %s', (_, first, count) => {
    expect(chosen(first)).toBe(count);
  });

  it('takes at most an eighth of the memory of reads', () => {
    const counts = [8 * 1200, 8 * 1200 - 1].map((readMemoryBytes) =>
      chosen(pieceOf(FAR_APART), 5, { readMemoryBytes }),
    );
    expect(counts).toEqual([3, 2]);
  });

  it('takes at most as many rows as one turn can sort', () => {
    const pieces = [pieceOf(FAR_APART), new Float64Array(3 * (2 ** 17 - 4)), pieceOf([1]), pieceOf([2])];
    expect(piecesToReadAhead(pieces, { ...LIMITS, readSliceKeys: 16 })).toHaveLength(2);
  });
});

describe('rows that are read ahead', () => {
  it.each([0, 2 ** 33, 2 ** 50])('are fetched by revision and handed out by piece, from revision %i on', (base) => {
    const pieces = [Float64Array.of(base + 9, 0, 1, base + 3, 1, 2), Float64Array.of(base + 5, 2, 3)];
    const ahead = new ReadAhead(pieces, { ...LIMITS, readSliceKeys: 2 });
    expect([...ahead.toFetch].map((piece) => [...piece])).toEqual([
      [base + 3, 1, 2, base + 5, 2, 3],
      [base + 9, 0, 1],
    ]);
    ahead.fill([Buffer.from('bb'), Buffer.from('ccc')]);
    ahead.fill([Buffer.from('a')]);
    expect([ahead.take(pieces[0]!).map(String), ahead.isUsedUp]).toEqual([['a', 'bb'], false]);
    expect([ahead.take(pieces[1]!).map(String), ahead.isUsedUp]).toEqual([['ccc'], true]);
  });
});

describe('a list of scattered rows', () => {
  /** The revision of each of 32 keys. A piece has four of them. */
  const REVISIONS = numbers(0, 32).map((n) => 2 + ((n * 13) % 32));
  const ascending = (mains: number[]): number[] => [...mains].sort((a, b) => a - b);

  function scattered(limits: Partial<ReadLimits> = {}): Scheduled {
    const subject = new Scheduled({ readSliceKeys: 16, readPieceBytes: 400, ...limits });
    for (const main of numbers(2, 32)) subject.write(opPut(keyAt(REVISIONS.indexOf(main)), VALUE));
    return subject.toDisk();
  }

  it.each([
    ['all at once', 8 * 3200, ascending(REVISIONS)],
    ['in two halves', 8 * 1600, [...ascending(REVISIONS.slice(0, 16)), ...ascending(REVISIONS.slice(16))]],
    ['not at all if only one piece fits', 8 * 799, REVISIONS],
  ])('is read ahead %s', (_, readMemoryBytes, order) => {
    const subject = scattered({ readMemoryBytes });
    expect(keysOf(subject.run().result.ranges[0]!.kvs)).toEqual(firstKeys(32));
    expect(subject.disk.fetches.flat()).toEqual(order);
  });

  it('gives its loan back when its client leaves', () => {
    const subject = scattered();
    const { large } = subject.run({}, STREAMED);
    subject.take(large, 1);
    expect(subject.lent).toBe(3200);
    large.close();
    expect(subject.lent).toBe(0);
  });

  it.each([
    ['while it reads ahead', 2, 0],
    ['while it hands out the rows', 8, 1],
  ])('is complete if the budget takes the loan back %s', (_, fetches, piecesBefore) => {
    const subject = scattered();
    const { large } = subject.run({}, STREAMED);
    const pieces: (readonly Buffer[])[] = [];
    large.next((_err, rows) => pieces.push(rows));
    while (subject.disk.fetches.length < fetches || pieces.length < piecesBefore) subject.loop.run(1);
    subject.crowd();
    subject.loop.run();
    expect(keysOf([...pieces, ...subject.take(large, 7)].flat())).toEqual(firstKeys(32));
    expect(subject.disk.fetches).toHaveLength(fetches + 8 - piecesBefore);
  });
});
