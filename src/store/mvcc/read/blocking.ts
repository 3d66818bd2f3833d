/** Ranges that block if a row is not in memory. Apply uses them, and so does the shortcut for a key that is in memory. */

import type { RangeRequest } from '../../../base/wire/range.js';
import { Hits } from '../keys/key-index.js';
import type { Keyspace } from '../keyspace.js';
import { rangeEndOf } from '../keyspace.js';
import type { Slices, Turn } from '../slices.js';
import type { RangeResult, ReadRefusal } from '../types.js';
import { assemble, fetchLimit, Selection } from './select.js';

/**
 * Reads a range within one turn. A revision <= 0 means the current one.
 * @param currentRev newest revision for this reader: one more inside a transaction that has written
 */
export function readRange(space: Keyspace, req: RangeRequest, currentRev: number): RangeResult | ReadRefusal {
  if (req.revision > currentRev) return 'future';
  if (req.revision > 0 && req.revision < space.compactRev) return 'compacted';
  const revision = req.revision <= 0 ? currentRev : req.revision;
  const end = rangeEndOf(req.rangeEnd);
  if (req.countOnly) return assemble(req, [], space.index.count(req.key, end, revision), currentRev);
  const { mains, subs, count } = space.index.range(req.key, end, revision, fetchLimit(req));
  const rows = new Array<Buffer>(mains.length);
  for (let i = 0; i < rows.length; i++) rows[i] = space.row(mains[i]!, subs[i]!);
  return assemble(req, rows, count, currentRev);
}

/** Like `readRange`, for several keys and in the slices of a writing transaction. The revision has been checked. */
export function* readSlices(space: Keyspace, req: RangeRequest, currentRev: number, turn: Turn): Slices<RangeResult> {
  const end = rangeEndOf(req.rangeEnd) as string;
  const revision = req.revision <= 0 ? currentRev : req.revision;
  const selection = new Selection(req);
  const rows: (Buffer | null)[] = [];
  let count = 0;
  for (let from: string | undefined = req.key; from !== undefined; ) {
    if (turn.keys <= 0) yield;
    const hits = new Hits();
    from = space.index.walk(from, end, revision, fetchLimit(req) - rows.length, turn.keys, hits);
    // At the end of the range only the found keys count, before it the whole budget.
    turn.keys = from === undefined ? turn.keys - hits.count : 0;
    count += hits.count;
    for (const [i, main] of hits.mains.entries()) rows.push(selection.add(space.row(main, hits.subs[i]!)));
  }
  const positions = yield* selection.finish();
  return { revision: currentRev, kvs: positions.map((at) => rows[at]!), more: selection.more, count };
}
