import type { DeleteRangeRequest } from '../../base/wire/delete-range.js';
import type { PutRequest } from '../../base/wire/put.js';
import type { RangeRequest } from '../../base/wire/range.js';
import { SortOrder, SortTarget } from '../../base/wire/range.js';
import type { Skips } from './skips.js';
import type { ReadRefusal } from './types.js';

/**
 * Reasons to refuse a request without looking at the store. All have code InvalidArgument and etcd's text:
 *
 * | refusal | etcdserver: |
 * |---|---|
 * | empty-key | key is not provided |
 * | invalid-sort-option | invalid sort option |
 * | value-provided | value is provided |
 * | lease-provided | lease is provided |
 * | too-many-ops | too many operations in txn request |
 * | duplicate-key | duplicate key given in txn request |
 * | key-not-found | key not found |
 */
export type CheckRefusal =
  | 'empty-key'
  | 'invalid-sort-option'
  | 'value-provided'
  | 'lease-provided'
  | 'too-many-ops'
  | 'duplicate-key'
  | 'key-not-found';

export function checkRange(req: RangeRequest): CheckRefusal | null {
  if (req.key === '') return 'empty-key';
  if (req.sortOrder < SortOrder.NONE || req.sortOrder > SortOrder.DESCEND) return 'invalid-sort-option';
  if (req.sortTarget < SortTarget.KEY || req.sortTarget > SortTarget.VALUE) return 'invalid-sort-option';
  return null;
}

export function checkPut(req: PutRequest): CheckRefusal | null {
  if (req.key === '') return 'empty-key';
  if (req.ignoreValue && req.value.length !== 0) return 'value-provided';
  if (req.ignoreLease && req.lease !== 0n) return 'lease-provided';
  return null;
}

export function checkDeleteRange(req: DeleteRangeRequest): CheckRefusal | null {
  return req.key === '' ? 'empty-key' : null;
}

/**
 * Checks the revision of a read. Inside a transaction only 0 means the current revision, and a negative revision is refused as compacted,
 * as in etcd.
 */
export function refuseRevision(revision: number, currentRev: number, compactRev: number): ReadRefusal | null {
  if (revision === 0) return null;
  if (revision > currentRev) return 'future';
  return revision < compactRev ? 'compacted' : null;
}

/** Revisions of the store at the moment of a read. */
export interface Revisions {
  readonly currentRev: number;
  readonly compactRev: number;
  readonly skips: Skips;
}

/** Checks the revision of a read that does not go through the log. */
export function refuseRead(revision: number, { currentRev, compactRev, skips }: Revisions): ReadRefusal | null {
  return refuseRevision(revision, currentRev, compactRev) ?? (skips.over(revision) ? 'compacted' : null);
}
