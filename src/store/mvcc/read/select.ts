import type { KeyValue } from '../../../base/wire/key-value.js';
import { decodeKeyValue, stripValue } from '../../../base/wire/key-value.js';
import type { RangeRequest } from '../../../base/wire/range.js';
import { SortOrder, SortTarget } from '../../../base/wire/range.js';
import { sortInSlices } from '../slice-sort.js';
import type { Slices } from '../slices.js';
import type { RangeResult } from '../types.js';

export function hasFilter(req: RangeRequest): boolean {
  return (
    req.maxModRevision !== 0 || req.minModRevision !== 0 || req.maxCreateRevision !== 0 || req.minCreateRevision !== 0
  );
}

/** Whether the answer begins with the first keys of the range, in their order. */
function keepsOrder(req: RangeRequest): boolean {
  return req.sortTarget === SortTarget.KEY && req.sortOrder !== SortOrder.DESCEND && !hasFilter(req);
}

/** Whether the answer consists of stored rows in key order, so that it needs no Selection. */
export function isPlain(req: RangeRequest): boolean {
  return req.countOnly || (keepsOrder(req) && !req.keysOnly);
}

/** Number of rows to fetch. One more than the limit tells `more`. Like etcd, a target without an order sorts only these. */
export function fetchLimit(req: RangeRequest): number {
  if (req.countOnly) return 0;
  const needsAll = req.limit <= 0 || hasFilter(req) || (req.sortOrder !== SortOrder.NONE && !keepsOrder(req));
  return needsAll ? Number.POSITIVE_INFINITY : req.limit + 1;
}

/** Applies filters, order and limit to the rows of a range. It keeps only the position and the sort key of each row. */
export class Selection {
  /** Whether the limit left rows out. Set by `finish`. */
  more = false;
  readonly #req: RangeRequest;
  readonly #decodes: boolean;
  readonly #positions: number[] = [];
  readonly #sortKeys: (number | Buffer)[] = [];
  #added = 0;

  constructor(req: RangeRequest) {
    this.#req = req;
    this.#decodes = req.sortTarget !== SortTarget.KEY || hasFilter(req);
  }

  /** Takes the next row in key order. @returns the row as the answer would have it; null if a filter drops it */
  add(row: Buffer): Buffer | null {
    const req = this.#req;
    const position = this.#added++;
    if (this.#decodes) {
      const kv = decodeKeyValue(row);
      const passes = isWithin(kv.modRevision, req.minModRevision, req.maxModRevision);
      const isKept = passes && isWithin(kv.createRevision, req.minCreateRevision, req.maxCreateRevision);
      this.#sortKeys.push(isKept ? sortKeyOf(kv, req.sortTarget) : 0);
      if (!isKept) return null;
    }
    this.#positions.push(position);
    return req.keysOnly ? stripValue(row) : row;
  }

  /** @returns the positions of the answer's rows. Rows with equal sort keys stay in key order */
  *finish(sliceRows?: number): Slices<number[]> {
    const { limit, sortOrder, sortTarget } = this.#req;
    const keys = this.#sortKeys;
    // Without an order, any target but the key sorts ascending.
    const sign = sortOrder === SortOrder.DESCEND ? -1 : 1;
    let positions = this.#positions;
    if (sortTarget !== SortTarget.KEY)
      positions = yield* sortInSlices(positions, (a, b) => sign * orderOf(keys[a]!, keys[b]!), sliceRows);
    else if (sign < 0) positions.reverse();
    this.more = limit > 0 && positions.length > limit;
    if (this.more) positions.length = limit;
    return positions;
  }
}

/** Makes the answer to a range, within one turn, from the rows that `fetchLimit` asks for. */
export function assemble(req: RangeRequest, rows: Buffer[], count: number, revision: number): RangeResult {
  if (isPlain(req) && (req.limit <= 0 || rows.length <= req.limit)) return { revision, kvs: rows, more: false, count };
  const selection = new Selection(req);
  const added = rows.map((row) => selection.add(row));
  const positions = selection.finish(Number.POSITIVE_INFINITY).next().value as number[];
  return { revision, kvs: positions.map((at) => added[at]!), more: selection.more, count };
}

/** A bound of 0 is no bound. */
function isWithin(revision: number, min: number, max: number): boolean {
  return (min === 0 || revision >= min) && (max === 0 || revision <= max);
}

function sortKeyOf(kv: KeyValue, target: number): number | Buffer {
  if (target === SortTarget.VERSION) return kv.version;
  if (target === SortTarget.CREATE) return kv.createRevision;
  return target === SortTarget.VALUE ? kv.value : kv.modRevision;
}

function orderOf(a: number | Buffer, b: number | Buffer): number {
  return typeof a === 'number' ? a - (b as number) : a.compare(b as Buffer);
}
