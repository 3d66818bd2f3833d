import type { ObjectStore } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import type { Catalog } from './catalog.js';
import { missingFiles, without } from './catalog.js';
import type { BackupFile } from './layout.js';
import { continues, DamagedFile } from './layout.js';
import { decodeLogFile, LogReader } from './log-file.js';
import { checkSnapshot } from './snapshot-file.js';

export interface Verdict {
  /** A sentence for each missing or damaged file. */
  readonly problems: readonly string[];
  readonly intact: Catalog;
}

/** Reads every file of a history. @param onRead gets the number of further bytes that are done */
export function* verifyHistory(store: ObjectStore, catalog: Catalog, onRead: (bytes: number) => void): Task<Verdict> {
  const problems = missingFiles(catalog);
  const damaged = new Set<BackupFile>();
  const note = (file: BackupFile, err: unknown): void => {
    if (!(err instanceof DamagedFile)) throw err;
    damaged.add(file);
    problems.push(err.message);
  };
  for (const file of catalog.snapshots) {
    try {
      yield* checkSnapshot(store, file, onRead);
    } catch (err) {
      note(file, err);
    }
  }
  const reader = new LogReader(store, catalog.logs);
  let end: BackupFile | null = null;
  for (const file of catalog.logs) {
    try {
      const bytes = yield* reader.next();
      const shared = catalog.snapshots.filter(({ index }) => continues(file, index));
      for (const before of shared) decodeLogFile(file, bytes, before);
      decodeLogFile(file, bytes, end !== null && continues(file, end.index) ? end : null);
      end = file;
    } catch (err) {
      note(file, err);
    }
    onRead(file.size);
  }
  return { problems, intact: without(catalog, damaged) };
}
