import { describe, expect, test } from 'vitest';
import { checkSum, gather, plainBytes, storedBytes } from '../../../../../src/store/server/backup/layout/file-bytes.js';
import { DamagedFile } from '../../../../../src/store/server/backup/layout/layout.js';
import type { LogOptions } from '../files.js';
import { log } from '../files.js';
import { errorWith, Machine } from '../machine.js';

function setUp(options: LogOptions = {}) {
  const machine = new Machine();
  const { objects, env } = machine;
  const file = log(1, 1, { plain: Buffer.from('content'), ...options });
  objects.add(file);
  const check = (listed = file) => machine.run(checkSum(storedBytes(objects, listed)));
  const read = (...identities: string[]) => {
    const plain = plainBytes({ store: objects, packer: env.packer, identities }, file, storedBytes(objects, file));
    return machine.run(gather(plain)).toString();
  };
  return { machine, objects, file, check, read, damaged: (why: string) => `${file.name} ${why}` };
}

describe('the stored bytes of a file', () => {
  test('of a large file come whole and in several chunks, each of which is reported', () => {
    const { machine, objects, file } = setUp({ stored: Buffer.alloc(5 << 20, 'abc') });
    const sizes: number[] = [];
    const bytes = machine.run(gather(storedBytes(objects, file, (size) => sizes.push(size))));
    expect(bytes.equals(file.bytes)).toBe(true);
    expect(sizes.reduce((sum, size) => sum + size)).toBe(file.size);
    expect(sizes.length).toBeGreaterThan(1);
  });

  test('end at the listed size, also if the destination answers with fewer bytes than were asked for', () => {
    const { machine, objects, file } = setUp({ stored: Buffer.from('abcde') });
    objects.read = (_, at, length, done) => done(null, Buffer.from('abcdefgh').subarray(at, at + Math.min(length, 2)));
    expect(machine.run(gather(storedBytes(objects, file))).toString()).toBe('abcde');
  });

  test('are not read if the list shows a wrong size', () => {
    const { objects, file, check, damaged } = setUp();
    expect(() => check({ ...file, size: 3 })).toThrow(damaged('has 3 bytes'));
    expect(objects.calls).toEqual([]);
  });

  test('count as damaged if they have changed, are cut short or are gone', () => {
    const { objects, file, check, damaged } = setUp();
    objects.flip(file.name);
    expect(check).toThrow(damaged('fails its checksum'));
    objects.set(file.name, file.bytes.subarray(0, 5));
    expect(check).toThrow(damaged('is cut short'));
    objects.stored.clear();
    expect(check).toThrow(damaged('is gone'));
  });

  test.each(['EACCES', 'EPERM', 'EIO', 'EISDIR', 'EBADMSG', 'EUCLEAN', 'ERR_S3_DENIED', 'ERR_S3_OBJECT'])(
    'count as damaged after the error %s',
    (code) => {
      const { objects, check, damaged } = setUp();
      objects.disturb(/read/, errorWith(code, 'no'));
      expect(check).toThrow(DamagedFile);
      expect(check).toThrow(damaged('cannot be read (no)'));
    },
  );

  test('do not count as damaged if the whole destination fails', () => {
    const { objects, read } = setUp();
    objects.disturb(/read/, errorWith('ETIMEDOUT', 'no answer'));
    expect(read).toThrow(/^no answer$/);
  });
});

describe('the plain bytes of a file', () => {
  test.each([
    [{ layout: 1 }, []],
    [{}, []],
    [{}, ['k']],
    [{ key: 'k' }, ['other', 'k']],
  ])('with %j are read with the keys %j', (options, identities) => {
    expect(setUp(options).read(...identities)).toBe('content');
  });

  test('need a key that fits if the file is encrypted', () => {
    const { read, damaged } = setUp({ key: 'k' });
    expect(read).toThrow(/^the backup is encrypted; .* --identity FILE$/);
    expect(() => read('other')).toThrow(damaged('is encrypted to a key that --identity does not have'));
  });

  test('count as damaged if they cannot be unpacked', () => {
    const { read, damaged } = setUp({ stored: Buffer.from('rubbish') });
    expect(read).toThrow(damaged('is damaged (no label)'));
  });
});
