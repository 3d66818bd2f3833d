import type * as Fs from 'node:fs';

/** Changes of names in folders, as far as each system makes them durable. */
export interface FileNames {
  /** @returns a descriptor for `fsync`, or -1 if the system cannot sync this folder */
  openFolder(dir: string): number;
  syncFolder(dir: string): void;
  rename(from: string, to: string): void;
}

/** The disk's worker gets this function as source text: it may use nothing from outside but types. */
export function fileNames(fs: typeof Fs, isWindows = process.platform === 'win32'): FileNames {
  const names: FileNames = {
    openFolder(dir) {
      if (!isWindows) return fs.openSync(dir, 'r');
      // Windows flushes a folder only through a handle that may write, and only on some file systems.
      let fd = -1;
      try {
        fd = fs.openSync(dir, 'r+');
        fs.fsyncSync(fd);
        return fd;
      } catch (err) {
        if (fd >= 0) fs.closeSync(fd);
        if (/^E(PERM|ACCES|ISDIR|INVAL|NOTSUP|BUSY)$/.test((err as NodeJS.ErrnoException).code ?? '')) return -1;
        throw err;
      }
    },
    syncFolder(dir) {
      const fd = names.openFolder(dir);
      if (fd < 0) return;
      try {
        if (!isWindows) fs.fsyncSync(fd);
      } finally {
        fs.closeSync(fd);
      }
    },
    rename(from, to) {
      // On Windows a virus scanner or an indexer that has a new file open blocks its rename for a moment: 2 s in all.
      for (let waitMs = 1; ; waitMs *= 2) {
        try {
          return fs.renameSync(from, to);
        } catch (err) {
          const isBusy = isWindows && /^E(PERM|ACCES|BUSY)$/.test((err as NodeJS.ErrnoException).code ?? '');
          if (!isBusy || waitMs > 1024) throw err;
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, waitMs);
        }
      }
    },
  };
  return names;
}
