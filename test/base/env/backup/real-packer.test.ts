/** The compression and encryption of a backup's files, checked with the age library and zlib themselves. */
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { brotliDecompressSync } from 'node:zlib';
import { Decrypter, generateIdentity, identityToRecipient } from 'age-encryption';
import fc from 'fast-check';
import { beforeAll, expect, test } from 'vitest';
import { realPacker } from '../../../../src/base/env/backup/real-packer.js';
import type { ByteSource } from '../../../../src/base/util/interfaces/packer.js';

let identities: string[];
let recipients: string[];
let stranger: string;

beforeAll(async () => {
  identities = await Promise.all([generateIdentity(), generateIdentity(), generateIdentity()]);
  recipients = await Promise.all(identities.map(identityToRecipient));
  stranger = await generateIdentity();
});

/** Returns bytes that cannot be compressed, and that are the same in each run. */
function noise(length: number): Buffer {
  return createHash('shake256', { outputLength: length }).update(String(length)).digest();
}

/** @param failure comes in place of the end */
function sourceOf(bytes: Buffer, failure: Error | null = null): ByteSource {
  const chunks = [bytes.subarray(0, bytes.length >> 1), bytes.subarray(bytes.length >> 1)];
  return (done) => {
    const chunk = chunks.shift();
    done(chunk === undefined ? failure : null, chunk ?? null);
  };
}

/** Hands the bytes out through one buffer, as the source of `pack` may. */
function reusingSourceOf(bytes: Buffer, chunkBytes: number): ByteSource {
  const reused = Buffer.alloc(chunkBytes);
  let offset = 0;
  return (done) => {
    if (offset === bytes.length) return done(null, null);
    const length = bytes.copy(reused, 0, offset);
    offset += length;
    done(null, reused.subarray(0, length));
  };
}

async function readAll(source: ByteSource): Promise<Buffer> {
  const next = promisify(source);
  const chunks: Buffer[] = [];
  for (let chunk = await next(); chunk !== null; chunk = await next()) chunks.push(Buffer.from(chunk));
  return Buffer.concat(chunks);
}

async function decrypt(stored: Buffer, identity: string): Promise<Uint8Array> {
  const decrypter = new Decrypter();
  decrypter.addIdentity(identity);
  return decrypter.decrypt(new Uint8Array(stored));
}

test('each of the keys to which a file is encrypted opens it, and no other key does', async () => {
  const sizes = fc.constantFrom(0, 1, 65_535, 65_536, 65_537, 200_000);
  const chunkSizes = fc.integer({ min: 1000, max: 300_000 });
  const property = fc.asyncProperty(sizes, chunkSizes, async (size, chunkBytes) => {
    const plain = noise(size);
    for (let keys = 1; keys <= recipients.length; keys++) {
      const stored = await readAll(realPacker.pack(reusingSourceOf(plain, chunkBytes), recipients.slice(0, keys)));
      for (const identity of identities.slice(0, keys)) {
        expect(brotliDecompressSync(await decrypt(stored, identity)).equals(plain)).toBe(true);
      }
      await expect(decrypt(stored, stranger)).rejects.toThrow('no identity matched');
    }
  });
  await fc.assert(property, { numRuns: 6 });
});

test('a file is opened by whichever of the given keys fits, and fails with ERR_NO_IDENTITY if none does', async () => {
  const plain = noise(200_000);
  const stored = await readAll(realPacker.pack(sourceOf(plain), [recipients[0]!]));
  const unpack = (keys: string[]) => readAll(realPacker.unpack(sourceOf(stored), keys));
  expect((await unpack([identities[0]!, stranger])).equals(plain)).toBe(true);
  expect((await unpack([stranger, identities[0]!])).equals(plain)).toBe(true);
  await expect(unpack([stranger])).rejects.toMatchObject({ code: 'ERR_NO_IDENTITY' });
});

test.each([0, 1])('a file with %i keys that is cut off, or whose source fails, never passes as whole', async (keys) => {
  const plain = noise(200_000);
  const pack = (source: ByteSource) => readAll(realPacker.pack(source, recipients.slice(0, keys)));
  const unpack = (source: ByteSource) => readAll(realPacker.unpack(source, identities.slice(0, keys)));
  const stored = await pack(sourceOf(plain));
  expect((await unpack(sourceOf(stored))).equals(plain)).toBe(true);

  for (const length of [2, stored.length >> 1, stored.length - 1]) {
    await expect(unpack(sourceOf(stored.subarray(0, length)))).rejects.toMatchObject({ code: 'ERR_UNPACK' });
  }
  const failure = new Error('the disk has failed');
  await expect(pack(sourceOf(plain, failure))).rejects.toBe(failure);
  await expect(unpack(sourceOf(stored.subarray(0, 100_000), failure))).rejects.toBe(failure);
});
