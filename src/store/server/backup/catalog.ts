import { isoTime } from '../../../base/util/iso-time.js';
import type { ObjectStore } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import type { BackupFile } from './layout.js';
import { LAYOUT_VERSION, Listing, parseFile, reach } from './layout.js';

/** The files of one history, each kind in the order of the log. */
export interface Catalog {
  readonly history: string;
  readonly snapshots: readonly BackupFile[];
  readonly logs: readonly BackupFile[];
}

/** Every state from the mark of `from`, which is a snapshot, to that of `to` can be restored. */
export interface Range {
  readonly from: BackupFile;
  readonly to: BackupFile;
}

/**
 * Lists the histories in a destination, oldest first. Objects that belong to no backup are ignored.
 * @throws Error if there are only files of a newer layout
 */
export function* readCatalogs(store: ObjectStore): Task<Catalog[]> {
  const catalogs = new Map<string, { history: string; snapshots: BackupFile[]; logs: BackupFile[] }>();
  for (const listing = new Listing(store, `v${LAYOUT_VERSION}/`); !listing.isOver; ) {
    for (const object of yield* listing.nextObjects()) {
      const file = parseFile(object);
      if (file === null) continue;
      const history = file.name.split('/')[1] as string;
      const catalog = catalogs.get(history) ?? { history, snapshots: [], logs: [] };
      catalogs.set(history, catalog);
      (file.first === 0 ? catalog.snapshots : catalog.logs).push(file);
    }
  }
  if (catalogs.size === 0 && (yield* new Listing(store, `v${LAYOUT_VERSION + 1}/`).nextObjects(1)).length > 0) {
    throw new Error(`the backup has layout version ${LAYOUT_VERSION + 1}; read it with a newer keelutl`);
  }
  return [...catalogs.values()];
}

export function rangesOf({ snapshots, logs }: Catalog): Range[] {
  const ranges: Range[] = [];
  for (const from of snapshots) {
    if (from.index > (ranges.at(-1)?.to.index ?? -1)) ranges.push({ from, to: reach(from, logs) });
  }
  return ranges;
}

export function without(catalog: Catalog, files: ReadonlySet<BackupFile>): Catalog {
  const isKept = (file: BackupFile): boolean => !files.has(file);
  return { history: catalog.history, snapshots: catalog.snapshots.filter(isKept), logs: catalog.logs.filter(isKept) };
}

/** Returns what can be restored, as the end of a message. */
export function restorableText(catalog: Catalog): string {
  const lines = rangesOf(catalog).map(
    ({ from, to }) =>
      `\n  revisions ${from.revision} to ${to.revision}, from ${isoTime(from.time)} to ${isoTime(to.time)}`,
  );
  return lines.length === 0 ? 'Nothing can be restored.' : `These can be restored:${lines.join('')}`;
}

/** Names what the list alone shows to be missing. A gap that a member has left on purpose is not among that. */
export function missingFiles(catalog: Catalog): string[] {
  const { history, snapshots, logs } = catalog;
  const missing: string[] = [];
  const [oldest] = snapshots;
  if (oldest === undefined) return [`${history} has no snapshot: it was deleted, or the first one is not complete yet`];
  let end = oldest;
  for (const file of [...logs].sort((a, b) => a.first - b.first || Number(b.isResumed) - Number(a.isResumed))) {
    if (file.first > end.index + 1 && !file.isResumed) {
      missing.push(
        `the log from entry ${end.index + 1} to ${file.first - 1} is missing, between ${end.name} and ${file.name}`,
      );
    }
    if (file.index > end.index) end = file;
  }
  const { to } = rangesOf(catalog).at(-1) as Range;
  if (missing.length === 0 && end.index > to.index) {
    missing.push(`the log up to ${end.name} follows a gap, and no snapshot after that gap is complete`);
  }
  return missing;
}
