import { describe, expect, test } from 'vitest';
import { crc32c } from '../../../../src/base/util/bytes/crc32c.js';
import { be64, fromBe64 } from '../../../../src/store/storage/backend/counters.js';
import { BackendError, BUCKET_NAMES, Bucket } from '../../../../src/store/storage/backend/index.js';
import { bucketEnd, continueCrc, RowWriter, rowCrc, unsealed } from '../../../../src/store/storage/backend/row.js';
import { b, failure, ioError, stored, text } from './rig.js';

describe('a stored row', () => {
  test.each(['', 'value'])('gives back the value %j', (value) => {
    expect(text(unsealed(b('\x01key'), stored('\x01key', value)))).toBe(value);
  });

  test.each([
    ['\x03ab', b('abc'), 'row lease/6162 has 3 bytes'],
    ['\x01ab', stored('\x01other', 'value'), 'row key/6162 fails its checksum'],
    ['\x63ab', b('value'), 'row bucket 99/6162 fails its checksum'],
  ])('that is damaged is named by its bucket and key (%j)', (key, bytes, words) => {
    expect(() => unsealed(b(key), bytes)).toThrow(failure('ERR_CORRUPT', words));
  });

  test('continues a running checksum by its own checksum alone', () => {
    const crc = rowCrc(Bucket.lease, b('key'), b('value'));
    expect(continueCrc(crc32c(b('before')), Bucket.lease, crc, 8) >>> 0).toBe(crc32c(b('beforekeyvalue')) >>> 0);
  });

  test('is encoded whatever the sizes of the rows before it', () => {
    const writer = new RowWriter();
    const sizes = [
      [1, 0],
      [63, 4092],
      [64, 4093],
      [2, 1],
      [2, 9000],
      [300, 5],
    ] as const;
    for (const [keyBytes, valueBytes] of sizes) {
      const [id, value] = ['\xe9'.repeat(keyBytes), 'v'.repeat(valueBytes)];
      writer.set(Bucket.meta, id, b(value));
      expect([text(writer.key), text(writer.value)]).toEqual([`\x02${id}`, text(stored(`\x02${id}`, value))]);
    }
  });
});

describe('the disk format', () => {
  test('has fixed numbers for the buckets of etcd', () => {
    const names = 'keel key meta lease auth authUsers authRoles members members_removed alarm cluster'.split(' ');
    expect(BUCKET_NAMES).toEqual(names);
    for (const [name, number] of Object.entries(Bucket))
      expect(names[number]).toBe(name.replace('Removed', '_removed'));
    expect(bucketEnd(Bucket.cluster)).toEqual(Buffer.of(11));
  });

  test('has numbers as eight big-endian bytes', () => {
    expect(be64(0x1234_8000_0001).toString('hex')).toBe('0000123480000001');
    expect(fromBe64(Buffer.from('0000123480000001', 'hex'))).toBe(0x1234_8000_0001);
  });
});

describe('an error of the backend', () => {
  test.each([
    ['ERR_LOCKED', 'ERR_LOCKED'],
    ['ERR_CORRUPT', 'ERR_CORRUPT'],
    ['ERR_MISSING', 'ERR_CORRUPT'],
    ['ENOENT', 'ERR_CORRUPT'],
    ['ENOSPC', 'ERR_IO'],
  ])('wraps %s of the store as %s, with its cause', (given, code) => {
    const cause = ioError(given);
    const err = BackendError.from(cause, 'reading');
    expect(err).toMatchObject({ name: 'BackendError', code, message: `reading: injected ${given}` });
    expect(err.cause).toBe(cause);
    expect(BackendError.from(err, 'again')).toBe(err);
  });

  test('wraps what is no error, and has no cause unless it is given one', () => {
    expect(BackendError.from(null, 'reading')).toMatchObject({ code: 'ERR_IO', message: 'reading: null' });
    expect('cause' in new BackendError('ERR_IO', 'failed')).toBe(false);
  });
});
