import type { Compare } from '../../../base/wire/compare.js';
import type { RangeRequest } from '../../../base/wire/range.js';
import { refuseRevision } from '../check-range.js';
import type { KeyIndex } from '../keys/key-index.js';
import { rangeEndOf } from '../keyspace.js';
import type { LargeRows, RangeResult, ReadRefusal } from '../types.js';
import type { ReadLimits, RowPiece } from './piece.js';
import { bytesOf, cutPieces, SliceRows, STRIDE } from './piece.js';
import { fetchLimit, isPlain } from './select.js';

const ALL = Number.POSITIVE_INFINITY;

/** Read-only transaction. A range is one without comparisons, and so are the rows that the answer to a write needs. */
export interface Reading {
  readonly compare: readonly Compare[];
  readonly success: readonly RangeRequest[];
  readonly failure: readonly RangeRequest[];
  /** Set for the answer to a write: range `i` sees the first `subs[i]` changes of revision `main`. */
  readonly within: { readonly main: number; readonly subs: readonly number[] } | null;
}

export interface ReadingResult {
  readonly revision: number;
  readonly succeeded: boolean;
  /** Their `kvs` are empty if there is `large`. */
  readonly ranges: readonly RangeResult[];
  readonly large?: LargeRows;
}

/** Revisions of the store at the moment of a read. */
export interface Revisions {
  readonly currentRev: number;
  readonly compactRev: number;
}

/** Checks the revisions of a branch's ranges, and begins their plans. */
export function planBranch(
  { success, failure, within }: Reading,
  succeeded: boolean,
  { currentRev, compactRev }: Revisions,
  pageSize: number | undefined,
): RangePlan[] | ReadRefusal {
  const requests = succeeded ? success : failure;
  for (const { revision } of requests) {
    const refusal = refuseRevision(revision, currentRev, compactRev);
    if (refusal !== null) return refusal;
  }
  if (within === null) return requests.map((req) => new RangePlan(req, currentRev, pageSize));
  if (within.main - 1 < compactRev) return 'compacted';
  return requests.map((req, i) => new RangePlan(req, within.main, undefined, within.subs[i]));
}

/**
 * Rows of a range at a revision, as the index names them. A complete plan no longer needs the index. Unless its rows
 * need a Selection, it knows the size of the answer before any row is read.
 */
export class RangePlan {
  readonly req: RangeRequest;
  /** Whether the planned rows must still be filtered, sorted or stripped of their values. */
  needsSelection: boolean;
  /** Pieces that are not fetched yet. */
  readonly pieces: RowPiece[] = [];
  /** Number of all keys in the range, and of the planned rows. */
  count = 0;
  rows = 0;
  /** Bytes of the planned rows as fields of a RangeResponse. */
  bytes = 0;
  more = false;
  isComplete = false;
  /** Key at which the walk continues. In a complete plan it is the first key of the next page, if there is one. */
  #next: string | undefined;
  #slicesLeft: number;
  readonly #pageSize: number;
  readonly #revision: number;
  readonly #subs: number;
  readonly #limit: number;

  /** If the request names no revision, the plan is of `currentRev` after its first `subs` changes. */
  constructor(req: RangeRequest, currentRev: number, pageSize = ALL, subs = ALL) {
    this.req = req;
    this.#revision = req.revision <= 0 ? currentRev : req.revision;
    this.#subs = req.revision <= 0 ? subs : ALL;
    this.needsSelection = !isPlain(req);
    this.#next = req.key;
    this.#slicesLeft = this.#pageSize = pageSize;
    this.#limit = isPlain(req) && req.limit > 0 ? Math.min(req.limit, fetchLimit(req)) : fetchLimit(req);
  }

  /** Adds one slice of the range. */
  walk(index: KeyIndex, limits: ReadLimits): void {
    const { key, rangeEnd, countOnly } = this.req;
    const hits = new SliceRows();
    const end = rangeEndOf(rangeEnd) ?? `${key}\0`;
    const limit = this.#limit - this.rows;
    this.#next = index.walk(this.#next!, end, this.#revision, limit, limits.readSliceKeys, hits, this.#subs);
    const { bytes } = hits;
    const slice = hits.copy();
    const isOnePiece = bytes > 0 && bytes <= limits.readPieceBytes;
    for (const piece of isOnePiece ? [slice] : cutPieces(slice, limits)) {
      if (this.pieces.length >= this.#pageSize) break;
      this.pieces.push(piece);
      this.rows += piece.length / STRIDE;
      this.bytes += isOnePiece ? bytes : bytesOf(piece);
    }
    this.count += hits.count;
    this.more = !countOnly && this.count > this.rows;
    this.isComplete = this.#next === undefined || --this.#slicesLeft === 0 || this.pieces.length >= this.#pageSize;
  }

  /** @param revision of the store, for the header */
  result(revision: number, kvs: readonly Buffer[]): RangeResult {
    const result = { revision, kvs, more: this.more, count: this.count };
    return this.#next === undefined ? result : { ...result, next: this.#next };
  }
}
