import type { ObjectStore } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import { begin } from '../../../base/util/task.js';
import type { BackupFile } from './layout.js';
import { Listing } from './layout.js';

const DELETES_AT_ONCE = 8;
/** One request to S3. Most rounds need no more. */
const FIRST_PAGE_NAMES = 1000;

/**
 * Deletes what no restore to `cutoff` or later needs: all before the newest snapshot that is itself from before `cutoff`. So the
 * last snapshot stays for ever, however long the cluster is idle or its uploads fail.
 *
 * A snapshot counts as old only if every file before it is old too. A member whose clock is years behind would otherwise write
 * a snapshot that seems old at once.
 * @returns the number of deleted files
 */
export function* prune(
  store: ObjectStore,
  history: string,
  snapshots: readonly BackupFile[],
  cutoff: number,
): Task<number> {
  const isRecent = (file: BackupFile): boolean => file.time > cutoff;
  const firstRecent = snapshots.findIndex(isRecent);
  let old = firstRecent < 0 ? snapshots : snapshots.slice(0, firstRecent);
  const scan = Listing.from(store, history, 'log', 0);
  for (let limit: number | undefined = FIRST_PAGE_NAMES; old.length > 0 && !scan.isOver; limit = undefined) {
    const files = yield* scan.next(limit);
    const recent = files.find(isRecent);
    if (recent !== undefined) old = old.filter(({ index }) => index < recent.index);
    if (recent !== undefined || (files.at(-1)?.index ?? 0) > (old.at(-1) as BackupFile).index) break;
  }
  const base = old.at(-1);
  if (base === undefined) return 0;
  // Snapshots go first. If this is interrupted, log without a snapshot is left, and no range with a hole.
  let deleted = yield* deleteAll(
    store,
    snapshots.filter(({ index }) => index < base.index),
  );
  const logs = Listing.from(store, history, 'log', 0);
  for (let limit: number | undefined = FIRST_PAGE_NAMES; !logs.isOver; limit = undefined) {
    const files = yield* logs.next(limit);
    const unneeded = files.filter(({ index }) => index <= base.index);
    deleted += yield* deleteAll(store, unneeded);
    if (unneeded.length < files.length) break;
  }
  return deleted;
}

function* deleteAll(store: ObjectStore, files: readonly BackupFile[]): Task<number> {
  for (let at = 0; at < files.length; at += DELETES_AT_ONCE) {
    const calls = files.slice(at, at + DELETES_AT_ONCE).map(({ name }) => begin((done) => store.delete(name, done)));
    for (const call of calls) yield* call;
  }
  return files.length;
}
