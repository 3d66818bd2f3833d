import { describe, expect, test } from 'vitest';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import { decodeMark, encodeBoth, encodeMark, encodePromise, readMark } from '../../../../src/store/storage/wal/mark.js';
import { hex } from './by-hand.js';
import { DIR, IDENTITY, MARK } from './harness.js';
import { WatchedDisk } from './watched-disk.js';

const FIELDS = [
  '4b45454c53594e43 02000000 01000000', // KEELSYNC, version, flags
  '0300000001000000 0400000002000000 0800000003000000', // counter, sequence, offset
  'efbeadde 00000000', // running CRC, zero
  '0500000004000000 feffffffffffffff', // term, vote
  '4d696421c5059e8e 328c3a4e1918f8cd', // node id, cluster id
].join('');

const CONTENT = {
  counter: 2 ** 32 + 3,
  sequence: 2 * 2 ** 32 + 4,
  offset: 3 * 2 ** 32 + 8,
  crc: 0xdeadbeef,
  uncertain: true,
  term: 4 * 2 ** 32 + 5,
  vote: 2n ** 64n - 2n,
  metadata: IDENTITY,
};

function withCrc(fields: string): Buffer {
  const slot = Buffer.concat([hex(fields)], 84);
  slot.writeUInt32LE(crc32c(hex(fields)), 80);
  return slot;
}

const slotOf = (counter: number): Buffer => encodeMark(counter, 1, 8, 9, false, encodePromise(null, IDENTITY));

describe('a slot of the mark', () => {
  test('has the documented layout', () => {
    const { counter, sequence, offset, crc, term, vote } = CONTENT;
    const promise = encodePromise({ term, vote, commit: 1 }, IDENTITY);
    expect(encodeMark(counter, sequence, offset, crc, true, promise)).toEqual(withCrc(FIELDS));
    expect(decodeMark(withCrc(FIELDS))).toEqual(CONTENT);
  });

  test('has term 0 and no vote before the first hard state', () => {
    expect(decodeMark(slotOf(1))).toMatchObject({ term: 0, vote: 0n, uncertain: false });
  });

  test('is unreadable if it is short, damaged, of another version or no mark at all', () => {
    expect(decodeMark(withCrc(FIELDS).subarray(0, 83))).toBeNull();
    expect(decodeMark(withCrc(FIELDS).fill(9, 50, 51))).toBeNull();
    expect(decodeMark(withCrc(FIELDS.replace(' 02000000', ' 03000000')))).toBeNull();
    expect(decodeMark(withCrc(FIELDS.replace('4b45', '4c45')))).toBeNull();
  });
});

describe('the file of the mark', () => {
  const fileOf = (first: Buffer, second: Buffer): Buffer => Buffer.concat([first, Buffer.alloc(4096 - 84), second]);

  test('has even counters at byte 0 and odd ones at byte 4096', () => {
    const both = (counter: number) => encodeBoth(counter, 1, 8, 9, false, encodePromise(null, IDENTITY));
    expect(both(4).equals(fileOf(slotOf(4), slotOf(5)))).toBe(true);
    expect(both(5).equals(fileOf(slotOf(6), slotOf(5)))).toBe(true);
  });

  test.each([
    [4, 5, 5],
    [6, 5, 6],
    [null, 5, 5],
    [4, null, 4],
    [null, null, undefined],
  ])('with the readable counters %s and %s gives %s', (first, second, newest) => {
    const disk = new WatchedDisk();
    const slot = (counter: number | null) => (counter === null ? Buffer.alloc(84, 1) : slotOf(counter));
    expect(readMark(disk, DIR)).toBeNull();
    disk.put(MARK, fileOf(slot(first), slot(second)));
    expect(readMark(disk, DIR)?.counter).toBe(newest);
  });
});
