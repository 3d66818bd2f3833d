import type { DeleteRangeRequest } from '../../base/wire/delete-range.js';
import type { KeyEntry } from './keys/key-entry.js';
import type { DeleteResponseFields } from './response-rows.js';
import { sortInSlices } from './slice-sort.js';
import type { Slices, Turn } from './slices.js';
import type { DeleteRangeResult } from './types.js';
import type { WriteTxn } from './write-txn.js';

/** Deletes a range key by key, in order, and fills in the response. */
export function* deleteRange<T extends DeleteResponseFields>(
  txn: WriteTxn,
  req: DeleteRangeRequest,
  turn: Turn,
  response: T,
): Slices<T> {
  const { rangeEnd } = req;
  if (req.prevKv) txn.responseRows?.addPrevious(txn, req.key, rangeEnd, response);
  for (let from = req.key; ; ) {
    if (turn.keys <= 0) yield;
    const most = turn.keys;
    const entries = txn.deleteRange(from, rangeEnd, most);
    response.deleted += entries.length;
    response.revision = txn.revision;
    turn.keys -= entries.length;
    if (rangeEnd === '' || entries.length < most) return response;
    from = `${(entries[entries.length - 1] as KeyEntry).key}\0`;
  }
}

/** Deletes keys in byte order. @param keys reused by the sort */
export function* deleteKeys(txn: WriteTxn, keys: string[], turn: Turn): Slices<DeleteRangeResult> {
  const sorted = yield* sortInSlices(keys, (a, b) => (a < b ? -1 : a > b ? 1 : 0));
  let deleted = 0;
  for (const key of sorted) {
    if (turn.keys <= 0) yield;
    turn.keys--;
    if (txn.deleteKey(key)) deleted++;
  }
  return { revision: txn.revision, deleted, prevKvs: [] };
}
