import type { Piece } from './range-plan.js';
import { cutPieces, PIECE_STRIDE, SLICE_KEYS } from './range-plan.js';

/** Rows that are read ahead at most. Sorting them takes one turn. */
const ROWS_MAX = 2 ** 17;
/** Rows in a piece from which they are small enough to share the blocks of the store. */
const PIECE_ROWS_MIN = 128;
/** Stored rows for each wanted one from which a piece counts as scattered. */
const SPREAD = 4;

/** Whether a piece has small rows that lie far apart in the store, which is in the order of revisions. */
export function isScattered(piece: Piece): boolean {
  let [low, high, subMax] = [Number.POSITIVE_INFINITY, 0, 0];
  for (let at = 0; at < piece.length; at += PIECE_STRIDE) {
    low = Math.min(low, piece[at]!);
    high = Math.max(high, piece[at]!);
    subMax = Math.max(subMax, piece[at + 1]!);
  }
  const rows = piece.length / PIECE_STRIDE;
  return rows >= PIECE_ROWS_MIN && (high - low) * (subMax + 1) > SPREAD * rows;
}

/**
 * Rows of many pieces, read in the order of their revisions and handed out in that of their keys. Piece by piece, each row
 * of a scattered range would cost a whole block of the store.
 */
export class ReadAhead {
  readonly #bytesMax: number;
  #memory = Buffer.alloc(0);
  /** Main, sub and size of the rows in key order, and the offset of each in `#memory`. */
  #rows = new Float64Array(0);
  #offsets = new Uint32Array(0);
  /** Positions of the rows in the order of their main revisions. */
  #order = new Float64Array(0);
  #filled = 0;
  #taken = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether the next piece is here. */
  get hasRows(): boolean {
    return this.#taken < this.#order.length;
  }

  /** Starts over with as many pieces as fit, at least one. Earlier rows are overwritten. */
  begin(pieces: readonly Piece[], from: number): void {
    let [to, count, bytes] = [from, 0, 0];
    for (; to < pieces.length && count + SLICE_KEYS * 2 <= ROWS_MAX && (to === from || bytes < this.#bytesMax); to++)
      for (let at = 0; at < pieces[to]!.length; at += PIECE_STRIDE, count++) bytes += pieces[to]![at + 2]!;
    if (bytes > this.#memory.length) this.#memory = Buffer.allocUnsafeSlow(bytes + (bytes >>> 4));
    const rows = (this.#rows = new Float64Array(count * PIECE_STRIDE));
    for (let i = from, at = 0; i < to; at += pieces[i++]!.length) rows.set(pieces[i]!, at);
    const offsets = (this.#offsets = new Uint32Array(count + 1));
    const order = (this.#order = new Float64Array(count));
    for (let i = 0; i < count; i++) {
      offsets[i + 1] = offsets[i]! + rows[i * PIECE_STRIDE + 2]!;
      // Revision and position in one number, which sorts without a callback.
      order[i] = (rows[i * PIECE_STRIDE]! % (2 ** 53 / ROWS_MAX)) * ROWS_MAX + i;
    }
    order.sort();
    for (let i = 0; i < count; i++) order[i] = order[i]! - Math.floor(order[i]! / ROWS_MAX) * ROWS_MAX;
    this.#filled = 0;
    this.#taken = 0;
  }

  /** Pieces to read, whose rows go to `fill` in the same order. */
  *pieces(): Generator<Piece> {
    for (let from = 0; from < this.#order.length; from += SLICE_KEYS)
      yield* cutPieces(this.#gather(this.#order.subarray(from, from + SLICE_KEYS)));
  }

  fill(rows: readonly Buffer[]): void {
    for (const row of rows) this.#memory.set(row, this.#offsets[this.#order[this.#filled++]!]);
  }

  /** Hands out the rows of the next piece in key order. */
  take(piece: Piece): Buffer[] {
    const rows = new Array<Buffer>(piece.length / PIECE_STRIDE);
    for (let i = 0; i < rows.length; i++)
      rows[i] = this.#memory.subarray(this.#offsets[this.#taken], this.#offsets[++this.#taken]);
    return rows;
  }

  #gather(positions: Float64Array): Piece {
    const all = new Float64Array(positions.length * PIECE_STRIDE);
    for (let i = 0, at = 0; i < positions.length; i++)
      for (let k = 0; k < PIECE_STRIDE; k++) all[at++] = this.#rows[positions[i]! * PIECE_STRIDE + k]!;
    return all;
  }
}
