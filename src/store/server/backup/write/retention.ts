import type { ObjectStore } from '../../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../../base/util/time/task.js';
import { begin } from '../../../../base/util/time/task.js';
import type { BackupFile } from '../layout/layout.js';
import { folderOf, indexText, LAYOUTS } from '../layout/layout.js';
import { Listing } from '../layout/listing.js';

const DELETES_AT_ONCE = 8;

/**
 * Deletes the files that are not needed to restore from the snapshot `base` or a later snapshot.
 * @returns the number of deleted files
 */
export function* deleteBefore(store: ObjectStore, history: string, base: BackupFile): Task<number> {
  let deleted = 0;
  // Delete snapshots first. An interruption then leaves log files without a snapshot, but never a range with a hole.
  for (const layout of LAYOUTS)
    deleted += yield* deleteBelow(store, folderOf(history, 'snapshots', layout), base.index);
  for (const layout of LAYOUTS) deleted += yield* deleteBelow(store, folderOf(history, 'log', layout), base.index + 1);
  return deleted;
}

/** Deletes the files of a folder whose names begin with a lower index than `end`. */
function deleteBelow(store: ObjectStore, folder: string, end: number): Task<number> {
  return deleteListed(store, new Listing(store, folder), {
    isOld: (name) => /^\d{16}-[^/]+$/.test(name.slice(folder.length)),
    endName: folder + indexText(end),
  });
}

/**
 * Deletes the objects of a listing for which `isOld` holds. Stops at the first name that is not below `endName`.
 * @returns the number of deleted objects
 */
export function* deleteListed(
  store: ObjectStore,
  listing: Listing,
  { isOld, endName }: { isOld: (name: string) => boolean; endName?: string },
): Task<number> {
  const calls: Task<void>[] = [];
  let deleted = 0;
  for (let file = yield* listing.next(); file !== null; file = yield* listing.next()) {
    const { name } = file;
    if (endName !== undefined && name >= endName) break;
    if (!isOld(name)) continue;
    if (calls.length === DELETES_AT_ONCE) yield* calls.shift() as Task<void>;
    calls.push(begin((done) => store.delete(name, done)));
    deleted++;
  }
  for (const call of calls) yield* call;
  return deleted;
}
