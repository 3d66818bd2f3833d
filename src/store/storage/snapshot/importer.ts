import { assert } from '../../../base/util/assert.js';
import type { Env, IoCallback } from '../../../base/util/interfaces/env.js';
import type { StoredBackend } from '../backend/index.js';
import { Bucket } from '../backend/index.js';
import { StoreBuilder } from '../backend/store-builder.js';
import { discardStore } from '../backend/values/value-folder.js';
import { SnapshotError } from './errors.js';
import type { ChunkRow, SnapshotHeader } from './format.js';
import { ChunkReader, ChunkType, corrupt, decodeHeader, decodeTotals } from './format.js';

type Done = (err: Error | null) => void;
type RowListener = { add(key: Buffer, value: Buffer): void };
type EndCallback = (err: SnapshotError | null, header: SnapshotHeader | null) => void;

/**
 * Receives a snapshot into a new store beside the backend's, which stays in use. `end` checks that everything arrived
 * and matches the sender's counters; `install` then swaps the new store in.
 *
 *   write* ── end ── install
 *     └────────┴──────── abort      (at any time before install; removes what was written)
 *
 * Calls may overlap; they are queued in order. After a failure every later call gets the same error.
 */
export class SnapshotImport {
  /** Gets each row, whose memory it must not keep. */
  onRow: ((row: ChunkRow) => void) | null = null;
  readonly #env: Env;
  readonly #backend: StoredBackend;
  readonly #revisions: RowListener | null;
  readonly #path: string;
  readonly #isBulk: boolean;
  readonly #reader = new ChunkReader();
  #jobs: ((done: Done) => void)[] = [];
  #working = false;
  #builder: StoreBuilder | null = null;
  #header: SnapshotHeader | null = null;
  /** Last row, to check the order. */
  #last: Pick<ChunkRow, 'bucket' | 'key'> = { bucket: 0, key: Buffer.alloc(0) };
  #bytes = 0;
  #ended = false;
  #failure: SnapshotError | null = null;
  #state: 'open' | 'complete' | 'installed' | 'aborted' = 'open';

  /**
   * @param revisions receives each row of the bucket `key`, in order. If it throws, the import fails
   * @param options.isBulk writes small batches, which take less memory and more fsyncs
   */
  constructor(env: Env, backend: StoredBackend, revisions: RowListener | null = null, { isBulk = false } = {}) {
    this.#isBulk = isBulk;
    this.#revisions = revisions;
    this.#env = env;
    this.#backend = backend;
    this.#path = backend.sidePath();
  }

  /** Adds a chunk. Its bytes must not change before the callback. */
  write(chunk: Buffer, cb: Done): void {
    this.#queue((done) => this.#take(chunk, done), cb);
  }

  /** Completes the store, which is durable if the callback gets no error. Call after the last chunk. */
  end(cb: EndCallback): void {
    this.#queue(
      (done) => this.#complete(done),
      (err) => (err === null ? cb(null, this.#header) : cb(SnapshotError.from(err), null)),
    );
  }

  /**
   * Swaps the complete store in (StoredBackend.replaceWith). On failure the backend stays as it was, and the new store
   * is removed.
   */
  install(cb: Done): void {
    assert(this.#state === 'complete', () => `snapshot: install while ${this.#state}`);
    this.#state = 'installed';
    this.#backend.replaceWith(this.#path, (err) => {
      if (err === null) return cb(null);
      this.#env.disk.removeTree(this.#path);
      cb(err);
    });
  }

  /** Removes the new store. Idempotent; does nothing after install. */
  abort(cb: () => void = () => {}): void {
    if (this.#state === 'installed' || this.#state === 'aborted') return this.#env.timers.defer(cb);
    this.#state = 'aborted';
    this.#failure ??= new SnapshotError('ERR_ABORTED', 'snapshot: aborted');
    // Queue the removal: the store may be opening or writing now.
    this.#jobs.push((done) => {
      this.#closeStore(() =>
        discardStore(this.#env.disk, this.#path, () => {
          cb();
          done(null);
        }),
      );
    });
    if (!this.#working) this.#env.timers.defer(() => this.#runNextJob());
    this.#working = true;
  }

  /** Runs jobs in order, one per turn. After a failure only abort's job still runs. */
  #queue(job: (done: Done) => void, cb: Done): void {
    this.#jobs.push((done) => {
      const finish: Done = (err) => {
        if (err !== null) this.#failure ??= SnapshotError.from(err);
        cb(err === null ? null : this.#failure);
        done(null);
      };
      if (this.#failure !== null) return finish(this.#failure);
      try {
        job(finish);
      } catch (err) {
        finish(SnapshotError.from(err));
      }
    });
    if (!this.#working) this.#env.timers.defer(() => this.#runNextJob());
    this.#working = true;
  }

  #runNextJob(): void {
    const job = this.#jobs.shift();
    this.#working = job !== undefined;
    job?.(() => this.#env.timers.defer(() => this.#runNextJob()));
  }

  #take(chunk: Buffer, done: Done): void {
    if (this.#ended) throw corrupt('a chunk after the end marker');
    const { type, payload, rows } = this.#reader.read(chunk);
    if (this.#header === null) {
      if (type !== ChunkType.header) throw corrupt('the first chunk is not a header');
      this.#header = decodeHeader(payload);
      return this.#open(done);
    }
    switch (type) {
      case ChunkType.rows:
        this.#putRows(rows);
        return this.#builder!.whenRoom(done);
      case ChunkType.end: {
        const totals = decodeTotals(payload);
        this.#checkTotals(totals.rows, totals.bytes);
        this.#ended = true;
        return done(null);
      }
      default:
        throw corrupt(`a chunk of type ${type}`);
    }
  }

  #open(done: Done): void {
    this.#backend.createSide(this.#path, (err, store) => {
      if (store !== null) this.#builder = new StoreBuilder(store, this.#isBulk);
      done(err);
    });
  }

  #putRows(rows: readonly ChunkRow[]): void {
    let last = this.#last;
    for (const row of rows) {
      const { bucket, key, value, crc } = row;
      if ((last.bucket - bucket || last.key.compare(key)) >= 0)
        throw corrupt(`rows out of order at ${key.toString('hex')}`);
      this.#builder!.put(bucket, key, value, crc);
      if (bucket === Bucket.key) this.#revisions?.add(key, value);
      this.onRow?.(row);
      this.#bytes += key.length + value.length;
      last = row;
    }
    this.#last = { bucket: last.bucket, key: Buffer.from(last.key) };
  }

  #checkTotals(rows: number, bytes: number): void {
    const { rowCount, sizeInUse } = this.#header!;
    const built = this.#builder!;
    if (rows !== built.rowCount || bytes !== this.#bytes || rowCount !== rows || sizeInUse !== built.sizeInUse) {
      const got = `${built.rowCount} rows of ${this.#bytes} bytes, size ${built.sizeInUse}`;
      throw corrupt(`${got}; promised were ${rows} of ${bytes} and ${rowCount}, size ${sizeInUse}`);
    }
  }

  #complete(done: Done): void {
    const header = this.#header;
    if (header === null || !this.#ended) throw new SnapshotError('ERR_INCOMPLETE', 'snapshot: it ended too soon');
    this.#builder!.finish(header, (err) => {
      if (err !== null) return done(err);
      this.#closeStore((closeErr) => {
        if (closeErr === null && this.#state === 'open') this.#state = 'complete';
        done(closeErr);
      });
    });
  }

  #closeStore(cb: IoCallback): void {
    const store = this.#builder?.store;
    this.#builder = null;
    if (store === undefined) cb(null);
    else store.close(cb);
  }
}
