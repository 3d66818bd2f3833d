/** Brotli from Node's zlib, which works in Node's thread pool, and age from its authors' library, which is loaded at first use. */
import type { Transform } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import { constants, createBrotliCompress, createBrotliDecompress } from 'node:zlib';
import type { ByteSource, Packer } from '../../util/interfaces/packer.js';

type Bytes = AsyncGenerator<Uint8Array, void>;

/** At this quality Brotli takes a third of the CPU time of the fastest gzip. */
const COMPRESSION = { [constants.BROTLI_PARAM_QUALITY]: 1, [constants.BROTLI_PARAM_LGWIN]: 18 };
/** The library encrypts in JavaScript, and this many bytes take less than a millisecond of the thread. */
const CHUNK_BYTES = 64 << 10;

export const realPacker: Packer = {
  pack(source, recipients) {
    const compressed = through(createBrotliCompress({ chunkSize: CHUNK_BYTES, params: COMPRESSION }), bytesOf(source));
    return sourceOf(recipients.length === 0 ? compressed : encrypt(compressed, recipients), (err) => err);
  },

  unpack(source, identities) {
    let sourceError: Error | null = null;
    const stored = bytesOf((done) => source((err, bytes) => done((sourceError = err), bytes)));
    const compressed = identities.length === 0 ? stored : decrypt(stored, identities);
    return sourceOf(through(createBrotliDecompress({ chunkSize: 4 * CHUNK_BYTES }), compressed), ({ message }) => {
      const code = message.startsWith('no identity matched') ? 'ERR_NO_IDENTITY' : 'ERR_UNPACK';
      return sourceError ?? Object.assign(new Error(message), { code });
    });
  },
};

/** @returns the place of the first text that is no public key in the age format; -1 if all are */
export async function findBadRecipient(recipients: readonly string[]): Promise<number> {
  const { Encrypter } = await import('age-encryption');
  return recipients.findIndex((recipient) => throws(() => new Encrypter().addRecipient(recipient)));
}

/** @returns the place of the first text that is no secret key in the age format; -1 if all are */
export async function findBadIdentity(identities: readonly string[]): Promise<number> {
  const { Decrypter } = await import('age-encryption');
  return identities.findIndex((identity) => throws(() => new Decrypter().addIdentity(identity)));
}

/** Makes a secret key in the age format. */
export async function makeIdentity(): Promise<string> {
  return (await import('age-encryption')).generateX25519Identity();
}

/** @returns the public key of a secret key in the age format; null if the text is no such key */
export async function recipientOf(identity: string): Promise<string | null> {
  const { identityToRecipient } = await import('age-encryption');
  return identityToRecipient(identity).catch(() => null);
}

/** Drops the error, since the library's messages quote the key. */
function throws(work: () => void): boolean {
  try {
    work();
    return false;
  } catch {
    return true;
  }
}

async function* encrypt(plain: Bytes, recipients: readonly string[]): Bytes {
  const encrypter = new (await import('age-encryption')).Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  yield* await encrypter.encrypt(webStream(inChunks(plain)));
}

async function* decrypt(stored: Bytes, identities: readonly string[]): Bytes {
  const decrypter = new (await import('age-encryption')).Decrypter();
  // A malformed key counts as one that does not fit, so that no error quotes it.
  for (const identity of identities) throws(() => decrypter.addIdentity(identity));
  yield* await decrypter.decrypt(webStream(stored));
}

async function* inChunks(source: Bytes): Bytes {
  for await (const bytes of source) {
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      yield bytes.subarray(at, at + CHUNK_BYTES);
      await nextTurn();
    }
  }
}

function webStream(source: Bytes): ReadableStream<Uint8Array> {
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await source.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
  });
}

/** Asks for further input only when zlib is done with the last buffer. */
async function* through(zlib: Transform, source: Bytes): Bytes {
  const write = promisify<Uint8Array, void>((bytes, done) => zlib.write(bytes, done));
  const feed = async (): Promise<void> => {
    for await (const bytes of source) await write(bytes);
    zlib.end();
  };
  feed().catch((err) => zlib.destroy(err));
  yield* zlib;
}

async function* bytesOf(source: ByteSource): Bytes {
  // Outside of a promise, an exception of the source is an ordinary crash.
  const next = promisify<Buffer | null>((done) => process.nextTick(source, done));
  for (let bytes = await next(); bytes !== null; bytes = await next()) yield bytes;
}

function sourceOf(bytes: Bytes, explain: (err: Error) => Error): ByteSource {
  return (done) => {
    bytes.next().then(
      ({ value }) =>
        process.nextTick(done, null, value ? Buffer.from(value.buffer, value.byteOffset, value.length) : null),
      (err) => process.nextTick(done, explain(err), null),
    );
  };
}
