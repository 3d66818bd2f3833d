import { describe, expect, test } from 'vitest';
import { SegmentReader } from '../../../../src/store/storage/wal/segment-reader.js';
import { frameOf, framesOf, hex } from './by-hand.js';
import { WatchedDisk } from './watched-disk.js';

const [KIB, MIB] = [1 << 10, 1 << 20];

function readerOf(bytes: Buffer, size?: number) {
  const disk = new WatchedDisk();
  disk.put('/segment', bytes, size);
  return { disk, reader: new SegmentReader(disk, '/segment') };
}

describe('the reader of a segment', () => {
  test.each([0, 1, 7, 8, 100])('finds the end in a file of %i zeros', (size) => {
    const { disk, reader } = readerOf(Buffer.alloc(size));
    expect([reader.next(), reader.reason]).toEqual(['end', '']);
    expect(disk.reads).toEqual(size === 0 ? [] : [size]);
  });

  test.each([
    ['08 04 10 00', 4, 0, ''],
    ['08 7f 10 80 01', 127, 128, ''],
    ['08 02 10 ff ff ff ff 0f', 2, 2 ** 32 - 1, ''],
    ['08 02 10 05 1a 02 61 62', 2, 5, 'ab'],
    ['08 02 10 05 1a 00', 2, 5, ''],
  ])('reads the record %s', (record, type, crc, data) => {
    const { reader } = readerOf(frameOf(hex(record)));
    expect([reader.next(), reader.type, reader.crc, reader.data.toString()]).toEqual(['record', type, crc, data]);
  });

  test('stays at a record until it is accepted, and forgets the data of the one before', () => {
    const { reader } = readerOf(Buffer.concat([frameOf(hex('08 02 10 05 1a 01 61')), frameOf(hex('08 04 10 05'))]));
    expect([reader.next(), reader.next(), reader.offset, reader.type]).toEqual(['record', 'record', 0, 2]);
    reader.accept();
    expect([reader.next(), reader.offset, reader.type, reader.data.length]).toEqual(['record', 16, 4, 0]);
    reader.accept();
    expect([reader.next(), reader.offset]).toEqual(['end', 32]);
  });

  test.each([
    ['a length word is cut short', '00 00 00 00 00 00 01'],
    ["a record of 8 bytes passes the file's end", '08 00 00 00 00 00 00 00'],
    ["a record of 8 bytes passes the file's end", '08 00 00 00 00 00 00 00  08 02 10 05 1a 02 61'],
    ["a record of 4294967296 bytes passes the file's end", '00 00 00 00 01 00 00 00  08 04 10 00'],
    ['a length word is malformed', '00 00 00 00 00 00 00 80'],
    ['a length word is malformed', '04 00 00 00 00 00 00 04  08 04 10 00 00 00 00 00'],
    ['a record is cut short', '04 00 00 00 00 00 00 84  08 04 10 00'],
    ['a record is cut short', '04 00 00 00 00 00 00 84  08 04 10 00 00 00 00'],
    ['padding is not zero', '04 00 00 00 00 00 00 84  08 04 10 00 01 00 00 00'],
    ['padding is not zero', '04 00 00 00 00 00 00 84  08 04 10 00 00 00 00 01'],
  ])('reports that %s in %s', (reason, bytes) => {
    const { reader } = readerOf(hex(bytes));
    expect([reader.next(), reader.reason, reader.offset]).toEqual(['damage', reason, 0]);
  });

  test.each([
    ['no CRC', '08 04 10'],
    ['another tag than that of the type', '09 04 10 00'],
    ['a type of two bytes', '08 80 10 00'],
    ['another tag than that of the CRC', '08 04 11 00'],
    ['a CRC that does not end', '08 04 10 80'],
    ['a CRC that is longer than it needs to be', '08 04 10 81 00'],
    ['a CRC of 33 bits', '08 04 10 ff ff ff ff 10'],
    ['a CRC of six bytes', '08 04 10 ff ff ff ff 8f 01'],
    ['another tag than that of the data', '08 02 10 05 1b 01 61'],
    ['no length of the data', '08 02 10 05 1a'],
    ['no length of the data, and a CRC that would fit as the length', '08 02 10 06 1a'],
    ['a length that is longer than it needs to be', '08 02 10 05 1a 81 00 61'],
    ['less data than its length says', '08 02 10 05 1a 02 61'],
    ['more data than its length says', '08 02 10 05 1a 01 61 62'],
  ])('refuses a record with %s', (_, record) => {
    const { reader } = readerOf(frameOf(hex(record)));
    expect([reader.next(), reader.reason]).toEqual(['damage', 'a record is malformed']);
  });

  test('reads a small file once, and again only to go back before the first byte that it read', () => {
    const { bytes, offsets } = framesOf(['a', 'b', 'c'].map((text) => ({ type: 2, data: Buffer.from(text) })));
    const { disk, reader } = readerOf(bytes);
    const texts = [1, 2, 1, 0, 2].map((i) => {
      reader.offset = offsets[i]!;
      reader.next();
      return reader.data.toString();
    });
    expect(texts.join('')).toBe('bcbac');
    expect(disk.reads).toEqual([bytes.length - offsets[1]!, bytes.length]);
  });

  test('reads 1 MiB at a time, or one whole record if that is larger', () => {
    const frame = frameOf(Buffer.concat([hex('08 02 10 05 1a 80 80 40'), Buffer.alloc(MIB, 1)]));
    const { disk, reader } = readerOf(frame, 3 * MIB);
    expect([reader.next(), reader.data.length, reader.data.at(-1)]).toEqual(['record', MIB, 1]);
    expect(disk.reads).toEqual([MIB, MIB + 8]);
  });
});

describe('the search for a byte that is not zero', () => {
  test.each([
    { at: 9, found: -1 },
    { at: 10, found: 10 },
    { at: 64 * KIB + 10, found: 64 * KIB + 10 },
    { at: 128 * KIB + 9, found: 128 * KIB + 9 },
    { at: 128 * KIB + 10, found: -1 },
  ])('in 128 KiB from byte 10 gives $found for a byte at $at', ({ at, found }) => {
    const { disk, reader } = readerOf(Buffer.alloc(0), 200 * KIB);
    disk.flipBit('/segment', at, 0);
    expect(reader.nonZeroBehind(10, 128 * KIB)).toBe(found);
  });

  test('reads 64 KiB at a time, and nothing beyond the end of the file', () => {
    const { disk, reader } = readerOf(Buffer.alloc(0), 100 * KIB);
    expect(reader.nonZeroBehind(0, MIB)).toBe(-1);
    expect(disk.reads).toEqual([64 * KIB, 36 * KIB]);
  });

  test('ends at once if the file has shrunk meanwhile', () => {
    const { disk, reader } = readerOf(Buffer.alloc(0), MIB);
    disk.put('/segment', Buffer.alloc(0));
    expect(reader.nonZeroBehind(0, MIB)).toBe(-1);
    expect(disk.reads).toHaveLength(1);
  });
});
