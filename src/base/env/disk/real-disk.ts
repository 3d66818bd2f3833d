import * as fs from 'node:fs';
import { hostname, uptime } from 'node:os';
import { dirname } from 'node:path';
import { fileNames } from '../../util/files/file-names.js';
import { onFile, withFile } from '../../util/files/system-error.js';
import type {
  BulkFile,
  Disk,
  DiskFile,
  FileIdentity,
  IoCallback,
  IoError,
  LockMode,
  Unlock,
} from '../../util/interfaces/env.js';
import { bytesOf, fileReader } from '../reread/file-reader.js';
import { RealBulkFile } from './bulk-file.js';
import { DiskQueue } from './disk-queue.js';
import { lockFile } from './file-lock.js';
import { RealPathGuard } from './path-guard.js';
import { RealFile } from './real-file.js';

const names = fileNames(fs);

export interface RealDiskOptions {
  /**
   * Keeps writes through DiskFile in memory until their sync, so that `kill -9` loses them like a power cut. Does not lose
   * names, nor writes to closed files. Default: whether KEEL_TEST_LOSSY_DISK is 1.
   */
  readonly lossy?: boolean;
  /** Turns `guard` on, as a member needs it. Default: false. */
  readonly guardsPaths?: boolean;
}

/** The machine's file system. Queued operations of all files share one DiskQueue, whose thread stop() ends. */
export class RealDisk implements Disk {
  readonly guard: RealPathGuard;
  readonly #queue: DiskQueue;
  readonly #lossy: boolean;

  constructor(options: RealDiskOptions = {}) {
    this.#lossy = options.lossy ?? process.env.KEEL_TEST_LOSSY_DISK === '1';
    this.#queue = new DiskQueue({ lossy: this.#lossy });
    this.guard = new RealPathGuard(this.#queue, options.guardsPaths ?? false);
  }

  mkdirp(dir: string): void {
    // Node's recursive mkdir reports ENOENT on a read-only disk, and never ends under /proc.
    if (this.isDirectory(dir)) return;
    if (dirname(dir) !== dir) this.mkdirp(dirname(dir));
    try {
      fs.mkdirSync(this.guard.writable(dir), { mode: 0o700 });
    } catch (err) {
      // Another process may have created it.
      if (!this.isDirectory(dir)) throw withFile(err, dir);
    }
  }

  list(dir: string): string[] {
    try {
      return fs.readdirSync(this.guard.real(dir)).sort();
    } catch (err) {
      if ((err as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw withFile(err, dir);
    }
  }

  size(path: string): number {
    return statOf(this.guard.real(path))?.size ?? -1;
  }

  identify(path: string): FileIdentity {
    const { ino, birthtimeNs, dev } = onFile(path, () => fs.statSync(this.guard.real(path), { bigint: true }));
    return { inode: String(ino), createdAt: birthtimeNs > 0n ? String(birthtimeNs) : '', mount: `${bootId()} ${dev}` };
  }

  isDirectory(path: string): boolean {
    return statOf(this.guard.real(path))?.isDirectory() ?? false;
  }

  read(path: string, offset: number, length: number): Buffer {
    const fd = onFile(path, () => fs.openSync(this.guard.real(path), 'r'));
    try {
      const buf = Buffer.allocUnsafeSlow(Math.max(0, Math.min(length, fs.fstatSync(fd).size - offset)));
      let at = 0;
      while (at < buf.length) {
        const n = fs.readSync(fd, buf, at, buf.length - at, offset + at);
        if (n === 0) break;
        at += n;
      }
      return buf.subarray(0, at);
    } catch (err) {
      throw withFile(err, path);
    } finally {
      fs.closeSync(fd);
    }
  }

  rename(from: string, to: string): void {
    this.guard.beforeRemoval?.(from);
    onFile(from, () => names.rename(this.guard.writable(from), this.guard.real(to)));
  }

  unlink(path: string): void {
    if (this.guard.check(path) === null) onFile(path, () => fs.unlinkSync(this.guard.real(path)));
  }

  discard(path: string, cb: IoCallback): void {
    this.#change(path, fs.promises.unlink, (err) => cb((err as IoError | null)?.code === 'ENOENT' ? null : err));
  }

  shorten(path: string, length: number, cb: IoCallback): void {
    this.#change(path, (real) => fs.promises.truncate(real, length), cb);
  }

  #change(path: string, change: (real: string) => Promise<void>, cb: IoCallback): void {
    this.guard
      .whenWritable(path)
      .then(change)
      .then(
        () => process.nextTick(cb, null),
        (err) => process.nextTick(cb, withFile(err, path)),
      );
  }

  removeTree(dir: string): void {
    this.guard.beforeRemoval?.(dir);
    if (this.guard.check(dir) !== null) return;
    // Windows keeps a deleted file's name until its last reader has closed it.
    const maxRetries = process.platform === 'win32' ? 5 : 0;
    onFile(dir, () => fs.rmSync(this.guard.real(dir), { recursive: true, force: true, maxRetries }));
  }

  fsyncDir(dir: string): void {
    onFile(dir, () => names.syncFolder(this.guard.real(dir)));
  }

  open(path: string, options: { create: boolean }): DiskFile {
    const flags = fs.constants.O_RDWR | (options.create ? fs.constants.O_CREAT : 0);
    const real = this.guard.writable(path);
    return onFile(
      path,
      () => new RealFile(this.#queue, this.guard, fs.openSync(real, flags, 0o600), path, this.#lossy),
    );
  }

  openBulk(path: string): BulkFile {
    return new RealBulkFile(path, this.guard);
  }

  free(dir: string): number {
    let at = this.guard.real(dir);
    while (!fs.existsSync(at) && dirname(at) !== at) at = dirname(at);
    const stat = onFile(at, () => fs.statfsSync(at));
    return stat.bavail * stat.bsize;
  }

  reread(path: string, length: number, cb: (result: Buffer | Error) => void): void {
    fileReader
      .read({ paths: [path], bytesMax: length })
      .then((response) => bytesOf(response, path))
      .then(cb, cb);
  }

  lock(path: string, mode: LockMode): Unlock | null {
    return lockFile(path, mode);
  }

  /** Imitates a slow disk: each queued sync, such as those of the WAL, takes this much longer. */
  delaySyncs(delayMs: number): void {
    this.#queue.delaySyncs(delayMs);
  }

  /** Ends the worker thread after all queued operations. Close all files before. */
  stop(cb: () => void = () => {}): void {
    this.guard.close();
    this.#queue.stop(cb);
  }
}

function statOf(path: string): fs.Stats | undefined {
  return onFile(path, () => fs.statSync(path, { throwIfNoEntry: false }));
}

/** Returns a text that changes with each boot. Outside of Linux it may also change when the clock is set. */
function bootId(): string {
  try {
    return fs.readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim();
  } catch {
    return `${hostname()} ${Math.round((Date.now() / 1000 - uptime()) / 60)}`;
  }
}
