import type { KvRow } from '../../../base/util/interfaces/env.js';
import type { Bucket } from './bucket.js';
import type { BackendError } from './errors.js';
import type { StoredKeysHash } from './keys-hash.js';

/**
 * Rows of the replicated state machine in etcd's buckets, with the index of the last entry applied to them.
 *
 * Writes go to an overlay in memory and are visible to later reads at once. `setApplied` closes one apply. A flush
 * writes all closed applies and their index to the store in one durable batch, so a crash leaves exactly the state at
 * some applied index. The WAL has the rest.
 *
 * Buffers passed in belong to the backend and must not change, and returned buffers must not be changed. A callback never runs before the
 * method that received it has returned.
 */
export interface Backend {
  /** Index and term of the last closed apply; 0 in a new store. */
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /** Index and term that the store would have after a power cut now. The WAL may be released up to here. */
  readonly flushedIndex: number;
  readonly flushedTerm: number;
  /** ConfState as JSON, in the form of etcd's meta bucket, as last set; undefined in a new store. */
  readonly confState: Buffer | undefined;

  /** Bytes as etcd's Status.dbSizeInUse: 20480 + the sum over rows of key + value + 16. */
  readonly sizeInUse: number;
  /** Bytes as etcd's Status.dbSize: the high-water mark of sizeInUse since the last defragment(). */
  readonly size: number;
  /** Rows in all of etcd's buckets. */
  readonly rowCount: number;

  /** Bytes in memory that are not in the store yet. */
  readonly overlayBytes: number;
  /** True while the overlay is at its limit: apply nothing more until onDrain. Writes are still accepted. */
  readonly full: boolean;

  /** Called after each flush, when flushedIndex has its new value. */
  onFlushed: ((index: number, term: number) => void) | null;
  /** Called when `full` becomes false again. */
  onDrain: (() => void) | null;

  /**
   * Writes a row. Copies key and value.
   * @param key etcd's key, at least one byte
   * @param before length of the row's current value, -1 if there is no such row (a new revision); saves a lookup if
   *   known
   */
  put(bucket: Bucket, key: Buffer, value: Buffer, before?: number): void;
  /**
   * Deletes a row; does nothing if there is none.
   * @param valueBytes length of the stored value, if the row is known to exist; saves a lookup
   */
  del(bucket: Bucket, key: Buffer, valueBytes?: number): void;
  /**
   * Reads a row; blocks if it is not in the overlay, so only apply and recovery may use it.
   * @throws BackendError ERR_CORRUPT if the row fails its checksum
   */
  get(bucket: Bucket, key: Buffer): Buffer | undefined;
  /** Reads a row from memory alone: null if it is known not to exist, undefined if only the store can tell. */
  peek(bucket: Bucket, key: Buffer): Buffer | null | undefined;
  /**
   * Reads rows as of this call, in the order of `keys`. Does not block.
   * @param memory a buffer that large values may be read into. Faulting in fresh pages costs the kernel more than the read itself
   */
  getMany(
    bucket: Bucket,
    keys: Buffer[],
    cb: (err: BackendError | null, values: (Buffer | undefined)[]) => void,
    memory?: Buffer,
  ): void;
  /** Scans rows with gte <= key < lt in key order, as of this call. The caller closes the cursor. */
  scan(bucket: Bucket, gte: Buffer, lt: Buffer, options?: ScanOptions): BackendCursor;
  /** Keeps the rows of a bucket readable as they are at this call, whatever is deleted later. The caller closes the view. */
  view(bucket: Bucket): BackendView;

  /** Sets the ConfState, as part of the open apply. */
  setConfState(json: Buffer): void;
  /**
   * Closes an apply, which consists of all writes since the last call. The index never decreases, and stays the same for local work (see
   * endLocal).
   */
  setApplied(index: number, term: number): void;
  /** Closes writes that this member made between applies, such as a slice of a compaction. Index and term stay. */
  endLocal(): void;
  /**
   * Flushes every apply closed so far now, not at the next flush by time or size. If an apply is open, the flush begins
   * when it is closed. Calls back when all of it is durable.
   */
  flush(cb?: (err: BackendError | null) => void): void;

  /** Lets the store reclaim the space of deleted rows in a range, in the background. */
  reclaim(bucket: Bucket, gte: Buffer, lt: Buffer): void;
  /**
   * Sets `size` to `sizeInUse` at once, and calls back when all rows that were deleted before the call are gone from the store's
   * files. Reads and writes continue. Rows that a slow reader can still read are removed when that reader ends.
   */
  defragment(cb?: (err: BackendError | null) => void): void;

  /**
   * Pins the store at its flushedIndex once no flush is in flight. To pin the newest state, flush first. The caller closes the pin.
   */
  pin(cb: (err: BackendError | null, pin: BackendPin | null) => void): void;

  /** Flushes closed applies and closes the store once open cursors and pins are closed. Idempotent. */
  close(cb?: (err: BackendError | null) => void): void;
}

export interface ScanOptions {
  /** Lets the cursor reuse memory: the second call of `next` after a value was returned may overwrite that value. Keys stay valid. */
  readonly reuse?: boolean;
}

export interface BackendCursor {
  /**
   * Reads up to `n` more rows, [key, value]; an empty array is the end. One call at a time.
   * `crcs` has the rowCrc of each row, if all of them are known.
   */
  next(n: number, cb: (err: BackendError | null, rows: KvRow[], crcs?: readonly number[]) => void): void;
  close(): void;
}

export interface BackendView {
  /** Like Backend.getMany, for the bucket of the view. */
  readonly getMany: Backend['getMany'];
  close(): void;
}

/** View of the store at one applied index, unaffected by later flushes. */
export interface BackendPin {
  readonly index: number;
  readonly term: number;
  readonly confState: Buffer | undefined;
  readonly sizeInUse: number;
  readonly rowCount: number;
  /** Hash of all applied changes; -1 if unknown (state-hash.ts). */
  readonly stateHash: number;
  readonly keysHash?: StoredKeysHash | undefined;
  scan(bucket: Bucket, gte: Buffer, lt: Buffer, options?: ScanOptions): BackendCursor;
  close(): void;
}
