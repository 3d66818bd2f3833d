import type { Clock } from '../../../base/util/env.js';
import type { Logger } from '../../../base/util/log.js';
import type { ObjectStore } from '../../../base/util/object-store.js';
import type { BackupFile, Mark } from './layout.js';
import { logName } from './layout.js';
import { logFileBytes, writeLogFile } from './log-file.js';
import type { Piece, Tail } from './tail.js';

/** How far a history is in the destination. The leader tells it to its followers. */
export interface Progress {
  /** Entries up to this index are uploaded, or given up. */
  readonly shipped: number;
  /** Whether the entry at `shipped` was given up. */
  readonly isResumed: boolean;
  /** The uploaded log is of no use before there is a snapshot at this index or later; -1 if it is of use. */
  readonly gapAt: number;
  /** The newest state that can be restored. */
  readonly safe: Mark | null;
}

export function isProgress(value: unknown): value is Progress {
  const { shipped, isResumed, gapAt, safe } = (value ?? {}) as Partial<Progress>;
  const numbers = [shipped, gapAt, ...(safe === null ? [] : [safe?.index, safe?.revision, safe?.time, safe?.link])];
  return typeof isResumed === 'boolean' && numbers.every(Number.isSafeInteger);
}

export interface ShipperParts {
  readonly clock: Clock;
  readonly log: Logger;
  readonly store: ObjectStore;
  readonly tail: Tail;
  /** Size from which a file is written without a wait. */
  readonly fileBytes: number;
  /** Called after each upload. */
  readonly onDone: (err: Error | null) => void;
}

/** Least time from one small file to the next. With the time to replace a lost leader, it makes the five seconds. */
const FILE_EVERY_MS = 2000;
const RETRY_MS = 500;

/** Uploads the tail to the folder of one history, a file at a time, and keeps the history's progress. */
export class Shipper {
  /** Null until the destination or the leader has told. */
  progress: Progress | null = null;
  /** Monotonic time at which the upload in flight began; null if there is none. */
  busySince: number | null = null;
  /** Error of the last upload. */
  failure: Error | null = null;
  /** Bytes that this object has uploaded. */
  uploadedBytes = 0;
  readonly #parts: ShipperParts;
  readonly #history: string;
  /** End of the last file that this member has uploaded. */
  #lastUploaded: Mark | null = null;
  /** Memory of the file in flight, which files of a like size use again. */
  #memory = Buffer.alloc(0);
  #dueAt = 0;
  #isClosed = false;

  constructor(parts: ShipperParts, history: string) {
    this.#parts = parts;
    this.#history = history;
  }

  /** Takes the leader's progress, unless this member has come further. */
  told(progress: Progress): void {
    if (this.progress !== null && progress.shipped < this.progress.shipped) return;
    this.failure = null;
    this.#set(progress);
  }

  /**
   * Takes what a list of the destination has shown.
   * @param end the last file that the newest snapshot and the log after it reach; null if there is no snapshot
   * @param before the progress when the list began
   */
  surveyed(end: BackupFile | null, before: Progress | null): void {
    const start = end?.index ?? this.#parts.tail.last.index;
    const own = this.progress ?? { shipped: start, isResumed: end === null || end.first === 0, gapAt: -1, safe: null };
    const promised = before?.shipped ?? 0;
    const safe = end && { index: end.index, revision: end.revision, time: end.time, link: end.link };
    if (safe === null || safe.index < promised) {
      // Files were deleted, or another member has written them to a disk of its own.
      this.#set({ ...own, gapAt: Math.max(own.gapAt, own.shipped), safe });
    } else {
      const isAhead = safe.index > own.shipped && end?.first !== 0;
      this.#set(isAhead ? { ...own, shipped: safe.index, isResumed: false } : own);
      this.restorable(safe);
    }
  }

  /** Notes a state that can be restored. It closes a gap before it. */
  restorable(mark: Mark): void {
    const own = this.progress as Progress;
    const safe = own.safe !== null && own.safe.index > mark.index ? own.safe : mark;
    if (mark.index < own.gapAt) return this.#set({ ...own, safe });
    const last = this.#lastUploaded;
    this.#set({ ...own, gapAt: -1, safe: last !== null && last.index > safe.index ? last : safe });
  }

  #set(progress: Progress): void {
    this.progress = progress;
    this.#parts.tail.keepAfter(progress.shipped);
  }

  /** Uploads the next file if one is due. @param isUrgent whether to upload however little there is */
  ship(isUrgent = false): void {
    const { clock, store, tail, fileBytes, onDone } = this.#parts;
    if (this.progress === null || this.busySince !== null || this.#isClosed) return;
    // A follower may have been told of entries before it applied them.
    tail.keepAfter(this.progress.shipped);
    this.#skipTo(tail.oldest === undefined ? tail.last.index : tail.oldest.first - 1);
    const now = clock.now();
    const isLarge = tail.bytes >= fileBytes && this.failure === null;
    if (tail.oldest === undefined || (now < this.#dueAt && !isLarge && !isUrgent)) return;
    const pieces = tail.take(2 * fileBytes);
    const { first, linkBefore } = tail.oldest;
    const { index, revision, time, link } = pieces.at(-1) as Piece;
    const mark = { index, revision, time, link };
    const records = pieces.map((piece) => piece.record);
    const length = logFileBytes(records);
    if (this.#memory.length < length || this.#memory.length > 8 * length)
      this.#memory = Buffer.allocUnsafeSlow(Math.ceil(1.25 * length));
    const bytes = writeLogFile(this.#memory.subarray(0, length), linkBefore, records);
    this.busySince = now;
    store.put(logName(this.#history, first, mark, this.progress.isResumed), bytes, (err) => {
      if (this.#isClosed) return;
      this.busySince = null;
      this.#dueAt =
        err === null ? now + FILE_EVERY_MS : clock.now() + (this.failure === null ? RETRY_MS : FILE_EVERY_MS);
      this.failure = err;
      if (err === null) this.#uploaded(mark, bytes.length);
      onDone(err);
    });
  }

  #uploaded(mark: Mark, bytes: number): void {
    const own = this.progress as Progress;
    this.uploadedBytes += bytes;
    if (mark.index <= own.shipped) return;
    this.#lastUploaded = mark;
    this.#set({ ...own, shipped: mark.index, isResumed: false });
    if (own.gapAt < 0) this.restorable(mark);
  }

  /** Gives up the entries up to `index`, which this member no longer has. */
  #skipTo(index: number): void {
    const own = this.progress as Progress;
    if (index <= own.shipped) return;
    this.#parts.log.warn(
      'the backup has a gap: this member no longer has the log that is missing there; a new snapshot follows',
      {
        'first-index': own.shipped + 1,
        'last-index': index,
      },
    );
    this.#lastUploaded = null;
    this.#set({ ...own, shipped: index, isResumed: true, gapAt: index });
  }

  close(): void {
    this.#isClosed = true;
  }
}
