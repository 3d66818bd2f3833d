import { describe, expect, test } from 'vitest';
import { WalCursor } from '../../../../src/store/storage/wal/cursor.js';
import { segmentsAmong } from '../../../../src/store/storage/wal/index.js';
import type { Segment } from './by-hand.js';
import { entryRecord, entryRecords, hex, logOf, namesOf, stateRecord, thrownBy } from './by-hand.js';
import { DIR } from './harness.js';

function cursorOn(...segments: Segment[]) {
  const log = logOf(...segments);
  const names = segmentsAmong(log.disk.list(DIR));
  const cursor = new WalCursor(log.disk, DIR, names);
  const read = (from: number, last: number, maxBytes = 1 << 30, term = 1): string =>
    namesOf(cursor.read({ from, last, maxBytes, termAt: () => term }));
  return { ...log, names, read };
}

const twoSegments = () =>
  cursorOn(
    { records: [...entryRecords(1, 1, 1), stateRecord(1, 1n, 3), entryRecord(3, 1)] },
    { index: 4, records: entryRecords(4, 1, 1) },
  );

describe('one read of a WAL cursor', () => {
  test('returns the range across segments and hard states, and nothing beyond it', () => {
    const { read } = twoSegments();
    expect([read(2, 4), read(1, 1), read(5, 5)]).toEqual(['2@1 3@1 4@1', '1@1', '5@1']);
  });

  test('returns the entries that fit into the limit, and at least one', () => {
    const { read } = twoSegments();
    const { length } = entryRecord(1, 1).data;
    expect([read(1, 5, 2 * length), read(3, 5, 2 * length - 1), read(4, 5, 0)]).toEqual(['1@1 2@1', '3@1', '4@1']);
  });

  test('skips entries of another term', () => {
    const { read } = cursorOn({ records: [...entryRecords(1, 1, 1), ...entryRecords(1, 2, 2)] });
    expect(read(1, 2, 1000, 2)).toBe('1@2 2@2');
  });

  test('begins in the segment of its first entry', () => {
    const { disk, files, read } = twoSegments();
    disk.put(files[0]!.path, hex('01'));
    expect(read(4, 5)).toBe('4@1 5@1');
  });

  test('continues where the read before ended', () => {
    const { disk, files, read } = twoSegments();
    expect(read(1, 1)).toBe('1@1');
    disk.overwrite(files[0]!.path, 0, hex('ff'));
    expect(read(2, 3)).toBe('2@1 3@1');
  });

  test('continues in the next segment if that of the read before was released', () => {
    const { names, read } = twoSegments();
    expect(read(1, 3)).toBe('1@1 2@1 3@1');
    names.shift();
    expect(read(4, 5)).toBe('4@1 5@1');
  });

  test('ends after 2 MiB of records, even if it has not reached its entry', () => {
    // The head takes 56 bytes. The CRC of a skipped entry is not checked.
    const skipped = { type: 3, data: Buffer.alloc((2 << 20) - 56 - 18), crc: 1 };
    const { last, read } = cursorOn({ records: [skipped, entryRecord(1, 1)] });
    expect(last.offsets[1]).toBe(2 << 20);
    expect([read(1, 1), read(1, 1)]).toEqual(['', '1@1']);
  });

  test('counts only its own records against these 2 MiB', () => {
    const skipped = { type: 3, data: Buffer.alloc(1 << 20), crc: 1 };
    expect(cursorOn({ records: [skipped, ...entryRecords(1, 1, 1, 1)] }).read(1, 3)).toBe('1@1 2@1 3@1');
  });

  test.each([
    ['CRC mismatch', 27],
    ['a length word is malformed', 7],
  ])('fails with the file and the offset of damage: %s', (reason, within) => {
    const { disk, last, read } = twoSegments();
    disk.flipBit(last.path, last.offsets[1]! + within, 0);
    const error = { code: 'ERR_WAL_ROT', reason, file: last.path, offset: last.offsets[1] };
    expect(thrownBy(() => read(4, 5))).toMatchObject(error);
  });

  test.each([3, 6])('fails for entry %i, which is outside the segments', (index) => {
    const { names, read } = twoSegments();
    names.shift();
    const error = { code: 'ERR_WAL_MISSING', reason: `no segment has entry ${index}`, file: DIR };
    expect(thrownBy(() => read(index, index))).toMatchObject(error);
  });
});
