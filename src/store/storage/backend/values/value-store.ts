import { assert } from '../../../../base/util/assert.js';
import type {
  CompactOptions,
  Env,
  IoCallback,
  KvBatch,
  KvRange,
  KvScan,
  KvSnapshot,
  KvStore,
  SyncCallback,
} from '../../../../base/util/interfaces/env.js';
import { Bucket } from '../bucket.js';
import { CRC_BYTES } from '../row.js';
import type { ValueFile } from './catalog.js';
import { positionOf, putCatalog } from './catalog.js';
import type { CollectorOwner } from './collector.js';
import { Collector } from './collector.js';
import { liveBytes } from './plan.js';
import type { Pointer } from './pointer.js';
import { decodePointer, encodePointer } from './pointer.js';
import type { LiveValue, Rewrite } from './rewrite.js';
import { bytesOf, endOf } from './rewrite.js';
import { ValueFolder } from './value-folder.js';
import { getValues, ValueScan } from './value-reads.js';

export interface ValueOptions {
  /** A revision's row of at least this many bytes is stored in a value file. Default 2 KiB. */
  readonly largeRowBytes: number;
  /** A new value file is begun when the current file reaches this size. The default is 64 MiB. */
  readonly valueFileBytes: number;
}

/** Large rows of one batch, held until the batch is written. */
interface LargeRows {
  puts: { readonly id: string; readonly value: Buffer }[];
  readonly deletions: { readonly id: string; readonly bytes: number }[];
}

/**
 * A store that keeps the large rows of revisions in append-only files beside LevelDB, which has pointers to them. Values
 * are durable before the batch with their pointers is written; that batch also has the changes of the catalog.
 */
export class ValueStore implements KvStore {
  readonly #env: Pick<Env, 'timers'>;
  readonly #store: KvStore;
  readonly #folder: ValueFolder;
  readonly #collector: Collector;
  readonly #options: ValueOptions;
  /** Catalog as of the last write. Replaced, never changed in place. */
  #files: readonly ValueFile[];
  /** Whether rows may be appended to the last file. False after a restart, so that no synced sector is written again. */
  #appends = false;
  /** Key of the last large row of any batch. A large row without a higher key is stored in LevelDB. */
  #lastId: string;
  /** Queue of writes, which run one at a time. The first is running. */
  readonly #writes: (() => void)[] = [];
  /** Space is freed only after the first write, so that an offline tool that only reads frees none. */
  #wasWritten = false;
  #failure: Error | null = null;
  #onIdle: (() => void) | null = null;
  #closing = false;

  /** @throws BackendError ERR_CORRUPT if a file of the catalog is missing or too short */
  constructor(
    env: Pick<Env, 'disk' | 'timers' | 'log'>,
    dir: string,
    store: KvStore,
    files: ValueFile[],
    options: ValueOptions,
  ) {
    this.#env = env;
    this.#store = store;
    this.#folder = new ValueFolder(env, dir, files);
    this.#options = options;
    this.#files = files;
    this.#lastId = files.at(-1)?.last ?? '';
    this.#collector = new Collector(env, store, this.#folder, options.valueFileBytes, {
      files: () => this.#files,
      seal: (choose, cb) => this.#inTurn((done) => this.#seal(choose(), done), cb),
      replace: (rewrite, target, cb) => this.#replace(rewrite, target, cb),
    });
    this.#folder.onReleased = () => this.#collectIfWritten();
  }

  get isClosing(): boolean {
    return this.#closing;
  }

  /** Bytes of the values that rows point to, as far as the catalog knows. */
  get liveBytes(): number {
    return this.#files.reduce((sum, file) => sum + liveBytes(file), 0);
  }

  /** Removes files that are not in the catalog. Call it only after the store has passed its checks. */
  removeLeftovers(): void {
    this.#folder.keepOnly(this.#files);
  }

  getSync(key: Buffer): Buffer | undefined {
    const stored = this.#store.getSync(key);
    const pointer = decodePointer(key, stored);
    return pointer === null ? stored : this.#folder.readSync(pointer);
  }

  getMany(keys: Buffer[], cb: Parameters<KvStore['getMany']>[1], memory?: Buffer): void {
    getValues(this.#folder, undefined, this.#store, keys, cb, memory);
  }

  scan(range: KvRange): KvScan {
    return new ValueScan(this.#folder, undefined, this.#store.scan(range), this.#env.timers, range.reuse);
  }

  snapshot(): KvSnapshot {
    const folder = this.#folder;
    const snapshot = this.#store.snapshot();
    const epoch = folder.readers.holdForSnapshot();
    let isOpen = true;
    return {
      getMany: (keys, cb) => getValues(folder, epoch, snapshot, keys, cb),
      scan: (range) => new ValueScan(folder, epoch, snapshot.scan(range), this.#env.timers, range.reuse),
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        snapshot.close();
        folder.readers.release(epoch);
      },
    };
  }

  newBatch(isBulk = false): KvBatch {
    const batch = this.#store.newBatch(isBulk);
    const large: LargeRows = { puts: [], deletions: [] };
    const isLarge = (key: Buffer, bytes: number) => bytes >= this.#options.largeRowBytes && key[0] === Bucket.key;
    // Drops a pending large put of this key. Pointers are added to the batch last, and would undo the later change of the row.
    const forget = (key: Buffer): void => {
      if (large.puts.length === 0 || key[0] !== Bucket.key) return;
      const id = key.toString('latin1');
      if (id >= large.puts[0]!.id && id <= this.#lastId) large.puts = large.puts.filter((put) => put.id !== id);
    };
    return {
      put: (key, value, isKept) => {
        const id = isLarge(key, value.length - CRC_BYTES) ? key.toString('latin1') : '';
        if (id > this.#lastId) {
          this.#lastId = id;
          large.puts.push({ id, value: isKept === true ? value : Buffer.from(value) });
        } else {
          forget(key);
          batch.put(key, value);
        }
      },
      del: (key, valueBytes = 0) => {
        forget(key);
        if (isLarge(key, valueBytes))
          large.deletions.push({ id: key.toString('latin1'), bytes: valueBytes + CRC_BYTES });
        batch.del(key);
      },
      write: (options, cb) => this.#inTurn((done) => this.#write(batch, large, options, done), cb),
    };
  }

  #write(batch: KvBatch, { puts, deletions }: LargeRows, options: { sync: boolean }, cb: SyncCallback): void {
    // Collect at the first write: the previous process may have exited before it freed the space of its deletions.
    if (!this.#wasWritten) this.#collector.run();
    this.#wasWritten = true;
    if (puts.length === 0 && deletions.length === 0) return batch.write(options, cb);
    const files = [...this.#files];
    for (const { id, bytes } of deletions) {
      const at = positionOf(files, id);
      if (at >= 0) files[at] = { ...files[at]!, dead: files[at]!.dead + bytes };
    }
    if (puts.length === 0) return this.#commit(batch, files, options, cb);
    const goesOn = this.#appends && files.at(-1)!.size < this.#options.valueFileBytes;
    const file = goesOn ? files.pop()! : { number: this.#beginFile(), first: puts[0]!.id, size: 0, dead: 0 };
    const values = puts.map(({ value }) => value);
    this.#folder.append(file.number, file.size, values, (err, appendMs = 0) => {
      if (err !== null) return cb(err);
      let size = file.size;
      for (const { id, value } of puts) {
        this.#point(batch, Buffer.from(id, 'latin1'), { file: file.number, offset: size, length: value.length });
        size += value.length;
      }
      const done: SyncCallback = (failure, diskMs = 0) => cb(failure, appendMs + diskMs);
      this.#commit(batch, [...files, { ...file, size, last: puts.at(-1)!.id }], options, done);
    });
  }

  #beginFile(): number {
    if (this.#appends) this.#folder.seal(this.#files.at(-1)!.number);
    this.#appends = true;
    const number = this.#folder.create();
    this.#folder.publish(number);
    // Run the collector, since there may be too many files now.
    this.#collectIfWritten();
    return number;
  }

  #point(batch: KvBatch, key: Buffer, pointer: Pointer): void {
    assert(this.#folder.has(pointer), () => `row ${key.toString('hex')} points to a value that is not durable`);
    batch.put(key, encodePointer(key, pointer));
  }

  #commit(batch: KvBatch, files: readonly ValueFile[], options: { sync: boolean }, cb: SyncCallback): void {
    putCatalog(batch, this.#files, files);
    this.#files = files;
    batch.write(options, cb);
  }

  /** Runs a write when the earlier writes have ended. After a failure no write runs, since the catalog on disk is unknown. */
  #inTurn(write: (done: SyncCallback) => void, cb: SyncCallback): void {
    const done: SyncCallback = (err, diskMs) => {
      this.#failure ??= err;
      this.#writes.shift();
      this.#writes[0]?.();
      cb(err, diskMs);
      this.#noteIdle();
    };
    this.#writes.push(() => (this.#failure === null ? write(done) : this.#env.timers.defer(() => done(this.#failure))));
    if (this.#writes.length === 1) this.#writes[0]!();
  }

  compactRange(gte: Buffer, lt: Buffer, cb: IoCallback, options?: CompactOptions): void {
    this.#store.compactRange(gte, lt, cb, options);
  }

  /** Frees the space of deleted values, until the files are within their bounds (plan.ts). */
  collect(cb: IoCallback): void {
    this.#collector.run(cb);
  }

  /** Frees the space of every deleted value. It first waits briefly for readers that may still read such values. */
  purgeValues(cb: IoCallback): void {
    const { readers } = this.#folder;
    readers.wait(readers.mark(), () => this.#collector.purge(cb));
  }

  /**
   * Calls back when the current readers have ended, if a slow reader among them kept `purgeValues` from freeing deleted rows.
   * @returns false, and never calls back, if there is no such reader
   */
  afterLateReaders(cb: () => void): boolean {
    const { readers } = this.#folder;
    if (!readers.hasLate) return false;
    readers.whenEnded(cb);
    return true;
  }

  #collectIfWritten(): void {
    if (this.#wasWritten && !this.#closing) this.#collector.run();
  }

  #seal(files: readonly ValueFile[], cb: IoCallback): void {
    const last = this.#files.at(-1)!;
    if (this.#appends && files.includes(last)) {
      this.#appends = false;
      this.#folder.seal(last.number);
    }
    this.#env.timers.defer(() => cb(null));
  }

  /** Points the rows that still exist to their copies, and replaces the sources in the catalog. */
  #replace({ sources, kept, moved }: Rewrite, target: number, cb: Parameters<CollectorOwner['replace']>[2]): void {
    const values = [...kept, ...moved];
    let readError: Error | null = null;
    const repoint = (stored: (Buffer | undefined)[], done: IoCallback): void => {
      const deleted = new Set(values.filter((value, i) => stored[i]?.equals(value.stored) !== true));
      const batch = this.#store.newBatch();
      let offset = 0;
      for (const value of moved) {
        if (!deleted.has(value)) this.#point(batch, value.key, { file: target, offset, length: value.length });
        offset += value.length;
      }
      const entry = (number: number, size: number, part: readonly LiveValue[]): ValueFile[] => {
        if (part.length === 0) return [];
        const first = part[0]!.key.toString('latin1');
        const last = part.at(-1)!.key.toString('latin1');
        return [{ number, first, last, size, dead: size - bytesOf(part.filter((value) => !deleted.has(value))) }];
      };
      const files = [...this.#files];
      const at = files.findIndex(({ number }) => number === sources[0]!.number);
      files.splice(
        at,
        sources.length,
        ...entry(sources[0]!.number, endOf(kept), kept),
        ...entry(target, offset, moved),
      );
      if (target !== 0) this.#folder.publish(target);
      this.#commit(batch, files, { sync: true }, done);
    };
    const check = (done: IoCallback): void =>
      this.#store.getMany(
        values.map(({ key }) => key),
        (err, stored) => {
          readError = err;
          if (err === null) repoint(stored, done);
          else done(null);
        },
      );
    this.#inTurn(check, (err) => {
      if (readError !== null && target !== 0) this.#folder.retire([{ number: target, size: 0, until: 0 }]);
      const until = this.#folder.readers.mark();
      cb(
        err ?? readError,
        sources.map(({ number }) => ({ number, size: endOf(kept), until })),
      );
    });
  }

  close(cb: IoCallback): void {
    this.#closing = true;
    this.#collector.close(() => {
      this.#onIdle = () => this.#store.close((err) => this.#folder.close(() => cb(err)));
      this.#noteIdle();
    });
  }

  #noteIdle(): void {
    const onIdle = this.#onIdle;
    if (onIdle === null || this.#writes.length > 0) return;
    this.#onIdle = null;
    onIdle();
  }
}
