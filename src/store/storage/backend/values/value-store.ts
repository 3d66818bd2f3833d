import type { Env, IoCallback, KvBatch, KvRange, KvScan, KvSnapshot, KvStore } from '../../../../base/util/env.js';
import { Bucket } from '../bucket.js';
import { NOWHERE_GTE, NOWHERE_LT } from '../counters.js';
import { BackendError } from '../errors.js';
import { CRC_BYTES } from '../row.js';
import type { ValueFile } from './catalog.js';
import { chooseRewrite, positionOf, putCatalog } from './catalog.js';
import { decodePointer, encodePointer } from './pointer.js';
import { Rewrite } from './rewrite.js';
import { ValueFolder } from './value-folder.js';
import { getValues, ValueScan } from './value-reads.js';

export interface ValueOptions {
  /** Bytes of a revision's row from which it goes to a value file. Default 4 KiB. */
  readonly largeRowBytes: number;
  /** Size of a value file from which the next is begun. Default 64 MiB. */
  readonly valueFileBytes: number;
}

/** Large rows of one batch, which wait for its write. */
interface LargeRows {
  puts: { readonly id: string; readonly value: Buffer }[];
  readonly deletions: { readonly id: string; readonly bytes: number }[];
}

/**
 * A store that keeps the large rows of revisions in append-only files beside LevelDB, which has pointers to them. Values
 * are durable before the batch with their pointers is written; that batch also has the changes of the catalog.
 */
export class ValueStore implements KvStore {
  readonly #env: Pick<Env, 'disk' | 'timers'>;
  readonly #store: KvStore;
  readonly #folder: ValueFolder;
  readonly #options: ValueOptions;
  /** Catalog as of the last write. Replaced, never changed in place. */
  #files: readonly ValueFile[];
  /** Whether the last file takes further rows. Not after a restart, so that no synced sector is written again. */
  #appends = false;
  /** Key of the last large row of any batch. A lower one stays in LevelDB. */
  #lastId: string;
  /** Writes, one at a time; the first is running. */
  readonly #writes: (() => void)[] = [];
  #rewrites = false;
  #failure: Error | null = null;
  #onIdle: (() => void) | null = null;
  #closing = false;

  /** @throws BackendError ERR_CORRUPT if a file of the catalog is missing or too short */
  constructor(
    env: Pick<Env, 'disk' | 'timers'>,
    dir: string,
    store: KvStore,
    files: ValueFile[],
    options: ValueOptions,
  ) {
    this.#env = env;
    this.#store = store;
    this.#folder = new ValueFolder(env.disk, dir, files);
    this.#options = options;
    this.#files = files;
    this.#lastId = files.at(-1)?.last ?? '';
  }

  /** Removes files that the catalog does not have. For a store that has passed its checks. */
  removeLeftovers(): void {
    this.#folder.keepOnly(this.#files);
  }

  getSync(key: Buffer): Buffer | undefined {
    const stored = this.#store.getSync(key);
    const pointer = decodePointer(key, stored);
    return pointer === null ? stored : this.#folder.readSync(pointer);
  }

  getMany(keys: Buffer[], cb: Parameters<KvStore['getMany']>[1]): void {
    getValues(this.#folder, undefined, this.#store, keys, cb);
  }

  scan(range: KvRange): KvScan {
    return new ValueScan(this.#folder, undefined, this.#store.scan(range), this.#env.timers, range.reuse);
  }

  snapshot(): KvSnapshot {
    const folder = this.#folder;
    const snapshot = this.#store.snapshot();
    const epoch = folder.hold();
    let isOpen = true;
    return {
      getMany: (keys, cb) => getValues(folder, epoch, snapshot, keys, cb),
      scan: (range) => new ValueScan(folder, epoch, snapshot.scan(range), this.#env.timers, range.reuse),
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        snapshot.close();
        folder.release(epoch);
      },
    };
  }

  newBatch(): KvBatch {
    const batch = this.#store.newBatch();
    const large: LargeRows = { puts: [], deletions: [] };
    const isLarge = (key: Buffer, bytes: number) => bytes >= this.#options.largeRowBytes && key[0] === Bucket.key;
    // Pointers are added last, and must not undo a later change of their row.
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

  #write(batch: KvBatch, { puts, deletions }: LargeRows, options: { sync: boolean }, cb: IoCallback): void {
    if (puts.length === 0 && deletions.length === 0) return batch.write(options, cb);
    const files = [...this.#files];
    for (const { id, bytes } of deletions) {
      const at = positionOf(files, id);
      if (at >= 0) files[at] = { ...files[at]!, dead: files[at]!.dead + bytes };
    }
    if (puts.length === 0) return this.#commit(batch, files, options, cb);
    const goesOn = this.#appends && files.at(-1)!.size < this.#options.valueFileBytes;
    const file = goesOn ? files.pop()! : { number: this.#folder.newNumber(), first: puts[0]!.id, size: 0, dead: 0 };
    let size = file.size;
    for (const { id, value } of puts) {
      const key = Buffer.from(id, 'latin1');
      batch.put(key, encodePointer(key, { file: file.number, offset: size, length: value.length }));
      size += value.length;
    }
    files.push({ ...file, size, last: puts.at(-1)!.id });
    this.#appends = true;
    const values = puts.map(({ value }) => value);
    this.#folder.append(file.number, file.size, values, (err) =>
      err ? cb(err) : this.#commit(batch, files, options, cb),
    );
  }

  #commit(batch: KvBatch, files: readonly ValueFile[], options: { sync: boolean }, cb: IoCallback): void {
    putCatalog(batch, this.#files, files);
    this.#files = files;
    batch.write(options, cb);
  }

  /** Runs a write when the earlier ones have ended. After a failure none runs: the catalog on disk is unknown. */
  #inTurn(write: (done: IoCallback) => void, cb: IoCallback): void {
    const done: IoCallback = (err) => {
      this.#failure ??= err;
      this.#writes.shift();
      this.#writes[0]?.();
      cb(err);
      this.#noteIdle();
    };
    this.#writes.push(() => (this.#failure === null ? write(done) : this.#env.timers.defer(() => done(this.#failure))));
    if (this.#writes.length === 1) this.#writes[0]!();
  }

  /** Compacting revisions first rewrites the value files that have many deleted rows. */
  compactRange(gte: Buffer, lt: Buffer, cb: IoCallback): void {
    if (this.#rewrites || gte[0]! > Bucket.key) return this.#store.compactRange(gte, lt, cb);
    this.#rewrites = true;
    this.#rewriteAll((err) => {
      this.#rewrites = false;
      if (this.#closing) cb(err);
      else this.#store.compactRange(gte, lt, (compactError) => cb(err ?? compactError));
      this.#noteIdle();
    });
  }

  #rewriteAll(cb: IoCallback): void {
    let sources: ValueFile[] = [];
    const choose = (done: IoCallback): void => {
      sources = chooseRewrite(this.#files, this.#options.valueFileBytes);
      if (sources.includes(this.#files.at(-1)!)) this.#appends = false;
      this.#env.timers.defer(() => done(null));
    };
    const stopped = () => (this.#closing ? new BackendError('ERR_CLOSED', 'backend: closed') : null);
    this.#inTurn(choose, (chooseError) => {
      if (chooseError !== null || sources.length === 0 || this.#closing) return cb(chooseError);
      const rewrite = new Rewrite(this.#store, this.#folder, sources);
      rewrite.run(stopped, (err) => {
        if (err === null)
          return this.#replace(sources, rewrite, (failed) => (failed ? cb(failed) : this.#rewriteAll(cb)));
        this.#folder.retire([rewrite.number]);
        cb(this.#closing ? null : err);
      });
    });
  }

  /** Points the rows that still exist to their copies, and gives up the old files. */
  #replace(sources: readonly ValueFile[], { number, moves, size }: Rewrite, cb: IoCallback): void {
    let readError: Error | null = null;
    const repoint = (done: IoCallback): void =>
      this.#store.getMany(
        moves.map(({ key }) => key),
        (err, stored) => {
          readError = err;
          if (err !== null) return done(null);
          const batch = this.#store.newBatch();
          let dead = 0;
          for (const [i, { key, from, to, length }] of moves.entries()) {
            if (stored[i]?.equals(from)) batch.put(key, to);
            else dead += length;
          }
          const [first, last] = [moves[0], moves.at(-1)].map((move) => move?.key.toString('latin1') ?? '');
          const files = [...this.#files];
          const at = files.findIndex((file) => file.number === sources[0]!.number);
          files.splice(at, sources.length, ...(size === 0 ? [] : [{ number, first: first!, last: last!, size, dead }]));
          this.#commit(batch, files, { sync: true }, done);
        },
      );
    this.#inTurn(repoint, (err) => {
      if (readError !== null) this.#folder.retire([number]);
      if ((err ?? readError) !== null) return cb(err ?? readError);
      // The new pointers go to a table first: a damaged end of LevelDB's log would bring back the old ones.
      this.#store.compactRange(NOWHERE_GTE, NOWHERE_LT, (moveError) => {
        if (moveError === null) this.#folder.retire(sources.map((file) => file.number));
        cb(moveError);
      });
    });
  }

  close(cb: IoCallback): void {
    this.#closing = true;
    this.#onIdle = () => this.#store.close((err) => this.#folder.close(() => cb(err)));
    this.#noteIdle();
  }

  #noteIdle(): void {
    const onIdle = this.#onIdle;
    if (onIdle === null || this.#rewrites || this.#writes.length > 0) return;
    this.#onIdle = null;
    onIdle();
  }
}
