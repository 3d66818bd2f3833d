import { assert } from '../../../../base/util/assert.js';
import type { BulkFile, Disk, Env, SyncCallback, Timers } from '../../../../base/util/interfaces/env.js';
import { BackendError } from '../errors.js';
import type { ValueFile } from './catalog.js';
import { OpenFiles } from './open-files.js';
import type { Pointer } from './pointer.js';
import { valuePath } from './pointer.js';
import type { Epoch } from './readers.js';
import { Readers } from './readers.js';

const NAME = /^(\d+)\.val$/;

/** Removes the folder of a closed store. The value files are deleted off the main thread, because deleting gigabytes takes seconds. */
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

/** The end of a file that no row points to any more. With a size of 0, the whole file is obsolete. */
export interface Cut {
  readonly number: number;
  /** Size of the file after the cut, in bytes. */
  readonly size: number;
  /** Readers that began at or after this mark have no pointer to the part that is cut off. */
  readonly until: number;
}

interface FileState {
  /** Bytes that are durable, and were not cut off. */
  size: number;
  /** Readers that began at or after this mark may have pointers to the file. */
  since: number;
  /** Open while values can be appended to the file. */
  writer: BulkFile | null;
}

/** Value files in a store's folder. Obsolete bytes stay on disk until the readers that may have pointers to them have ended. */
export class ValueFolder {
  readonly readers: Readers;
  /** Called when a long-lived reader has ended, so that `isHeld` may have become false for some files. */
  onReleased: () => void = () => {};
  readonly #disk: Disk;
  readonly #timers: Timers;
  readonly #dir: string;
  readonly #open: OpenFiles;
  readonly #files = new Map<number, FileState>();
  #lastNumber: number;
  /** Cuts that wait for readers, or for the cut in progress. Two cuts of a file must not overtake each other. */
  readonly #cuts = new Set<Cut>();
  #isCutting = false;
  #onCut: (() => void)[] = [];

  /** @throws BackendError ERR_CORRUPT if a file of the catalog is missing or too short */
  constructor({ disk, timers }: Pick<Env, 'disk' | 'timers'>, dir: string, files: readonly ValueFile[]) {
    this.#disk = disk;
    this.#timers = timers;
    this.#dir = dir;
    this.#open = new OpenFiles(disk);
    this.#lastNumber = this.#numbers().reduce((a, b) => Math.max(a, b), 0);
    for (const { number, size } of files) {
      const found = disk.size(this.#path(number));
      this.#files.set(number, { size: found, since: 0, writer: null });
      if (found >= size) continue;
      // The folder may be back before the start acts on this error, and would then be set aside as damaged.
      if (!disk.isDirectory(dir)) throw new BackendError('ERR_IO', `backend: ${dir} was deleted or moved`);
      const fault = found < 0 ? 'is gone' : `has ${found} of ${size} bytes`;
      throw new BackendError('ERR_CORRUPT', `backend: ${this.#path(number)} ${fault}`);
    }
    this.readers = new Readers(timers);
    this.readers.onEnded = (epoch) => {
      this.#cutNext();
      if (isLasting(epoch)) this.onReleased();
    };
  }

  get freeBytes(): number {
    return this.#disk.free(this.#dir);
  }

  /** Removes the unfinished or obsolete files and file ends that a crash has left behind. */
  keepOnly(files: readonly ValueFile[]): void {
    for (const number of this.#numbers()) if (!this.#files.has(number)) this.#disk.unlink(this.#path(number));
    const longer = files.filter(({ number, size }) => this.#files.get(number)!.size > size);
    this.retire(longer.map(({ number, size }) => ({ number, size, until: 0 })));
  }

  /** Creates a file and returns its number. Values can be appended until `seal`. No reader holds the file before `publish`. */
  create(): number {
    const number = ++this.#lastNumber;
    const writer = this.#disk.openBulk(this.#path(number));
    this.#files.set(number, { size: 0, since: Number.POSITIVE_INFINITY, writer });
    return number;
  }

  /** Call before the first pointer to a new file is written. */
  publish(number: number): void {
    this.#files.get(number)!.since = this.readers.mark();
  }

  /** Writes values durably at the end of a file. */
  append(number: number, offset: number, values: readonly Buffer[], cb: SyncCallback): void {
    const file = this.#files.get(number)!;
    assert(file.writer !== null && offset === file.size, () => `an append at ${offset} to ${this.#path(number)}`);
    file.writer.append(offset, values, (err, diskMs) => {
      if (err === null) for (const { length } of values) file.size += length;
      cb(err, diskMs);
    });
  }

  seal(number: number): void {
    const file = this.#files.get(number)!;
    file.writer?.close();
    file.writer = null;
  }

  /** Whether the bytes of a pointer are on the disk. Asserted before a pointer is written, and checked when it is read. */
  has({ file, offset, length }: Pointer): boolean {
    return offset + length <= (this.#files.get(file)?.size ?? -1);
  }

  readSync(pointer: Pointer): Buffer {
    if (!this.has(pointer)) throw this.#stale(pointer);
    return this.#disk.read(this.#path(pointer.file), pointer.offset, pointer.length);
  }

  /**
   * Reads the values of one or more pointers. Values that are adjacent in a file take a single read. The caller holds an epoch.
   * @param memory room for all values; by default each read gets a new buffer
   */
  read(pointers: readonly Pointer[], cb: (err: Error | null, values: Buffer[]) => void, memory?: Buffer): void {
    const stale = pointers.find((pointer) => !this.has(pointer));
    if (stale !== undefined) return this.#timers.defer(() => cb(this.#stale(stale), []));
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
      this.#open.read(this.#path(file), offset, into, (err, count) => {
        failure ??= err;
        // A short read is no error here: the truncated value fails its checksum later.
        const bytes = count === into.length ? into : into.subarray(0, count);
        for (let i = first, at = 0; i < stop; i++) values[i] = bytes.subarray(at, (at += pointers[i]!.length));
        if (--pending === 0) cb(failure, failure === null ? values : []);
      });
    }
  }

  /** A pointer to freed bytes is damage: LevelDB has lost the write that replaced or deleted it. */
  #stale({ file, offset, length }: Pointer): BackendError {
    const what = `${length} bytes at ${offset} of ${this.#path(file)}`;
    return new BackendError('ERR_CORRUPT', `backend: a row points to ${what}, which the store does not have`);
  }

  /** Whether a long-lived reader holds the file. Rewriting such a file would free nothing, and the copy would take more space. */
  isHeld(number: number): boolean {
    return this.readers.between(this.#files.get(number)!.since, Number.POSITIVE_INFINITY).some(isLasting);
  }

  retire(cuts: readonly Cut[]): void {
    for (const cut of cuts) this.#cuts.add(cut);
    this.#cutNext();
  }

  /** Calls back, possibly at once, when all obsolete bytes that no reader holds have been freed. */
  whenCut(cb: () => void): void {
    if (this.#isCutting) this.#onCut.push(cb);
    else cb();
  }

  /** Waits for the readers, and closes the files. */
  close(cb: () => void): void {
    this.readers.whenEnded(() =>
      this.whenCut(() => {
        for (const number of this.#files.keys()) this.seal(number);
        this.#open.closeAll();
        cb();
      }),
    );
  }

  #cutNext(): void {
    if (this.#isCutting) return;
    for (const cut of this.#cuts) {
      const file = this.#files.get(cut.number)!;
      if (this.readers.between(file.since, cut.until).length > 0) continue;
      this.#cuts.delete(cut);
      this.#isCutting = true;
      // Bytes that cannot be freed now are freed at the next open.
      return this.#cut(cut, file, () => {
        this.#isCutting = false;
        this.#cutNext();
      });
    }
    for (const cb of this.#onCut.splice(0)) cb();
  }

  #cut({ number, size }: Cut, file: FileState, cb: () => void): void {
    const path = this.#path(number);
    assert(file.writer === null && size <= file.size, () => `${path} of ${file.size} bytes is cut to ${size}`);
    file.size = size;
    if (size > 0) return this.#disk.shorten(path, size, cb);
    this.#open.close(path);
    this.#files.delete(number);
    this.#disk.discard(path, cb);
  }

  #numbers(): number[] {
    return this.#disk.list(this.#dir).flatMap((name) => (NAME.test(name) ? [Number.parseInt(name, 10)] : []));
  }

  #path(number: number): string {
    return valuePath(this.#dir, number);
  }
}

function isLasting({ isSnapshot, isLate }: Epoch): boolean {
  return isSnapshot || isLate;
}
