import { randomBytes } from 'node:crypto';
import type { ClassicLevel } from 'classic-level';
import { middleKey } from './middle-key.js';

/** Bytes of tables between two marks, well below the size of a table. */
const GAP_BYTES = 512 << 10;
/** Stops the halving at a single row that is larger than the gap. */
const HALVINGS_MAX = 200;

/**
 * Makes the next compaction of a range rewrite all of its tables. LevelDB rewrites a table of its last level only to merge
 * newer rows into it, and such a table can have a row beside that row's deletion: when it was made from the log, or while a
 * snapshot was open. So this deletes, all over the range, keys that no row has.
 */
export async function markTables(db: ClassicLevel<Buffer, Buffer>, gte: Buffer, lt: Buffer): Promise<void> {
  const suffix = randomBytes(16);
  const marks = [lt];
  const subranges: [gte: Buffer, lt: Buffer, depth: number][] = [[gte, lt, 0]];
  for (let subrange = subranges.pop(); subrange !== undefined; subrange = subranges.pop()) {
    const [from, to, depth] = subrange;
    const mid = depth < HALVINGS_MAX ? middleKey(from, to) : null;
    if (mid === null || (await db.approximateSize(from, to)) <= GAP_BYTES) marks.push(from);
    else subranges.push([mid, to, depth + 1], [from, mid, depth + 1]);
  }
  const batch = db.batch();
  for (const mark of marks) batch.del(Buffer.concat([mark, suffix]));
  await batch.write();
}
