import { isoTime } from '../../../../base/util/text/iso-time.js';
import type { Task } from '../../../../base/util/time/task.js';
import type { Entry } from '../../../raft/index.js';
import type { Archive } from '../layout/file-bytes.js';
import { flagNamesOf, gather, plainBytes, storedBytes } from '../layout/file-bytes.js';
import type { BackupFile, HistoryMark } from '../layout/layout.js';
import { continues, DamagedFile, linkOf } from '../layout/layout.js';
import { LogListing } from '../layout/listing.js';
import type { LogRecord } from '../layout/log-file.js';
import { decodeLogFile } from '../layout/log-file.js';
import type { Catalog } from './catalog.js';
import { readCatalog, visitFiles } from './catalog.js';
import type { OpenFile } from './log-reader.js';
import { BackupLogReader } from './log-reader.js';
import type { Replica } from './replica.js';
import { TimeCut } from './time-cut.js';

/** The state to restore: right after the write that made a revision, at a Unix time in ms, or the newest state. */
export type Target = { readonly revision: number } | { readonly time: number } | 'newest';

export interface RebuildEvents {
  /** Reports progress: first in bytes of the snapshot, then in entries or revisions of the log, whose total is an estimate. */
  onProgress(step: 'snapshot' | 'log', done: number, total: number): void;
  /** Called for each damaged file that is skipped, and if the target time is after the end of the backup. */
  onWarning(message: string): void;
}

/**
 * Brings an empty replica to the target state, starting from the newest intact snapshot before the target.
 * @returns the point that the replica has reached
 * @throws Error that says what can be restored instead
 */
export function rebuild(
  replica: Replica,
  archive: Archive,
  catalog: Catalog,
  target: Target,
  events: RebuildEvents,
): Task<HistoryMark> {
  const job = new Rebuild(replica, archive, catalog, events);
  if (target === 'newest') return job.toNewest();
  return 'revision' in target ? job.toRevision(target.revision) : job.toTime(target.time);
}

class Rebuild {
  readonly #replica: Replica;
  readonly #archive: Archive;
  readonly #catalog: Catalog;
  readonly #events: RebuildEvents;
  /** Why each skipped file cannot be used, keyed by file name. */
  readonly #damage = new Map<string, string>();
  /** Describes the revision or time to restore, for error messages. */
  #what = 'the newest write';

  constructor(replica: Replica, archive: Archive, catalog: Catalog, events: RebuildEvents) {
    this.#replica = replica;
    this.#archive = archive;
    this.#catalog = catalog;
    this.#events = events;
  }

  *toNewest(): Task<HistoryMark> {
    const { index } = this.#catalog.newest as BackupFile;
    let at: HistoryMark = yield* this.#load(this.#catalog.snapshots.toReversed(), (end) => end.index >= index);
    const log = this.#logAfter(at);
    while (at.index < index) {
      for (const record of (yield* log.next()) ?? (yield* this.#giveUp())) at = yield* this.#apply(record);
      this.#events.onProgress('log', at.index - log.start, Math.max(at.index, index) - log.start);
    }
    return at;
  }

  *toRevision(revision: number): Task<HistoryMark> {
    this.#what = `revision ${revision}`;
    const { snapshots } = this.#catalog;
    // Try a snapshot at exactly that revision last: it may include later changes of users or leases, or a later compaction.
    const candidates = [
      ...snapshots.filter((file) => file.revision < revision).reverse(),
      ...snapshots.filter((file) => file.revision === revision),
    ];
    let at: HistoryMark = yield* this.#load(candidates, (end) => end.revision >= revision);
    const first = at.revision;
    const log = this.#logAfter(at);
    while (at.revision < revision) {
      for (const record of (yield* log.next()) ?? (yield* this.#giveUp())) {
        if (at.revision < revision) at = yield* this.#apply(record, revision);
      }
      this.#events.onProgress('log', at.revision - first, revision - first);
    }
    return at;
  }

  *toTime(time: number): Task<HistoryMark> {
    this.#what = `the state at ${isoTime(time)}`;
    const { history, snapshots, newest } = this.#catalog;
    const cut = new TimeCut(time, flagNamesOf(this.#archive).exactTarget);
    yield* visitFiles(this.#archive.store, history, (file) => cut.seeFile(file));
    cut.checkNames();
    const { index } = cut.before ?? (yield* this.#giveUp());
    const candidates = snapshots.filter((file) => file.index <= index).reverse();
    let at: HistoryMark = yield* this.#load(candidates, (end) => end.index >= index);
    const log = this.#logAfter(at);
    while (!cut.isSettled(log.end.index)) {
      const records = yield* log.next();
      if (records === null) break;
      for (const record of records) if (cut.takes(record, at)) at = yield* this.#apply(record);
      this.#events.onProgress('log', at.index - log.start, Math.max(at.index, index) - log.start);
    }
    cut.checkRecords(at, log.end.index);
    // The exact time at which a range ends selects the range's last state.
    if (cut.isSettled(log.end.index) || (at.index >= index && at.time === time)) return at;
    if (log.end.index < (newest as BackupFile).index) yield* this.#giveUp();
    if (log.end.time < time) {
      this.#events.onWarning(
        `the backup ends at ${isoTime(log.end.time)}; any writes from then to ${isoTime(time)} are not in it`,
      );
    }
    return at;
  }

  /**
   * Loads the first of `snapshots` that is intact and that, judging by the file names, has an unbroken log up to the target.
   * @param includes whether a range that ends with the given file contains the target
   */
  *#load(snapshots: readonly BackupFile[], includes: (end: BackupFile) => boolean): Task<BackupFile> {
    const { ranges } = this.#catalog;
    for (const snapshot of snapshots) {
      const range = ranges.find(({ from, to }) => from.index <= snapshot.index && snapshot.index <= to.index);
      if (range === undefined || !includes(range.to)) continue;
      let bytes = 0;
      const onRead = (more: number): void => this.#events.onProgress('snapshot', (bytes += more), snapshot.size);
      try {
        const stored = storedBytes(this.#archive.store, snapshot, onRead);
        yield* this.#replica.load(snapshot, plainBytes(this.#archive, snapshot, stored));
        yield* this.#replica.compact();
        return snapshot;
      } catch (err) {
        this.#passOver(snapshot, err);
      }
    }
    return yield* this.#giveUp();
  }

  #logAfter(start: HistoryMark): LogChain {
    return new LogChain(this.#archive, this.#catalog.history, start, (file, err) => this.#passOver(file, err));
  }

  #passOver(file: BackupFile, err: unknown): void {
    if (!(err instanceof DamagedFile)) throw err;
    this.#damage.set(file.name, err.message);
    this.#events.onWarning(err.message);
  }

  /** Applies the record's entries, but stops once the store has reached the revision `limit`. */
  *#apply({ entries, revision, earliest, time }: LogRecord, limit = Number.POSITIVE_INFINITY): Task<HistoryMark> {
    const replica = this.#replica;
    let count = 0;
    if (revision < limit) yield* replica.apply(entries.slice(0, (count = entries.length)));
    while (count < entries.length && replica.mvcc.currentRev < limit)
      yield* replica.apply(entries.slice(count, ++count));
    const last = entries[count - 1] as Entry;
    if (replica.mvcc.currentRev !== Math.min(revision, limit)) {
      throw new Error(
        `entry ${last.index} gives revision ${replica.mvcc.currentRev} here, and gave ${revision} in the cluster; ` +
          'if a member had diverged, it has written the snapshot or the log before that entry, so choose a state after the next snapshot; ' +
          "otherwise use the keelutl of the cluster's version",
      );
    }
    return { index: last.index, revision: replica.mvcc.currentRev, earliest, time, link: linkOf(last) };
  }

  *#giveUp(): Task<never> {
    const { problems, ranges, restorableText } =
      this.#damage.size === 0
        ? this.#catalog
        : yield* readCatalog(this.#archive.store, this.#catalog.history, this.#damage);
    const text =
      problems.length === 0
        ? `the backup does not have ${this.#what}.`
        : `${this.#what} cannot be restored: ${problems.join('; ')}.`;
    const wayOut = ranges.length === 0 ? '' : `\nChoose one with ${flagNamesOf(this.#archive).target}.`;
    throw new Error(`${text}\n${restorableText}${wayOut}`);
  }
}

/** Reads consecutive log records from a starting index on. If a file is damaged, other files with the same entries replace it. */
class LogChain {
  readonly start: number;
  /** The state after the records that `next` has returned so far. */
  end: HistoryMark;
  readonly #archive: Archive;
  readonly #reader: BackupLogReader;
  readonly #passOver: (file: BackupFile, err: unknown) => void;

  constructor(
    archive: Archive,
    history: string,
    start: HistoryMark,
    passOver: (file: BackupFile, err: unknown) => void,
  ) {
    this.start = start.index;
    this.end = start;
    this.#archive = archive;
    this.#reader = new BackupLogReader(archive.store, new LogListing(archive.store, history, start.index + 1));
    this.#passOver = passOver;
  }

  /** @returns the new records of the next file; null if no file continues the log */
  *next(): Task<LogRecord[] | null> {
    for (let isAtHole = false; ; ) {
      const open: OpenFile | null = yield* this.#reader.next(!isAtHole);
      if (open === null) return null;
      const { file, stored }: OpenFile = open;
      isAtHole = file.first > this.end.index + 1;
      if (!continues(file, this.end.index)) continue;
      try {
        const records = decodeLogFile(file, yield* gather(plainBytes(this.#archive, file, stored)), this.end);
        this.end = file;
        return records;
      } catch (err) {
        this.#passOver(file, err);
      }
    }
  }
}
