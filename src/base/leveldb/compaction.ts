import { readdir } from 'node:fs/promises';
import type { ClassicLevel } from 'classic-level';

/** On a sound disk too, LevelDB keeps its log if it happens to group the request with a concurrent write. */
const ATTEMPTS = 5;

/**
 * Makes LevelDB write its log to a table, and then merge the tables of a range. LevelDB reports no error of either step. But it deletes a
 * log only when a durable table has its rows, and never after a merge has failed. So the next call also checks the merge of this call.
 * @throws if a log that existed before the call is still there
 */
export async function compactChecked(db: ClassicLevel<Buffer, Buffer>, gte: Buffer, lt: Buffer): Promise<void> {
  const logs = (await readdir(db.location)).filter((name) => name.endsWith('.log'));
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    await db.compactRange(gte, lt);
    if (!(await readdir(db.location)).some((name) => logs.includes(name))) return;
  }
  throw new Error("LevelDB could not rewrite its files; check the disk's free space and inodes, and the kernel's log");
}
