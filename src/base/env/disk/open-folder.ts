import * as fs from 'node:fs';
import { fileNames } from '../../util/files/file-names.js';
import { onFile, withFile } from '../../util/files/system-error.js';
import type { IoCallback } from '../../util/interfaces/env.js';

/** A folder that is kept open, so that its syncs need no new descriptor. */
export class OpenFolder {
  readonly #dir: string;
  readonly #fd: number;

  constructor(dir: string) {
    this.#dir = dir;
    this.#fd = onFile(dir, () => fileNames(fs).openFolder(dir));
  }

  /** A path that leads to this directory wherever it is moved, until `close`. It is null on a system without Linux's /proc. */
  get lastingPath(): string | null {
    const path = `/proc/self/fd/${this.#fd}`;
    try {
      return process.platform === 'linux' && fs.statSync(path).ino === fs.fstatSync(this.#fd).ino ? path : null;
    } catch {
      return null;
    }
  }

  sync(cb: IoCallback): void {
    if (this.#fd < 0) process.nextTick(cb, null);
    else fs.fsync(this.#fd, (err) => cb(withFile(err, this.#dir)));
  }

  close(): void {
    if (this.#fd >= 0) fs.closeSync(this.#fd);
  }
}

/** Replaces each `lastingPath` in a message by the path that a user knows. Its directory must still be open. */
export function withUsualPaths(message: string): string {
  return message.replace(/\/proc\/self\/fd\/\d+/g, (path) => (fs.existsSync(path) ? fs.readlinkSync(path) : path));
}

export function syncFolderLater(dir: string): Promise<void> {
  const folder = new OpenFolder(dir);
  const synced = new Promise<void>((resolve, reject) => folder.sync((err) => (err === null ? resolve() : reject(err))));
  return synced.finally(() => folder.close());
}
