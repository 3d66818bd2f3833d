import { expect, test } from 'vitest';
import { WalError } from '../../../../src/store/storage/wal/index.js';

test('the message of a WalError names the file and the byte, as far as they are known', () => {
  expect(new WalError('ERR_WAL_ROT', 'bad', '/a.wal', 16).message).toBe('/a.wal at byte 16: bad');
  expect(new WalError('ERR_WAL_ROT', 'bad', '/a.wal', 0).message).toBe('/a.wal at byte 0: bad');
  expect(new WalError('ERR_WAL_ROT', 'bad', '/a.wal').message).toBe('/a.wal: bad');
  expect(new WalError('ERR_WAL_ROT', 'bad')).toMatchObject({ name: 'WalError', message: 'bad', file: '', offset: -1 });
});

test('a WalError has a cause only if it was given one', () => {
  const cause = new Error('EIO');
  expect(new WalError('ERR_WAL_IO', 'bad', '', -1, cause).cause).toBe(cause);
  expect('cause' in new WalError('ERR_WAL_IO', 'bad')).toBe(false);
});
