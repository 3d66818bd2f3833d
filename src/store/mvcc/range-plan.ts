import { rowFieldBytes } from '../../base/wire/key-value.js';
import type { RangeRequest } from '../../base/wire/range.js';
import { SortOrder, SortTarget } from '../../base/wire/range.js';
import type { Hits, KeyIndex } from './keys/key-index.js';
import { rangeEndOf } from './keyspace.js';
import { fetchLimit, hasFilter } from './read-range.js';

/** Keys that one slice of a walk looks at. */
export const SLICE_KEYS = 1000;
/** Bytes of rows from which a piece takes no further one. */
const PIECE_BYTES = 512 << 10;

/** Rows that are read together: main, sub and size of each. */
export type Piece = Float64Array;
export const PIECE_STRIDE = 3;

/** Walks one slice of a range into `hits`. @returns the key to continue from; undefined at the end */
export function walkSlice(
  index: KeyIndex,
  { key, rangeEnd }: Pick<RangeRequest, 'key' | 'rangeEnd'>,
  from: string,
  revision: number,
  limit: number,
  hits: Hits,
): string | undefined {
  return index.walk(from, rangeEndOf(rangeEnd) ?? `${key}\0`, revision, limit, SLICE_KEYS, hits);
}

/**
 * Rows of a range at a revision, as the index names them. A complete plan needs the index no more, and knows the size
 * of the answer before any row is read.
 */
export class RangePlan {
  readonly req: RangeRequest;
  /** The answer is the rows as they are stored, in key order. */
  readonly isPlain: boolean;
  /** Pieces that are not read yet. */
  readonly pieces: Piece[] = [];
  /** Number of all keys in the range, and of the planned rows. */
  count = 0;
  rows = 0;
  /** Bytes of the planned rows as fields of a RangeResponse. */
  bytes = 0;
  /** First key behind the slices of a page. */
  next: string | undefined;
  /** Slices, and pieces, at which a page ends. */
  readonly #pageSize: number;
  #slices = 0;
  readonly #revision: number;
  readonly #limit: number;
  #from: string | undefined;

  /** @param currentRev revision to read if the request names none */
  constructor(req: RangeRequest, currentRev: number, pageSize = Number.POSITIVE_INFINITY) {
    const inKeyOrder = req.sortTarget === SortTarget.KEY && req.sortOrder !== SortOrder.DESCEND;
    this.req = req;
    this.#pageSize = pageSize;
    this.isPlain = req.countOnly || (inKeyOrder && !req.keysOnly && !hasFilter(req));
    this.#revision = req.revision <= 0 ? currentRev : req.revision;
    const limit = this.isPlain ? req.limit : fetchLimit(req);
    this.#limit = req.countOnly ? 0 : limit > 0 ? limit : Number.POSITIVE_INFINITY;
    this.#from = req.key;
  }

  get isComplete(): boolean {
    return this.#from === undefined;
  }

  /** Whether a plain answer leaves keys out. */
  get more(): boolean {
    return !this.req.countOnly && this.count > this.rows;
  }

  /** Bytes that the plan itself holds. */
  get weight(): number {
    return this.rows * PIECE_STRIDE * Float64Array.BYTES_PER_ELEMENT;
  }

  /** Adds one slice of the range. */
  walk(index: KeyIndex): void {
    const sizes: number[] = [];
    const hits: Hits = { mains: [], subs: [], sizes, count: 0 };
    this.#from = walkSlice(index, this.req, this.#from as string, this.#revision, this.#limit - this.rows, hits);
    this.count += hits.count;
    const all = new Float64Array(sizes.length * PIECE_STRIDE);
    for (let i = 0, at = 0; i < sizes.length; i++) {
      all[at++] = hits.mains[i]!;
      all[at++] = hits.subs[i]!;
      all[at++] = sizes[i]!;
    }
    for (const piece of cutPieces(all)) {
      this.pieces.push(piece);
      for (let at = 0; at < piece.length; at += PIECE_STRIDE) this.bytes += rowFieldBytes(piece[at + 2]!);
      this.rows += piece.length / PIECE_STRIDE;
      if (this.pieces.length >= this.#pageSize) break;
    }
    if (Math.max(++this.#slices, this.pieces.length) >= this.#pageSize)
      [this.next, this.#from] = [this.#from, undefined];
  }
}

/** Cuts the rows of one slice into pieces. */
export function cutPieces(all: Piece): Piece[] {
  const pieces: Piece[] = [];
  for (let start = 0, at = 0; at < all.length; start = at) {
    for (let bytes = 0; at < all.length && bytes < PIECE_BYTES; at += PIECE_STRIDE)
      bytes += rowFieldBytes(all[at + 2]!);
    pieces.push(all.subarray(start, at));
  }
  return pieces;
}

/** Splits rows that are in memory into pieces of the same bounds as those of a plan. */
export function* piecesOf(rows: readonly Buffer[]): Generator<Buffer[]> {
  for (let start = 0, at = 0; at < rows.length; start = at) {
    for (let bytes = 0; at < rows.length && at - start < SLICE_KEYS && bytes < PIECE_BYTES; at++)
      bytes += rows[at]!.length;
    yield rows.slice(start, at);
  }
}
