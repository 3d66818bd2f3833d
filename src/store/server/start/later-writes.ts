/** After --force-new-cluster: tells the operator if the backup has writes that only the lost members had. */

import { AssertionError } from '../../../base/util/assert.js';
import { hex } from '../../../base/util/bytes/hex.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { ObjectStore } from '../../../base/util/interfaces/object-store.js';
import { isoTime } from '../../../base/util/text/iso-time.js';
import type { Task } from '../../../base/util/time/task.js';
import type { Entry } from '../../raft/index.js';
import { openDestination } from '../backup/destination.js';
import type { BackupFile } from '../backup/layout/layout.js';
import { linkOf, linksDiffer } from '../backup/layout/layout.js';
import { LogListing, listHistories, listSnapshots } from '../backup/layout/listing.js';
import type { MemberConfig } from '../config.js';
import { withListTimeout } from './list-timeout.js';

/** The member's state before --force-new-cluster. */
export interface Survivor {
  readonly clusterId: bigint;
  /** Name of the backup history that the member's cluster wrote to; null if the member knows none. */
  readonly history: string | null;
  readonly appliedIndex: number;
  /** The entries after `appliedIndex`. The last of them may never have been committed. */
  readonly entries: readonly Entry[];
}

/** The result so far of comparing a history with the survivor's log, by the names of the history's files. */
interface Comparison {
  readonly history: string;
  /** The highest revision that the survivor is known to have; 0 if no file tells. */
  sharedRevision: number;
  /** The newest file that ends in an entry which the survivor lacks. */
  later: BackupFile | null;
}

/** The listing begins this many entries before the survivor's applied index, so that it includes a file with the survivor's revision. */
const LOOK_BACK_ENTRIES = 500;
const WAY_OUT = 'see "The quorum is lost" in the runbook';

/** Warns if the backup has later writes, or cannot be listed. Reads only the names of files, so it needs no key. */
export function* reportLaterWrites(env: Env, config: MemberConfig, survivor: Survivor): Task<void> {
  const log = env.log.with({ caller: 'store/server/start/later-writes.ts' });
  const store = openDestination(env, config);
  const comparisons: Comparison[] = [];
  try {
    yield* withListTimeout(env, compareHistories(store, survivor, comparisons));
  } catch (err) {
    if (err instanceof AssertionError) throw err;
    log.warn(`cannot tell whether the backup has writes that this member lacks; ${WAY_OUT}`, {
      error: (err as Error).message,
    });
  } finally {
    store.close();
  }
  for (const { history, sharedRevision, later } of comparisons) {
    if (later === null) continue;
    const fields = { history, 'backup-revision': later.revision, 'backup-time': isoTime(later.time) };
    if (later.revision === sharedRevision) {
      log.info('the backup has later entries that change no key: elections, or changes of leases or users', fields);
      continue;
    }
    log.warn(`the backup has later writes, which the forced cluster lacks; to get them back, ${WAY_OUT}`, {
      ...fields,
      command: `keelutl backup export ${config.backupUrl} backup.db --history ${history}`,
    });
  }
}

/** Fills `comparisons` as it goes, so that a listing that is cut short still tells what it has found. */
function* compareHistories(store: ObjectStore, survivor: Survivor, comparisons: Comparison[]): Task<void> {
  const ofCluster = (yield* listHistories(store)).filter((name) => name.includes(`-${hex(survivor.clusterId)}-`));
  // The cluster may have begun another history while this member was down. Names sort by their beginning in time.
  const first = survivor.history ?? ofCluster.at(-1) ?? '';
  for (const history of ofCluster.filter((name) => name >= first)) {
    const comparison: Comparison = { history, sharedRevision: 0, later: null };
    comparisons.push(comparison);
    for (const file of yield* listSnapshots(store, history)) compare(comparison, file, survivor);
    const logs = new LogListing(store, history, Math.max(0, survivor.appliedIndex - LOOK_BACK_ENTRIES));
    for (let file = yield* logs.next(); file !== null; file = yield* logs.next()) compare(comparison, file, survivor);
  }
}

function compare(comparison: Comparison, file: BackupFile, survivor: Survivor): void {
  if (hasLastEntry(survivor, file)) comparison.sharedRevision = Math.max(comparison.sharedRevision, file.revision);
  else if (file.index > (comparison.later?.index ?? 0)) comparison.later = file;
}

/**
 * Whether the survivor has the file's last entry. The index alone is not enough: a leader that was cut off may have a longer log than the
 * backup, with other entries at the same indexes.
 */
function hasLastEntry({ appliedIndex, entries }: Survivor, file: BackupFile): boolean {
  if (file.index <= appliedIndex) return true;
  const entry = entries[file.index - appliedIndex - 1];
  return entry !== undefined && !linksDiffer(linkOf(entry), file.link);
}
