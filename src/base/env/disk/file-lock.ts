/**
 * Locks that belong to an open file, as etcd's do. The usual lock of fcntl belongs to the process, which loses it when it closes the
 * file anywhere, for example after copying it.
 */

import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { createRequire } from 'node:module';
import { causeOf, withFile } from '../../util/files/system-error.js';
import type { LockMode, Unlock } from '../../util/interfaces/env.js';

interface Addon {
  tryLock(fd: number, options: { shared: boolean }): boolean;
}

let loaded: Addon | null | undefined;

/**
 * package.json pins the package, because the binary of 1.6.0 crashes Node 20 when it is loaded.
 * @returns null on a system for which the package has no binary, such as Alpine Linux
 */
function addon(): Addon | null {
  try {
    // A bundle in CommonJS has no import.meta.url.
    if (loaded === undefined) loaded = createRequire(import.meta.url ?? __filename)('fs-native-extensions') as Addon;
  } catch {
    loaded = null;
  }
  return loaded;
}

/** Implements `Disk.lock`. */
export function lockFile(path: string, mode: LockMode): Unlock | null {
  const shared = mode === 'shared';
  let fd = -1;
  const unlock = (): void => {
    if (fd >= 0) fs.closeSync(fd);
    fd = -1;
  };
  try {
    fd = fs.openSync(path, shared ? 'r' : fs.constants.O_RDWR | fs.constants.O_CREAT, 0o600);
    const isTaken = tryLock(fd, path, mode);
    // A file that its last holder has deleted keeps nobody out.
    if (isTaken && fs.fstatSync(fd).nlink > 0) return unlock;
  } catch (err) {
    const { code } = err as NodeJS.ErrnoException;
    unlock();
    if (code === 'ENOENT' && shared) return unlock;
    // Windows reports the lock of another process as EBUSY.
    if (code !== 'EBUSY') throw withFile(err, path);
  }
  unlock();
  return null;
}

function tryLock(fd: number, path: string, mode: LockMode): boolean {
  const native = addon();
  if (native === null) return flock(fd, path, mode);
  try {
    return native.tryLock(fd, { shared: mode === 'shared' });
  } catch (err) {
    throw Object.assign(cannotLock(path, causeOf(err)), { code: (err as NodeJS.ErrnoException).code });
  }
}

function cannotLock(path: string, cause: string): Error {
  return new Error(`cannot lock ${path}: ${cause}; the data directory needs a file system with working locks`);
}

/** Lets the program `flock` lock the open file. The lock stays when that program has ended. */
function flock(fd: number, path: string, mode: LockMode): boolean {
  const { status, signal, error, stderr } = spawnSync('flock', ['-n', mode === 'shared' ? '-s' : '-x', '3'], {
    stdio: ['ignore', 'ignore', 'pipe', fd],
    encoding: 'utf8',
  });
  if (status === 0) return true;
  // The flock of BusyBox ends with 1 after any error, but is silent only if another process has the lock.
  if (stderr) throw cannotLock(path, stderr.trim());
  if (status === 1) return false;
  throw new Error(
    `cannot lock ${path}: the package fs-native-extensions does not load on this system, and the program flock failed (${error?.message ?? signal ?? `status ${status}`}); install either`,
  );
}
