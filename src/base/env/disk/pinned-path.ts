import type * as Fs from 'node:fs';

/** A file or directory that is kept open, so that no other file can get its inode number. */
export interface PinnedPath {
  /** The path as the member has named it. */
  readonly path: string;
  /** The absolute form of that path, which may have symbolic links. */
  readonly given: string;
  /** The same path with its links resolved as they were when it was pinned. A relative path without links stays relative. */
  readonly real: string;
  readonly fd: number;
  /** Device and inode, as `device:inode`. */
  readonly id: string;
  /** The device of the directory, or of a file's parent. overlayfs gives its files other devices than their directories. */
  readonly device: string;
  /** Whether the member itself replaces the file whenever it opens its data. */
  readonly isReplacedAtOpen: boolean;
  /** Whether the path may lead nowhere. It is still lost if it leads to another file. */
  readonly mayVanish: boolean;
}

/**
 * Says which path no longer leads to what is open, or returns null. Any other error, such as EIO or EACCES, proves nothing.
 *
 * The disk's worker gets this function as source text: it may use nothing from outside but types.
 */
export function findLostPath(fs: typeof Fs, pins: readonly PinnedPath[]): string | null {
  const idOf = ({ dev, ino }: Fs.BigIntStats): string => `${dev}:${ino}`;
  for (const { real, fd, id, mayVanish } of pins) {
    try {
      const found = idOf(fs.statSync(real, { bigint: true }));
      // Some file systems renumber a file while it is open. The descriptor then shows the new number too.
      if (found !== id && found !== idOf(fs.fstatSync(fd, { bigint: true }))) return `${real} was replaced`;
    } catch (err) {
      const { code } = err as NodeJS.ErrnoException;
      if (!mayVanish && (code === 'ENOENT' || code === 'ENOTDIR')) return `${real} was deleted or moved`;
    }
  }
  return null;
}
