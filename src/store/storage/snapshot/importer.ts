import { assert } from '../../../base/util/assert.js';
import type { Env, IoCallback, KvBatch, KvStore } from '../../../base/util/env.js';
import { FORMAT, putCounters } from '../backend/counters.js';
import type { StoredBackend } from '../backend/index.js';
import { BUCKET_MAX } from '../backend/index.js';
import { EMPTY_BYTES, RowWriter, rowBytes } from '../backend/row.js';
import { SnapshotError } from './errors.js';
import type { SnapshotHeader } from './format.js';
import { ChunkReader, ChunkType, corrupt, decodeHeader, decodeTotals, readRows } from './format.js';

type Done = (err: Error | null) => void;
type EndCallback = (err: SnapshotError | null, header: SnapshotHeader | null) => void;

/** Bytes of rows in one batch, each of which costs an fsync. */
const BATCH_BYTES = 4 << 20;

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
  readonly #env: Env;
  readonly #backend: StoredBackend;
  readonly #path: string;
  readonly #reader = new ChunkReader();
  readonly #writer = new RowWriter();
  #jobs: ((done: Done) => void)[] = [];
  #working = false;
  #store: KvStore | null = null;
  #batch: KvBatch | null = null;
  #batchBytes = 0;
  #header: SnapshotHeader | null = null;
  /** Key of the last row, to check the order. */
  #last = Buffer.alloc(0);
  #rows = 0;
  #bytes = 0;
  #size = EMPTY_BYTES;
  #ended = false;
  #failure: SnapshotError | null = null;
  #state: 'open' | 'complete' | 'installed' | 'aborted' = 'open';

  constructor(env: Env, backend: StoredBackend) {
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
      this.#closeStore(() => {
        this.#env.disk.removeTree(this.#path);
        cb();
        done(null);
      });
    });
    if (!this.#working) this.#env.timers.defer(() => this.#work());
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
    if (!this.#working) this.#env.timers.defer(() => this.#work());
    this.#working = true;
  }

  #work(): void {
    const job = this.#jobs.shift();
    this.#working = job !== undefined;
    job?.(() => this.#env.timers.defer(() => this.#work()));
  }

  #take(chunk: Buffer, done: Done): void {
    if (this.#ended) throw corrupt('a chunk behind the end marker');
    const { type, payload } = this.#reader.read(chunk);
    if (this.#header === null) {
      if (type !== ChunkType.header) throw corrupt('the first chunk is not a header');
      this.#header = decodeHeader(payload);
      return this.#open(done);
    }
    switch (type) {
      case ChunkType.rows:
        readRows(payload, (bucket, key, value) => this.#row(bucket, key, value));
        return this.#batchBytes < BATCH_BYTES ? done(null) : this.#flush(done);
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
      this.#store = store;
      done(err);
    });
  }

  #row(bucket: number, key: Buffer, value: Buffer): void {
    if (bucket < 1 || bucket > BUCKET_MAX || key.length === 0) throw corrupt(`a row of bucket ${bucket}`);
    this.#writer.set(bucket, key.toString('latin1'), value);
    if (this.#last.compare(this.#writer.key) >= 0) throw corrupt(`rows out of order at ${key.toString('hex')}`);
    this.#last = Buffer.from(this.#writer.key);
    this.#batch ??= this.#store!.newBatch();
    this.#batch.put(this.#writer.key, this.#writer.value);
    this.#batchBytes += key.length + value.length;
    this.#rows++;
    this.#bytes += key.length + value.length;
    this.#size += rowBytes(key.length, value.length);
  }

  #checkTotals(rows: number, bytes: number): void {
    const { rowCount, sizeInUse } = this.#header!;
    if (rows !== this.#rows || bytes !== this.#bytes || rowCount !== this.#rows || sizeInUse !== this.#size) {
      const got = `${this.#rows} rows of ${this.#bytes} bytes, size ${this.#size}`;
      throw corrupt(`${got}; promised were ${rows} of ${bytes} and ${rowCount}, size ${sizeInUse}`);
    }
  }

  /** Writes the batch, always synced: LevelDB may lose an unsynced batch and keep a later synced one. */
  #flush(cb: IoCallback): void {
    const batch = this.#batch;
    this.#batch = null;
    this.#batchBytes = 0;
    if (batch === null) cb(null);
    else batch.write({ sync: true }, cb);
  }

  /** Writes the counters last: replaceWith accepts no store without them. */
  #complete(done: Done): void {
    const header = this.#header;
    if (header === null || !this.#ended) throw new SnapshotError('ERR_INCOMPLETE', 'snapshot: it ended too soon');
    const { index, term, rowCount, sizeInUse, stateHash } = header;
    this.#flush((err) => {
      if (err !== null) return done(err);
      this.#batch = this.#store!.newBatch();
      const sizes = { sizeInUse, size: sizeInUse, rowCount };
      const counters = { format: FORMAT, flush: 1, window: 1, index, term, ...sizes, stateHash };
      putCounters(this.#batch, counters, 1);
      this.#flush((flushErr) => {
        if (flushErr !== null) return done(flushErr);
        this.#closeStore((closeErr) => {
          if (closeErr === null && this.#state === 'open') this.#state = 'complete';
          done(closeErr);
        });
      });
    });
  }

  #closeStore(cb: IoCallback): void {
    const store = this.#store;
    this.#store = null;
    if (store === null) cb(null);
    else store.close(cb);
  }
}
