import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { Sha256 } from '../../base/util/bytes/sha.js';
import { causeOf, onFile } from '../../base/util/files/system-error.js';
import { COPIES_HAVE_NO_KEYS, isMarker } from '../../store/embed/offline.js';
import type { RandomRead } from '../../store/storage/bbolt/index.js';
import { BboltError, hasTrailer, TRAILER_BYTES } from '../../store/storage/bbolt/index.js';
import { formatBytes } from '../terminal/format-bytes.js';
import type { Progress } from '../terminal/progress.js';

const CHUNK_BYTES = 256 << 10;
/** Bytes that the hash reads by itself to keep up with a reader that has skipped some pages. */
const GAP_BYTES_MAX = 1 << 20;
/** Bytes that are read at once while a reader moves forward, since a system call for each page costs more than the copy. */
const READ_AHEAD_BYTES = 64 << 10;

/** An open database or snapshot file. */
export class DatabaseFile implements RandomRead {
  readonly #path: string;
  readonly #fd: number;
  /** File size, including a trailer. */
  readonly bytes: number;
  readonly #aheadMemory = Buffer.allocUnsafe(READ_AHEAD_BYTES);
  /** The bytes that were read ahead, and their offset in the file. */
  #ahead: Buffer = Buffer.alloc(0);
  #aheadAt = 0;
  /** End of the last read. */
  #position = 0;

  /** @throws Error with Go's text */
  constructor(path: string) {
    this.#path = path;
    this.#fd = opened(path);
    this.bytes = fstatSync(this.#fd).size;
  }

  /** Size without a trailer. */
  get size(): number {
    return this.hasTrailer ? this.bytes - TRAILER_BYTES : this.bytes;
  }

  get hasTrailer(): boolean {
    return hasTrailer(this.bytes);
  }

  read(offset: number, length: number, memory?: Buffer): Buffer {
    const isNext = offset === this.#position;
    this.#position = offset + length;
    if (offset < this.#aheadAt || offset + length > this.#aheadAt + this.#ahead.length) {
      if (!isNext || length > READ_AHEAD_BYTES / 4) return this.#readFile(offset, length, memory);
      this.#ahead = this.#readFile(offset, READ_AHEAD_BYTES, this.#aheadMemory);
      this.#aheadAt = offset;
    }
    const into = memory ?? Buffer.allocUnsafe(length);
    const start = offset - this.#aheadAt;
    return into.subarray(0, this.#ahead.copy(into, 0, start, start + length));
  }

  #readFile(offset: number, length: number, memory?: Buffer): Buffer {
    const wanted = Math.max(0, Math.min(length, this.bytes - offset));
    const buf = memory ?? Buffer.allocUnsafe(wanted);
    let at = 0;
    while (at < wanted) {
      const got = onFile(this.#path, () => readSync(this.#fd, buf, at, wanted - at, offset + at));
      if (got === 0) break;
      at += got;
    }
    return buf.subarray(0, at);
  }

  close(): void {
    closeSync(this.#fd);
  }
}

/** A snapshot that is hashed while its pages are read. Keel writes them in the order of their keys, so little is left to read twice. */
export class HashedFile implements RandomRead {
  readonly size: number;
  readonly #file: DatabaseFile;
  readonly #hash = new Sha256();
  readonly #memory = Buffer.allocUnsafe(CHUNK_BYTES);
  #hashedBytes = 0;
  #actual: Buffer | null = null;

  constructor(file: DatabaseFile) {
    this.#file = file;
    this.size = file.size;
  }

  read(offset: number, length: number, memory?: Buffer): Buffer {
    const bytes = this.#file.read(offset, length, memory);
    const end = Math.min(offset + bytes.length, this.size);
    if (end <= this.#hashedBytes || offset > this.#hashedBytes + GAP_BYTES_MAX) return bytes;
    this.#hashUpTo(Math.min(offset, end));
    this.#hash.update(bytes.subarray(this.#hashedBytes - offset, end - offset));
    this.#hashedBytes = end;
    return bytes;
  }

  /** Hashes what was not read yet. @returns the SHA-256 in the trailer, and that of the content */
  checksums(onProgress?: (bytes: number) => void): { stored: Buffer; actual: Buffer } {
    this.#hashUpTo(this.size, onProgress);
    this.#actual ??= this.#hash.digest();
    return { stored: this.#file.read(this.size, TRAILER_BYTES), actual: this.#actual };
  }

  #hashUpTo(end: number, onProgress?: (bytes: number) => void): void {
    while (this.#hashedBytes < end) {
      const length = Math.min(CHUNK_BYTES, end - this.#hashedBytes);
      onProgress?.(this.#hashedBytes);
      this.#hash.update(this.#file.read(this.#hashedBytes, length, this.#memory));
      this.#hashedBytes += length;
    }
  }
}

/** Opens a file for `use`. etcdutl's errors about the content do not name the file, so they get a second line that does. */
export async function withDatabaseFile<T>(path: string, use: (file: DatabaseFile) => T | Promise<T>): Promise<T> {
  const file = new DatabaseFile(path);
  try {
    if (isMarker(file)) throw new Error(`${path} is Keel's marker, and has no keys. ${COPIES_HAVE_NO_KEYS}`);
    return await use(file);
  } catch (err) {
    const isAboutContent = err instanceof BboltError && (err.code === 'ERR_FORMAT' || err.code === 'ERR_CORRUPT');
    if (!isAboutContent) throw err;
    const fault = file.bytes === 0 ? 'is empty' : 'cannot be read as a snapshot';
    throw new BboltError(err.code, `${err.message}\n${path} ${fault}; copy it again, or use another snapshot`, err);
  } finally {
    file.close();
  }
}

function opened(path: string): number {
  try {
    const fd = openSync(path, 'r');
    if (!fstatSync(fd).isDirectory()) return fd;
    closeSync(fd);
    throw Object.assign(new Error(), { code: 'EISDIR' });
  } catch (err) {
    throw new Error(`open ${path}: ${causeOf(err)}`);
  }
}

/** @throws BboltError with etcdutl's text */
export function mustMatch(file: HashedFile, progress: Progress): void {
  const { stored, actual } = file.checksums((bytes) => progress.show('Verifying', bytes, file.size, formatBytes));
  if (stored.equals(actual)) return;
  throw new BboltError('ERR_CORRUPT', `expected sha256 [${[...stored].join(' ')}], got [${[...actual].join(' ')}]`);
}
