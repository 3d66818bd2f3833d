/**
 * Saves the files outside the store: keys, certificates, kubeconfigs, snapshots, exports and reports. Such a file is whole, or is as it
 * was before, also after a power cut and beside other writers of the same name. All functions throw errors of the file system.
 */

import * as fs from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fileNames } from './file-names.js';
import { partPath, removeAbandonedParts } from './part-names.js';
import { onFile, withFile } from './system-error.js';

/** A folder that may only be written to, and some network file systems, cannot be synced. */
const CANNOT_SYNC = new Set(['EACCES', 'EPERM', 'EINVAL', 'ENOTSUP', 'EBADF']);

export interface SaveOptions {
  /** By default only the owner can read the file. */
  readonly mode?: number;
  /** Whether to replace the file that a symbolic link leads to, and not the link. */
  readonly followsLink?: boolean;
}

/** A file that is written under a name of its own. Its owner calls `discard` at the end, also after `commit`. */
export class PartFile {
  readonly #target: string;
  readonly #part: string;
  #fd: number;

  constructor(path: string, { mode = 0o600, followsLink = false }: SaveOptions = {}) {
    const old = fs.statSync(path, { throwIfNoEntry: false });
    this.#target = old && followsLink ? fs.realpathSync(path) : path;
    // The rename would replace a device or a pipe, or the link /dev/stdout.
    if (old && (!old.isFile() || dirname(resolve(this.#target)) === '/dev')) {
      throw new Error(`${path} is not a regular file`);
    }
    removeAbandonedParts(this.#target);
    this.#part = partPath(this.#target);
    this.#fd = onFile(this.#part, () => fs.openSync(this.#part, 'wx', mode));
  }

  write(content: string | Uint8Array): void {
    onFile(this.#part, () => fs.writeFileSync(this.#fd, content));
  }

  /** Syncs the file, gives it its name, and syncs the folder. */
  commit(): void {
    onFile(this.#part, () => fs.fsyncSync(this.#fd));
    this.#close();
    renameDurably(this.#part, this.#target);
  }

  discard(): void {
    try {
      this.#close();
    } finally {
      fs.rmSync(this.#part, { force: true });
    }
  }

  #close(): void {
    const fd = this.#fd;
    this.#fd = -1;
    if (fd >= 0) onFile(this.#part, () => fs.closeSync(fd));
  }
}

export function writeDurably(path: string, content: string | Uint8Array, options?: SaveOptions): void {
  const file = new PartFile(path, options);
  try {
    file.write(content);
    file.commit();
  } finally {
    file.discard();
  }
}

/** Gives a file or folder its final name. Its content must have been synced. */
export function renameDurably(from: string, to: string): void {
  onFile(from, () => fileNames(fs).rename(from, to));
  syncFolder(dirname(to));
}

/** Creates a folder and its parents, which only the owner can read, unless they exist. */
export function makeFolderDurably(dir: string): void {
  const missing: string[] = [];
  for (let path = resolve(dir); path !== dirname(path) && !fs.existsSync(path); path = dirname(path))
    missing.push(path);
  onFile(dir, () => fs.mkdirSync(dir, { recursive: true, mode: 0o700 }));
  for (const path of missing) syncFolder(dirname(path));
}

function syncFolder(dir: string): void {
  try {
    fileNames(fs).syncFolder(dir);
  } catch (err) {
    if (!CANNOT_SYNC.has((err as NodeJS.ErrnoException).code ?? '')) throw withFile(err, dir);
  }
}
