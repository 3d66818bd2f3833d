import { assert } from '../../../base/util/assert.js';
import type { KvRow, Timers } from '../../../base/util/interfaces/env.js';
import type { BackendCursor, BackendPin, Bucket } from '../backend/index.js';
import { BUCKET_MAX } from '../backend/index.js';
import { EMPTY_BYTES, rowBytes, rowCrc } from '../backend/row.js';
import { SnapshotError } from './errors.js';
import { ChunkType, ChunkWriter, corrupt, encodeHeader, encodeTotals } from './format.js';

type ChunkCallback = (err: SnapshotError | null, chunk: Buffer | null) => void;

/** Size of a chunk of rows. A single large row may make it longer. */
const CHUNK_BYTES = 256 << 10;
const ROWS_AT_ONCE = 512;

const FIRST = Buffer.alloc(1);
/** Upper bound of all keys, which are revisions, ids or text. */
const LAST = Buffer.alloc(40, 0xff);

/**
 * Exports a pinned backend, and closes the pin.
 * @param chunkBytes for tests
 */
export function exportSnapshot(pin: BackendPin, timers: Timers, chunkBytes: number = CHUNK_BYTES): SnapshotExport {
  return new SnapshotExport(pin, timers, chunkBytes);
}

/**
 * Exports the rows of a pinned backend as chunks, pulled one by one. If the number or size of the rows differs from the backend's counters,
 * the stream ends with an error and no end marker. A store that silently lost rows must not pass on the loss.
 */
export class SnapshotExport {
  readonly #pin: BackendPin;
  readonly #timers: Timers;
  readonly #writer: ChunkWriter;
  #state: 'header' | 'rows' | 'over' = 'header';
  #bucket = 0;
  #cursor: BackendCursor | null = null;
  #rows: KvRow[] = [];
  #crcs: readonly number[] | undefined;
  #at = 0;
  #rowsTotal = 0;
  #bytesTotal = 0;
  #size = EMPTY_BYTES;
  #busy = false;
  #closed = false;

  /** Called by exportSnapshot. */
  constructor(pin: BackendPin, timers: Timers, chunkBytes: number) {
    this.#pin = pin;
    this.#timers = timers;
    this.#writer = new ChunkWriter(chunkBytes);
  }

  /** Returns the next chunk, or null at the end. One call at a time. */
  next(cb: ChunkCallback): void {
    assert(!this.#busy, 'one call of next at a time');
    this.#busy = true;
    this.#timers.defer(() =>
      this.#make((err, chunk) => {
        this.#busy = false;
        if (err !== null || chunk === null) this.close();
        cb(err, chunk);
      }),
    );
  }

  /** Returns a chunk's buffer for reuse. Nobody may read the chunk afterwards. */
  recycle(chunk: Buffer): void {
    this.#writer.recycle(chunk);
  }

  /** Closes the pin. Idempotent; the end of the stream calls it too. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#cursor?.close();
    this.#pin.close();
  }

  #make(cb: ChunkCallback): void {
    if (this.#state === 'over') return cb(null, null);
    if (this.#closed) return cb(new SnapshotError('ERR_ABORTED', 'snapshot: closed'), null);
    if (this.#state === 'rows') return this.#fill(cb);
    this.#state = 'rows';
    cb(null, this.#writer.chunk(ChunkType.header, encodeHeader(this.#pin)));
  }

  #fill(cb: ChunkCallback): void {
    for (; this.#at < this.#rows.length; this.#at++) {
      const [key, value] = this.#rows[this.#at]!;
      const crc = this.#crcs?.[this.#at] ?? rowCrc(this.#bucket, key, value);
      if (!this.#writer.addRow(this.#bucket, key, value, crc)) return cb(null, this.#writer.endRows());
      this.#rowsTotal++;
      this.#bytesTotal += key.length + value.length;
      this.#size += rowBytes(key.length, value.length);
    }
    if (this.#cursor === null && this.#bucket === BUCKET_MAX) return this.#finish(cb);
    this.#cursor ??= this.#pin.scan(++this.#bucket as Bucket, FIRST, LAST, { reuse: true });
    this.#cursor.next(ROWS_AT_ONCE, (err, rows, crcs) => {
      if (this.#closed) return cb(new SnapshotError('ERR_ABORTED', 'snapshot: closed'), null);
      if (err !== null) return cb(SnapshotError.from(err), null);
      this.#rows = rows;
      this.#crcs = crcs;
      this.#at = 0;
      if (rows.length === 0) {
        this.#cursor?.close();
        this.#cursor = null;
      }
      this.#fill(cb);
    });
  }

  #finish(cb: ChunkCallback): void {
    const last = this.#writer.endRows();
    if (last !== null) return cb(null, last);
    const { rowCount, sizeInUse } = this.#pin;
    if (this.#rowsTotal !== rowCount || this.#size !== sizeInUse) {
      const found = `${this.#rowsTotal} rows and size ${this.#size}`;
      return cb(corrupt(`the store has ${found}, but counted ${rowCount} and ${sizeInUse}`), null);
    }
    this.#state = 'over';
    cb(null, this.#writer.chunk(ChunkType.end, encodeTotals({ rows: this.#rowsTotal, bytes: this.#bytesTotal })));
  }
}
