import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { lockFolder } from './folder-lock.js';

type Unlock = () => Promise<void>;

const NOT_TAKEN: Unlock = async () => {};

/** Takes the lock of a LevelDB store without opening the store, which would write to it. */
export function lockStore(dir: string): Promise<Unlock | null> {
  return lockFile(join(dir, 'LOCK'), tmpdir());
}

/**
 * Locks a file. Node has no file locks, so an empty store in a new directory below `temporary` locks a link to the file. Where that
 * is impossible, as on a read-only mount or on Windows, this only checks that nobody has the lock now.
 * @returns the function that releases it; null if another process has it
 */
export async function lockFile(file: string, temporary: string): Promise<Unlock | null> {
  const path = resolve(file);
  const stat = statSync(path, { bigint: true, throwIfNoEntry: false });
  if (stat === undefined) return NOT_TAKEN;
  if (process.platform === 'win32') return isBusy(path) ? null : NOT_TAKEN;
  if (isListed(stat)) return null;
  let scratch = '';
  try {
    // LevelDB reports a file that it cannot open for writing as locked.
    closeSync(openSync(path, 'r+'));
    scratch = mkdtempSync(join(temporary, 'keel-lock-'));
    symlinkSync(path, join(scratch, 'LOCK'));
    return await lockFolder(scratch);
  } catch {
    return NOT_TAKEN;
  } finally {
    // The lock belongs to the open file, and outlasts these names.
    if (scratch !== '') rmSync(scratch, { recursive: true, force: true });
  }
}

/** On Windows the holder of the lock shares the file with nobody. */
function isBusy(path: string): boolean {
  try {
    closeSync(openSync(path, 'r'));
    return false;
  } catch (err) {
    return (err as NodeJS.ErrnoException).code === 'EBUSY';
  }
}

/** Looks for the file in Linux's list of locks, which has those of this process too. */
function isListed({ dev, ino }: { dev: bigint; ino: bigint }): boolean {
  const [major, minor] = [(dev >> 8n) & 0xfffn, (dev & 0xffn) | ((dev >> 12n) & 0xfff00n)];
  const device = [major, minor].map((n) => n.toString(16).padStart(2, '0')).join(':');
  try {
    return readFileSync('/proc/locks', 'latin1').includes(` ${device}:${ino} `);
  } catch {
    return false;
  }
}
