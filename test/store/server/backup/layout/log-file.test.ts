import { describe, expect, test } from 'vitest';
import type { LogRecord } from '../../../../../src/store/server/backup/layout/log-file.js';
import {
  bodyBytes,
  decodeLogFile,
  logFileBytes,
  writeBody,
  writeLogFile,
} from '../../../../../src/store/server/backup/layout/log-file.js';
import { log, logBytes, markAt, put, record, u32, withCrc } from '../files.js';

const outline = (records: LogRecord[]) => records.map((r) => ({ ...r, entries: r.entries.map(({ index }) => index) }));
const twoRecords = () => [record(5, 6, { earliest: 7 }), record(7)];

function decode(after: { index: number; link: number } | null, linkBefore = markAt(4).link) {
  return outline(decodeLogFile(log(5, 7), logBytes(twoRecords(), linkBefore), after));
}

test('a file of the log is written in the documented format', () => {
  const records = twoRecords().map((r) => ({
    ...r,
    body: writeBody(Buffer.alloc(bodyBytes(r.entries)), r.revision, r.entries),
  }));
  const bytes = writeLogFile(Buffer.alloc(logFileBytes(records)), 77, records, (bounds) => bounds);
  expect(bytes.toString('hex')).toBe(logBytes(twoRecords(), 77).toString('hex'));
});

describe('a file of the log gives', () => {
  test('its records with their bounds and revisions', () => {
    expect(decode(null)).toEqual(outline(twoRecords()));
    expect(decode(markAt(4))).toEqual(outline(twoRecords()));
  });

  test('only the entries after the state that it continues', () => {
    expect(decode(markAt(5)).map(({ entries }) => entries)).toEqual([[6], [7]]);
    expect(decode(markAt(6)).map(({ entries }) => entries)).toEqual([[7]]);
  });

  test('its records if either link is unknown', () => {
    expect(decode({ index: 4, link: 0 })).toHaveLength(2);
    expect(decode(markAt(4), 0)).toHaveLength(2);
  });

  test.each([
    [1, [0, 60_000]],
    [2, [50_000, 60_000]],
  ])('in layout %d the lower bounds %j to records of two terms', (layout, expected) => {
    const records = [record(5), record(6, 6, { entries: [put(6, 2)] })];
    const decoded = decodeLogFile(log(5, 6, { layout, records }), logBytes(records, 0, layout), null);
    expect(decoded.map(({ earliest }) => earliest)).toEqual(expected);
    expect(decoded.map(({ time }) => time)).toEqual([50_000, 60_000]);
  });
});

describe('a file of the log is refused', () => {
  const good = () => logBytes(twoRecords(), 0);

  test.each([4, 5])('if a copy of the cluster has another entry %d', (index) => {
    expect(() => decode({ index, link: 99 })).toThrow('does not continue the files before it: a copy of the cluster');
  });

  test.each<[string, () => Buffer]>([
    ['is empty', () => Buffer.alloc(0)],
    ['is shorter than its head', () => withCrc(Buffer.from('KEELBLG2123'))],
    ['lacks its last byte', () => good().subarray(0, -1)],
  ])('for its checksum if it %s', (_, bytes) => {
    expect(() => decodeLogFile(log(5, 7), bytes(), null)).toThrow('fails its checksum: it is cut short or changed');
  });

  test.each<[string, () => Buffer]>([
    ['has no records', () => logBytes([], 0)],
    ['is of another format', () => withCrc(Buffer.from('KEELBLG3'), good().subarray(8, -4))],
    ['has bytes after its records', () => withCrc(good().subarray(0, -4), u32(0))],
    ['begins at another entry', () => logBytes([record(6, 7)], 0)],
    ['has its entries out of order', () => logBytes([record(6), record(5), record(7)], 0)],
    ['ends with another entry', () => logBytes([record(5, 6), record(7, 7, { entries: [put(7, 2)] })], 0)],
  ])('for its content if it %s', (_, bytes) => {
    expect(() => decodeLogFile(log(5, 7), bytes(), null)).toThrow('does not hold the entries that its name says');
  });

  test('if its name has a later index than its last entry', () => {
    expect(() => decodeLogFile({ ...log(5, 7), index: 8 }, good(), null)).toThrow('does not hold the entries');
  });
});
