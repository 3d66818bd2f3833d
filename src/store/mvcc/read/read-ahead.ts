import type { ReadLimits, RowChunk } from './chunk.js';
import { gatherChunks, STRIDE } from './chunk.js';
import type { RowList } from './row-list.js';

/** Maximum number of rows to read ahead. Sorting them takes one turn. */
const ROWS_MAX = 2 ** 17;
/** Memory overhead of each row that is read ahead, in bytes. */
const AHEAD_ROW_BYTES = 48;
/** Reading ahead pays off for lists of at least this many chunks. */
const CHUNKS_MIN = 4;
/** A chunk counts as scattered if it spans this many stored rows for each row that it needs. */
const SPREAD = 4;
/** If runs of adjacent rows are this long on average, the rows share the store's blocks well enough without reading ahead. */
const RUN_ROWS = 32;

/**
 * Decides how much to read ahead.
 * @param chunk rows that were just taken off the list
 * @returns the most bytes that are worth reading ahead; 0 unless the list is long, and its rows are small and far apart
 */
export function bytesToReadAhead(chunk: RowChunk, rest: RowList, limits: ReadLimits): number {
  const { readChunkBytes, readSliceKeys } = limits;
  const isLong = rest.length * STRIDE >= (CHUNKS_MIN - 1) * chunk.length;
  // Only small rows gain from reading ahead, because large rows do not share the blocks of the store.
  const hasSmallRows = rest.bytes / rest.length <= (4 * readChunkBytes) / readSliceKeys;
  if (!isLong || !hasSmallRows || !isScattered(chunk)) return 0;
  const rowBytes = rest.bytes / rest.length + AHEAD_ROW_BYTES;
  return Math.min(rest.length, ROWS_MAX) * rowBytes;
}

function isScattered(chunk: RowChunk): boolean {
  let low = Number.POSITIVE_INFINITY;
  let high = 0;
  let subMax = 0;
  for (let at = 0; at < chunk.length; at += STRIDE) {
    low = Math.min(low, chunk[at]!);
    high = Math.max(high, chunk[at]!);
    subMax = Math.max(subMax, chunk[at + 1]!);
  }
  const rows = chunk.length / STRIDE;
  if ((high - low) * (subMax + 1) <= SPREAD * rows) return false;
  // A few rewritten keys widen the span of revisions even if nearly all rows are adjacent, so count the jumps too.
  let jumps = 0;
  for (let at = STRIDE; at < chunk.length; at += STRIDE)
    if (Math.abs(chunk[at]! - chunk[at - STRIDE]!) * (subMax + 1) > SPREAD) jumps++;
  return jumps * RUN_ROWS > rows;
}

/** Joins a chunk and as many of the first rows of a list as fit into `bytes`. */
function tableOf(chunk: RowChunk, rest: RowList, bytes: number): Float64Array {
  const fitting = Math.ceil(bytes / (rest.bytes / rest.length + AHEAD_ROW_BYTES));
  const rowsMax = Math.min(fitting, ROWS_MAX - chunk.length / STRIDE);
  const table = new Float64Array(chunk.length + rowsMax * STRIDE);
  table.set(chunk);
  let at = chunk.length;
  rest.peek(bytes, rowsMax, ({ main, sub, storedBytes }) => {
    table[at++] = main;
    table[at++] = sub;
    table[at++] = storedBytes;
  });
  return table.subarray(0, at);
}

/**
 * Rows of many chunks, fetched in the order of their revisions and handed out in the order of the chunks. The store is in
 * the order of revisions, so if chunks were fetched one by one, each row of a scattered range would cost a whole block.
 */
export class ReadAhead {
  /** Chunks to fetch, whose rows go to `fill` in the same order. */
  readonly toFetch: Generator<RowChunk>;
  readonly #memory: Buffer;
  readonly #offsets: Uint32Array;
  /** Positions of the rows in the order of their main revisions. */
  readonly #order: Float64Array;
  readonly #chunkRows: number;
  #filled = 0;
  #taken = 0;

  constructor(chunk: RowChunk, rest: RowList, bytes: number, limits: ReadLimits) {
    const rows = tableOf(chunk, rest, bytes);
    const count = rows.length / STRIDE;
    const offsets = (this.#offsets = new Uint32Array(count + 1));
    const order = (this.#order = new Float64Array(count));
    for (let i = 0; i < count; i++) {
      offsets[i + 1] = offsets[i]! + rows[i * STRIDE + 2]!;
      // Revision and position are packed into one number, which sorts without a callback.
      order[i] = (rows[i * STRIDE]! % (2 ** 53 / ROWS_MAX)) * ROWS_MAX + i;
    }
    order.sort();
    for (let i = 0; i < count; i++) order[i] = order[i]! - Math.floor(order[i]! / ROWS_MAX) * ROWS_MAX;
    this.#chunkRows = limits.readSliceKeys;
    this.#memory = Buffer.allocUnsafeSlow(offsets[count]!);
    this.toFetch = gatherChunks(rows, order, limits);
  }

  /** Number of the rows that the next chunk may have. */
  get rowsOfNextChunk(): number {
    return Math.min(this.#order.length - this.#taken, this.#chunkRows);
  }

  fill(rows: readonly Buffer[]): void {
    for (const row of rows) this.#memory.set(row, this.#offsets[this.#order[this.#filled++]!]);
  }

  /** Hands out the rows of the next chunk. */
  take(chunk: RowChunk): Buffer[] {
    const rows = new Array<Buffer>(chunk.length / STRIDE);
    for (let i = 0; i < rows.length; i++)
      rows[i] = this.#memory.subarray(this.#offsets[this.#taken], this.#offsets[++this.#taken]);
    return rows;
  }
}
