import type { KvRow } from '../../../base/util/interfaces/env.js';
import type { BackendCursor, BackendPin } from '../backend/index.js';
import { BUCKET_NAMES, Bucket } from '../backend/index.js';
import { EMPTY_BYTES, rowBytes } from '../backend/row.js';
import { BboltError } from './errors.js';
import { BUCKET_ELEMENT, KEY_BYTES_MAX, PAGE_BYTES } from './format.js';
import type { PageSink } from './tree-writer.js';
import { TreeWriter, treePagesMax } from './tree-writer.js';

/** A row that differs between the file and the store. `value` is the file's value, or null to leave the row out. */
export interface RowEdit {
  readonly bucket: Bucket;
  readonly key: Buffer;
  readonly value: Buffer | null;
}

/** Calls back with true at the end of the walk, when the root's page id is known. */
type StepCallback = (err: BboltError | null, isOver: boolean) => void;

/** Approximate bytes of rows read in one turn. */
const SLICE_BYTES = 512 << 10;
const ROWS_MIN = 4;
const ROWS_MAX = 512;
const ROWS_FIRST = 32;
/** If the store has at least this size, the first pass does not read the revisions. */
const ESTIMATE_BYTES = 1 << 20;
/** Size of a leaf of revisions in such a large store. Each leaf wastes less than a page, which keeps the page estimate close. */
const LEAF_BYTES = 256 << 10;

const FIRST = Buffer.alloc(1);
/** Upper bound of all keys, which are revisions, ids or text. */
const LAST = Buffer.alloc(40, 0xff);

/** Buckets in the file's order, which is by name. */
const BUCKETS: readonly { name: Buffer; bucket: Bucket }[] = BUCKET_NAMES.map((name, number) => ({
  name: Buffer.from(name),
  bucket: number as Bucket,
}))
  .slice(1)
  .sort((a, b) => a.name.compare(b.name));

/**
 * Writes all buckets of a pinned backend to a page sink, one slice of rows per step. In a large store the first pass skips the revisions,
 * and reserves pages for them from the store's counters. The second pass writes the unused reserved pages as free pages.
 */
export class Walk {
  readonly #pin: BackendPin;
  readonly #edits: readonly RowEdit[];
  readonly #sink: PageSink;
  readonly #top: TreeWriter;
  #at = 0;
  #tree: TreeWriter;
  #cursor: BackendCursor | null = null;
  /** Edits of the current bucket, in key order; those before #nextEdit are done. */
  #bucketEdits: RowEdit[] = [];
  #nextEdit = 0;
  #rowsWanted = ROWS_FIRST;
  #closed = false;
  /** Size of the store without the rows that were read. */
  #unreadBytes: number;
  /** Pages for the revisions that are not written yet. Null in the first pass, and for a small store. */
  #reserved: number | null;
  /** Number of pages that the first pass reserved for the revisions, to be passed to the second pass. */
  reserve: number | null = null;
  /** Page id of the tree of buckets, once the walk has ended. */
  root = 0;

  constructor(pin: BackendPin, edits: readonly RowEdit[], sink: PageSink, reserve: number | null = null) {
    this.#pin = pin;
    this.#edits = edits;
    this.#sink = sink;
    this.#unreadBytes = pin.sizeInUse - EMPTY_BYTES;
    this.#reserved = reserve;
    this.#top = new TreeWriter(sink, BUCKET_ELEMENT);
    this.#tree = new TreeWriter(sink);
  }

  /** Handles the next slice and calls back, possibly at once. One call at a time; none after the end. */
  step(cb: StepCallback): void {
    if (this.#cursor === null && this.#isEstimated(this.#at) && this.#sink.write === null) this.#end();
    if (this.#cursor === null && this.#isEstimated(this.#at - 1) && this.#reserved)
      return this.#pad(this.#reserved, cb);
    if (this.#cursor === null) this.#begin();
    (this.#cursor as unknown as BackendCursor).next(this.#rowsWanted, (err, rows) => {
      if (this.#closed) return cb(new BboltError('ERR_CLOSED', 'snapshot: closed'), false);
      if (err !== null) return cb(BboltError.from(err), false);
      const isOver = rows.length === 0 && this.#end();
      if ((this.#reserved ?? 0) < 0) return cb(uncounted(), false);
      if (rows.length === 0) return cb(null, isOver);
      const long = rows.find(([key]) => key.length > KEY_BYTES_MAX);
      if (long !== undefined) return cb(tooLong(BUCKETS[this.#at]!.name, long[0]), false);
      this.#take(rows);
      cb(null, false);
    });
  }

  close(): void {
    this.#closed = true;
    this.#cursor?.close();
  }

  #isEstimated(at: number): boolean {
    return BUCKETS[at]?.bucket === Bucket.key && this.#pin.sizeInUse >= ESTIMATE_BYTES;
  }

  #pad(pages: number, cb: StepCallback): void {
    const zeros = Buffer.alloc(Math.min(pages * PAGE_BYTES, SLICE_BYTES));
    this.#takeReserved(zeros.length);
    this.#sink.write!(zeros);
    cb(null, false);
  }

  readonly #takeReserved = (bytes: number): number => {
    this.#reserved! -= Math.ceil(bytes / PAGE_BYTES);
    return this.#sink.take(bytes);
  };

  #begin(): void {
    const { bucket } = BUCKETS[this.#at]!;
    this.#cursor = this.#pin.scan(bucket, FIRST, LAST, { reuse: true });
    if (this.#isEstimated(this.#at))
      this.#tree = new TreeWriter({ take: this.#takeReserved, write: this.#sink.write }, 0, LEAF_BYTES);
    this.#bucketEdits = this.#edits.filter((e) => e.bucket === bucket).sort((a, b) => a.key.compare(b.key));
    this.#nextEdit = 0;
    this.#rowsWanted = ROWS_FIRST;
  }

  #take(rows: KvRow[]): void {
    let bytes = 0;
    for (const [key, value] of rows) {
      bytes += rowBytes(key.length, value.length);
      if (this.#nextEdit < this.#bucketEdits.length && this.#edited(key)) continue;
      this.#tree.add(key, value);
    }
    this.#unreadBytes -= bytes;
    const fitting = Math.floor((SLICE_BYTES * rows.length) / (bytes + 1));
    this.#rowsWanted = Math.max(ROWS_MIN, Math.min(ROWS_MAX, fitting));
  }

  /** Adds the edits up to a row's key. @returns whether one of them replaces the row */
  #edited(key: Buffer): boolean {
    for (; this.#nextEdit < this.#bucketEdits.length; this.#nextEdit++) {
      const edit = this.#bucketEdits[this.#nextEdit]!;
      const order = edit.key.compare(key);
      if (order > 0) return false;
      if (edit.value !== null) this.#tree.add(edit.key, edit.value);
      if (order === 0) {
        this.#nextEdit++;
        return true;
      }
    }
    return false;
  }

  /** Ends a bucket. @returns whether it was the last */
  #end(): boolean {
    for (; this.#nextEdit < this.#bucketEdits.length; this.#nextEdit++) {
      const { key, value } = this.#bucketEdits[this.#nextEdit]!;
      if (value !== null) this.#tree.add(key, value);
    }
    this.#cursor?.close();
    this.#cursor = null;
    // Both passes must give the tree of buckets a row of the same length.
    this.#top.add(BUCKETS[this.#at]!.name, this.#tree.finishBucket(!this.#isEstimated(this.#at)));
    this.#tree = new TreeWriter(this.#sink);
    this.#at++;
    if (this.#at < BUCKETS.length) return false;
    if (this.#sink.write === null && this.#pin.sizeInUse >= ESTIMATE_BYTES) {
      this.reserve = treePagesMax(Math.max(0, this.#unreadBytes), LEAF_BYTES);
      // The empty tree in place of the revisions has taken one page.
      this.#sink.take((this.reserve - 1) * PAGE_BYTES);
    }
    this.root = this.#top.finish();
    return true;
  }
}

function uncounted(): BboltError {
  return new BboltError('ERR_CORRUPT', 'snapshot: the store has more rows than it has counted');
}

/** Error for a key that is too long for bbolt. Older versions accepted user and role names of any length. */
function tooLong(bucket: Buffer, key: Buffer): BboltError {
  const found = `${bucket} has a name of ${key.length} bytes that begins with ${JSON.stringify(key.toString('utf8', 0, 40))}`;
  return new BboltError('ERR_FORMAT', `snapshot: ${found}; the file allows ${KEY_BYTES_MAX}: delete that user or role`);
}
