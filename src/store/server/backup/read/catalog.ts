import type { ObjectStore } from '../../../../base/util/interfaces/object-store.js';
import { isoTime } from '../../../../base/util/text/iso-time.js';
import type { Task } from '../../../../base/util/time/task.js';
import type { BackupFile } from '../layout/layout.js';
import { continues, wrongSize } from '../layout/layout.js';
import { LogListing, listHistories, listSnapshots } from '../layout/listing.js';

/** Every state from the snapshot `from` up to `to` can be restored. */
export interface Range {
  readonly from: BackupFile;
  to: BackupFile;
}

/** Files of the log that follow each other without a hole, whether or not they can be read. */
interface Stretch {
  readonly from: BackupFile;
  readonly to: BackupFile;
  /** Index of the first entry of the earliest file that resumes the log after a gap; Infinity if no file does. */
  readonly resumesAt: number;
}

/** Maximum number of damaged files that `problems` names. Further damaged files are only counted. */
const NAMED_FILES_MAX = 100;

/** A summary of one history. It is given the files in the order of the log, and does not keep a list of the log's files. */
export class Catalog {
  readonly history: string;
  readonly snapshots: BackupFile[] = [];
  /** The restorable ranges, oldest first. Damaged files are left out. */
  readonly ranges: Range[] = [];
  /** The file with the newest write, even if that cannot be restored. */
  newest: BackupFile | null = null;
  logFiles = 0;
  bytes = 0;
  damagedFiles = 0;
  unencryptedFiles = 0;
  newestUnencrypted: BackupFile | null = null;
  readonly #damage: string[] = [];
  readonly #stretches: Stretch[] = [];

  constructor(history: string) {
    this.history = history;
  }

  /** @param damage why the file cannot be used, if that is known */
  add(file: BackupFile, damage = wrongSize(file)?.message): void {
    this.newest = file;
    this.bytes += file.size;
    if (file.first === 0) this.snapshots.push(file);
    else this.logFiles++;
    if (!file.isEncrypted) {
      this.unencryptedFiles++;
      this.newestUnencrypted = file;
    }
    if (file.first > 0) this.#extendStretches(file);
    if (damage === undefined) this.#extendRanges(file);
    else if (++this.damagedFiles <= NAMED_FILES_MAX) this.#damage.push(damage);
  }

  #extendRanges(file: BackupFile): void {
    const { ranges } = this;
    if (file.first === 0) {
      if (file.index > (ranges.at(-1)?.to.index ?? -1)) ranges.push({ from: file, to: file });
      return;
    }
    // A log file that spans a snapshot merges that snapshot's range into the previous range.
    while (ranges.length > 1 && continues(file, (ranges.at(-2) as Range).to.index)) ranges.pop();
    const last = ranges.at(-1);
    if (last !== undefined && continues(file, last.to.index)) last.to = file;
  }

  #extendStretches(file: BackupFile): void {
    let from = file;
    let resumesAt = file.isResumed ? file.first : Number.POSITIVE_INFINITY;
    for (let last = this.#stretches.at(-1); last !== undefined && from.first <= last.to.index + 1; ) {
      if (last.from.first < from.first) from = last.from;
      resumesAt = Math.min(resumesAt, last.resumesAt);
      this.#stretches.pop();
      last = this.#stretches.at(-1);
    }
    this.#stretches.push({ from, to: file, resumesAt });
  }

  /** Returns a sentence for each damaged file and each hole. A gap that a member has left on purpose does not count as a hole. */
  get problems(): string[] {
    const unnamed = this.damagedFiles - this.#damage.length;
    return [...this.#damage, ...(unnamed > 0 ? [`${unnamed} more files cannot be used`] : []), ...this.#missing()];
  }

  #missing(): string[] {
    const missing: string[] = [];
    let [end] = this.snapshots;
    if (end === undefined)
      return [`${this.history} has no snapshot: it was deleted, or the first one is not complete yet`];
    let isAfterGap = false;
    for (const { from, to, resumesAt } of this.#stretches) {
      // Members cut their files at different entries, so another member's file may reach back into the gap.
      if (from.first > end.index + 1 && resumesAt > from.index) {
        missing.push(
          `the log from entry ${end.index + 1} to ${from.first - 1} is missing, between ${end.name} and ${from.name}`,
        );
      }
      isAfterGap = from.first > (this.snapshots.at(-1) as BackupFile).index + 1;
      if (to.index > end.index) end = to;
    }
    if (missing.length === 0 && isAfterGap) {
      missing.push(`the log up to ${end.name} follows a gap, and no snapshot after that gap is complete`);
    }
    return missing;
  }

  /** Returns what can be restored, as the end of a message. */
  get restorableText(): string {
    const lines = this.ranges.map((range) => `\n  ${rangeText(range)}`);
    return lines.length === 0 ? 'Nothing can be restored.' : `These can be restored:${lines.join('')}`;
  }
}

export function rangeText({ from, to }: Range): string {
  return `revisions ${from.revision} to ${to.revision}, from ${isoTime(from.time)} to ${isoTime(to.time)}`;
}

/** Calls `visit` for each file of a history in the order of the log. A snapshot follows the files of the log that end at its entry. */
export function* visitFiles(store: ObjectStore, history: string, visit: (file: BackupFile) => void): Task<void> {
  const snapshots = (yield* listSnapshots(store, history)).reverse();
  const logs = new LogListing(store, history);
  for (;;) {
    const file = yield* logs.next();
    const nextLogEnd = file?.index ?? Number.POSITIVE_INFINITY;
    while (snapshots.length > 0 && (snapshots.at(-1) as BackupFile).index < nextLogEnd) {
      visit(snapshots.pop() as BackupFile);
    }
    if (file === null) return;
    visit(file);
  }
}

/** Builds a history's catalog from its file names. @param damage why files cannot be used, keyed by file name */
export function* readCatalog(store: ObjectStore, history: string, damage?: ReadonlyMap<string, string>): Task<Catalog> {
  const catalog = new Catalog(history);
  yield* visitFiles(store, history, (file) => catalog.add(file, damage?.get(file.name)));
  return catalog;
}

/**
 * Lists the histories in a destination, oldest first. Objects that belong to no backup are ignored.
 * @param only the name of the one history that is wanted; empty for all
 */
export function* readCatalogs(store: ObjectStore, only = ''): Task<Catalog[]> {
  const catalogs: Catalog[] = [];
  for (const history of yield* listHistories(store)) {
    if (only === '' || history === only) catalogs.push(yield* readCatalog(store, history));
  }
  return catalogs.filter(({ newest }) => newest !== null);
}
