import { assert, assertSafe } from '../../../base/util/assert.js';
import type { Histogram } from '../../../base/util/collections/histogram.js';
import { TextMap } from '../../../base/util/collections/text-map.js';
import type { Disk, Env, KvSnapshot, KvStore, Timers, Unpin } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Backend, BackendCursor, BackendPin, BackendView, ScanOptions } from './backend.js';
import { Bucket } from './bucket.js';
import { CONF_STATE } from './counters.js';
import { MergeCursor } from './cursor.js';
import { BackendError, noRoom } from './errors.js';
import type { AppliedState, Done } from './flusher.js';
import { Flusher } from './flusher.js';
import type { Owner } from './keel-file.js';
import { checkOwner, KEEL_FORMAT, pinKeelFile, readKeelFile, writeKeelFile } from './keel-file.js';
import { KeysHash } from './keys-hash.js';
import type { Loaded } from './load.js';
import { loadStore, openStore } from './load.js';
import type { BackendOptions } from './options.js';
import { Overlay } from './overlay.js';
import { pinStore } from './pin.js';
import { Reclaimer } from './reclaimer.js';
import { CRC_BYTES, rowBytes, rowCrc, rowKey, unsealed } from './row.js';
import { Sizes } from './sizes.js';
import { StateHash, UNKNOWN_HASH } from './state-hash.js';
import { discardStore } from './values/value-folder.js';
import type { ValueStore } from './values/value-store.js';

type ValuesCallback = Parameters<Backend['getMany']>[2];

/** Bounds of a bucket whose keys are revisions. */
const FIRST_KEY = Buffer.alloc(1);
const PAST_KEYS = Buffer.from([0xff]);
/** Bytes of tables that one step of LevelDB's compaction writes before it removes the old ones. */
const TABLE_STEP_BYTES = 32 << 20;
/** LevelDB frees a range's deleted rows by rewriting its live rows. We wait until it rewrites at most this many bytes per byte freed. */
const REWRITTEN_PER_FREED_MAX = 8;
/** Rewriting this many bytes is always cheap enough, however little it frees. */
const REWRITTEN_BYTES_FREE = 1 << 20;

/**
 * The backend over a KvStore.
 *
 *   put, del ──> active layer ──(freeze, between applies)──> flushing layer ──(one synced batch)──> store
 *   get      <── active, then flushing, then store
 *
 * The flusher decides when to freeze the active layer. The rows of a flush are readable from its layer until the batch is durable.
 */
export class StoredBackend implements Backend {
  onFlushed: ((index: number, term: number) => void) | null = null;
  onDrain: (() => void) | null = null;
  readonly #timers: Timers;
  readonly #disk: Disk;
  readonly #env: Env;
  readonly #log: Logger;
  readonly #dir: string;
  readonly #options: BackendOptions;

  #store: ValueStore;
  #storeName: string;
  /** Highest number that this backend has used in the name of a store folder, `db-<n>`. */
  #storeNumber: number;
  #owner: Owner | undefined;
  /** Whether the file KEEL is known to have the format that value files need. */
  #isCurrentFormat = false;
  #unpinKeelFile: Unpin | undefined;
  readonly #overlay = new Overlay();
  readonly #reclaimer: Reclaimer;
  readonly #flusher: Flusher;
  /** Writes since the last setApplied. */
  #openWrites = 0;
  #full = false;

  #index: number;
  #term: number;
  #confState: Buffer | undefined;
  #sizes: Sizes;
  /** Bytes of the rows that were deleted since LevelDB last rewrote a range. */
  #deletedBytes = 0;
  #hash: StateHash;
  #keysHash: KeysHash | null;

  /** Whether damage was already reported to onError. */
  #damaged = false;
  #swapping = false;
  #closing: Done[] | null = null;
  #closed = false;

  /** Called by openBackend. */
  constructor(env: Env, dir: string, name: string, owner: Owner | undefined, loaded: Loaded, options: BackendOptions) {
    this.#env = env;
    this.#timers = env.timers;
    this.#disk = env.disk;
    this.#log = env.log.with({ caller: 'store/storage/backend/stored-backend.ts' });
    this.#dir = dir;
    this.#options = options;
    this.#storeName = name;
    this.#storeNumber = Number(name.slice('db-'.length));
    this.#owner = owner;
    this.#unpinKeelFile = pinKeelFile(env.disk, dir);
    this.#store = loaded.store;
    const c = loaded.counters;
    this.#index = c.index;
    this.#term = c.term;
    this.#confState = loaded.confState;
    this.#sizes = new Sizes(c);
    this.#keysHash = c.keysHash ? new KeysHash(c.keysHash) : null;
    this.#hash = new StateHash(c.stateHash ?? UNKNOWN_HASH);
    this.#reclaimer = new Reclaimer(this.#log, (deadBytes) => this.#checkRoom(deadBytes));
    this.#flusher = new Flusher(env, loaded, this.#overlay, options, {
      isApplying: () => this.#openWrites > 0,
      state: () => this.#appliedState(),
      beforeFlush: options.beforeFlush,
      onFlushed: (index, term) => this.onFlushed?.(index, term),
      onRoom: () => this.#noteRoom(),
      onError: options.onError,
    });
  }

  /** Durations of the flushes' writes. */
  get commits(): Histogram {
    return this.#flusher.commits;
  }

  get appliedIndex(): number {
    return this.#index;
  }
  get appliedTerm(): number {
    return this.#term;
  }
  get flushedIndex(): number {
    return this.#flusher.flushed.index;
  }
  get flushedTerm(): number {
    return this.#flusher.flushed.term;
  }
  get confState(): Buffer | undefined {
    return this.#confState;
  }
  get sizeInUse(): number {
    return this.#sizes.inUse;
  }
  get size(): number {
    return this.#sizes.total;
  }
  get rowCount(): number {
    return this.#sizes.rowCount;
  }
  /** Running hash of the state (state-hash.ts), including the open apply. */
  get stateHash(): number {
    return this.#hash.open;
  }
  get keysHash(): KeysHash | null {
    return this.#keysHash;
  }
  get overlayBytes(): number {
    return this.#overlay.bytes;
  }
  get full(): boolean {
    return this.#full;
  }
  /** ConfState as of flushedIndex, for the record of a snapshot at that index. */
  get flushedConfState(): Buffer | undefined {
    return this.#flusher.flushedConfState;
  }
  /** Owner of the folder; undefined until adopt. */
  get owner(): Owner | undefined {
    return this.#owner;
  }

  /**
   * Records the owner of the folder.
   * @throws BackendError ERR_OWNER if the folder belongs to another member or cluster
   */
  adopt(owner: Owner): void {
    checkOwner(this.#dir, this.#owner, owner);
    if (this.#owner !== undefined) return;
    this.#writeKeelFile(this.#storeName, owner);
    this.#owner = owner;
  }

  #writeKeelFile(store: string, owner: Owner | undefined): void {
    this.#unpinKeelFile?.();
    writeKeelFile(this.#disk, this.#dir, { store, owner });
    this.#unpinKeelFile = pinKeelFile(this.#disk, this.#dir);
  }

  put(bucket: Bucket, key: Buffer, value: Buffer, before?: number): void {
    this.#mustTakeWrites();
    assert(key.length > 0, 'an empty key');
    const old = before ?? this.#bytesOf(bucket, key);
    if (before !== undefined && this.#options.paranoid)
      assert(this.#bytesOf(bucket, key) === before, () => `size of ${key.toString('hex')}`);
    if (!this.#isCurrentFormat && value.length >= this.#options.largeRowBytes) this.#raiseFormat();
    this.#sizes.row(key.length, old, value.length);
    const crc = rowCrc(bucket, key, value) | 0;
    this.#overlay.set(bucket, key, value, crc);
    this.#hash.put(bucket, key, value, crc);
    if (bucket === Bucket.key) this.#keysHash?.put(crc);
    this.#written();
  }

  /** Migrates a folder of format 1 with one rename, before its first value file is written. Earlier builds then refuse the folder. */
  #raiseFormat(): void {
    if (readKeelFile(this.#disk, this.#dir)?.format !== KEEL_FORMAT) this.#writeKeelFile(this.#storeName, this.#owner);
    this.#isCurrentFormat = true;
  }

  del(bucket: Bucket, key: Buffer, valueBytes = -1): void {
    this.#mustTakeWrites();
    const old = valueBytes < 0 ? this.#bytesOf(bucket, key) : valueBytes;
    if (valueBytes >= 0 && this.#options.paranoid)
      assert(this.#bytesOf(bucket, key) === old, () => `size of ${key.toString('hex')}`);
    if (old < 0) return;
    this.#sizes.row(key.length, old, -1);
    this.#deletedBytes += rowBytes(key.length, old);
    this.#overlay.set(bucket, key, null, old);
    this.#hash.del(bucket, key);
    this.#written();
  }

  #written(): void {
    this.#openWrites++;
    if (!this.#full && this.#overlay.bytes >= this.#options.overlayBytesMax) this.#full = true;
  }

  #mustTakeWrites(): void {
    assert(this.#closing === null, 'backend: written to after close');
    assert(!this.#swapping, 'backend: written to while a snapshot is swapped in');
  }

  /** Returns the bytes of a row's value, or -1 if there is no such row. */
  #bytesOf(bucket: number, key: Buffer): number {
    const value = this.#overlay.find(bucket, key);
    if (value !== undefined) return value === null ? -1 : value.length;
    const stored = this.#read(rowKey(bucket, key));
    return stored === undefined ? -1 : stored.length - CRC_BYTES;
  }

  #read(key: Buffer): Buffer | undefined {
    if (this.#closing !== null) throw new BackendError('ERR_CLOSED', 'backend: closed');
    try {
      return this.#store.getSync(key);
    } catch (err) {
      throw this.#reportDamage(BackendError.from(err, 'backend: read'));
    }
  }

  /**
   * Reports the first damage to onError, before the reader gets the error. Other rows may be damaged too, so the store must not be used any
   * more. Any other read error, such as EIO, goes only to the reader.
   */
  readonly #reportDamage = (err: BackendError): BackendError => {
    if (err.code !== 'ERR_CORRUPT' || this.#damaged || this.#closing !== null) return err;
    // A file is also missing if its directory was moved. The member then reports that loss, and its data is intact.
    if (this.#disk.guard?.check()) return err;
    this.#damaged = true;
    this.#log.error('damaged data in the store', { error: err.message });
    this.#options.onError(err);
    return err;
  };

  get(bucket: Bucket, key: Buffer): Buffer | undefined {
    const recent = this.#overlay.find(bucket, key);
    if (recent !== undefined) return recent ?? undefined;
    const stored = rowKey(bucket, key);
    const value = this.#read(stored);
    try {
      return value === undefined ? undefined : unsealed(stored, value);
    } catch (err) {
      throw this.#reportDamage(err as BackendError);
    }
  }

  peek(bucket: Bucket, key: Buffer): Buffer | null | undefined {
    return this.#overlay.find(bucket, key);
  }

  getMany(bucket: Bucket, keys: Buffer[], cb: ValuesCallback, memory?: Buffer): void {
    const store: Pick<KvStore, 'getMany'> = { getMany: (asked, done) => this.#store.getMany(asked, done, memory) };
    this.#getMany(this.#overlay, store, bucket, keys, cb);
  }

  view(bucket: Bucket): BackendView {
    const rows = new TextMap(this.#overlay.range(bucket, FIRST_KEY, PAST_KEYS).map(({ id, value }) => [id, value]));
    const overlay = { find: (_: number, key: Buffer) => rows.get(key.toString('latin1')) };
    const snapshot = this.#snapshot();
    return { getMany: (_, keys, cb) => this.#getMany(overlay, snapshot, bucket, keys, cb), close: snapshot.close };
  }

  /** A snapshot keeps deleted rows on disk, so their space is reclaimed again when it is closed. */
  #snapshot(): KvSnapshot {
    const snapshot = this.#store.snapshot();
    const release = this.#reclaimer.hold();
    const close = (): void => {
      snapshot.close();
      release();
    };
    return { ...snapshot, close };
  }

  #getMany(
    overlay: Pick<Overlay, 'find'>,
    store: Pick<KvStore, 'getMany'>,
    bucket: Bucket,
    keys: Buffer[],
    cb: ValuesCallback,
  ): void {
    const values = new Array<Buffer | undefined>(keys.length).fill(undefined);
    const asked: Buffer[] = [];
    const at: number[] = [];
    for (let i = 0; i < keys.length; i++) {
      const key = keys[i]!;
      const recent = overlay.find(bucket, key);
      if (recent !== undefined) {
        values[i] = recent ?? undefined;
      } else {
        asked.push(rowKey(bucket, key));
        at.push(i);
      }
    }
    if (asked.length === 0) {
      this.#timers.defer(() => cb(null, values));
      return;
    }
    if (this.#closing !== null) {
      this.#timers.defer(() => cb(new BackendError('ERR_CLOSED', 'backend: closed'), []));
      return;
    }
    store.getMany(asked, (err, stored) => {
      if (err !== null) return cb(this.#reportDamage(BackendError.from(err, 'backend: read')), []);
      try {
        for (let i = 0; i < asked.length; i++) {
          const s = stored[i];
          if (s !== undefined) values[at[i]!] = unsealed(asked[i]!, s);
        }
      } catch (e) {
        return cb(this.#reportDamage(BackendError.from(e, 'backend: read')), []);
      }
      cb(null, values);
    });
  }

  scan(bucket: Bucket, gte: Buffer, lt: Buffer, options?: ScanOptions): BackendCursor {
    if (this.#closing !== null) throw new BackendError('ERR_CLOSED', 'backend: closed');
    const over = this.#overlay.range(bucket, gte, lt);
    const stored = this.#store.scan({ gte: rowKey(bucket, gte), lt: rowKey(bucket, lt), ...options });
    return new MergeCursor(stored, over, this.#timers, this.#reportDamage);
  }

  setConfState(json: Buffer): void {
    this.put(Bucket.meta, CONF_STATE, json);
    this.#confState = json;
  }

  setApplied(index: number, term: number): void {
    this.#mustTakeWrites();
    assertSafe(index, 'applied index');
    assert(
      index >= this.#index && term >= this.#term,
      () => `applied ${index}/${term} after ${this.#index}/${this.#term}`,
    );
    if (this.#openWrites === 0 && index === this.#index) return;
    if (this.#index === 0 && index > 0) this.#sizes.indexRows();
    this.#hash.close(index === this.#index);
    this.#index = index;
    this.#term = term;
    this.#openWrites = 0;
    this.#flusher.applied();
  }

  /** Begins a new hash of the keys, within the apply of the entry at `index`. */
  beginKeysHash(index: number): KeysHash {
    this.#keysHash = new KeysHash({ since: index });
    return this.#keysHash;
  }

  /** Adds the hash of the rows as they were at the beginning. Only then is the hash stored, and sent with snapshots. */
  completeKeysHash(hash: KeysHash, base: number): void {
    hash.base = base;
    if (hash === this.#keysHash && this.#closing === null && !this.#swapping) this.#flusher.applied();
  }

  endLocal(): void {
    this.setApplied(this.#index, this.#term);
  }

  flush(cb?: Done): void {
    this.#flusher.flush(cb);
  }

  #appliedState(): AppliedState {
    const counters = {
      index: this.#index,
      term: this.#term,
      sizeInUse: this.#sizes.inUse,
      size: this.#sizes.total,
      rowCount: this.#sizes.rowCount,
      stateHash: this.#hash.closed,
      keysHash: this.#keysHash?.storedAt(this.#index),
    };
    return { counters, confState: this.#confState };
  }

  #noteRoom(): void {
    if (!this.#full || this.overlayBytes >= this.#options.overlayBytesMax / 2) return;
    this.#full = false;
    this.onDrain?.();
  }

  reclaim(bucket: Bucket, gte: Buffer, lt: Buffer): void {
    const deadBytes = this.#sizes.total - this.#sizes.inUse;
    // Flush first, because LevelDB can free only the rows whose deletions it has received.
    this.flush((err) => {
      if (err !== null) return;
      const tableBytes = this.#sizes.inUse - this.#store.liveBytes;
      const isWorthRewriting = tableBytes <= REWRITTEN_PER_FREED_MAX * this.#deletedBytes + REWRITTEN_BYTES_FREE;
      if (isWorthRewriting) this.#deletedBytes = 0;
      this.#reclaimer.reclaim(this.#store, rowKey(bucket, gte), rowKey(bucket, lt), deadBytes, { isWorthRewriting });
    });
  }

  /**
   * Refuses a compaction that is likely to fill the disk, since LevelDB would then refuse all writes. A compaction that frees many bytes is
   * still tried: LevelDB begins with its newest tables, which can free enough space for the other tables.
   */
  #checkRoom(deadBytes: number): BackendError | null {
    const needed = Math.min(TABLE_STEP_BYTES, this.#sizes.inUse - this.#store.liveBytes) - deadBytes;
    try {
      return this.#disk.free(this.#dir) < needed ? noRoom(`to compact the store, which needs ${needed} bytes`) : null;
    } catch (err) {
      return BackendError.from(err, `backend: ${this.#dir}`);
    }
  }

  /** Sets `size` to `sizeInUse`, and leaves the files as they are. */
  shrink(): void {
    this.#sizes.total = this.#sizes.inUse;
  }

  defragment(cb: Done = () => {}): void {
    this.#mustTakeWrites();
    this.shrink();
    const store = this.#store;
    this.#purge(store, (err) => {
      // A snapshot has replaced the store meanwhile, and the new store has no deleted rows.
      if (store !== this.#store) return cb(null);
      if (err === null && this.#repeatsPurge(store))
        this.#log.warn('a slow reader keeps deleted values on the disk; the defragmentation is repeated when it ends');
      cb(err);
    });
  }

  #purge(store: ValueStore, cb: Done): void {
    this.#flusher.applied();
    this.flush((flushError) => {
      if (flushError !== null) return cb(flushError);
      this.#reclaimer.purge(store, (err) => {
        if (err === null) return cb(null);
        const failure = BackendError.from(err, 'backend: defragment');
        if (store !== this.#store || this.#closing !== null) return cb(failure);
        // A flush shows whether LevelDB still takes writes. If it does not, the flush fails with the cause, and stops the member.
        this.#flusher.applied();
        this.flush((writeError) => cb(writeError ?? failure));
      });
    });
  }

  #repeatsPurge(store: ValueStore): boolean {
    return store.afterLateReaders(() => {
      if (store === this.#store && this.#closing === null) this.#purge(store, () => {});
    });
  }

  pin(cb: (err: BackendError | null, pin: BackendPin | null) => void): void {
    const flusher = this.#flusher;
    flusher.whenIdle(() => {
      if (this.#closing !== null) return cb(new BackendError('ERR_CLOSED', 'backend: closed'), null);
      if (flusher.failed !== null) return cb(flusher.failed, null);
      cb(null, pinStore(this.#snapshot(), flusher.flushed, flusher.flushedConfState, this.#timers, this.#reportDamage));
    });
  }

  /** Returns an unused folder path, in which the caller builds a store for replaceWith. */
  sidePath(): string {
    this.#storeNumber++;
    return `${this.#dir}/db-${this.#storeNumber}`;
  }

  /** Creates an empty store in a folder of sidePath(). */
  createSide(path: string, cb: (err: Error | null, store: KvStore | null) => void): void {
    openStore(this.#env, path, { ...this.#options, create: true }, cb);
  }

  /**
   * Replaces this backend's store with a complete, closed store in a folder of sidePath(). The overlay is dropped, so the new store's index
   * must not be below appliedIndex. No write may come before the callback, and until then reads see the old state. Open cursors and pins
   * keep the old state afterwards too. A crash leaves the old store or the new one.
   */
  replaceWith(path: string, cb: Done): void {
    this.#mustTakeWrites();
    assert(this.#openWrites === 0, 'backend: a snapshot cannot be swapped in within an apply');
    this.#swapping = true;
    this.#flusher.pause();
    const finish = (err: BackendError | null): void => {
      this.#swapping = false;
      if (this.#closing !== null) this.#closeStore();
      else this.#flusher.resume();
      cb(err);
    };
    this.#flusher.whenIdle(() => {
      if (this.#flusher.failed !== null) return finish(this.#flusher.failed);
      loadStore(this.#env, path, { ...this.#options, create: false }, (err, loaded) => {
        if (err !== null || loaded === null) return finish(err);
        try {
          this.#swap(path, loaded);
        } catch (e) {
          const failure = BackendError.from(e, 'backend: swap');
          return loaded.store.close(() => finish(failure));
        }
        finish(null);
      });
    });
  }

  #swap(path: string, loaded: Loaded): void {
    const c = loaded.counters;
    if (c.index < this.#index) {
      throw new BackendError(
        'ERR_STALE',
        `backend: a snapshot at index ${c.index} is older than the applied index ${this.#index}`,
      );
    }
    const name = path.slice(path.lastIndexOf('/') + 1);
    const oldName = this.#storeName;
    const oldStore = this.#store;
    this.#writeKeelFile(name, this.#owner);
    // From here on the new store is found after a crash.
    this.#store = loaded.store;
    this.#storeName = name;
    const waiters = this.#flusher.restart(loaded);
    this.#overlay.drop();
    this.#index = c.index;
    this.#term = c.term;
    this.#confState = loaded.confState;
    this.#sizes = new Sizes(c);
    this.#keysHash = c.keysHash ? new KeysHash(c.keysHash) : null;
    this.#hash = new StateHash(c.stateHash ?? UNKNOWN_HASH);
    if (this.#full) {
      this.#full = false;
      this.#timers.defer(() => this.onDrain?.());
    }
    oldStore.close(() => {
      // A folder that cannot be removed now is removed at the next open.
      if (this.#storeName !== oldName) discardStore(this.#disk, `${this.#dir}/${oldName}`);
    });
    this.onFlushed?.(c.index, c.term);
    for (const cb of waiters) cb(null);
  }

  close(cb?: Done): void {
    const done: Done = cb ?? (() => {});
    if (this.#closed) {
      this.#timers.defer(() => done(null));
      return;
    }
    if (this.#closing !== null) {
      this.#closing.push(done);
      return;
    }
    const begin = (): void => this.#flusher.whenIdle(() => this.#closeStore());
    // An apply still open here was cut short by a failure: its rows must not reach the store. The WAL has them.
    const last = this.#flusher.isDirty && this.#openWrites === 0 && this.#flusher.failed === null && !this.#swapping;
    if (last) this.flush(begin);
    this.#closing = [done];
    this.#flusher.close();
    // A swap in flight closes the store when it ends.
    if (!last && !this.#swapping) begin();
  }

  #closeStore(): void {
    this.#flusher.abandon();
    this.#store.close((err) => {
      const failure = err === null ? this.#flusher.failed : BackendError.from(err, 'backend: close');
      const waiters = this.#closing ?? [];
      this.#unpinKeelFile?.();
      this.#closed = true;
      for (const cb of waiters) cb(failure);
    });
  }
}
