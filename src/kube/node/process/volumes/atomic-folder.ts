import { chmod, chown, lstat, mkdir, readdir, rename, rm, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { VolumeFile } from '../../spec/config-files.js';
import type { Ownership } from './ownership.js';

/** Files by their path below the volume. */
export type VolumeFiles = ReadonlyMap<string, VolumeFile>;

const DATA = '..data';
const NEXT = '..data_tmp';

/**
 * A folder whose files change all at once, as the kubelet keeps them:
 *
 *   app.conf -> ..data/app.conf      ..data -> ..2026_01_02_03_04_05.6789      (swapped by one rename)
 *
 * A program that has opened `..data` keeps reading the old state. Watchers of files see the links change.
 */
export class AtomicFolder {
  readonly path: string;
  readonly #owner: Ownership;
  #files: VolumeFiles | null = null;
  #writes = 0;

  constructor(path: string, owner: Ownership) {
    this.path = path;
    this.#owner = owner;
  }

  /** Calls must not overlap. @returns whether anything changed */
  async write(files: VolumeFiles): Promise<boolean> {
    if (isDeepStrictEqual(this.#files, files)) return false;
    await mkdir(this.path, { recursive: true, mode: 0o755 });
    const name = `..${new Date().toISOString().replace(/\D/g, '_').slice(0, 19)}.${process.pid}${this.#writes++}`;
    await this.#fill(join(this.path, name), files);
    await rm(join(this.path, NEXT), { force: true });
    await symlink(name, join(this.path, NEXT));
    await rename(join(this.path, NEXT), join(this.path, DATA));
    await this.#link(files, name);
    this.#files = files;
    return true;
  }

  async #fill(folder: string, files: VolumeFiles): Promise<void> {
    await mkdir(folder, { mode: 0o755 });
    const { user = -1, group = -1 } = this.#owner;
    for (const [path, { content, mode }] of files) {
      const file = join(folder, path);
      await mkdir(dirname(file), { recursive: true, mode: 0o755 });
      await writeFile(file, content, { mode: 0o600 });
      if (user !== -1 || group !== -1) await chown(file, user, group);
      // Set the mode after the owner: chown clears bits of it, and the process's umask must not count.
      await chmod(file, group === -1 ? mode : mode | 0o440);
    }
  }

  async #link(files: VolumeFiles, current: string): Promise<void> {
    const wanted = new Set([...files.keys()].map((path) => path.split('/')[0] as string));
    for (const name of await readdir(this.path)) {
      if (name === DATA || name === current || wanted.has(name)) continue;
      await rm(join(this.path, name), { recursive: true, force: true });
    }
    for (const name of wanted) {
      const link = join(this.path, name);
      if ((await lstat(link).catch(() => null)) === null) await symlink(join(DATA, name), link);
    }
  }
}
