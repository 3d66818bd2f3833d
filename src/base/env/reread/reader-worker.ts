/** The thread of FileReader. Its functions are turned into text, so each may use nothing from outside itself. */
import type * as Fs from 'node:fs';
import type * as Threads from 'node:worker_threads';
import type { ErrorFields } from '../../util/files/system-error.js';

export interface ReadRequest {
  readonly paths: readonly string[];
  /** The state of an earlier response. The files are not read while they are in that state. */
  readonly seen?: string;
  readonly bytesMax?: number;
}

export type FileContent = { readonly bytes: Uint8Array } | ErrorFields;

export interface ReadResponse {
  readonly state: string;
  /** By path. Empty if the files were not read. */
  readonly files: ReadonlyMap<string, FileContent>;
}

/** Returns a text that changes when one of the files does. */
export function stateOfFiles(fs: typeof Fs, paths: readonly string[]): string {
  let state = '';
  for (const path of paths) {
    try {
      const { mtimeMs, ctimeMs, size, ino } = fs.statSync(path);
      state += `${mtimeMs} ${ctimeMs} ${size} ${ino};`;
    } catch {
      // The file is missing, or its directory may not be read. Loading it reports which.
      state += '-;';
    }
  }
  return state;
}

export function readContent(fs: typeof Fs, path: string, bytesMax: number): FileContent {
  try {
    // Opening a pipe could wait for ever, even after a file has taken its place.
    if (fs.statSync(path).isFIFO()) return { code: 'ESPIPE', message: 'a pipe cannot be read again' };
    const fd = fs.openSync(path, 'r');
    try {
      const bytes = new Uint8Array(Math.min(bytesMax, fs.fstatSync(fd).size));
      let length = 0;
      while (length < bytes.length) {
        const count = fs.readSync(fd, bytes, length, bytes.length - length, length);
        if (count === 0) break;
        length += count;
      }
      return { bytes: bytes.subarray(0, length) };
    } finally {
      fs.closeSync(fd);
    }
  } catch (err) {
    return { ...(err as ErrorFields), message: (err as Error).message };
  }
}

export function readerWorker(
  load: (name: string) => unknown,
  stateOf: typeof stateOfFiles,
  read: typeof readContent,
): void {
  const fs = load('node:fs') as typeof Fs;
  const port = (load('node:worker_threads') as typeof Threads).parentPort!;
  port.on('message', ({ paths, seen, bytesMax = Number.POSITIVE_INFINITY }: ReadRequest) => {
    let state = stateOf(fs, paths);
    const files = new Map<string, FileContent>();
    for (const path of state === seen ? [] : paths) {
      const content = read(fs, path, bytesMax);
      files.set(path, content);
      // An error is part of the state, so that the next request tries the file again.
      if ('code' in content) state += content.code;
    }
    port.postMessage({ state, files } satisfies ReadResponse);
  });
}
