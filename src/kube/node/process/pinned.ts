/** Work of the node in folders that pods can write to: a pod may put a link in the place of any name, at any time. */
import type { BigIntStats } from 'node:fs';
import { constants } from 'node:fs';
import { lstat, mkdir, open } from 'node:fs/promises';

/** Flag of open(2) on Linux for a descriptor that only names a file. */
const O_PATH = 0o10000000;

/** @param path leads to the file for as long as the call lasts */
type PinnedCallback<T> = (path: string, stats: BigIntStats) => Promise<T>;

/** Holds on to a file, whatever is renamed meanwhile (on Linux). A link at the end of the path is not followed. */
export async function pinned<T>(path: string, use: PinnedCallback<T>): Promise<T> {
  if (process.platform !== 'linux') return use(path, await lstat(path, { bigint: true }));
  const handle = await open(path, O_PATH | constants.O_NOFOLLOW);
  try {
    return await use(`/proc/self/fd/${handle.fd}`, await handle.stat({ bigint: true }));
  } finally {
    await handle.close();
  }
}

/**
 * Holds on to a file below a folder, and creates the missing names as folders.
 * @param folder its own path must be out of the reach of pods, or be pinned
 * @returns undefined, without a call of `use`, if one of the names is a link
 */
export function pinnedBelow<T>(
  folder: string,
  names: readonly string[],
  use: PinnedCallback<T>,
): Promise<T | undefined> {
  const descend = (path: string, [name, ...rest]: readonly string[]): Promise<T | undefined> =>
    pinned(path, async (here, stats) => {
      if (stats.isSymbolicLink()) return undefined;
      if (name === undefined) return use(here, stats);
      await mkdir(`${here}/${name}`).catch(ignoreExists);
      return descend(`${here}/${name}`, rest);
    });
  return descend(`${folder}/.`, names);
}

/** Device and inode, as `stat -c %d:%i` prints them. */
export function identityOf({ dev, ino }: BigIntStats): string {
  return `${dev}:${ino}`;
}

export function ignoreExists(err: NodeJS.ErrnoException): void {
  if (err.code !== 'EEXIST') throw err;
}
