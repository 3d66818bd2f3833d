import { describe, expect, test } from 'vitest';
import { WalEncoder } from '../../../../src/store/storage/wal/encoder.js';
import { crcRecord, framesOf, hex, stateRecord } from './by-hand.js';

function encoded(...datas: Buffer[]) {
  const encoder = new WalEncoder(7);
  encoder.begin(datas.reduce((sum, data) => sum + WalEncoder.room(data.length), 0));
  for (const data of datas) encoder.record(2, data);
  return { bytes: encoder.bytes, crc: encoder.crc, chunks: encoder.finish() };
}

describe('the encoder of the write-ahead log', () => {
  test.each([[[0, 1, 2, 3, 4, 5, 6, 7, 8]], [[127, 128]], [[2047, 2048, 3, 2049, 16_384]]])(
    "writes records with %j bytes of data in etcd's frames",
    (sizes) => {
      const datas = sizes.map((size) => Buffer.alloc(size, 'data'));
      const { bytes, crc, chunks } = encoded(...datas);
      const records = datas.map((data) => ({ type: 2, data }));
      const expected = framesOf(records, 7);
      expect(Buffer.concat(chunks).equals(expected.bytes)).toBe(true);
      expect([bytes, crc]).toEqual([expected.end, expected.crc]);
    },
  );

  test('copies data below 2 KiB into one chunk, and neither copies nor reserves room for larger data', () => {
    const [small, large] = [Buffer.alloc(2047, 1), Buffer.alloc(2048, 1)];
    expect(encoded(small, small).chunks).toHaveLength(1);
    expect(encoded(small, large).chunks[1]).toBe(large);
    expect(WalEncoder.room(2048)).toBe(WalEncoder.room(0));
  });

  test('hands out no empty chunk, whatever padding follows large data', () => {
    for (let size = 2048; size < 2056; size++) {
      expect(encoded(Buffer.alloc(size, 1)).chunks.map((chunk) => chunk.length)).not.toContain(0);
    }
  });

  test('writes each hard state with its own vote', () => {
    const states = [0n, 5n, 5n, 2n ** 64n - 1n, 0n].map((vote, i) => ({ term: 2 ** (13 * i), vote, commit: 300 * i }));
    const encoder = new WalEncoder(0);
    encoder.begin(states.length * WalEncoder.stateRoom);
    for (const state of states) encoder.hardState(state);
    const expected = framesOf(states.map(({ term, vote, commit }) => stateRecord(term, vote, commit)));
    expect(Buffer.concat(encoder.finish())).toEqual(expected.bytes);
  });

  test('fills its buffer to the last byte, and refuses a record that does not fit', () => {
    const encoder = new WalEncoder(0);
    encoder.begin(16);
    encoder.record(4, crcRecord().data);
    expect(encoder.finish()).toEqual([hex('04 00 00 00 00 00 00 84  08 04 10 00 00 00 00 00')]);
    encoder.begin(15);
    expect(() => encoder.record(4, crcRecord().data)).toThrow('the batch outgrew its buffer');
  });
});
