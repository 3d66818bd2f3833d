/**
 * Substitute for a container's own view where namespaces are not available: its mounts lie below a folder, and paths in
 * its settings are changed to point there.
 */
import { lstat, rm, symlink } from 'node:fs/promises';
import { enclosingMount, placeInside } from './mount-points.js';
import type { Mount } from './view.js';
import { inOrder } from './view.js';

export const ROOT_VARIABLE = 'KEEL_CONTAINER_ROOT';

export async function layMounts(root: string, mounts: readonly Mount[]): Promise<void> {
  const laid: Mount[] = [{ path: '', source: root, readOnly: false }];
  for (const mount of inOrder(mounts)) {
    await placeInside(enclosingMount(mount.path, laid)!, mount.path, async (place) => {
      // A mount inside another one may exist from an earlier run.
      const before = await lstat(place).catch(() => null);
      if (before?.isSymbolicLink() === true) await rm(place);
      await symlink(mount.source, place);
    });
    laid.push(mount);
  }
}

/** Changes paths of mounts at the start of words to their place below `root`. */
export function rewriteMountPaths(text: string, root: string, paths: readonly string[]): string {
  const known = paths.filter((path) => path !== '/').sort((a, b) => b.length - a.length);
  if (known.length === 0) return text;
  const escaped = known.map((path) => path.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  const word = new RegExp(`(^|[\\s"'\`=:;,(<>&|])(${escaped.join('|')})(?![\\w.-])`, 'g');
  return text.replace(word, (_, before: string, path: string) => `${before}${root}${path}`);
}
