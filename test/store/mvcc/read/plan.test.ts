import { describe, expect, it } from 'vitest';
import type { RangeRequest } from '../../../../src/base/wire/index.js';
import { KeyIndex } from '../../../../src/store/mvcc/keys/key-index.js';
import type { ReadLimits } from '../../../../src/store/mvcc/read/piece.js';
import { bytesOf, cutPieces, gatherPieces, joinPieces } from '../../../../src/store/mvcc/read/piece.js';
import { planBranch, RangePlan } from '../../../../src/store/mvcc/read/plan.js';
import { range } from '../support/requests.js';
import { ALL, keyAt, numbers } from './support/observed-store.js';
import { LIMITS, ranges } from './support/scheduled.js';

/** Makes rows of 98 bytes, which take 100 bytes of a response. */
const rowsAt = (...mains: number[]): Float64Array => Float64Array.from(mains.flatMap((main) => [main, main + 1, 98]));

describe('pieces', () => {
  it.each([
    [200, [rowsAt(1, 2), rowsAt(3, 4), rowsAt(5)]],
    [201, [rowsAt(1, 2, 3), rowsAt(4, 5)]],
    [1, [1, 2, 3, 4, 5].map((main) => rowsAt(main))],
  ])('take no further row once they have %i bytes', (readPieceBytes, pieces) => {
    expect(cutPieces(rowsAt(1, 2, 3, 4, 5), { ...LIMITS, readPieceBytes })).toEqual(pieces);
  });

  it('count the tag and the length of each row', () => {
    expect(bytesOf(Float64Array.of(2, 0, 127, 3, 0, 128))).toBe(129 + 131);
  });

  it('are joined in their order', () => {
    expect(joinPieces([rowsAt(3), rowsAt(1, 2), rowsAt(4)])).toEqual(rowsAt(3, 1, 2, 4));
  });

  it('are gathered in the order of the given positions, within the bounds of rows and of bytes', () => {
    const gather = (limits: Partial<ReadLimits>) => [
      ...gatherPieces(rowsAt(10, 11, 12, 13, 14, 15), [5, 0, 3, 1, 4], { ...LIMITS, ...limits }),
    ];
    expect(gather({ readSliceKeys: 3 })).toEqual([rowsAt(15, 10, 13), rowsAt(11, 14)]);
    expect(gather({ readPieceBytes: 400 })).toEqual([rowsAt(15, 10, 13, 11), rowsAt(14)]);
  });
});

/** Makes an index whose keys were all put in revision 2. A slice of it ends with a leaf, after 256 keys. */
function indexOf(count: number): KeyIndex {
  const index = new KeyIndex();
  for (const n of numbers(0, count)) index.put(keyAt(n), 2, n, 1, 2, 98);
  return index;
}

function complete(plan: RangePlan, index: KeyIndex, limits: Partial<ReadLimits> = {}): RangePlan {
  while (!plan.isComplete) plan.walk(index, { ...LIMITS, readSliceKeys: 100, ...limits });
  return plan;
}

const rowsPerPiece = ({ pieces }: RangePlan): number[] => pieces.map(({ length }) => length / 3);

describe('the plan of a range', () => {
  it.each<[string, Partial<RangeRequest>, number[], number, boolean]>([
    ['all rows', {}, [10, 10, 5], 25, false],
    ['the rows up to the limit', { limit: 12 }, [10, 2], 25, true],
    ['all rows if the limit is their number', { limit: 25 }, [10, 10, 5], 25, false],
    ['all rows if the limit is negative', { limit: -1 }, [10, 10, 5], 25, false],
    ['no row for a count', { countOnly: true }, [], 25, false],
    ['no row for a count with a limit', { countOnly: true, limit: 3 }, [], 25, false],
    ['the row of a single key', { key: 'k003', rangeEnd: '' }, [1], 1, false],
    ['no row of the keys that begin with a single key', { key: 'k00', rangeEnd: '' }, [], 0, false],
    ['the rows up to the last key if the range has no end', { key: 'k022', rangeEnd: '\0' }, [3], 3, false],
    ['no row at a revision before the keys', { revision: 1 }, [], 0, false],
  ])('has %s', (_, init, pieces, count, more) => {
    const plan = complete(new RangePlan(range({ ...ALL, ...init }), 2), indexOf(25));
    const rows = pieces.reduce((sum, length) => sum + length, 0);
    expect(rowsPerPiece(plan)).toEqual(pieces);
    expect([plan.rows, plan.bytes, plan.needsSelection]).toEqual([rows, rows * 100, false]);
    expect(plan.result(7, [])).toStrictEqual({ revision: 7, kvs: [], more, count });
  });

  it('has one row more than the limit if a selection follows', () => {
    const plan = complete(new RangePlan(range({ ...ALL, keysOnly: true, limit: 3 }), 2), indexOf(25));
    expect([plan.rows, plan.needsSelection]).toEqual([4, true]);
  });

  it('keeps its limit over several slices', () => {
    const plan = complete(new RangePlan(range({ ...ALL, limit: 260 }), 2), indexOf(300), { readPieceBytes: 1e6 });
    expect([rowsPerPiece(plan), plan.bytes, plan.count, plan.more]).toEqual([[256, 4], 26_000, 300, true]);
  });

  it.each([
    ['pieces', 2, 1000, [10, 10], { more: true, count: 256, next: 'k256' }],
    ['pieces, even if a slice has no more', 2, 12_800, [128, 128], { more: false, count: 256, next: 'k256' }],
    ['slices', 2, 1e6, [256, 256], { more: false, count: 512, next: 'k512' }],
  ])('of a page ends after its number of %s', (_, pageSize, readPieceBytes, pieces, result) => {
    const plan = complete(new RangePlan(range(ALL), 2, pageSize), indexOf(520), { readPieceBytes });
    expect(rowsPerPiece(plan)).toEqual(pieces);
    expect(plan.result(2, [])).toEqual({ revision: 2, kvs: [], ...result });
  });

  it('of a page ends after its number of slices, even if they have no rows', () => {
    const plan = complete(new RangePlan(range({ ...ALL, revision: 1 }), 2, 2), indexOf(520));
    expect(plan.result(2, [])).toEqual({ revision: 2, kvs: [], more: false, count: 0, next: 'k512' });
  });
});

describe('the plans of a branch', () => {
  const reading = { compare: [], success: ranges({}, { revision: 4 }), failure: ranges({ revision: 9 }), within: null };

  it('are refused only for the revisions of that branch', () => {
    expect(planBranch(reading, true, { currentRev: 8, compactRev: 4 }, undefined)).toHaveLength(2);
    expect(planBranch(reading, true, { currentRev: 8, compactRev: 5 }, undefined)).toBe('compacted');
    expect(planBranch(reading, false, { currentRev: 8, compactRev: 5 }, undefined)).toBe('future');
  });

  it('see the first changes of their own write, unless they name a revision', () => {
    const index = indexOf(5);
    const within = { main: 2, subs: [1, 3, 3] };
    const answer = { ...reading, success: ranges({}, {}, { revision: 2 }), within };
    const plans = planBranch(answer, true, { currentRev: 6, compactRev: 1 }, undefined) as RangePlan[];
    expect(plans.map((plan) => complete(plan, index).count)).toEqual([1, 3, 5]);
    expect(planBranch(answer, true, { currentRev: 6, compactRev: 2 }, undefined)).toBe('compacted');
  });
});
