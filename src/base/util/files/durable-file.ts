/**
 * Writes the files outside the store that a later start needs: keys, certificates, kubeconfigs and saved snapshots.
 * After a power cut such a file is whole, or is as it was before. All functions throw errors of the file system.
 */

import * as fs from 'node:fs';
import { dirname, resolve } from 'node:path';
import { fileNames } from './file-names.js';
import { onFile, withFile } from './system-error.js';

/** A folder that may only be written to, and some network file systems, cannot be synced. */
const CANNOT_SYNC = new Set(['EACCES', 'EPERM', 'EINVAL', 'ENOTSUP', 'EBADF']);

/** Writes under a temporary name, syncs, renames, and syncs the folder. By default only the owner can read the file. */
export function writeDurably(path: string, content: string | Uint8Array, { mode = 0o600 } = {}): void {
  const temporary = `${path}.${process.pid}.new`;
  const fd = onFile(temporary, () => fs.openSync(temporary, 'w', mode));
  try {
    try {
      fs.writeFileSync(fd, content);
      fs.fsyncSync(fd);
    } finally {
      fs.closeSync(fd);
    }
    renameDurably(temporary, path);
  } catch (err) {
    fs.rmSync(temporary, { force: true });
    throw withFile(err, temporary);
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
