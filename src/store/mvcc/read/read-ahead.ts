import type { ReadLimits, RowPiece } from './piece.js';
import { bytesOf, gatherPieces, joinPieces, STRIDE } from './piece.js';

/** Rows that are read ahead at most. Sorting them takes one turn. */
const ROWS_MAX = 2 ** 17;
/** Part of the budget that one read may borrow to read ahead. */
const AHEAD_PART = 1 / 8;
/** Pieces from which it pays to read ahead. */
const PIECES_MIN = 4;
/** Stored rows for each wanted one from which a piece counts as scattered. */
const SPREAD = 4;
/** Mean number of rows between two jumps from which they share the store's blocks well enough. */
const RUN_ROWS = 32;

/** Chooses the first pieces for reading ahead. @returns none unless their rows are small and lie far apart */
export function piecesToReadAhead(pieces: readonly RowPiece[], limits: ReadLimits): RowPiece[] {
  if (pieces.length < PIECES_MIN || !isScattered(pieces[0]!, limits)) return [];
  let [count, rows, bytes] = [0, 0, 0];
  for (const piece of pieces) {
    rows += piece.length / STRIDE;
    bytes += bytesOf(piece);
    if (rows > ROWS_MAX || bytes > limits.readMemoryBytes * AHEAD_PART) break;
    count++;
  }
  return pieces.slice(0, count);
}

function isScattered(piece: RowPiece, { readSliceKeys }: ReadLimits): boolean {
  let [low, high, subMax] = [Number.POSITIVE_INFINITY, 0, 0];
  for (let at = 0; at < piece.length; at += STRIDE) {
    low = Math.min(low, piece[at]!);
    high = Math.max(high, piece[at]!);
    subMax = Math.max(subMax, piece[at + 1]!);
  }
  const rows = piece.length / STRIDE;
  // A piece of few rows has large rows, which do not share the blocks of the store.
  if (rows < readSliceKeys / 4 || (high - low) * (subMax + 1) <= SPREAD * rows) return false;
  // A few keys that were written again widen the span, although nearly all rows lie together.
  let jumps = 0;
  for (let at = STRIDE; at < piece.length; at += STRIDE)
    if (Math.abs(piece[at]! - piece[at - STRIDE]!) * (subMax + 1) > SPREAD) jumps++;
  return jumps * RUN_ROWS > rows;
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
  #filled = 0;
  #taken = 0;

  constructor(pieces: readonly RowPiece[], limits: ReadLimits) {
    const rows = joinPieces(pieces);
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
    this.#memory = Buffer.allocUnsafeSlow(offsets[count]!);
    this.toFetch = gatherPieces(rows, order, limits);
  }

  get isUsedUp(): boolean {
    return this.#taken === this.#order.length;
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
