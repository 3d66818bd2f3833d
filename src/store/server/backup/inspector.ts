import type { Clock } from '../../../base/util/env.js';
import type { Logger } from '../../../base/util/log.js';
import type { ObjectStore } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import { checkSum, gather, storedBytes } from './file-bytes.js';
import type { BackupFile } from './layout.js';
import { continues, DamagedFile, historyFolder, LAYOUT_VERSION, LAYOUTS, wrongSize } from './layout.js';
import { firstObject, LogListing, listSnapshots } from './listing.js';
import { decodeLogFile } from './log-file.js';
import { checkSnapshot } from './snapshot-file.js';

/** What the names of the log's files show, from a snapshot on. */
export interface LogSurvey {
  /** The last file that the snapshot and the log reach without a hole; null without a snapshot. */
  readonly end: BackupFile | null;
  /** The newest files, whether or not they follow a hole. */
  readonly latest: readonly BackupFile[];
  /** Files to read back: those that were changed since the last survey, and the newest of those that were added. */
  readonly samples: readonly BackupFile[];
  readonly files: number;
  readonly bytes: number;
}

const LATEST_FILES = 16;
const SAMPLE_FILES = 32;
const SAMPLE_BYTES = 8 << 20;
/** Time after which a snapshot is read again, although the list shows no change. */
const READ_AGAIN_MS = 24 * 3_600_000;

/** Finds out what a restore would find in the folder of one history. It needs no key, since it compares sums. */
export class Inspector {
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #store: ObjectStore;
  readonly #history: string;
  #layouts: readonly number[] = [LAYOUT_VERSION];
  /** Results for the snapshots that were read, by their names. */
  readonly #verdicts = new Map<string, { modifiedAt: number; readAt: number; isIntact: boolean }>();
  readonly #damagedLogs = new Set<string>();
  /** The highest index and the latest change among the files of the last survey. */
  #seen = { index: 0, modifiedAt: 0 };
  #mayRead = true;

  constructor(clock: Clock, log: Logger, store: ObjectStore, history: string) {
    this.#clock = clock;
    this.#log = log;
    this.#store = store;
    this.#history = history;
  }

  /** Finds out whether the history has files of layout 1. Most have none, which saves half of the lists. */
  *findLayouts(): Task<void> {
    const hasOld = (yield* firstObject(this.#store, historyFolder(this.#history, 1))) !== undefined;
    this.#layouts = hasOld ? LAYOUTS : [LAYOUT_VERSION];
  }

  *snapshots(): Task<BackupFile[]> {
    const snapshots = yield* listSnapshots(this.#store, this.#history, this.#layouts);
    const names = new Set(snapshots.map(({ name }) => name));
    for (const name of this.#verdicts.keys()) if (!names.has(name)) this.#verdicts.delete(name);
    return snapshots;
  }

  /** Reads a snapshot back, unless that was done lately and the file has not changed. */
  *isIntact(snapshot: BackupFile): Task<boolean> {
    const { name, modifiedAt } = snapshot;
    const known = this.#verdicts.get(name);
    const now = this.#clock.now();
    const isListedWhole = wrongSize(snapshot) === null && (snapshot.sum !== null || snapshot.layout === 1);
    if (known?.modifiedAt === modifiedAt && now - known.readAt < READ_AGAIN_MS) return known.isIntact && isListedWhole;
    const isIntact = yield* this.#readBack(snapshot);
    this.#verdicts.set(name, { modifiedAt, readAt: now, isIntact });
    return isIntact && isListedWhole;
  }

  *surveyLog(snapshot: BackupFile | undefined): Task<LogSurvey> {
    const listing = new LogListing(this.#store, this.#history, snapshot?.index ?? 0, this.#layouts);
    const before = this.#seen;
    const seen = { ...before };
    const changed: BackupFile[] = [];
    const newest: BackupFile[] = [];
    let [end, files, bytes] = [snapshot ?? null, 0, 0];
    for (let file = yield* listing.next(); file !== null; file = yield* listing.next()) {
      if (newest.push(file) > SAMPLE_FILES) newest.shift();
      if (file.index === snapshot?.index || wrongSize(file) !== null || this.#damagedLogs.has(file.name)) continue;
      if (end !== null && continues(file, end.index)) end = file;
      const isChanged = file.index <= before.index && file.modifiedAt > before.modifiedAt;
      if (isChanged && changed.length < SAMPLE_FILES) changed.push(file);
      seen.index = Math.max(seen.index, file.index);
      seen.modifiedAt = Math.max(seen.modifiedAt, file.modifiedAt);
      files++;
      bytes += file.size;
    }
    this.#seen = seen;
    let room = SAMPLE_BYTES;
    const added = newest.filter(({ index }) => index > Math.max(before.index, snapshot?.index ?? 0)).reverse();
    const samples = [...changed, ...added.filter(({ size }) => (room -= size) >= 0)];
    return { end, latest: newest.slice(-LATEST_FILES), samples, files, bytes };
  }

  /** Reads files of the log back. Later surveys leave the damaged ones out. */
  *areIntact(files: readonly BackupFile[]): Task<boolean> {
    let areIntact = true;
    for (const file of files) {
      if (yield* this.#readBack(file)) continue;
      this.#damagedLogs.add(file.name);
      areIntact = false;
    }
    return areIntact;
  }

  *#readBack(file: BackupFile): Task<boolean> {
    if (!this.#mayRead) return true;
    const stored = storedBytes(this.#store, file);
    try {
      if (file.layout > 1) yield* checkSum(stored);
      else if (file.first === 0) yield* checkSnapshot(file, stored);
      else decodeLogFile(file, yield* gather(stored), null);
      return true;
    } catch (err) {
      if (!(err instanceof DamagedFile)) throw err;
      this.#mayRead = (err.cause as { code?: string } | undefined)?.code !== 'ERR_S3_DENIED';
      if (this.#mayRead) this.#log.warn('a file of the backup is damaged', { error: err.message });
      else
        this.#log.warn('the backup is checked by sizes alone; allow this member s3:GetObject', { error: err.message });
      return !this.#mayRead;
    }
  }
}
