import { describe, expect, test } from 'vitest';
import type { KvBatch } from '../../../../src/base/util/interfaces/env.js';
import { BatchFill } from '../../../../src/store/storage/backend/batch-fill.js';
import type { LayerRow } from '../../../../src/store/storage/backend/layer.js';
import { Layer, mergeRuns } from '../../../../src/store/storage/backend/layer.js';
import { Overlay } from '../../../../src/store/storage/backend/overlay.js';
import { ALL, b, range, text } from './rig.js';

/** A checksum whose four bytes read `CRC!`. */
const CRC = 0x43524321;

/** Writes rows such as `a=1`, and deletes those such as `b`. */
function write<T extends Layer | Overlay>(layer: T, rows: string, bucket = 1): T {
  for (const row of rows.split(' ')) {
    const [key, value] = row.split('=');
    layer.set(bucket, b(key!), value === undefined ? null : b(value), value === undefined ? 7 : CRC);
  }
  return layer;
}

const shown = (rows: LayerRow[]) => rows.map(({ id, value }) => (value === null ? id : `${id}=${value}`)).join(' ');

describe('a layer', () => {
  const ORDERS = [
    ['in order', 'b=1 bb=2 d f= h=5'],
    ['in reverse order', 'h=5 f= d bb=2 b=1'],
    ['in mixed order', 'bb=2 f= d b=1 h=5'],
    ['twice, in order', 'b bb=old d=old f=old h=old b=1 bb=2 d f= h=5'],
    ['twice, in reverse order', 'h=old f=old d=old bb b=old h=5 f= d bb=2 b=1'],
  ];

  test.each(ORDERS)('finds the last write of rows that were written %s', (_, rows) => {
    const layer = write(new Layer(), rows);
    const find = (keys: string) => keys.split(' ').map((key) => text(layer.find(1, b(key))));
    expect(find('b bb d f h')).toEqual(['1', '2', null, '', '5']);
    expect(find('a ba bbb e i')).toEqual(new Array(5).fill(undefined));
    expect([layer.find(2, b('b')), layer.rowCount]).toEqual([undefined, 5]);
  });

  test.each(ORDERS)('returns sorted ranges of rows that were written %s', (_, rows) => {
    const layer = write(new Layer(), rows);
    expect(shown(layer.range(1, ...ALL))).toBe('b=1 bb=2 d f= h=5');
    expect(shown(layer.range(1, b('bb'), b('f')))).toBe('bb=2 d');
    expect([layer.range(1, b('i'), b('z')), layer.range(2, ...ALL)]).toEqual([[], []]);
  });

  test('leaves a range as it was when its rows change, and has the changes in the next', () => {
    const layer = write(new Layer(), 'c=1 a=1');
    const before = layer.range(1, ...ALL);
    write(layer, 'c=2 a=2 b=2');
    expect([shown(before), shown(layer.range(1, ...ALL))]).toEqual(['a=1 c=1', 'a=2 b=2 c=2']);
  });

  test('copies the values that it is given', () => {
    const [layer, value] = [new Layer(), b('1')];
    for (const key of 'ba') layer.set(1, b(key), value, CRC);
    value.fill('2');
    expect(shown(layer.range(1, ...ALL))).toBe('a=1 b=1');
  });

  test.each(['a', 'z a'])('counts the bytes of a value that is written after the deletions %s', (deletions) => {
    const layer = write(new Layer(), deletions);
    const before = layer.bytes;
    write(layer, `b=${'v'.repeat(10_000)}`);
    expect((layer.bytes - before) / 10_000).toBeCloseTo(1, 1);
  });

  test('keeps rows that fill many pages, and a row larger than a page', () => {
    const layer = new Layer();
    const values = range(0, 150).map((n) => Buffer.alloc(n === 100 ? 70_000 : 1000 + n, n));
    for (const [n, value] of values.entries()) layer.set(1, Buffer.of(n), value, CRC);
    expect(values.filter((value, n) => !layer.find(1, Buffer.of(n))?.equals(value))).toEqual([]);
  });

  test('gives a flush the stored form of each row, and lends it only the rows in pages', () => {
    const layer = write(write(new Layer(), 'x=9', 10), 'c=3 d bb=22 a');
    const rows: unknown[] = [];
    const batch: KvBatch = {
      put: (key, value, isKept = false) => rows.push([text(key), text(value), isKept]),
      del: (key, valueBytes) => rows.push([text(key), valueBytes]),
      write: () => {},
    };
    const bytes = layer.lists().map((list) => range(0, list.count).map((i) => list.addTo(i, batch)));
    expect(rows).toEqual([
      ['\x01c', '3CRC!', true],
      ['\x01d', 7],
      ['\x01a', 7],
      ['\x01bb', '22CRC!', false],
      ['\x0ax', '9CRC!', true],
    ]);
    expect(bytes).toEqual([[3, 2], [1, 4], [3]]);
  });
});

test.each([
  ['a=new c=new e=new', 'b=old c=old d=old', 'a=new b=old c=new d=old e=new'],
  ['b=new c=new', 'a=old b=old d=old e=old', 'a=old b=new c=new d=old e=old'],
  ['a=new', 'a=old', 'a=new'],
])('a merge of %s with %s is sorted, and prefers the newer row', (newer, older, expected) => {
  const rowsOf = (rows: string) => write(new Layer(), rows).range(1, ...ALL);
  expect(shown(mergeRuns(rowsOf(newer), rowsOf(older)))).toBe(expected);
});

describe('an overlay', () => {
  test('shows newer writes over the rows of a flush, until that has ended', () => {
    const overlay = write(new Overlay(), 'a=1 b=1 c=1');
    overlay.freeze();
    write(overlay, 'b c=2');
    expect([...'abcd'].map((key) => text(overlay.find(1, b(key))))).toEqual(['1', null, '2', undefined]);
    expect(shown(overlay.range(1, ...ALL))).toBe('a=1 b c=2');
    const { bytes, activeBytes } = overlay;
    expect(activeBytes).toBeLessThan(bytes);
    expect(() => overlay.freeze()).toThrow('one flush at a time');
    overlay.thaw();
    expect(shown(overlay.range(1, ...ALL))).toBe('b c=2');
    expect(overlay.bytes).toBe(activeBytes);
    overlay.drop();
    expect(overlay.range(1, ...ALL)).toEqual([]);
  });
});

test.each([
  ['all rows at once if they fit', [2, 1], 1, ['a0 a1 b0 done']],
  ['three rows in each turn, across lists', [2, 0, 5], 1, ['a0 a1 c0', 'c1 c2 c3', 'c4 done']],
  ['no further row in a turn after 1 MiB', [3, 2], 1 << 19, ['a0 a1', 'a2 b0', 'b1 done']],
])('a batch is filled with %s', (_, counts, rowBytes, expected) => {
  const turns: string[][] = [];
  const due: (() => void)[] = [];
  const note = (what: string) => turns.at(-1)!.push(what);
  const addTo = (list: number) => (position: number) => {
    note(`${'abc'[list]}${position}`);
    return rowBytes;
  };
  const lists = counts.map((count, list) => ({ count, addTo: addTo(list) }));
  const fill = new BatchFill({ defer: (fn) => void due.push(fn), set: () => 0, clear: () => {} }, 3);
  due.push(() => fill.fill({} as KvBatch, lists, () => note('done')));
  while (due.length > 0 && turns.push([]) < 10) due.shift()!();
  expect(turns.map((turn) => turn.join(' '))).toEqual(expected);
});
