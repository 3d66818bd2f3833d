import { crc32c } from '../../../../base/util/bytes/crc32c.js';
import type { ObjectStore } from '../../../../base/util/interfaces/object-store.js';
import type { ByteSource, Packer } from '../../../../base/util/interfaces/packer.js';
import type { Task } from '../../../../base/util/time/task.js';
import { begin, runTask, wait } from '../../../../base/util/time/task.js';
import type { BackupFile } from './layout.js';
import { DamagedFile, wrongSize } from './layout.js';

/** A destination, with the means to read its files. */
export interface Archive {
  readonly store: ObjectStore;
  readonly packer: Packer;
  /** Secret keys in the age format. A running member has none. */
  readonly identities: readonly string[];
  /** The flag names for error messages. The default is keelutl's flags. */
  readonly flagNames?: FlagNames;
}

/** The flags that error messages recommend as the remedy. */
export interface FlagNames {
  readonly identity: string;
  /** The flags that choose the state to restore. */
  readonly target: string;
  /** The flags that choose the state when the times of the writes are not known exactly. */
  readonly exactTarget: string;
}

export function flagNamesOf({ flagNames }: Archive): FlagNames {
  return flagNames ?? { identity: '--identity', target: '--revision or --time', exactTarget: '--revision' };
}

/** Returns the next bytes of a file, or null at its end. */
export type Chunks = () => Task<Buffer | null>;

const READ_BYTES = 2 << 20;
/** Codes of errors that concern one file. Any other error concerns the whole destination. */
const UNREADABLE = new Set([
  'EACCES',
  'EPERM',
  'EIO',
  'EISDIR',
  'EBADMSG',
  'EUCLEAN',
  'ERR_S3_DENIED',
  'ERR_S3_OBJECT',
]);

export function sourceOf(chunks: Chunks): ByteSource {
  return (done) => void runTask<Buffer | null>(chunks(), done);
}

export function chunksOf(source: ByteSource): Chunks {
  return () => wait<Buffer | null>(source);
}

export function* gather(chunks: Chunks): Task<Buffer> {
  const all: Buffer[] = [];
  for (let chunk = yield* chunks(); chunk !== null; chunk = yield* chunks()) all.push(chunk);
  return all.length === 1 ? (all[0] as Buffer) : Buffer.concat(all);
}

/**
 * Begins to read a file as it is stored, and stays one chunk ahead. Reading a chunk throws DamagedFile for a damaged file, at the
 * latest when the end is reached.
 * @param onRead gets the size of each chunk
 */
export function storedBytes(store: ObjectStore, file: BackupFile, onRead?: (bytes: number) => void): Chunks {
  let offset = 0;
  let crc = 0;
  const error = wrongSize(file);
  const readAhead = (): Task<Buffer> | null =>
    error !== null || offset === file.size
      ? null
      : begin((done) => store.read(file.name, offset, Math.min(READ_BYTES, file.size - offset), done));
  let reading = readAhead();
  return function* () {
    if (error !== null) throw error;
    if (reading === null) return null;
    const chunk = yield* unlessUnreadable(file, reading);
    if (chunk.length === 0) throw new DamagedFile(file, 'is cut short');
    offset += chunk.length;
    reading = readAhead();
    if (file.sum !== null) crc = crc32c(chunk, crc) >>> 0;
    if (reading === null && crc !== (file.sum?.crc ?? crc)) throw new DamagedFile(file, 'fails its checksum');
    onRead?.(chunk.length);
    return chunk;
  };
}

function* unlessUnreadable(file: BackupFile, reading: Task<Buffer>): Task<Buffer> {
  try {
    return yield* reading;
  } catch (err) {
    const { code = '', message } = err as Error & { code?: string };
    if (code === 'ENOENT') throw new DamagedFile(file, 'is gone');
    throw UNREADABLE.has(code) ? new DamagedFile(file, `cannot be read (${message})`, err) : err;
  }
}

/** Reads a file to its end, only to verify its checksum. @throws DamagedFile */
export function* checkSum(stored: Chunks): Task<void> {
  while ((yield* stored()) !== null);
}

/**
 * Decrypts and decompresses the stored bytes of a file. Reading a chunk may throw DamagedFile.
 * @throws Error if the file is encrypted, and there is no identity
 */
export function plainBytes(archive: Archive, file: BackupFile, stored: Chunks): Chunks {
  const { packer, identities } = archive;
  const flag = flagNamesOf(archive).identity;
  if (file.layout === 1) return stored;
  if (file.isEncrypted && identities.length === 0) {
    throw new Error(`the backup is encrypted; give the file with its secret key as ${flag} FILE`);
  }
  const unpacked = chunksOf(packer.unpack(sourceOf(stored), file.isEncrypted ? identities : []));
  return function* () {
    try {
      return yield* unpacked();
    } catch (err) {
      const { code, message } = err as Error & { code?: string };
      if (code === 'ERR_NO_IDENTITY') throw new DamagedFile(file, `is encrypted to a key that ${flag} does not have`);
      throw code === 'ERR_UNPACK' ? new DamagedFile(file, `is damaged (${message})`) : err;
    }
  };
}
