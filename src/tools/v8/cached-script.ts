import {
  closeSync,
  constants,
  fstatSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { Script } from 'node:vm';
import zlib from 'node:zlib';
import { isPrivate } from './cache-directory.js';

/** Files in the directory, of about 2 MB each. Each installation of Keel has one for each Node that runs it. */
export const CACHE_FILES_MAX = 8;

const HEADER_BYTES = 8;

/** Undefined before Node 20.15 and 22.2. */
const { crc32 } = zlib;

/** The function that Node makes of a CommonJS file. */
type ModuleFunction = (exports: unknown, require: unknown, module: unknown, filename: string, dirname: string) => void;

/**
 * CommonJS files as one script, whose text and compiled code are kept from one run to the next. Node's own compile cache loads each file by
 * itself, and saves its code before it runs, when nearly no function is compiled yet.
 *
 *   | checksum, 4 | length of the text, 4 | text in ASCII | V8's code |      little-endian
 *
 * V8 crashes on damaged code, so the checksum covers all that follows it. It begins with the stamps of the files, and so fails too once
 * one of them has changed.
 */
export class CachedScript {
  static readonly isSupported = crc32 !== undefined;
  /** The function of each file, by its path. */
  readonly modules: ReadonlyMap<string, ModuleFunction>;
  readonly #path: string;
  readonly #stampsCrc: number;
  readonly #text: string;
  readonly #script: Script;

  /** @throws if a file cannot be read or parsed */
  constructor(directory: string, files: readonly string[]) {
    // V8 rejects code that was compiled under other flags.
    const user = [files[0], process.execPath, process.version, process.execArgv, process.env.NODE_OPTIONS];
    this.#path = join(directory, crc32(JSON.stringify(user)).toString(16));
    this.#stampsCrc = crc32(files.map(stampOf).join());
    const saved = this.#read();
    this.#text = saved?.text ?? link(files);
    this.#script = new Script(this.#text, { filename: 'keel-cached-script', cachedData: saved?.code });
    const functions: ModuleFunction[] = this.#script.runInThisContext();
    this.modules = new Map(files.map((file, i) => [file, functions[i]!]));
  }

  #read(): { text: string; code: Buffer } | null {
    const file = readPrivate(this.#path);
    if (file === null || file.length < HEADER_BYTES) return null;
    if (file.readUInt32LE(0) !== crc32(file.subarray(4), this.#stampsCrc)) return null;
    const codeAt = HEADER_BYTES + file.readUInt32LE(4);
    return { text: file.toString('latin1', HEADER_BYTES, codeAt), code: file.subarray(codeAt) };
  }

  /** Writes the cache, unless the script came from it. The file is not synced, since the checksum finds what a crash has damaged. */
  save(): void {
    if (this.#script.cachedDataRejected === false) return;
    const unfinished = `${this.#path}.${process.pid}`;
    try {
      // The file comes first, so that a read-only directory costs no serialization.
      const fd = openSync(unfinished, 'w', 0o600);
      try {
        writeFileSync(fd, this.#serialize());
        renameSync(unfinished, this.#path);
      } finally {
        closeSync(fd);
        rmSync(unfinished, { force: true });
      }
      removeOldest(dirname(this.#path));
    } catch {
      // The next run compiles again.
    }
  }

  #serialize(): Buffer {
    const text = Buffer.from(this.#text, 'latin1');
    const file = Buffer.concat([Buffer.alloc(HEADER_BYTES), text, this.#script.createCachedData()]);
    file.writeUInt32LE(text.length, 4);
    file.writeUInt32LE(crc32(file.subarray(4), this.#stampsCrc), 0);
    return file;
  }
}

/** npm gives all files the same time of modification, but no program can set the time of the last change. */
function stampOf(file: string): string {
  const { ino, size, mtimeMs, ctimeMs } = statSync(file);
  return `${file} ${ino} ${size} ${mtimeMs} ${ctimeMs}`;
}

/** Returns the text of a script whose value is the list of the files' functions. */
function link(files: readonly string[]): string {
  const functions = files.map(
    (file) => `(function (exports, require, module, __filename, __dirname) {${readFileSync(file, 'utf8')}\n})`,
  );
  const escaped = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `[${functions.join(',\n')}]`.replace(/[\u0080-\uffff]/g, escaped);
}

/** @returns null for a file that cannot be read, or that another user could have written */
function readPrivate(path: string): Buffer | null {
  let fd: number | undefined;
  try {
    fd = openSync(path, constants.O_RDONLY | constants.O_NOFOLLOW);
    return isPrivate(fstatSync(fd)) ? readFileSync(fd) : null;
  } catch {
    return null;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}

/** Removes the files of earlier installations, and what killed runs have left. */
function removeOldest(directory: string): void {
  const files = readdirSync(directory).map((name) => {
    const path = join(directory, name);
    return { path, writtenAt: statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0 };
  });
  files.sort((a, b) => b.writtenAt - a.writtenAt);
  for (const { path } of files.slice(CACHE_FILES_MAX)) rmSync(path, { force: true });
}
