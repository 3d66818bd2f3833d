import { assert } from '../../../base/util/assert.js';
import type {
  BulkFile,
  Disk,
  DiskFile,
  FileIdentity,
  IoCallback,
  IoError,
  LockMode,
  Unlock,
} from '../../../base/util/interfaces/env.js';
import type { Rng } from '../../../base/util/rng.js';
import type { CrashMode, SetFault, SimDiskOptions } from './disk-faults.js';
import { diskDefaults } from './disk-faults.js';
import { SimDiskQueue } from './disk-queue.js';
import type { SimNode } from './sim-dir.js';
import { SimDir } from './sim-dir.js';
import type { FileDisk } from './sim-file.js';
import { SimFile } from './sim-file.js';
import type { PowerCut } from './sim-inode.js';
import { SimInode } from './sim-inode.js';

export type { CrashMode, SetFault, SimDiskOptions } from './disk-faults.js';

export interface SimDiskDeps {
  /** Calls `fn` after `delayUs` of virtual time; never within this call. */
  schedule(delayUs: number, fn: () => void): void;
  rng: Rng;
  options?: Partial<SimDiskOptions>;
}

interface RememberedWrite {
  readonly inode: SimInode;
  readonly path: string;
  readonly offset: number;
  readonly before: Buffer;
  readonly bytes: Buffer;
}

const POWER_CUTS: readonly PowerCut[] = ['none', 'prefix', 'sectors'];

/**
 * A disk in memory and virtual time that survives crashes of its member. A file has a durable image and an ordered list
 * of unsynced changes; a directory has the same for names. A crash draws from the rng which changes survive. After it,
 * reads return exactly those, and files opened before are unusable.
 */
export class SimDisk implements Disk, FileDisk {
  #options: SimDiskOptions;
  readonly #rng: Rng;
  readonly #root = new SimDir();
  #dirsMade = 0;
  #queue: SimDiskQueue;
  readonly #schedule: SimDiskDeps['schedule'];
  #faults: SetFault[] = [];
  /** Overwritten content of remembered writes, which `undo` restores. */
  #remembered: RememberedWrite[] = [];
  #remembers: ((path: string) => boolean) | null = null;
  /** Open BulkFiles by folder, and the most that one folder ever had. */
  #bulkFiles = new Map<string, number>();
  bulkFilesMax = 0;
  /** Files that another program has locked. */
  readonly locked = new Set<string>();
  /** Files that the running process has locked. */
  #held = new Set<string>();
  /** One for all files. A power cut changes its mount. */
  #identity: FileIdentity = { inode: '1', createdAt: '', mount: '1' };
  /** Counters for tests and coverage. */
  /** Files that come from outside the volume, such as a ConfigMap. They can only be read. */
  readonly mounted: Map<string, Buffer> = new Map();
  readonly stats = { writes: 0, syncs: 0, dirSyncs: 0, faults: 0, crashes: 0 };

  constructor(deps: SimDiskDeps) {
    this.#rng = deps.rng;
    this.#schedule = deps.schedule;
    this.#options = { ...diskDefaults, ...deps.options };
    this.#queue = this.#makeQueue();
  }

  /**
   * Closes every file as if the process or machine died. Queued writes may be done up to any point. No callback runs
   * any more.
   */
  crash(mode: CrashMode): void {
    this.stats.crashes++;
    this.#queue.die(this.#rng);
    this.#queue = this.#makeQueue();
    this.#faults = [];
    this.#bulkFiles = new Map();
    this.#held = new Set();
    if (mode === 'process') return;
    this.#identity = { ...this.#identity, mount: `${this.#identity.mount}+` };
    const sectorBytes = this.#rng.chance(1, 2) ? 512 : 4096;
    const pick = (): PowerCut => (mode === 'mixed' ? this.#rng.pick(POWER_CUTS) : mode);
    SimDir.powerCut(this.#root, pick, this.#rng, sectorBytes);
  }

  get options(): SimDiskOptions {
    return this.#options;
  }

  /** Changes fault probabilities, speed and size from now on. */
  configure(options: Partial<SimDiskOptions>): void {
    this.#options = { ...this.#options, ...options };
  }

  /** Injects a fault into the next operation of its kind on a file that `path` accepts. */
  inject(fault: SetFault): void {
    this.#faults.push(fault);
  }

  /** Removes injected faults that have not occurred yet. */
  clearFaults(): void {
    this.#faults = [];
    this.#remembers = null;
    this.#remembered = [];
  }

  /** Remembers the content that the next write to a matching file replaces. */
  remember(path: (path: string) => boolean): void {
    this.#remembers = path;
  }

  /**
   * Undoes the remembered writes, as if the disk had acknowledged but never written them. If `shift` is not 0, they
   * land that many bytes further on.
   * @returns a description of each damage
   */
  undo(shift: number): string[] {
    const writes = this.#remembered;
    this.#remembered = [];
    return writes.map(({ inode, path, offset, before, bytes }) => {
      inode.damage(offset, (now) => now.set(before.subarray(0, now.length)), before.length);
      if (shift > 0) inode.damage(offset + shift, (now) => now.set(bytes.subarray(0, now.length)), bytes.length);
      return `${bytes.length} bytes at ${offset} of ${path}`;
    });
  }

  /** Flips one stored bit. */
  flipBit(path: string, offset: number, bit: number): void {
    this.#inode(path).damage(offset, (bytes) => (bytes[0] = bytes[0]! ^ (1 << bit)), 1);
  }

  /** Zeroes a stored sector. */
  zeroSector(path: string, offset: number, sectorBytes = 512): void {
    this.#inode(path).damage(offset, (bytes) => bytes.fill(0), sectorBytes);
  }

  /** Replaces stored bytes. */
  overwrite(path: string, offset: number, bytes: Uint8Array): void {
    this.#inode(path).damage(offset, (old) => old.set(bytes), bytes.length);
  }

  /** Reads the content after a power cut that keeps nothing unsynced. The file's name must be durable too. */
  readDurable(path: string, offset: number, length: number): Buffer {
    return this.#inode(path).readDurable(offset, length);
  }

  mkdirp(dir: string): void {
    let at = this.#root;
    for (const name of parts(dir)) {
      const next = at.live.get(name);
      if (next instanceof SimDir) at = next;
      else if (next !== undefined) throw ioError('ENOTDIR', 'mkdir', dir);
      else {
        const made = new SimDir(++this.#dirsMade);
        SimDir.change({ removes: [], adds: [{ dir: at, name, node: made }] });
        at = made;
      }
    }
  }

  list(dir: string): string[] {
    const node = this.#find(dir);
    if (node === undefined) return [];
    if (!(node instanceof SimDir)) throw ioError('ENOTDIR', 'scandir', dir);
    return [...node.live.keys()].sort();
  }

  size(path: string): number {
    const node = this.#find(path);
    return node === undefined ? -1 : node instanceof SimInode ? node.length : 4096;
  }

  identify(path: string): FileIdentity {
    const node = this.#find(path);
    return node instanceof SimDir ? { ...this.#identity, createdAt: String(node.serial) } : this.#identity;
  }

  /** Takes all that another disk's readers see now. A clone of the whole disk keeps the inodes, and a copy of its files does not. */
  copyFrom(other: SimDisk, kind: 'files' | 'disks', dir = ''): void {
    this.#identity = { ...other.#identity, mount: 'copy', ...(kind === 'files' ? { inode: 'copy' } : {}) };
    for (const path of other.list(dir || '/').map((name) => `${dir}/${name}`)) {
      if (other.isDirectory(path)) {
        this.mkdirp(path);
        this.copyFrom(other, kind, path);
      } else {
        const file = this.open(path, { create: true });
        file.writeSync(0, other.read(path, 0, other.size(path)));
        file.close();
      }
    }
  }

  isDirectory(path: string): boolean {
    return this.#find(path) instanceof SimDir;
  }

  read(path: string, offset: number, length: number): Buffer {
    const mounted = this.mounted.get(path);
    if (mounted !== undefined) return mounted.subarray(offset, offset + length);
    const inode = this.#inode(path);
    if (this.chance(this.#options.readErrorPpm) || this.takeFault('read-error', path) !== null) {
      this.stats.faults++;
      throw ioError('EIO', 'read', path);
    }
    return inode.read(offset, length);
  }

  reread(path: string, length: number, cb: (result: Buffer | Error) => void): void {
    let result: Buffer | Error;
    try {
      result = this.read(path, 0, length);
    } catch (err) {
      result = err as Error;
    }
    cb(result);
  }

  rename(from: string, to: string): void {
    const [fromDir, fromName] = this.#place(from, 'rename');
    const [toDir, toName] = this.#place(to, 'rename');
    const node = fromDir.live.get(fromName);
    if (node === undefined) throw ioError('ENOENT', 'rename', from);
    const there = toDir.live.get(toName);
    if (there instanceof SimDir && there.live.size > 0) throw ioError('ENOTEMPTY', 'rename', to);
    SimDir.change({
      removes: [{ dir: fromDir, name: fromName }],
      adds: [{ dir: toDir, name: toName, node }],
    });
  }

  unlink(path: string): void {
    const [dir, name] = this.#place(path, 'unlink');
    const node = dir.live.get(name);
    if (node === undefined) throw ioError('ENOENT', 'unlink', path);
    if (node instanceof SimDir) throw ioError('EISDIR', 'unlink', path);
    SimDir.change({ removes: [{ dir, name }], adds: [] });
  }

  discard(path: string, cb: IoCallback): void {
    const queue = this.#queue;
    this.#schedule(this.#rng.between(...this.#options.startUs), () => {
      if (queue !== this.#queue) return; // The process is gone.
      if (this.size(path) >= 0) this.unlink(path);
      cb(null);
    });
  }

  shorten(path: string, length: number, cb: IoCallback): void {
    const queue = this.#queue;
    this.#schedule(this.#rng.between(...this.#options.startUs), () => {
      if (queue !== this.#queue) return; // The process is gone.
      this.#inode(path).truncate(length);
      cb(null);
    });
  }

  removeTree(path: string): void {
    const node = this.#find(path);
    if (node === undefined) return;
    if (node instanceof SimDir) for (const name of [...node.live.keys()]) this.removeTree(`${path}/${name}`);
    const [dir, name] = this.#place(path, 'rm');
    SimDir.change({ removes: [{ dir, name }], adds: [] });
  }

  fsyncDir(dir: string): void {
    const node = this.#find(dir);
    if (!(node instanceof SimDir)) throw ioError(node === undefined ? 'ENOENT' : 'ENOTDIR', 'open', dir);
    this.stats.dirSyncs++;
    node.sync();
  }

  open(path: string, options: { create: boolean }): DiskFile {
    const [dir, name] = this.#place(path, 'open');
    let node = dir.live.get(name);
    if (node instanceof SimDir) throw ioError('EISDIR', 'open', path);
    if (node === undefined) {
      if (!options.create) throw ioError('ENOENT', 'open', path);
      node = new SimInode();
      SimDir.change({ removes: [], adds: [{ dir, name, node }] });
    }
    return new SimFile(this, this.#queue, node, path);
  }

  openBulk(path: string): BulkFile {
    const queue = this.#queue;
    const later = (fn: () => void): void =>
      this.#schedule(this.#rng.between(...this.#options.startUs), () => queue === this.#queue && fn());
    const [counts, dir] = [this.#bulkFiles, path.slice(0, path.lastIndexOf('/'))];
    const count = (change: number): void => {
      counts.set(dir, (counts.get(dir) ?? 0) + change);
      this.bulkFilesMax = Math.max(this.bulkFilesMax, counts.get(dir) as number);
    };
    count(1);
    return {
      append: (offset, chunks, cb) =>
        later(() => {
          const file = this.open(path, { create: offset === 0 });
          file.write(offset, chunks);
          if (offset === 0) file.syncDir();
          file.sync(cb);
          file.close();
        }),
      read: (offset, into, cb) =>
        later(() => {
          let bytes: Buffer;
          try {
            bytes = this.read(path, offset, into.length);
          } catch (err) {
            return cb(err as Error, 0);
          }
          cb(null, bytes.copy(into));
        }),
      close: () => count(-1),
    };
  }

  free(_dir: string): number {
    return Math.max(0, this.#options.capacityBytes - this.#allocated(this.#root));
  }

  lock(path: string, mode: LockMode): Unlock | null {
    if (this.locked.has(path) || this.#held.has(path)) return null;
    if (mode === 'shared') return () => {};
    this.open(path, { create: true }).close();
    const held = this.#held.add(path);
    return () => void held.delete(path);
  }

  /** @internal Returns true with a probability of `ppm` per million. */
  chance(ppm: number): boolean {
    return ppm > 0 && this.#rng.chance(ppm, 1_000_000);
  }

  /** @internal Takes the first injected fault of that kind for that file. */
  takeFault(kind: SetFault['kind'], path: string): SetFault | null {
    const at = this.#faults.findIndex((f) => f.kind === kind && f.path(path));
    return at < 0 ? null : this.#faults.splice(at, 1)[0]!;
  }

  /** @internal */
  writeTo(inode: SimInode, path: string, offset: number, bytes: Buffer): void {
    this.stats.writes++;
    const growth = inode.growth(offset, bytes.length);
    if (growth > 0 && growth > this.free('')) throw ioError('ENOSPC', 'write', path);
    if (this.#remembers?.(path) === true) {
      this.#remembers = null;
      const before = inode.read(offset, bytes.length);
      this.#remembered.push({ inode, path, offset, before: padded(before, bytes.length), bytes: Buffer.from(bytes) });
    }
    const stray = this.takeFault('misdirected-write', path);
    const lost = this.takeFault('lost-write', path) !== null;
    if (stray !== null || lost) this.stats.faults++;
    inode.write(offset + (stray?.shift ?? 0), bytes, lost);
  }

  /** @internal */
  syncInode(inode: SimInode, path: string): void {
    this.stats.syncs++;
    if (this.chance(this.#options.syncErrorPpm) || this.takeFault('sync-error', path) !== null) {
      this.stats.faults++;
      inode.dropUnsynced();
      throw ioError('EIO', 'fdatasync', path);
    }
    inode.sync();
  }

  /** @internal */
  syncDelayUs(path: string): number {
    const set = this.takeFault('stall', path);
    if (set !== null || this.chance(this.#options.stallPpm)) {
      this.stats.faults++;
      return set?.us ?? this.#rng.between(...this.#options.stallUs);
    }
    return this.#rng.between(...this.#options.syncUs);
  }

  #makeQueue(): SimDiskQueue {
    return new SimDiskQueue(this.#schedule, () => this.#rng.between(...this.#options.startUs));
  }

  #find(path: string): SimNode | undefined {
    let at: SimNode | undefined = this.#root;
    for (const name of parts(path)) {
      if (!(at instanceof SimDir)) return undefined;
      at = at.live.get(name);
    }
    return at;
  }

  #inode(path: string): SimInode {
    const node = this.#find(path);
    if (node === undefined) throw ioError('ENOENT', 'open', path);
    if (!(node instanceof SimInode)) throw ioError('EISDIR', 'read', path);
    return node;
  }

  #place(path: string, syscall: string): [dir: SimDir, name: string] {
    const names = parts(path);
    const name = names.pop();
    assert(name !== undefined, () => `not a name: ${path}`);
    const dir = this.#find(names.join('/'));
    if (dir === undefined) throw ioError('ENOENT', syscall, path);
    if (!(dir instanceof SimDir)) throw ioError('ENOTDIR', syscall, path);
    return [dir, name];
  }

  #allocated(dir: SimDir): number {
    let bytes = 0;
    for (const node of dir.live.values()) bytes += node instanceof SimDir ? this.#allocated(node) : node.allocatedBytes;
    return bytes;
  }
}

/** Pads bytes read at the end of a file with zeros. */
function padded(bytes: Buffer, length: number): Buffer {
  return bytes.length === length ? bytes : Buffer.concat([bytes], length);
}

function parts(path: string): string[] {
  return path.split('/').filter((p) => p !== '' && p !== '.');
}

export function ioError(code: string, syscall: string, path: string): IoError {
  return Object.assign(new Error(`${code}: simulated, ${syscall} '${path}'`), { code, syscall, path });
}
