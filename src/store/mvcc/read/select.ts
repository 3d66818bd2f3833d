/** Applies the fields of a RangeRequest that select and order its rows. */
import type { KeyValue } from '../../../base/wire/key-value.js';
import { decodeKeyValue, stripValue } from '../../../base/wire/key-value.js';
import type { RangeRequest } from '../../../base/wire/range.js';
import { SortOrder, SortTarget } from '../../../base/wire/range.js';
import type { RangeResult } from '../types.js';

export function hasFilter(req: RangeRequest): boolean {
  return req.maxModRevision !== 0 || req.minModRevision !== 0 || hasCreateFilter(req);
}

function hasCreateFilter(req: RangeRequest): boolean {
  return req.maxCreateRevision !== 0 || req.minCreateRevision !== 0;
}

export function isInKeyOrder(req: RangeRequest): boolean {
  return req.sortTarget === SortTarget.KEY && req.sortOrder !== SortOrder.DESCEND;
}

/** Whether the response is the first rows of the range, as they are stored. */
export function isPlain(req: RangeRequest): boolean {
  return isInKeyOrder(req) && !hasFilter(req) && !req.keysOnly;
}

/** Whether the response depends on the create revisions, the versions or the leases of the keys. */
export function needsDetails(req: RangeRequest): boolean {
  return req.keysOnly || choosesByDetails(req);
}

/** Whether the choice or the order of the keys depends on their create revisions or versions. */
export function choosesByDetails(req: RangeRequest): boolean {
  return hasCreateFilter(req) || req.sortTarget === SortTarget.VERSION || req.sortTarget === SortTarget.CREATE;
}

/** Returns the number of keys to look at. One key beyond the limit decides `more`. */
export function fetchLimit(req: RangeRequest): number {
  if (req.countOnly) return 0;
  const needsAll = req.limit <= 0 || hasFilter(req) || !isInKeyOrder(req);
  return needsAll ? Number.POSITIVE_INFINITY : req.limit + 1;
}

export function passesModFilter(req: RangeRequest, { modRevision }: KeyValue): boolean {
  return isWithin(modRevision, req.minModRevision, req.maxModRevision);
}

export function passesFilters(req: RangeRequest, kv: KeyValue): boolean {
  return passesModFilter(req, kv) && isWithin(kv.createRevision, req.minCreateRevision, req.maxCreateRevision);
}

/** Factor for the result of a comparison. Without an order, any target sorts ascending. */
export function signOf({ sortOrder }: RangeRequest): 1 | -1 {
  return sortOrder === SortOrder.DESCEND ? -1 : 1;
}

/** Returns the number by which a key is sorted. A sort by value does not use it. @param position the key's position in its range */
export function sortKeyOf({ sortTarget }: RangeRequest, kv: KeyValue, position: number): number {
  if (sortTarget === SortTarget.VERSION) return kv.version;
  if (sortTarget === SortTarget.CREATE) return kv.createRevision;
  return sortTarget === SortTarget.MOD ? kv.modRevision : position;
}

/**
 * Keeps the keys that a sort puts within the request's limit, and any keys that tie with the last of them. The result stays in
 * key order. The sort must not be by value.
 */
export function withinLimit<T extends KeyValue>(req: RangeRequest, kvs: readonly T[]): readonly T[] {
  const sortKeys = new Float64Array(kvs.map((kv, position) => signOf(req) * sortKeyOf(req, kv, position)));
  const last = sortKeys.slice().sort()[req.limit - 1];
  return last === undefined ? kvs : kvs.filter((_, position) => sortKeys[position]! <= last);
}

/** Makes the response to a range, within one turn, from the rows that `fetchLimit` asks for. */
export function assemble(req: RangeRequest, rows: Buffer[], count: number, revision: number): RangeResult {
  const chosen = isInKeyOrder(req) && !hasFilter(req) ? rows : filteredAndSorted(req, rows);
  const more = req.limit > 0 && chosen.length > req.limit;
  const kvs = more ? chosen.slice(0, req.limit) : chosen;
  return { revision, kvs: req.keysOnly ? kvs.map((row) => stripValue(row)) : kvs, more, count };
}

/** Rows with equal sort keys stay in key order. */
function filteredAndSorted(req: RangeRequest, rows: readonly Buffer[]): Buffer[] {
  const all = rows.map((row, position) => ({ row, position, kv: decodeKeyValue(row) }));
  const passed = all.filter(({ kv }) => passesFilters(req, kv));
  passed.sort((a, b) => {
    if (req.sortTarget === SortTarget.VALUE) return signOf(req) * a.kv.value.compare(b.kv.value);
    return signOf(req) * (sortKeyOf(req, a.kv, a.position) - sortKeyOf(req, b.kv, b.position));
  });
  return passed.map(({ row }) => row);
}

/** A bound of 0 means unbounded. */
function isWithin(revision: number, min: number, max: number): boolean {
  return (min === 0 || revision >= min) && (max === 0 || revision <= max);
}
