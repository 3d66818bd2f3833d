import { putUint32 } from '../../../base/util/bytes/uint32.js';
import type { IoCallback, KvBatch, KvStore } from '../../../base/util/interfaces/env.js';
import type { BackendPin } from './backend.js';
import type { Counters } from './counters.js';
import { FORMAT, NOWHERE_GTE, NOWHERE_LT, putCounters } from './counters.js';
import { CRC_BYTES, EMPTY_BYTES, rowBytes } from './row.js';

/** Bytes of rows in one batch. Each batch costs up to three fsyncs. */
const BATCH_BYTES = 8 << 20;
/** Limits of a bulk batch, which must fit in a small container's memory. */
const BULK_BYTES = 2 << 20;
const BULK_ROWS = 8000;
const MEMORY_BYTES_FIRST = 16 << 10;

/**
 * Fills an empty store with the rows of a snapshot, each key once. One batch is filled while the previous batch is written, and the batches
 * alternate between two buffers.
 */
export class StoreBuilder {
  rowCount = 0;
  sizeInUse = EMPTY_BYTES;
  readonly store: KvStore;
  readonly #isBulk: boolean;
  #batch: KvBatch | null = null;
  #batchRows = 0;
  #batchBytes = 0;
  #memory = Buffer.allocUnsafeSlow(MEMORY_BYTES_FIRST);
  #used = 0;
  /** Memory of the batch that is being written. */
  #otherMemory = Buffer.allocUnsafeSlow(MEMORY_BYTES_FIRST);
  #isWriting = false;
  #onWritten: (() => void) | null = null;
  #failure: Error | null = null;

  /** @param isBulk as in KvStore.newBatch */
  constructor(store: KvStore, isBulk = false) {
    this.store = store;
    this.#isBulk = isBulk;
  }

  /** Adds a copy of a row. @param crc the row's checksum (rowCrc) */
  put(bucket: number, key: Buffer, value: Buffer, crc: number): void {
    const bytes = 1 + key.length + value.length + CRC_BYTES;
    if (this.#used + bytes > this.#memory.length) {
      this.#memory = Buffer.allocUnsafeSlow(2 * (this.#batchBytes + bytes));
      this.#used = 0;
    }
    const memory = this.#memory;
    const start = this.#used;
    const valueAt = start + 1 + key.length;
    memory[start] = bucket;
    memory.set(key, start + 1);
    memory.set(value, valueAt);
    this.#used = putUint32(memory, valueAt + value.length, crc);
    this.#batch ??= this.store.newBatch(this.#isBulk);
    this.#batch.put(memory.subarray(start, valueAt), memory.subarray(valueAt, this.#used), true);
    this.#batchBytes += bytes;
    this.#batchRows++;
    this.rowCount++;
    this.sizeInUse += rowBytes(key.length, value.length);
  }

  /** Begins to write a full batch. Calls back, possibly at once, when more rows may be put. */
  whenRoom(cb: IoCallback): void {
    const isFull = this.#isBulk
      ? this.#batchBytes >= BULK_BYTES || this.#batchRows >= BULK_ROWS
      : this.#batchBytes >= BATCH_BYTES;
    if (!isFull) cb(this.#failure);
    else this.#write(cb);
  }

  /** Makes all rows durable, and then the counters. A store without counters is refused at open. The store stays open. */
  finish(
    { index, term, stateHash, keysHash }: Pick<BackendPin, 'index' | 'term' | 'stateHash' | 'keysHash'>,
    cb: (err: Error | null, counters: Counters) => void,
  ): void {
    const { rowCount, sizeInUse } = this;
    const sizes = { sizeInUse, size: sizeInUse, rowCount };
    const counters = { format: FORMAT, flush: 1, window: 1, index, term, ...sizes, stateHash, keysHash };
    const then = (step: () => void) => (err: Error | null) => (err === null ? step() : cb(err, counters));
    const writeCounters = (): void => {
      const batch = this.store.newBatch();
      putCounters(batch, counters, 1);
      batch.write({ sync: true }, (err) => cb(err, counters));
    };
    // Move the rows from LevelDB's log to a table. Their batches are not numbered, so a batch skipped in a damaged log would go unnoticed.
    const leaveLog = (): void => this.store.compactRange(NOWHERE_GTE, NOWHERE_LT, then(writeCounters));
    this.#write(then(() => this.#write(then(leaveLog))));
  }

  /** Waits for the write in flight, and begins the next. */
  #write(cb: IoCallback): void {
    if (this.#isWriting) {
      this.#onWritten = () => this.#write(cb);
      return;
    }
    const batch = this.#batch;
    if (batch === null || this.#failure !== null) return cb(this.#failure);
    [this.#memory, this.#otherMemory] = [this.#otherMemory, this.#memory];
    this.#batch = null;
    this.#batchBytes = 0;
    this.#batchRows = 0;
    this.#used = 0;
    this.#isWriting = true;
    // Sync every batch: LevelDB may lose an unsynced batch and keep a later synced one.
    batch.write({ sync: true }, (err) => {
      const onWritten = this.#onWritten;
      this.#failure ??= err;
      this.#isWriting = false;
      this.#onWritten = null;
      onWritten?.();
    });
    cb(null);
  }
}
