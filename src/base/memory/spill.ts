import { crc32c } from '../util/bytes/crc32c.js';
import type { Disk } from '../util/interfaces/env.js';

/** All spill files together take at most so many bytes, and at most this part of the disk's free space. */
const BYTES_MAX = 1 << 30;
const FREE_PART = 1 / 8;

export interface SpillFile {
  /** @throws if the disk fails, or returns other bytes */
  read(block: number): Buffer;
  remove(): void;
}

/**
 * Temporary files for data that a slow client keeps alive, and that cannot be read from the store again. They are never
 * synced, so they usually stay in the page cache, which the kernel can reclaim.
 */
export class SpillFolder {
  readonly #disk: Disk;
  readonly #dir: string;
  #files = 0;
  #bytes = 0;

  /** Removes the files that an earlier process has left. */
  constructor(disk: Disk, dir: string) {
    this.#disk = disk;
    this.#dir = dir;
    if (disk.isDirectory(dir)) disk.removeTree(dir);
  }

  /** @returns null if the disk has no room, or fails */
  write(blocks: readonly Buffer[]): SpillFile | null {
    let bytes = 0;
    const index = blocks.map((block) => {
      bytes += block.length;
      return { offset: bytes - block.length, length: block.length, checksum: crc32c(block) };
    });
    const path = `${this.#dir}/${++this.#files}`;
    if (!this.#maybeWrite(path, blocks, bytes)) return null;
    this.#bytes += bytes;
    return {
      read: (block) => {
        const { offset, length, checksum } = index[block]!;
        const found = this.#disk.read(path, offset, length);
        if (crc32c(found) !== checksum) throw new Error(`${path} is damaged`);
        return found;
      },
      remove: () => {
        this.#bytes -= bytes;
        this.#disk.discard(path, () => {});
      },
    };
  }

  #maybeWrite(path: string, blocks: readonly Buffer[], bytes: number): boolean {
    try {
      if (this.#bytes + bytes > Math.min(BYTES_MAX, this.#disk.free(this.#dir) * FREE_PART)) return false;
      this.#disk.mkdirp(this.#dir);
      const file = this.#disk.open(path, { create: true });
      try {
        for (const block of blocks) file.writeSync(file.size, block);
      } finally {
        file.close(() => {});
      }
      return true;
    } catch {
      // The data stays in memory, so the failure costs only a wait.
      this.#disk.discard(path, () => {});
      return false;
    }
  }
}
