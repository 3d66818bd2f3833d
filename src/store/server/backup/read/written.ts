/** Finds the histories in which a key was written. It reads only the names of files, so it needs no key and no right to read. */
import type { ObjectStore } from '../../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../../base/util/time/task.js';
import { LogListing, listHistories, listSnapshots } from '../layout/listing.js';

/** The revision of a store in which no key was ever written. */
const FIRST_REVISION = 1;

export function* hasWrites(store: ObjectStore, history: string): Task<boolean> {
  const snapshots = yield* listSnapshots(store, history);
  if (snapshots.some(({ revision }) => revision > FIRST_REVISION)) return true;
  // Revisions only grow, so the log before a snapshot without keys has none either.
  const logs = new LogListing(store, history, snapshots.at(-1)?.index);
  for (let file = yield* logs.next(); file !== null; file = yield* logs.next()) {
    if (file.revision > FIRST_REVISION) return true;
  }
  return false;
}

/** @param known the result of an earlier call, whose histories need no second look */
export function* listWrittenHistories(store: ObjectStore, known: readonly string[] = []): Task<string[]> {
  const written: string[] = [];
  for (const history of yield* listHistories(store)) {
    if (known.includes(history) || (yield* hasWrites(store, history))) written.push(history);
  }
  return written;
}
