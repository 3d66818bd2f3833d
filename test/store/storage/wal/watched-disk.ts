import { basename } from 'node:path';
import type { DiskFile } from '../../../../src/base/util/interfaces/env.js';
import { Rng } from '../../../../src/base/util/rng.js';
import { SimDisk } from '../../../../src/sim/env/disk/disk.js';
import { VirtualTime } from '../../../support/time/virtual-time.js';

/** A simulated disk that tells what it was asked to do. */
export class WatchedDisk extends SimDisk {
  readonly time: VirtualTime;
  /** Length of each read, as it was asked for. */
  readonly reads: number[] = [];
  /** Changes that are not queued, such as `write 0.tmp 0+88`, `sync wal.synced` or `fsync /data`. */
  readonly steps: string[] = [];
  readonly openFiles = new Set<DiskFile>();
  /** Runs before each step, and may throw in its place. */
  beforeStep: (step: string) => void = () => {};

  constructor(time = new VirtualTime()) {
    super({ schedule: time.schedule, rng: new Rng(1) });
    this.time = time;
  }

  /** Writes a file with its folder, durably and without recording a step. */
  put(path: string, bytes: Buffer, size = bytes.length): void {
    const names = path.split('/');
    this.mkdirp(names.slice(0, -1).join('/'));
    const file = super.open(path, { create: true });
    file.truncateSync(0);
    file.writeSync(0, bytes);
    file.truncateSync(size);
    file.syncSync();
    for (let depth = 1; depth < names.length; depth++) super.fsyncDir(names.slice(0, depth).join('/'));
  }

  override read(path: string, offset: number, length: number): Buffer {
    this.reads.push(length);
    return super.read(path, offset, length);
  }

  override fsyncDir(dir: string): void {
    this.#step(`fsync ${dir}`);
    super.fsyncDir(dir);
  }

  override open(path: string, options: { create: boolean }): DiskFile {
    const file = super.open(path, options);
    const plain = Object.getPrototypeOf(file) as DiskFile;
    const name = basename(path);
    file.writeSync = (offset, chunk) => {
      this.#step(`write ${name} ${offset}+${chunk.length}`);
      plain.writeSync.call(file, offset, chunk);
    };
    file.truncateSync = (length) => {
      this.#step(`truncate ${name} ${length}`);
      plain.truncateSync.call(file, length);
    };
    file.syncSync = () => {
      this.#step(`sync ${name}`);
      plain.syncSync.call(file);
    };
    file.close = (cb) => {
      this.openFiles.delete(file);
      plain.close.call(file, cb);
    };
    this.openFiles.add(file);
    return file;
  }

  #step(step: string): void {
    this.beforeStep(step);
    this.steps.push(step);
  }
}
