import { describe, expect, test } from 'vitest';
import { Entry } from '../../../../../src/base/wire/index.js';
import {
  continues,
  heartbeatName,
  linkOf,
  linksDiffer,
  logName,
  markOf,
  parseFile,
  parseSnapshots,
  snapshotName,
  sumName,
  wrongSize,
} from '../../../../../src/store/server/backup/layout/layout.js';
import type { TestFile } from '../files.js';
import { log, markAt, snapshot } from '../files.js';

const MARK = { index: 12, revision: 7, earliest: 1000, time: 2000, link: 0xab };
const STEM = '0000000000000012-7-1000-2000-000000ab';
const listed = ({ name, size }: { name: string; size?: number }) => ({ name, size: size ?? 0, modifiedAt: 1 });
const fieldsOf = ({ bytes: _bytes, sumName: _sumName, ...fields }: TestFile) => fields;

test('the names of files are those of the documented layout', () => {
  const sum = { size: 345, crc: 0xcd };
  const logNamed = (is: boolean) => logName('h', { ...MARK, first: 9, isResumed: is, isEncrypted: is }, sum);
  expect(logNamed(false)).toBe(`v2/h/log/${STEM}-9-345-000000cd.log`);
  expect(logNamed(true)).toBe(`v2/h/log/${STEM}-9-345-000000cd.resumed.log.age`);
  expect(snapshotName('h', MARK, '0f', false)).toBe(`v2/h/snapshots/${STEM}-0f.snap`);
  expect(snapshotName('h', MARK, '0f', true)).toBe(`v2/h/snapshots/${STEM}-0f.snap.age`);
  expect(sumName(`v2/h/snapshots/${STEM}-0f.snap.age`, sum)).toBe(`v2/h/snapshots/${STEM}-0f-345-000000cd.sum`);
  expect(heartbeatName('h', 12, '0f')).toBe('v2/h/pulses/000000000012-0f');
});

describe('a name is parsed', () => {
  test.each([
    { mark: { earliest: 5 } },
    { isResumed: true },
    { key: 'k' },
    { isResumed: true, key: 'k' },
    { layout: 1 },
    { layout: 1, isResumed: true },
  ])('for a file of the log with %j', (options) => {
    const file = log(10, 12, options);
    expect(parseFile(listed(file))).toEqual(fieldsOf(file));
    expect(markOf(file)).toEqual({ ...markAt(12), ...options.mark });
  });

  test('for snapshots of both layouts, which get their sums and the order of the log', () => {
    const [a, b, c, d] = [snapshot(2), snapshot(3, { layout: 1 }), snapshot(4, { key: 'k' }), snapshot(5)];
    const objects = [b, { name: c.sumName! }, d, a, { name: a.sumName! }, c, { name: 'v2/h/snapshots/README' }];
    expect(parseSnapshots(objects.map(listed))).toEqual([a, b, c, { ...d, sum: null }].map(fieldsOf));
  });
});

test.each([
  `v2/h/log/${STEM}-0-345-000000cd.log`,
  `v2/h/log/${STEM}-9.log`,
  `v2/h/log/${STEM}-9-345-000000cd.log.tmp`,
  `old/v2/h/snapshots/${STEM}-0f.snap`,
  `v2/h/snapshots/.partial/${STEM}-0f.snap`,
  'v2/h/pulse',
])('%s is neither a snapshot nor a file of the log', (name) => {
  expect(parseFile(listed({ name }))).toBeNull();
});

describe('the link of an entry', () => {
  const linkWith = (term: number, changedByte: number) => {
    const data = Buffer.alloc(300);
    data[changedByte] = 1;
    return linkOf(new Entry(0, term, 1, data));
  };

  test('covers its term and 128 bytes at each end', () => {
    const plain = linkWith(1, -1);
    expect(linkWith(2, -1)).not.toBe(plain);
    const isCovered = [0, 127, 128, 171, 172, 299].map((at) => linkWith(1, at) !== plain);
    expect(isCovered).toEqual([true, true, false, false, true, true]);
  });

  test('is never 0, which stands for an unknown link that differs from no other', () => {
    expect(linkOf(new Entry(0, 0, 1, Buffer.alloc(0)))).toBe(1);
    expect(linksDiffer(1, 2)).toBe(true);
    expect(linksDiffer(2, 2)).toBe(false);
    expect(linksDiffer(0, 2)).toBe(false);
    expect(linksDiffer(2, 0)).toBe(false);
  });
});

test('a list shows that a file is damaged if it is empty, or has another size than its sum', () => {
  const error = (size: number, sum: number | null) =>
    wrongSize({ ...log(1, 1), name: 'f', size, sum: sum === null ? null : { size: sum, crc: 0 } });
  expect([error(5, 5), error(5, null)]).toEqual([null, null]);
  expect(error(4, 5)).toMatchObject({ name: 'DamagedFile', message: 'f has 4 bytes, not 5' });
  expect(error(0, null)?.message).toBe('f is empty');
});

test('a file continues each state whose next entry it has', () => {
  expect([3, 4, 6, 7].map((index) => continues(log(5, 7), index))).toEqual([false, true, true, false]);
});
