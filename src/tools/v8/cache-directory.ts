import type { Stats } from 'node:fs';
import { existsSync, mkdirSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join } from 'node:path';

const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;
const ROOT = 0;

/**
 * Finds or makes `keel/NAME` in the user's cache directory, which is $XDG_CACHE_HOME or ~/.cache. Each step from there must be private.
 * So a home that is /tmp has no cache, and nor has the home of the user who called sudo.
 * @returns the real path, or null if there is no such directory that only this user can write
 */
export function cacheDirectory(name: string, env: NodeJS.ProcessEnv): string | null {
  const { XDG_CACHE_HOME: given = '', HOME: home = '' } = env;
  // Windows has no user ids, and its modes do not tell who may write.
  if (process.geteuid === undefined || !(isAbsolute(given) || isAbsolute(home))) return null;
  try {
    const [top, ...steps] = !isAbsolute(given)
      ? [home, '.cache']
      : existsSync(given)
        ? [given]
        : [dirname(given), basename(given)];
    let path = privatePath(top!);
    for (const step of [...steps, 'keel', name]) {
      if (path === null) break;
      // `recursive` accepts a directory that exists.
      mkdirSync(join(path, step), { recursive: true, mode: 0o700 });
      path = privatePath(join(path, step));
    }
    return path;
  } catch {
    // The directory is missing or read-only, or the disk is full.
    return null;
  }
}

/** Whether this user owns a file, and nobody else may write it. */
export function isPrivate({ uid, mode }: Stats): boolean {
  return uid === process.geteuid?.() && (mode & WRITABLE_BY_OTHERS) === 0;
}

/** Returns the real path of a private directory that no other user can replace, or else null. */
function privatePath(path: string): string | null {
  const real = realpathSync.native(path);
  if (!isPrivate(statSync(real))) return null;
  for (let child = real; child !== dirname(child); child = dirname(child)) {
    const { uid, mode } = statSync(dirname(child));
    // In a sticky directory, others can rename only their own files.
    const protectsChild = (mode & WRITABLE_BY_OTHERS) === 0 || (mode & STICKY) !== 0;
    if (!protectsChild || (uid !== ROOT && uid !== process.geteuid?.())) return null;
  }
  return real;
}
