import type { ReadLimits, RowPiece } from './piece.js';
import { gatherPieces, STRIDE } from './piece.js';
import type { RowList } from './row-list.js';

/** Rows that are read ahead at most. Sorting them takes one turn. */
const ROWS_MAX = 2 ** 17;
/** Memory of such a row beside its bytes. */
const AHEAD_ROW_BYTES = 48;
/** Part of the budget that one read may borrow to read ahead. */
const AHEAD_PART = 1 / 8;
/** Pieces from which it pays to read ahead. */
const PIECES_MIN = 4;
/** Stored rows for each wanted one from which a piece counts as scattered. */
const SPREAD = 4;
/** Mean number of rows between two jumps from which they share the store's blocks well enough. */
const RUN_ROWS = 32;

/**
 * Decides how much to read ahead.
 * @param piece rows that were just taken off the list
 * @returns the memory for it; 0 unless the list is long, and its rows are small and lie far apart
 */
export function bytesToReadAhead(piece: RowPiece, rest: RowList, limits: ReadLimits): number {
  const { readPieceBytes, readSliceKeys, readMemoryBytes } = limits;
  const isLong = rest.length * STRIDE >= (PIECES_MIN - 1) * piece.length;
  // Large rows do not share the blocks of the store.
  const hasSmallRows = rest.bytes / rest.length <= (4 * readPieceBytes) / readSliceKeys;
  if (!isLong || !hasSmallRows || !isScattered(piece)) return 0;
  const rowBytes = rest.bytes / rest.length + AHEAD_ROW_BYTES;
  return Math.min(Math.min(rest.length, ROWS_MAX) * rowBytes, readMemoryBytes * AHEAD_PART);
}

function isScattered(piece: RowPiece): boolean {
  let low = Number.POSITIVE_INFINITY;
  let high = 0;
  let subMax = 0;
  for (let at = 0; at < piece.length; at += STRIDE) {
    low = Math.min(low, piece[at]!);
    high = Math.max(high, piece[at]!);
    subMax = Math.max(subMax, piece[at + 1]!);
  }
  const rows = piece.length / STRIDE;
  if ((high - low) * (subMax + 1) <= SPREAD * rows) return false;
  // A few keys that were written again widen the span, although nearly all rows lie together.
  let jumps = 0;
  for (let at = STRIDE; at < piece.length; at += STRIDE)
    if (Math.abs(piece[at]! - piece[at - STRIDE]!) * (subMax + 1) > SPREAD) jumps++;
  return jumps * RUN_ROWS > rows;
}

/** Joins a piece and as many of the first rows of a list as fit into `bytes`. */
function tableOf(piece: RowPiece, rest: RowList, bytes: number): Float64Array {
  const fitting = Math.ceil(bytes / (rest.bytes / rest.length + AHEAD_ROW_BYTES));
  const rowsMax = Math.min(fitting, ROWS_MAX - piece.length / STRIDE);
  const table = new Float64Array(piece.length + rowsMax * STRIDE);
  table.set(piece);
  let at = piece.length;
  rest.peek(bytes, rowsMax, ({ main, sub, storedBytes }) => {
    table[at++] = main;
    table[at++] = sub;
    table[at++] = storedBytes;
  });
  return table.subarray(0, at);
}

/**
 * Rows of many pieces, fetched in the order of their revisions and handed out in the order of the pieces. The store is in
 * the order of revisions, so piece by piece each row of a scattered range would cost a whole block.
 */
export class ReadAhead {
  /** Pieces to fetch, whose rows go to `fill` in the same order. */
  readonly toFetch: Generator<RowPiece>;
  readonly #memory: Buffer;
  readonly #offsets: Uint32Array;
  /** Positions of the rows in the order of their main revisions. */
  readonly #order: Float64Array;
  readonly #pieceRows: number;
  #filled = 0;
  #taken = 0;

  constructor(piece: RowPiece, rest: RowList, bytes: number, limits: ReadLimits) {
    const rows = tableOf(piece, rest, bytes);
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
    this.#pieceRows = limits.readSliceKeys;
    this.#memory = Buffer.allocUnsafeSlow(offsets[count]!);
    this.toFetch = gatherPieces(rows, order, limits);
  }

  /** Number of the rows that the next piece may have. */
  get rowsOfNextPiece(): number {
    return Math.min(this.#order.length - this.#taken, this.#pieceRows);
  }

  fill(rows: readonly Buffer[]): void {
    for (const row of rows) this.#memory.set(row, this.#offsets[this.#order[this.#filled++]!]);
  }

  /** Hands out the rows of the next piece. */
  take(piece: RowPiece): Buffer[] {
    const rows = new Array<Buffer>(piece.length / STRIDE);
    for (let i = 0; i < rows.length; i++)
      rows[i] = this.#memory.subarray(this.#offsets[this.#taken], this.#offsets[++this.#taken]);
    return rows;
  }
}
