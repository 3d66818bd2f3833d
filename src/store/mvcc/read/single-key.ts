import type { RangeRequest } from '../../../base/wire/range.js';
import type { Keyspace } from '../keyspace.js';
import type { Caller, RangeResult } from '../types.js';
import { assemble } from './select.js';

export interface SmallReads {
  /** Decides whether rows of this total size may be sent in one response, and if so counts them against the limit. */
  admitSmall(bytes: number): boolean;
}

/**
 * Shortcut for a range of one key whose row is in memory. The request's revision has been checked.
 * @param currentRev newest revision for this reader: the store's revision, plus one inside a transaction that has written
 * @returns null if the range needs a plan
 */
export function readKey(
  space: Keyspace,
  req: RangeRequest,
  currentRev: number,
  reads: SmallReads,
  caller?: Caller,
): RangeResult | null {
  if (req.rangeEnd !== '') return null;
  const state = space.index.get(req.key)?.at(req.revision <= 0 ? currentRev : req.revision) ?? null;
  if (state === null) return assemble(req, [], 0, currentRev);
  if (req.countOnly) {
    caller?.meter?.add('key-counted', 1);
    return assemble(req, [], 1, currentRev);
  }
  const row = space.rowInMemory(state.main, state.sub);
  if (row === null || !reads.admitSmall(row.length)) return null;
  space.cache.set(state.main, state.sub, row);
  caller?.meter?.add('key-read', 1);
  return assemble(req, [row], 1, currentRev);
}
