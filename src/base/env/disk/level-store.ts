import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { compactChecked } from '../../leveldb/compaction.js';
import { rewindLogs } from '../../leveldb/log.js';
import { holdMaps } from '../../leveldb/memory-maps.js';
import { middleKey } from '../../leveldb/middle-key.js';
import { markTables } from '../../leveldb/table-marks.js';
import { verifyLogs, verifyTables } from '../../leveldb/tables.js';
import { forgetUnfinishedStore } from '../../leveldb/unfinished-store.js';
import { withFile } from '../../util/files/system-error.js';
import type {
  CompactOptions,
  IoCallback,
  IoError,
  KvBatch,
  KvOpenOptions,
  KvRange,
  KvRow,
  KvScan,
  KvSnapshot,
  KvStore,
  KvStores,
  SyncCallback,
} from '../../util/interfaces/env.js';
import type { Logger } from '../../util/interfaces/log.js';
import { nullLogger } from '../../util/interfaces/log.js';
import { usesTrick } from '../../util/runtime/tricks.js';
import { lockFile } from './file-lock.js';
import { GatheredReads } from './gathered-reads.js';
import { LevelBatches } from './level-batch.js';
import { LevelPins } from './level-pins.js';
import { OpenFolder, syncFolderLater, withUsualPaths } from './open-folder.js';
import type { RealPathGuard } from './path-guard.js';
import { timePoolWork } from './pool-timer.js';

/** Sizes in bytes. The defaults suit a member with some millions of keys. */
export interface LevelOptions {
  /** Size of the memory table and its log before LevelDB writes a table. Up to two exist at once. */
  readonly writeBufferSize: number;
  /** Cache of uncompressed blocks for point reads. */
  readonly cacheSize: number;
  readonly maxFileSize: number;
  /** Large, because a restart and a late watcher read neighbouring rows. */
  readonly blockSize: number;
  /** Maximum size of the rows that one `next` of a scan returns. */
  readonly scanBytesMax: number;
  /** A range is compacted in subranges of about this size, because closing the store waits for the current subrange. */
  readonly compactBytesMax: number;
}

export const LEVEL_DEFAULTS: LevelOptions = {
  writeBufferSize: 16 << 20,
  cacheSize: 8 << 20,
  maxFileSize: 16 << 20,
  blockSize: 16 << 10,
  scanBytesMax: 4 << 20,
  compactBytesMax: 32 << 20,
};

/**
 * Size of rows whose blocks are not cached. A block has few of them, so the cache would gain little, and its blocks would
 * pile up in the allocator's arena of each reading thread.
 */
const UNCACHED_ROW_BYTES = 2 << 10;

/** Stops the halving of a range whose single row is larger than that size. */
const HALVINGS_MAX = 60;

const AFTER_ALL_ROWS = Buffer.from([0xff, 0xff]);

type Level = ClassicLevel<Buffer, Buffer>;

/** Opens stores with classic-level, which bundles LevelDB 1.20. */
export class LevelStores implements KvStores {
  readonly #options: LevelOptions;
  readonly #log: Logger;
  readonly #guard: RealPathGuard | undefined;

  constructor(options: Partial<LevelOptions> = {}, log: Logger = nullLogger, guard?: RealPathGuard) {
    this.#log = log;
    this.#guard = guard;
    this.#options = { ...LEVEL_DEFAULTS, ...options };
  }

  open(dir: string, options: KvOpenOptions, cb: (err: Error | null, store: KvStore | null) => void): void {
    this.#open(dir, options).then(
      (store) => later(() => cb(null, store)),
      (err: unknown) => later(() => cb(ioError(withFile(err, dir), `open ${dir}`), null)),
    );
  }

  async #open(path: string, { create, rewind }: KvOpenOptions): Promise<LevelStore> {
    const dir = this.#guard?.writable(path) ?? path;
    if (create) fs.mkdirSync(dir, { recursive: true, mode: 0o700 });
    const parent = this.#hold(dirname(dir));
    let folder: OpenFolder | undefined;
    let db: Level | undefined;
    let releaseMaps = async (): Promise<void> => {};
    const release = () => releaseMaps().finally(() => parent?.close());
    try {
      folder = this.#hold(dir);
      // Check again, so that the open directories are the member's own.
      this.#guard?.writable(path);
      const location = folder?.lastingPath ?? dir;
      releaseMaps = await holdMaps(parent?.lastingPath ?? dirname(dir), this.#log);
      const unlock = lockFile(`${dir}/LOCK`, 'shared');
      if (unlock === null) throw Object.assign(new Error(`${dir}/LOCK is locked`), { code: 'ERR_LOCKED' });
      try {
        if (create) forgetUnfinishedStore(location);
        if (usesTrick('level-check')) await verifyTables(dir);
        // Check again, since the verification of a large store takes seconds.
        this.#guard?.writable(path);
        if (rewind !== undefined) rewindLogs(location, rewind);
        await verifyLogs(location);
      } finally {
        unlock();
      }
      db = this.#levelAt(location, create);
      await db.open();
      folder ??= new OpenFolder(dir);
      // Makes the name of a new store durable in its parent folder. Synced batches do so for the names in `dir`.
      if (create) await syncFolderLater(dirname(dir));
      await syncFolderLater(dir);
      const pins = this.#guard && new LevelPins(this.#guard, dir);
      return new LevelStore(db, folder, release, this.#options, this.#guard, pins);
    } catch (err) {
      innermost(err).message = withUsualPaths(innermost(err).message);
      await db?.close();
      folder?.close();
      await release();
      throw err;
    }
  }

  /** LevelDB creates and deletes files by path, and asks no guard. So it gets paths that follow their directories, also for the maps. */
  #hold(dir: string): OpenFolder | undefined {
    return this.#guard?.isOn && usesTrick('level-fd') && fs.existsSync(dir) ? new OpenFolder(dir) : undefined;
  }

  #levelAt(location: string, create: boolean): Level {
    const o = this.#options;
    return new ClassicLevel<Buffer, Buffer>(location, {
      keyEncoding: 'buffer',
      valueEncoding: 'buffer',
      createIfMissing: create,
      // Small messages compress well, and Snappy is a small part of the cost of a flush.
      compression: true,
      writeBufferSize: o.writeBufferSize,
      cacheSize: o.cacheSize,
      maxFileSize: o.maxFileSize,
      blockSize: o.blockSize,
    });
  }
}

class LevelStore implements KvStore {
  readonly #db: Level;
  readonly #folder: OpenFolder;
  readonly #release: () => Promise<void>;
  readonly #options: LevelOptions;
  readonly #guard: RealPathGuard | undefined;
  readonly #pins: LevelPins | undefined;
  readonly #key = Object.freeze({ keyEncoding: 'buffer', valueEncoding: 'buffer' } as const);
  readonly #reads: GatheredReads;
  readonly #batches: LevelBatches;
  readonly #uncached = Object.freeze({ ...this.#key, fillCache: false });
  /** Options of point reads, which depend on the size of the rows that were read last. */
  #reading: { readonly keyEncoding: 'buffer'; readonly valueEncoding: 'buffer' } = this.#key;
  #writes: (() => Promise<void>)[] = [];
  #closing = false;
  /** Error of a compaction's own write. LevelDB would append later batches to the partial record, and lose them at the next open. */
  #tornLog: Error | null = null;
  /** Open scans and snapshots, and pending operations: a close waits for them. */
  #children = 0;
  #closeNow: (() => void) | null = null;

  constructor(
    db: Level,
    folder: OpenFolder,
    release: () => Promise<void>,
    options: LevelOptions,
    guard?: RealPathGuard,
    pins?: LevelPins,
  ) {
    this.#db = db;
    this.#pins = pins;
    this.#guard = guard;
    this.#reads = new GatheredReads((keys) => db.getMany(keys, this.#reading).then(this.#noteSizes));
    this.#batches = new LevelBatches(db);
    this.#folder = folder;
    this.#release = release;
    this.#options = options;
  }

  #noteSize(rowBytes: number): void {
    this.#reading = rowBytes >= UNCACHED_ROW_BYTES ? this.#uncached : this.#key;
  }

  readonly #noteSizes = (values: (Buffer | undefined)[]): (Buffer | undefined)[] => {
    this.#noteSize(values.reduce((sum, value) => sum + (value?.length ?? 0), 0) / values.length);
    return values;
  };

  getSync(key: Buffer): Buffer | undefined {
    try {
      const value = this.#db.getSync(key, this.#reading) as Buffer | undefined;
      if (value !== undefined) this.#noteSize(value.length);
      return value;
    } catch (err) {
      throw ioError(err, 'read');
    }
  }

  getMany(keys: Buffer[], cb: (err: Error | null, values: (Buffer | undefined)[]) => void): void {
    this.#reads.add(keys, (err, values) => cb(err === null ? null : ioError(err, 'read'), values));
  }

  newBatch(isBulk = false): KvBatch {
    const batch = this.#batches.create(isBulk);
    return {
      put: batch.put,
      del: batch.del,
      write: ({ sync }, cb) => {
        this.#reads.issue();
        this.#children++;
        this.#writes.push(() => this.#write(batch.write, sync, cb));
        if (this.#writes.length === 1) void this.#writes[0]!();
      },
    };
  }

  async #write(write: (options: { sync: boolean }) => Promise<void>, sync: boolean, cb: SyncCallback): Promise<void> {
    const timeOfWrite = timePoolWork();
    const failure =
      this.#guard?.rejection ??
      this.#tornLog ??
      (await write({ sync }).then(
        () => null,
        (err: unknown) => err,
      ));
    const writeMs = timeOfWrite();
    if (failure === null) this.#pins?.afterBatch();
    if (failure !== null || !sync) return later(() => this.#written(failure, writeMs, cb));
    // LevelDB starts a new log without an fsync of the folder until the next change of the MANIFEST. After a power cut the file
    // would be missing, with all its synced batches. On macOS this also flushes the drive's cache, which LevelDB's own fsync
    // does not.
    const timeOfSync = timePoolWork();
    this.#folder.sync((err) => this.#written(err, writeMs + timeOfSync(), cb));
  }

  /** Starts the next write. Writes run one at a time, as concurrent ones could reach LevelDB in another order. */
  #written(err: unknown, diskMs: number, cb: SyncCallback): void {
    this.#writes.shift();
    if (this.#writes.length > 0) void this.#writes[0]!();
    cb(err === null ? null : ioError(err, 'write'), diskMs);
    this.#childClosed();
  }

  scan(range: KvRange): KvScan {
    return this.#iterate(range, {});
  }

  snapshot(): KvSnapshot {
    const snapshot = this.#db.snapshot();
    this.#children++;
    let open = true;
    return {
      getMany: (keys, cb) =>
        void this.#db
          .getMany(keys, { ...this.#reading, snapshot })
          .then(this.#noteSizes)
          .then(
            (values) => later(() => cb(null, values)),
            (err: unknown) => later(() => cb(ioError(err, 'read'), [])),
          ),
      scan: (range) => this.#iterate(range, { snapshot }),
      close: () => {
        if (!open) return;
        open = false;
        snapshot.close().then(
          () => this.#childClosed(),
          () => this.#childClosed(),
        );
      },
    };
  }

  #iterate(range: KvRange, more: { snapshot?: ReturnType<Level['snapshot']> }): KvScan {
    const iterator = this.#db.iterator<Buffer, Buffer>({
      gte: range.gte,
      lt: range.lt,
      keyEncoding: 'buffer',
      valueEncoding: 'buffer',
      // A scan reads each block once, and must not evict those of point reads.
      fillCache: false,
      highWaterMarkBytes: this.#options.scanBytesMax,
      ...more,
    });
    this.#children++;
    let open = true;
    return {
      next: (n, cb) => {
        iterator.nextv(n).then(
          (rows) => later(() => cb(null, rows as KvRow[])),
          (err: unknown) => later(() => cb(ioError(err, 'scan'), [])),
        );
      },
      close: () => {
        if (!open) return;
        open = false;
        iterator.close().then(
          () => this.#childClosed(),
          () => this.#childClosed(),
        );
      },
    };
  }

  compactRange(gte: Buffer, lt: Buffer, cb: IoCallback, options?: CompactOptions): void {
    const rejection = this.#guard?.rejection;
    if (rejection) return later(() => cb(rejection));
    this.#children++;
    (options?.isThorough === true ? this.#compactAll(gte, lt) : this.#compact(gte, lt)).then(
      () => later(() => this.#compacted(null, cb)),
      (err: unknown) => later(() => this.#compacted(ioError(err, 'compact'), cb)),
    );
  }

  #compacted(err: Error | null, cb: IoCallback): void {
    this.#pins?.afterCompaction();
    this.#childClosed();
    cb(err);
  }

  async #compactAll(gte: Buffer, lt: Buffer): Promise<void> {
    // The rows of the log must be in a table that the marks can find.
    await compactChecked(this.#db, lt, lt);
    await markTables(this.#db, gte, lt).catch((err: Error) => {
      this.#tornLog = err;
      throw err;
    });
    await this.#compact(gte, lt, true);
  }

  /** Compacts one subrange at a time, because a call cannot be interrupted and a few gigabytes take a minute. */
  async #compact(gte: Buffer, lt: Buffer, isThorough = false): Promise<void> {
    let hasTables = isThorough;
    const subranges: [gte: Buffer, lt: Buffer, depth: number][] = [[gte, lt, 0]];
    for (let subrange = subranges.pop(); subrange !== undefined; subrange = subranges.pop()) {
      if (this.#closing) throw Object.assign(new Error('the store is closing'), { code: 'ERR_CLOSED' });
      const [from, to, depth] = subrange;
      const mid = depth < HALVINGS_MAX ? middleKey(from, to) : null;
      const bytes = mid === null ? 0 : await this.#db.approximateSize(from, to, this.#key);
      hasTables ||= bytes > 0;
      if (mid !== null && bytes > this.#options.compactBytesMax)
        subranges.push([mid, to, depth + 1], [from, mid, depth + 1]);
      else await compactChecked(this.#db, from, to);
    }
    // Only a further call shows whether the last merge has failed.
    if (hasTables) await compactChecked(this.#db, AFTER_ALL_ROWS, AFTER_ALL_ROWS);
  }

  /** Waits for open scans and snapshots, because classic-level would close them under their readers. */
  close(cb: IoCallback): void {
    if (this.#closing) throw new Error('store closed twice');
    this.#reads.issue();
    this.#closing = true;
    this.#closeNow = () => {
      this.#db
        .close()
        .finally(() => this.#folder.close())
        .finally(this.#release)
        .finally(() => this.#pins?.release())
        .then(
          () => later(() => cb(null)),
          (err: unknown) => later(() => cb(ioError(err, 'close'))),
        );
    };
    if (this.#children === 0) this.#closeNow();
  }

  #childClosed(): void {
    this.#children--;
    if (this.#children === 0 && this.#closeNow !== null) this.#closeNow();
  }
}

/** Calls `fn` outside the promise, so that an error thrown by it is uncaught, not a rejection. */
function later(fn: () => void): void {
  process.nextTick(fn);
}

/** Codes by the text of glibc, of musl or of an English Windows, as LevelDB reports a system error without its code. */
const TEXTS: readonly (readonly [text: string, code: string])[] = [
  ['No space left on device', 'ENOSPC'],
  ['not enough space on the disk', 'ENOSPC'],
  ['Access is denied', 'EACCES'],
  ['Disk quota exceeded', 'EDQUOT'],
  ['Quota exceeded', 'EDQUOT'],
  ['Read-only file system', 'EROFS'],
  ['Permission denied', 'EACCES'],
  ['Too many open files', 'EMFILE'],
  ['No file descriptors available', 'EMFILE'],
  ['No such file or directory', 'ENOENT'],
];

/** Message of a short read. Tables were complete when the store was opened, so the disk has failed. */
const SHORT_READ = /truncated block read/;

function ioError(err: unknown, doing: string): IoError {
  const inner = innermost(err);
  const message = withUsualPaths(inner.message);
  let code = inner.code ?? 'EIO';
  if (code === 'LEVEL_LOCKED') code = 'ERR_LOCKED';
  else if (SHORT_READ.test(message)) code = 'EIO';
  else if (code === 'LEVEL_CORRUPTION' || /^Corruption: /.test(message)) code = 'ERR_CORRUPT';
  else if (/does not exist \(create_if_missing is false\)/.test(message)) code = 'ERR_MISSING';
  else if (code === 'LEVEL_DATABASE_NOT_OPEN' || code === 'LEVEL_ITERATOR_NOT_OPEN') code = 'ERR_CLOSED';
  else if (namesMissingManifest(message)) code = 'ENOENT';
  else if (!/^(E[A-Z]+|ERR_[A-Z]+)$/.test(code)) code = TEXTS.find(([text]) => message.includes(text))?.[1] ?? 'EIO';
  const text = code === 'ERR_LOCKED' ? `another process has it open (${message})` : message;
  return Object.assign(new Error(`${doing}: ${text}`, { cause: err }), { code });
}

/** Looks at the disk, since Windows gives the reason in its user's language. */
function namesMissingManifest(message: string): boolean {
  const path = /^IO error: (.+\/MANIFEST-\d+)(?::|$)/.exec(message)?.[1];
  return process.platform === 'win32' && path !== undefined && !fs.existsSync(path);
}

/** Errors like "Database failed to open" have the reason in their cause. */
function innermost(err: unknown): Error & { code?: string } {
  let e = err as Error & { code?: string };
  while (e.cause instanceof Error) e = e.cause as Error & { code?: string };
  return e instanceof Error ? e : new Error(String(err));
}
