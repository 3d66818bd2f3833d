import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { DatabaseFile, HashedFile } from '../../../src/tools/offline/file.js';
import { check } from '../../support/vitest/fc.js';

test("a snapshot's hash is that of its content, whichever of its parts were read before", () => {
  const folder = mkdtempSync(join(tmpdir(), 'keel-hashed-'));
  const content = randomBytes(3 << 20);
  const hash = createHash('sha256').update(content).digest();
  writeFileSync(join(folder, 'db'), Buffer.concat([content, hash]));
  const file = new DatabaseFile(join(folder, 'db'));
  onTestFinished(() => {
    file.close();
    rmSync(folder, { recursive: true });
  });
  const read = fc.record({ offset: fc.nat(content.length + 100), length: fc.nat(1 << 20) });
  check(
    fc.property(fc.array(read), (reads) => {
      const hashed = new HashedFile(file);
      for (const { offset, length } of reads) hashed.read(offset, length);
      expect(hashed.checksums()).toEqual({ stored: hash, actual: hash });
    }),
    { runs: 40 },
  );
});

test('a read of a file returns its bytes, and they stay as they are during later reads', () => {
  const folder = mkdtempSync(join(tmpdir(), 'keel-hashed-'));
  const content = randomBytes(150_000);
  writeFileSync(join(folder, 'db'), content);
  const file = new DatabaseFile(join(folder, 'db'));
  onTestFinished(() => {
    file.close();
    rmSync(folder, { recursive: true });
  });
  // Half of the reads follow the one before, so that the file reads ahead.
  const read = fc.record({ jump: fc.option(fc.nat(content.length + 100), { freq: 2 }), length: fc.nat(20_000) });
  check(
    fc.property(fc.array(read, { minLength: 20, maxLength: 30 }), (reads) => {
      let end = 0;
      const results = reads.map(({ jump, length }) => {
        const offset = jump ?? end;
        end = offset + length;
        return [file.read(offset, length), content.subarray(offset, end)] as const;
      });
      for (const [got, expected] of results) expect(got.equals(expected)).toBe(true);
    }),
  );
});
