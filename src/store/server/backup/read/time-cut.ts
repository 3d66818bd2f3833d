import { isoTime } from '../../../../base/util/text/iso-time.js';
import { decodeInternalRequest, EntryType, InternalKind } from '../../../../base/wire/index.js';
import type { Entry } from '../../../raft/index.js';
import type { BackupFile, Bounds, HistoryMark } from '../layout/layout.js';
import { PRECISION_MS } from '../layout/layout.js';
import type { LogRecord } from '../layout/log-file.js';

function earliestOf({ earliest, time }: Bounds): number {
  return time - earliest <= PRECISION_MS ? time : earliest;
}

/** Whether an entry may change the state that a restore keeps. The entries that members propose at their start do not. */
function isWrite({ type, data }: Entry): boolean {
  if (type !== EntryType.NORMAL || data.length === 0) return false;
  const { kind } = decodeInternalRequest(data);
  return kind > InternalKind.V2 && kind < InternalKind.CLUSTER_VERSION_SET;
}

/**
 * Finds where a time T falls in a history. Entries are committed in order. So an entry is before T if any later entry's upper bound is
 * before T, and it is after T if any earlier entry's lower bound is after T. With bounds in brackets, and T = 25:
 *
 *   [10] [11, 900] [20] [0, 40] [0, 41] [42]
 *
 * The first three records are before T, and the last one is after it. The two others leave the state undecided.
 *
 * The caller first passes all files to `seeFile`, and then the records from a snapshot onwards to `takes`.
 */
export class TimeCut {
  /** The last file that certainly ends before the time; null if there is none. */
  before: BackupFile | null = null;
  readonly #time: number;
  readonly #wayOut: string;
  #previous: BackupFile | null = null;
  /** The first file that certainly ends after the time, and the revision at the end of the previous file. */
  #after: { readonly index: number; readonly revision: number; readonly revisionBefore: number } | null = null;
  /** Revision of the first file after `before`. */
  #revisionNext: number | null = null;
  /** The highest lower bound of the records so far. */
  #floor = 0;
  /** Whether a record was found that is not certainly before the time. */
  #isCut = false;
  /** Revision after the last write that may be before or after the time. */
  #doubt: number | null = null;

  /** @param wayOut the flag that an error recommends if the time does not decide the state */
  constructor(time: number, wayOut: string) {
    this.#wayOut = wayOut;
    this.#time = time;
  }

  seeFile(file: BackupFile): void {
    if (file.time <= this.#time) {
      this.before = file;
      this.#revisionNext = null;
    } else if (file.index > (this.before?.index ?? 0)) this.#revisionNext ??= file.revision;
    if (earliestOf(file) > this.#time + PRECISION_MS) {
      this.#after ??= { index: file.index, revision: file.revision, revisionBefore: (this.#previous ?? file).revision };
    }
    if (file.index > (this.#previous?.index ?? 0)) this.#previous = file;
  }

  /** @throws Error if the file names put an earlier entry after the requested time, and a later entry before it */
  checkNames(): void {
    const { before } = this;
    if (before === null || this.#after === null || this.#after.index >= before.index) return;
    throw this.#undecided(this.#after.revisionBefore, this.#revisionNext ?? before.revision, 'a clock was wrong');
  }

  /** Whether a record belongs to the state at the requested time. @param at the state before the record */
  takes(record: LogRecord, at: HistoryMark): boolean {
    const time = this.#time;
    const isBefore = record.time <= time || (record.entries.at(-1) as Entry).index <= (this.before as BackupFile).index;
    this.#floor = Math.max(this.#floor, earliestOf(record));
    if (isBefore && !this.#isCut && this.#floor <= time + PRECISION_MS) return true;
    if (!this.#isCut) this.#floor = Math.max(this.#floor, earliestOf(at));
    this.#isCut = true;
    if (isBefore || (this.#floor <= time && record.entries.some(isWrite))) this.#doubt = record.revision;
    return false;
  }

  /** Whether no further record can be before the time. @param index of the last record that was seen */
  isSettled(index: number): boolean {
    return this.#isCut && this.#floor > this.#time && index >= (this.before as BackupFile).index;
  }

  /**
   * @param index of the last record that was seen
   * @throws Error if writes after the state `at` may also be before the requested time
   */
  checkRecords(at: HistoryMark, index: number): void {
    if (this.#doubt === null) return;
    // If the records end at a gap, the writes in the gap and after it may be before the time too.
    const last = this.isSettled(index) ? 0 : (this.#after ?? (this.#previous as BackupFile)).revision;
    const why = 'they were uploaded after a restart or an outage, or the clocks did not agree';
    throw this.#undecided(at.revision, Math.max(this.#doubt, last), why);
  }

  #undecided(first: number, last: number, why: string): Error {
    return new Error(
      `the state at ${isoTime(this.#time)} is between revision ${first} and revision ${last}. ` +
        `The times of those writes are not known exactly: ${why}.\nChoose a state with ${this.#wayOut}.`,
    );
  }
}
