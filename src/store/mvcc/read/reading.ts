import type { Compare } from '../../../base/wire/compare.js';
import type { RangeRequest } from '../../../base/wire/range.js';
import type { Revisions } from '../check-range.js';
import { refuseRead, refuseRevision } from '../check-range.js';
import type { Keyspace } from '../keyspace.js';
import type { LargeRows, RangeResult, ReadRefusal } from '../types.js';
import type { ReadLimits } from './chunk.js';
import type { Fetch } from './fetch.js';
import { RangePlan } from './plan.js';

/** Read-only transaction. A range, and the read of the rows for a write's response, are such transactions without comparisons. */
export interface Reading {
  readonly compare: readonly Compare[];
  readonly success: readonly RangeRequest[];
  readonly failure: readonly RangeRequest[];
  /** Set for the response to a write: range `i` sees the first `subs[i]` changes of revision `main`. */
  readonly within: { readonly main: number; readonly subs: readonly number[] } | null;
}

export interface ReadingResult {
  readonly revision: number;
  readonly succeeded: boolean;
  /** The `kvs` of each range are empty if `large` is set. */
  readonly ranges: readonly RangeResult[];
  readonly large?: LargeRows;
}

/** A snapshot has replaced the store's content during the read, so the caller must read again. */
export type Replaced = 'replaced';

export interface BranchOptions {
  readonly succeeded: boolean;
  readonly at: Revisions;
  readonly limits: ReadLimits;
  /** See `Caller.pageSize`. */
  readonly pageSize: number | undefined;
  /** See `PlanOptions.fetch`. */
  readonly fetch?: Fetch;
}

/** Checks the revisions of a branch's ranges, and begins their plans. */
export function planBranch(
  space: Keyspace,
  { success, failure, within }: Reading,
  { succeeded, at, limits, pageSize, fetch }: BranchOptions,
): RangePlan[] | ReadRefusal {
  const requests = succeeded ? success : failure;
  for (const { revision } of requests) {
    // A write has taken effect by now, so its response must not fail for a reason that the apply does not know.
    const refusal = within === null ? refuseRead(revision, at) : refuseRevision(revision, at.currentRev, at.compactRev);
    if (refusal !== null) return refusal;
  }
  if (within !== null && within.main - 1 < at.compactRev) return 'compacted';
  const currentRev = within?.main ?? at.currentRev;
  // The ranges of a transaction share the memory for keys_only rows that are kept encoded in the plan.
  const readyBytesMax = limits.oneReadBytesMax / 8 / requests.length;
  return requests.map(
    (req, i) =>
      new RangePlan(space, req, limits, { currentRev, subs: within?.subs[i], pageSize, readyBytesMax, fetch }),
  );
}
