import { rowFieldBytes } from '../../../base/wire/key-value.js';
import type { HitList } from '../keys/key-index.js';

/** The unit of work: rows that are fetched and delivered together, as the main, sub and size of each. */
export type RowPiece = Float64Array;
export const STRIDE = 3;
/** Memory of an array element and a Buffer, in addition to a row's bytes. */
export const ROW_BYTES = 100;
/** Memory of a row in a plan. */
export const PLANNED_ROW_BYTES = STRIDE * Float64Array.BYTES_PER_ELEMENT;
/** Bytes of rows in one response: gRPC's largest message in etcd, less room for the other fields. */
export const MESSAGE_BYTES_MAX = 2 ** 31 - (1 << 20);

export interface ReadLimits {
  /** Budget of all reads, in bytes. */
  readonly readMemoryBytes: number;
  /** Memory above which a single read is refused, in bytes. */
  readonly oneReadBytesMax: number;
  /** Approximate number of keys that one turn looks at, and so of rows in a piece. */
  readonly readSliceKeys: number;
  /** Bytes of rows from which a piece takes no further row. A read of at most so many bytes is small. */
  readonly readPieceBytes: number;
}

/** Memory that all SliceRows share, since arrays that grow anew for each range cost a tenth of its time. */
let scratch: Float64Array = new Float64Array(STRIDE);

/** Rows that the walk of one slice finds. Only the newest instance is valid, so copy them in the same call. */
export class SliceRows implements HitList {
  length = 0;
  count = 0;
  /** Bytes of the rows as fields of a RangeResponse. */
  bytes = 0;

  add(main: number, sub: number, size: number): void {
    const at = this.length++ * STRIDE;
    if (at === scratch.length) scratch = joinPieces([scratch, scratch]);
    scratch[at] = main;
    scratch[at + 1] = sub;
    scratch[at + 2] = size;
    this.bytes += rowFieldBytes(size);
  }

  copy(): Float64Array {
    return scratch.slice(0, this.length * STRIDE);
  }
}

/** Cuts the rows of one slice into pieces. */
export function cutPieces(rows: Float64Array, { readPieceBytes }: ReadLimits): RowPiece[] {
  const pieces: RowPiece[] = [];
  for (let start = 0, at = 0; at < rows.length; start = at) {
    for (let bytes = 0; at < rows.length && bytes < readPieceBytes; at += STRIDE) bytes += rowFieldBytes(rows[at + 2]!);
    pieces.push(rows.subarray(start, at));
  }
  return pieces;
}

/** Bytes of a piece's rows as fields of a RangeResponse. */
export function bytesOf(piece: RowPiece): number {
  let bytes = 0;
  for (let at = 0; at < piece.length; at += STRIDE) bytes += rowFieldBytes(piece[at + 2]!);
  return bytes;
}

/** Copies pieces into one table of rows. */
export function joinPieces(pieces: readonly RowPiece[]): Float64Array {
  const rows = new Float64Array(sumOf(pieces, (piece) => piece.length));
  for (let i = 0, at = 0; i < pieces.length; at += pieces[i++]!.length) rows.set(pieces[i]!, at);
  return rows;
}

/** Makes pieces of the rows at these positions of a table, in the order of the positions. */
export function* gatherPieces(
  rows: Float64Array,
  positions: ArrayLike<number>,
  limits: ReadLimits,
): Generator<RowPiece> {
  for (let from = 0; from < positions.length; from += limits.readSliceKeys) {
    const slice = new Float64Array(Math.min(limits.readSliceKeys, positions.length - from) * STRIDE);
    for (let i = from, at = 0; at < slice.length; i++)
      for (let k = 0; k < STRIDE; k++) slice[at++] = rows[positions[i]! * STRIDE + k]!;
    yield* cutPieces(slice, limits);
  }
}

export function sumOf<T>(items: readonly T[], of: (item: T) => number): number {
  let sum = 0;
  for (const item of items) sum += of(item);
  return sum;
}
