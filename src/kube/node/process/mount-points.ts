/** Creates mount points and working directories that lie inside a mount: they are files of that mount's source. */
import type { BigIntStats } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { basename } from 'node:path/posix';
import { identityOf, ignoreExists, pinned, pinnedBelow } from './pinned.js';
import type { Mount } from './view.js';

/** Innermost mount around a path. @param mounts sorted by path */
export function enclosingMount(path: string, mounts: readonly Mount[]): Mount | undefined {
  return mounts.findLast((outer) => path.startsWith(`${outer.path}/`));
}

/**
 * Calls `make` with the place of `path` in the source of `outer`, whose folder exists then. Does nothing if the way
 * there has a link, since the node would follow it with its own rights.
 */
export async function placeInside(outer: Mount, path: string, make: (place: string) => Promise<void>): Promise<void> {
  const folders = path.slice(outer.path.length).split('/').filter(Boolean).slice(0, -1);
  const isMeant = (stats: BigIntStats) => outer.identity === undefined || outer.identity === identityOf(stats);
  await pinned(`${outer.source}/.`, async (source, stats) => {
    if (isMeant(stats)) await pinnedBelow(source, folders, (folder) => make(`${folder}/${basename(path)}`));
  });
}

/** Creates a file or folder unless the name exists, be it as a link. */
export async function createEmpty(place: string, isFile: boolean): Promise<void> {
  await (isFile ? writeFile(place, '', { flag: 'wx' }) : mkdir(place)).catch(ignoreExists);
}
