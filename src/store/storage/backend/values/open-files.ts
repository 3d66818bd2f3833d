import { assert } from '../../../../base/util/assert.js';
import { RingBuffer } from '../../../../base/util/collections/ring-buffer.js';
import type { BulkFile, Disk } from '../../../../base/util/interfaces/env.js';

/** Maximum number of value files that a store has open for reading. A flush and a rewrite each open one more file for writing. */
export const OPEN_FILES_MAX = 32;

type ReadCallback = Parameters<BulkFile['read']>[2];

interface Read {
  readonly path: string;
  readonly offset: number;
  readonly into: Buffer;
  readonly cb: ReadCallback;
}

interface OpenFile {
  readonly file: BulkFile;
  reads: number;
}

/** Reads any number of files through a fixed number of descriptors. A read waits while all of them are busy. */
export class OpenFiles {
  readonly #disk: Disk;
  /** Open files by path, the least recently used first. */
  readonly #open = new Map<string, OpenFile>();
  readonly #waiting = new RingBuffer<Read>();

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  read(path: string, offset: number, into: Buffer, cb: ReadCallback): void {
    this.#waiting.push({ path, offset, into, cb });
    this.#start();
  }

  /** Closes a file that nobody reads, if it is open. */
  close(path: string): void {
    const open = this.#open.get(path);
    if (open === undefined) return;
    assert(open.reads === 0, () => `${path} is closed during a read`);
    open.file.close();
    this.#open.delete(path);
  }

  closeAll(): void {
    for (const path of [...this.#open.keys()]) this.close(path);
  }

  #start(): void {
    while (this.#waiting.length > 0) {
      const open = this.#take(this.#waiting.peek()!.path);
      if (open === null) return;
      const { offset, into, cb } = this.#waiting.shift()!;
      open.reads++;
      open.file.read(offset, into, (err, bytes) => {
        open.reads--;
        this.#start();
        cb(err, bytes);
      });
    }
  }

  /** @returns null if the file is not open and all descriptors are busy with reads */
  #take(path: string): OpenFile | null {
    let open = this.#open.get(path);
    if (open === undefined) {
      if (this.#open.size >= OPEN_FILES_MAX && !this.#closeOne()) return null;
      open = { file: this.#disk.openBulk(path), reads: 0 };
    }
    this.#open.delete(path);
    this.#open.set(path, open);
    return open;
  }

  #closeOne(): boolean {
    for (const [path, { reads }] of this.#open) {
      if (reads > 0) continue;
      this.close(path);
      return true;
    }
    return false;
  }
}
