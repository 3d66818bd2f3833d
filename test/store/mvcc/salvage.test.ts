import { describe, expect, it } from 'vitest';
import type { KvRow } from '../../../src/base/util/interfaces/env.js';
import { decodeKeyValue } from '../../../src/base/wire/index.js';
import type { Salvage } from '../../../src/store/mvcc/index.js';
import { salvage } from '../../../src/store/mvcc/index.js';
import { Bucket } from '../../../src/store/storage/backend/index.js';
import { rowKey, sealed, unsealed } from '../../../src/store/storage/backend/row.js';
import { keyOfRow, nameOfRow, rowOf, storeAfter, takeCheckpoint } from './support/stories.js';

function stored(bucket: number, key: Buffer, value: Buffer): KvRow {
  const id = rowKey(bucket, key);
  return [id, sealed(id, value)];
}

/** Row of a revision, such as `5.0` or `5.0t`, that writes a key. */
function write(name: string, key: string): KvRow {
  const modRevision = Number.parseInt(name, 10);
  const state = name.endsWith('t') ? {} : { createRevision: 2, modRevision, version: 1, value: Buffer.from('value') };
  return stored(Bucket.key, keyOfRow(name), rowOf({ key, ...state }));
}

/** Changes bytes of a row, each by an exclusive or. Negative places count from the end. */
function changed([id, value]: KvRow, masks: Record<number, number>): KvRow {
  const copy = Buffer.from(value);
  for (const [at, mask] of Object.entries(masks)) copy[(Number(at) + copy.length) % copy.length]! ^= mask;
  return [id, copy];
}

/** Damage that leaves the key at the start of the row readable. */
const torn = (row: KvRow): KvRow => changed(row, { [-5]: 0xff, [-6]: 0xff });
const wiped = ([id, value]: KvRow): KvRow => [id, Buffer.alloc(value.length, 0xff)];
const compactedAt = (name: string): KvRow => stored(Bucket.meta, Buffer.from('scheduledCompactRev'), keyOfRow(name));

/** @param story writes that the store's checkpoint knows */
function salvaged(rows: readonly KvRow[], story = ''): Salvage {
  const sorted = rows.toSorted(([a], [b]) => a.compare(b));
  const checkpoint = story === '' ? [] : (takeCheckpoint(storeAfter(story)).blocks as Buffer[]);
  return salvage((gte, lt) => sorted.filter(([id]) => id.compare(gte) >= 0 && id.compare(lt) < 0), checkpoint);
}

/** Lists the rows of keys as in `2.0 a`, and checks their checksums. */
function writesOf({ rows }: Salvage, from = '0.0', to = '999.0'): string[] {
  const found = [...rows(rowKey(Bucket.key, keyOfRow(from)), rowKey(Bucket.key, keyOfRow(to)))];
  return found.map(([id, value]) => `${nameOfRow(id.subarray(1))} ${decodeKeyValue(unsealed(id, value)).key}`);
}

const lost = (revision: number, key: string | null, isSuperseded = false) => ({ revision, key, isSuperseded });

describe('the salvage of a store', () => {
  it('keeps all rows of an intact one, and counts their size as etcd does', () => {
    const rows = [write('2.0', 'a'), write('3.0t', 'a'), stored(Bucket.cluster, Buffer.from('k'), Buffer.from('vv'))];
    const result = salvaged(rows);
    expect([...result.rows(Buffer.from([0]), Buffer.from([99]))]).toEqual(rows);
    const sizeInUse = 20480 + (17 + 16) + (18 + 3) + (1 + 2) + 3 * 16;
    expect(result).toMatchObject({ foundRows: 3, rowCount: 3, sizeInUse, lostWrites: [], gaps: [], lostRows: [] });
  });

  it('does not count the revisions that a recovery has skipped as lost', () => {
    const jump = stored(Bucket.key, keyOfRow('100.0'), rowOf({ createRevision: 3 }));
    expect(salvaged([write('2.0', 'a'), write('3.0', 'a'), jump, write('101.0', 'a')]).gaps).toEqual([]);
    expect(salvaged([write('2.0', 'a'), jump]).gaps).toEqual([[3, 3]]);
  });

  it("leaves out Keel's own rows", () => {
    expect(salvaged([stored(0, Buffer.from('counters'), Buffer.from('1'))]).foundRows).toBe(0);
  });

  it('deletes a key whose newest write is lost, so that its older value does not return', () => {
    const result = salvaged([write('2.0', 'a'), torn(write('3.0', 'a')), write('4.0', 'b'), torn(write('5.1', 'c'))]);
    expect(writesOf(result)).toEqual(['2.0 a', '3.0t a', '4.0 b', '5.1t c']);
    expect(result).toMatchObject({ lostWrites: [lost(3, 'a'), lost(5, 'c')], foundRows: 4, rowCount: 4, lostRows: [] });
    expect(result.sizeInUse).toBe(20480 + 2 * (17 + 16) + 2 * (18 + 3) + 4 * 16);
  });

  it('gives such a deletion only to a scan whose range has it', () => {
    const result = salvaged([torn(write('2.0', 'a')), torn(write('3.0', 'b')), torn(write('4.0', 'c'))]);
    expect(writesOf(result, '3.0t', '4.0t')).toEqual(['3.0t b']);
  });

  it.each([
    ['a later revision', '2.5', '3.0'],
    ['the same revision', '2.1', '2.2'],
  ])('only drops a lost write that another one in %s supersedes', (_, first, second) => {
    const result = salvaged([torn(write(first, 'a')), write(second, 'a')]);
    expect(writesOf(result)).toEqual([`${second} a`]);
    expect(result).toMatchObject({ lostWrites: [lost(2, 'a', true)], foundRows: 2, rowCount: 1 });
  });

  it('deletes a key once if several of its writes are lost', () => {
    const result = salvaged([write('2.0', 'a'), torn(write('2.1', 'a')), torn(write('2.2', 'a'))]);
    expect(writesOf(result)).toEqual(['2.0 a', '2.2t a']);
    expect(result.lostWrites).toEqual([lost(2, 'a', true), lost(2, 'a')]);
  });

  it('deletes nothing for lost writes of unknown keys', () => {
    const result = salvaged([write('2.0', 'a'), wiped(write('3.0', 'a')), wiped(write('4.0', 'a'))]);
    expect([writesOf(result), result.lostWrites]).toEqual([['2.0 a'], [lost(3, null), lost(4, null)]]);
  });

  it('names the damaged rows that are not writes of keys', () => {
    const others: [string, number, Buffer][] = [
      ['key', Bucket.key, Buffer.alloc(16, '_')],
      ['key', Bucket.key, Buffer.alloc(17, 'x')],
      ['lease', Bucket.lease, Buffer.from('12345678')],
      ['authUsers', Bucket.authUsers, Buffer.from('operator_of_the_cluster')],
    ];
    const result = salvaged(others.map(([, bucket, key]) => wiped(stored(bucket, key, Buffer.from('v')))));
    expect(result.lostRows).toEqual(others.map(([bucket, , key]) => ({ bucket, key })));
    expect(result).toMatchObject({ foundRows: 4, rowCount: 0, lostWrites: [] });
  });

  it.each<[string, KvRow[], number[][]]>([
    [
      'a store that was never compacted',
      [],
      [
        [2, 3],
        [6, 6],
      ],
    ],
    ['a compacted store', [compactedAt('5.0')], [[6, 6]]],
    ['a store that is compacted up to its last row', [compactedAt('7.0')], []],
    [
      'a store whose compact revision is lost',
      [wiped(compactedAt('5.0'))],
      [
        [2, 3],
        [6, 6],
      ],
    ],
  ])('reports the revisions that have no row in %s', (_, meta, gaps) => {
    const rows = [write('4.0', 'a'), write('4.1', 'b'), wiped(write('5.0', 'c')), write('7.0', 'd')];
    expect(salvaged([...rows, ...meta]).gaps).toEqual(gaps);
  });
});

describe('the key of a damaged row', () => {
  // The row begins with 0a 01 'a', 10 and the create revision, 18 and the mod revision.
  it.each<[string, (row: KvRow) => KvRow, string | null]>([
    ['is mended if one bit of it has flipped', (row) => changed(row, { 2: 0x04 }), 'a'],
    ['is read if one bit of the checksum has flipped', (row) => changed(row, { [-1]: 0x10 }), 'a'],
    ['is read if its revision still follows it', torn, 'a'],
    ['is unknown if the row does not begin with a key', (row) => changed(row, { 0: 0x30 }), null],
    ['is unknown if no create revision follows', (row) => changed(row, { 3: 0x30 }), null],
    ['is unknown if the create revision is zero', (row) => changed(torn(row), { 4: 0x02 }), null],
    ['is unknown if no mod revision follows', (row) => changed(row, { 5: 0x30 }), null],
    ['is unknown if another mod revision follows', (row) => changed(row, { 6: 0x30 }), null],
    ['is unknown if the row cannot be parsed', wiped, null],
    ['is unknown if the row is shorter than a checksum', ([id, value]) => [id, value.subarray(0, 3)], null],
  ])('%s', (_, damage, key) => {
    expect(salvaged([damage(write('2.0', 'a'))]).lostWrites).toEqual([lost(2, key)]);
  });
});

describe('the salvage of a store with a checkpoint', () => {
  it('loses nothing if all rows are intact', () => {
    const rows = [write('2.0', 'a'), write('3.0', 'b'), write('3.1', 'a')];
    expect(salvaged(rows, 'a b,a').lostWrites).toEqual([]);
  });

  it('learns from it the keys of unreadable rows, old and deleted ones too', () => {
    const rows = [write('2.0', 'b'), wiped(write('2.1', 'a')), write('3.0', 'a'), wiped(write('4.0t', 'b'))];
    const result = salvaged(rows, 'b,a a -b');
    expect(result.lostWrites).toEqual([lost(2, 'a', true), lost(4, 'b')]);
    expect(writesOf(result)).toEqual(['2.0 b', '3.0 a', '4.0t b']);
  });

  it('finds the current values whose rows have vanished, and lists them by revision', () => {
    const result = salvaged([write('2.0', 'a')], 'a d c,b,e a');
    expect(result.lostWrites).toEqual([lost(3, 'd'), lost(4, 'c'), lost(4, 'b'), lost(4, 'e'), lost(5, 'a')]);
    expect(writesOf(result)).toEqual(['2.0 a', '3.0t d', '4.0t c', '4.1t b', '4.2t e', '5.0t a']);
  });

  it('does not miss the rows that a later compaction may have deleted', () => {
    expect(salvaged([write('9.0', 'a')], 'a a b -b').lostWrites).toEqual([]);
  });
});
