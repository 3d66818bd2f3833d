import type { RangeRequest } from '../../../base/wire/range.js';
import { refuseRead } from '../check-range.js';
import type { Keyspace } from '../keyspace.js';
import { rangeEndOf } from '../keyspace.js';
import type { RangeResult, ReadRefusal } from '../types.js';
import { assemble, fetchLimit } from './select.js';

/** Reads a range within one turn, and blocks for rows that are not in memory. No member uses this: it is for checks. */
export function readRange(space: Keyspace, req: RangeRequest): RangeResult | ReadRefusal {
  const { currentRev } = space;
  const refusal = refuseRead(Math.max(0, req.revision), space);
  if (refusal !== null) return refusal;
  const revision = req.revision <= 0 ? currentRev : req.revision;
  const end = rangeEndOf(req.rangeEnd);
  if (req.countOnly) return assemble(req, [], space.index.count(req.key, end, revision), currentRev);
  const { mains, subs, count } = space.index.range(req.key, end, revision, fetchLimit(req));
  const rows = new Array<Buffer>(mains.length);
  for (let i = 0; i < rows.length; i++) rows[i] = space.row(mains[i]!, subs[i]!);
  return assemble(req, rows, count, currentRev);
}
