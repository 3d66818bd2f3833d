import { assert } from '../../../base/util/assert.js';
import type { DiskFile, IoCallback, SyncNote } from '../../../base/util/interfaces/env.js';
import type { QueuedFile, QueuedOp, SimDiskQueue } from './disk-queue.js';
import type { SimInode } from './sim-inode.js';

/** Disk as its files see it. `path` is the file's current name. */
export interface FileDisk {
  /**
   * Writes to the cache.
   * @param bytes must not change afterwards
   * @throws IoError ENOSPC
   */
  writeTo(inode: SimInode, path: string, offset: number, bytes: Buffer): void;
  /** @throws IoError EIO */
  syncInode(inode: SimInode, path: string): void;
  /** Draws the duration of the next sync. */
  syncDelayUs(path: string): number;
  rename(from: string, to: string): void;
  fsyncDir(dir: string): void;
}

/** An open file of a SimDisk. Unusable after a crash of the disk. */
export class SimFile implements DiskFile, QueuedFile {
  readonly #disk: FileDisk;
  readonly #queue: SimDiskQueue;
  readonly #inode: SimInode;
  /** Path after all queued operations; #name is the current one. */
  #path: string;
  #name: string;
  #size: number;
  #closed = false;
  error: Error | null = null;

  constructor(disk: FileDisk, queue: SimDiskQueue, inode: SimInode, path: string) {
    this.#disk = disk;
    this.#queue = queue;
    this.#inode = inode;
    this.#path = path;
    this.#name = path;
    this.#size = inode.length;
  }

  get path(): string {
    return this.#path;
  }

  get size(): number {
    return this.#size;
  }

  write(offset: number, chunks: readonly Buffer[]): void {
    // Copy the chunks: the caller may reuse its buffers after the sync.
    const bytes = Buffer.concat(chunks);
    this.#push('plain', () => this.#disk.writeTo(this.#inode, this.#name, offset, bytes), null);
    if (bytes.length > 0) this.#size = Math.max(this.#size, offset + bytes.length);
  }

  truncate(length: number): void {
    this.#push('plain', () => this.#inode.truncate(length), null);
    this.#size = length;
  }

  sync(cb: IoCallback, note?: SyncNote): void {
    if (note === undefined) {
      this.#push('sync', null, cb);
      return;
    }
    const file = note.file as SimFile;
    assert(file instanceof SimFile && file.#disk === this.#disk, 'a note goes to a file of the same disk');
    const { offset } = note;
    const bytes = Buffer.from(note.bytes);
    const run = (): void => {
      if (file.error === null) file.attempt(() => this.#disk.writeTo(file.#inode, file.#name, offset, bytes));
    };
    this.#push('sync', run, cb);
    file.#size = Math.max(file.#size, offset + bytes.length);
  }

  flushed(cb: IoCallback): void {
    this.#push('report', null, cb);
  }

  rename(to: string): void {
    this.#push(
      'report',
      () => {
        this.#disk.rename(this.#name, to);
        this.#name = to;
      },
      null,
    );
    this.#path = to;
  }

  syncDir(): void {
    this.#push('report', () => this.#disk.fsyncDir(this.#name.slice(0, this.#name.lastIndexOf('/')) || '/'), null);
  }

  after(other: DiskFile): void {
    const file = other as SimFile;
    this.#push(
      'report',
      () => {
        if (file.error !== null) throw file.error;
      },
      null,
    );
  }

  close(cb?: IoCallback): void {
    this.#push('report', null, cb ?? null);
    this.#closed = true;
  }

  writeSync(offset: number, chunk: Buffer): void {
    this.#atOnce();
    this.#disk.writeTo(this.#inode, this.#name, offset, Buffer.from(chunk));
    this.#size = Math.max(this.#size, offset + chunk.length);
  }

  truncateSync(length: number): void {
    this.#atOnce();
    this.#inode.truncate(length);
    this.#size = length;
  }

  syncSync(): void {
    this.#atOnce();
    this.#disk.syncInode(this.#inode, this.#name);
  }

  attempt(run: (() => void) | null): void {
    try {
      run?.();
    } catch (err) {
      this.error = err as Error;
    }
  }

  syncNow(): void {
    if (this.error === null) this.attempt(() => this.#disk.syncInode(this.#inode, this.#name));
  }

  syncDelayUs(): number {
    return this.#disk.syncDelayUs(this.#name);
  }

  #push(kind: QueuedOp['kind'], run: (() => void) | null, cb: IoCallback | null): void {
    assert(!this.#closed, () => `${this.#path} is closed`);
    this.#queue.push({ file: this, kind, run, cb });
  }

  #atOnce(): void {
    assert(!this.#closed, () => `${this.#path} is closed`);
    assert(!this.#queue.dead, () => `${this.#path}: the disk has crashed since it was opened`);
  }
}
