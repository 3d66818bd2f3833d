import type { RangeRequest } from '../../../base/wire/index.js';
import { SortOrder, SortTarget } from '../../../base/wire/index.js';
import type { Kv, LogRevision } from '../../history/index.js';

export interface RangeAnswer {
  readonly kvs: readonly Kv[];
  readonly count: number;
  readonly more: boolean;
}

const SORT_FIELDS = ['key', 'version', 'create', 'mod', 'value'] as const;

/** Replays the log up to a revision. @returns the keys of a range, in order */
export function keysAt(log: readonly LogRevision[], revision: number, key: string, rangeEnd: string): Kv[] {
  const state = new Map<string, Kv>();
  for (const { events } of log.slice(0, revision - 1)) {
    for (const { type, kv } of events) {
      if (rangeEnd === '' ? kv.key !== key : kv.key < key || kv.key >= rangeEnd) continue;
      if (type === 'put') state.set(kv.key, kv);
      else state.delete(kv.key);
    }
  }
  return [...state.values()].sort((a, b) => orderOf(a.key, b.key));
}

/** Answers a range with all its options, from the log alone. */
export function answerRange(log: readonly LogRevision[], currentRev: number, req: RangeRequest): RangeAnswer {
  const { limit, sortOrder, sortTarget, minModRevision, maxCreateRevision } = req;
  let kvs = keysAt(log, req.revision || currentRev, req.key, req.rangeEnd);
  const count = kvs.length;
  if (req.countOnly) return { kvs: [], count, more: false };
  kvs = kvs.filter(({ mod, create }) => mod >= minModRevision && create <= (maxCreateRevision || create));
  const field = SORT_FIELDS[sortTarget] ?? SORT_FIELDS[SortTarget.KEY];
  kvs.sort((a, b) => (sortOrder === SortOrder.DESCEND ? -1 : 1) * orderOf(a[field], b[field]));
  const more = limit > 0 && kvs.length > limit;
  if (more) kvs = kvs.slice(0, limit);
  return { kvs: req.keysOnly ? kvs.map((kv) => ({ ...kv, value: '' })) : kvs, count, more };
}

function orderOf<T>(a: T, b: T): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
