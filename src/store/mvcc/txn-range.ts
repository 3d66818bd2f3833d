import type { RangeRequest } from '../../base/wire/range.js';
import { noHits } from './keys/key-index.js';
import { rangeEndOf } from './keyspace.js';
import { RangeRows } from './range-rows.js';
import { fetchLimit } from './read-range.js';
import type { Slices, Turn } from './slices.js';
import type { RangeResult } from './types.js';
import type { WriteTxn } from './write-txn.js';

/** Range over several keys within a writing transaction, which sees its own changes. The revision has been checked. */
export function* readSlices(txn: WriteTxn, req: RangeRequest, turn: Turn): Slices<RangeResult> {
  const { space, revision: currentRev } = txn;
  const end = rangeEndOf(req.rangeEnd) as string;
  const revision = req.revision <= 0 ? currentRev : req.revision;
  const most = req.countOnly ? 0 : fetchLimit(req) || Number.POSITIVE_INFINITY;
  const rows = new RangeRows(req);
  let count = 0;
  for (let from: string | undefined = req.key; from !== undefined; ) {
    if (turn.keys <= 0) yield;
    const hits = noHits();
    from = space.index.walk(from, end, revision, most - rows.length, turn.keys, hits);
    // At the end of the range only the found keys count, before it the whole budget.
    turn.keys = from === undefined ? turn.keys - hits.count : 0;
    count += hits.count;
    rows.take(hits.mains.map((main, i) => space.row(main, hits.subs[i] as number)));
  }
  while (!rows.step()) yield;
  return { revision: currentRev, kvs: rows.rows, more: rows.more, count };
}
