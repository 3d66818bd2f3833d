import type { BulkFile, Disk, IoCallback } from '../../../../base/util/env.js';
import { BackendError } from '../errors.js';
import type { ValueFile } from './catalog.js';
import type { Pointer } from './pointer.js';

const NAME = /^(\d+)\.val$/;

/** Removes the folder of a closed store. Its value files go off the main thread, as gigabytes take seconds. */
export function discardStore(disk: Disk, dir: string, cb: () => void = () => {}): void {
  const names = disk.list(dir).filter((name) => NAME.test(name));
  const next = (): void => {
    const name = names.pop();
    if (name !== undefined) return disk.discard(`${dir}/${name}`, next);
    disk.removeTree(dir);
    cb();
  };
  next();
}

/** Readers that began while the same files were in use, and the files that were given up after them. */
export interface Epoch {
  readers: number;
  retired: readonly number[];
}

/** Value files in a store's folder. A file that is given up stays until the readers that may have its pointers are done. */
export class ValueFolder {
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #open = new Map<number, BulkFile>();
  /** Oldest first. */
  readonly #epochs: Epoch[] = [{ readers: 0, retired: [] }];
  #lastNumber: number;
  #removals = 0;
  #onUnused: (() => void) | null = null;

  /** @throws BackendError ERR_CORRUPT if a file of the catalog is missing or too short */
  constructor(disk: Disk, dir: string, files: readonly ValueFile[]) {
    this.#disk = disk;
    this.#dir = dir;
    this.#lastNumber = this.#numbers().reduce((a, b) => Math.max(a, b), 0);
    for (const { number, size } of files) {
      const found = disk.size(this.#path(number));
      if (found >= size) continue;
      const fault = found < 0 ? 'is gone' : `has ${found} of ${size} bytes`;
      throw new BackendError('ERR_CORRUPT', `backend: ${this.#path(number)} ${fault}`);
    }
  }

  /** Removes the files that a crash has left behind, unfinished or given up. */
  keepOnly(files: readonly ValueFile[]): void {
    const kept = new Set(files.map(({ number }) => number));
    for (const number of this.#numbers()) if (!kept.has(number)) this.#disk.unlink(this.#path(number));
  }

  newNumber(): number {
    return ++this.#lastNumber;
  }

  /** Writes values durably; offset 0 creates the file. */
  append(number: number, offset: number, values: readonly Buffer[], cb: IoCallback): void {
    this.#file(number).append(offset, values, cb);
  }

  readSync({ file, offset, length }: Pointer): Buffer {
    return this.#disk.read(this.#path(file), offset, length);
  }

  /**
   * Reads the values of at least one pointer, those that follow each other in a file at once. The caller holds an epoch.
   * @param memory room for all values; by default each read gets a new buffer
   */
  read(pointers: readonly Pointer[], cb: (err: Error | null, values: Buffer[]) => void, memory?: Buffer): void {
    const values = new Array<Buffer>(pointers.length);
    let failure: Error | null = null;
    let pending = 0;
    for (let from = 0, to = 0, used = 0; from < pointers.length; from = to) {
      const { file, offset } = pointers[from]!;
      let end = offset;
      while (pointers[to]?.file === file && pointers[to]!.offset === end) end += pointers[to++]!.length;
      const [first, stop] = [from, to];
      const into = memory?.subarray(used, (used += end - offset)) ?? Buffer.allocUnsafeSlow(end - offset);
      pending++;
      this.#file(file).read(offset, into, (err, count) => {
        failure ??= err;
        // A value that the file's end cuts short fails its checksum.
        const bytes = count === into.length ? into : into.subarray(0, count);
        for (let i = first, at = 0; i < stop; i++) values[i] = bytes.subarray(at, (at += pointers[i]!.length));
        if (--pending === 0) cb(failure, failure === null ? values : []);
      });
    }
  }

  /** Keeps the files of an epoch, by default those of now, until `release`. */
  hold(epoch: Epoch = this.#epochs.at(-1)!): Epoch {
    epoch.readers++;
    return epoch;
  }

  release(epoch: Epoch): void {
    if (--epoch.readers === 0) this.#sweep();
  }

  /** Gives up files to which no row points any more. */
  retire(numbers: readonly number[]): void {
    this.#epochs.at(-1)!.retired = numbers;
    this.#epochs.push({ readers: 0, retired: [] });
    this.#sweep();
  }

  /** Waits for the readers, and closes the files. */
  close(cb: () => void): void {
    this.#onUnused = () => {
      for (const file of this.#open.values()) file.close();
      cb();
    };
    this.#sweep();
  }

  #sweep(): void {
    const epochs = this.#epochs;
    while (epochs.length > 1 && epochs[0]!.readers === 0) {
      for (const number of epochs.shift()!.retired) {
        this.#open.get(number)?.close();
        this.#open.delete(number);
        this.#removals++;
        // A file that cannot be removed now is removed at the next open.
        this.#disk.discard(this.#path(number), () => {
          this.#removals--;
          this.#sweep();
        });
      }
    }
    const onUnused = this.#onUnused;
    if (onUnused === null || epochs[0]!.readers > 0 || this.#removals > 0) return;
    this.#onUnused = null;
    onUnused();
  }

  #file(number: number): BulkFile {
    let file = this.#open.get(number);
    if (file === undefined) this.#open.set(number, (file = this.#disk.openBulk(this.#path(number))));
    return file;
  }

  #numbers(): number[] {
    return this.#disk.list(this.#dir).flatMap((name) => (NAME.test(name) ? [Number.parseInt(name, 10)] : []));
  }

  #path(number: number): string {
    return `${this.#dir}/${String(number).padStart(6, '0')}.val`;
  }
}
