import { assert } from '../../../base/util/assert.js';
import { crc32c } from '../../../base/util/crc32c.js';
import type { Env } from '../../../base/util/env.js';
import type { Logger } from '../../../base/util/log.js';
import type { ObjectStore } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import { runTask, wait } from '../../../base/util/task.js';
import type { Clocks } from './clocks.js';
import { gather, piecesOf } from './file-bytes.js';
import type { BackupFile, HistoryMark } from './layout.js';
import { logName, markOf } from './layout.js';
import { logFileBytes, writeLogFile } from './log-file.js';
import type { Tail, TailPiece } from './tail.js';

/** How far a history is in the destination. The leader tells it to its followers, which may run Keel 0.3.0. */
export interface Progress {
  /** Entries up to this index are uploaded, or given up. */
  readonly shipped: number;
  /** Whether the entry at `shipped` was given up. */
  readonly isResumed: boolean;
  /** The uploaded log is of no use before there is a snapshot at this index or later; -1 if it is of use. */
  readonly gapAt: number;
  /** The newest state that can be restored. */
  readonly safe: Omit<HistoryMark, 'earliest'> | null;
}

export function isProgress(value: unknown): value is Progress {
  const { shipped, isResumed, gapAt, safe } = (value ?? {}) as Partial<Progress>;
  const numbers = [shipped, gapAt, ...(safe === null ? [] : [safe?.index, safe?.revision, safe?.time, safe?.link])];
  return typeof isResumed === 'boolean' && numbers.every(Number.isSafeInteger);
}

export interface ShipperParts {
  readonly env: Env;
  readonly clocks: Clocks;
  readonly recipients: readonly string[];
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
  /** Bytes of log that this object has uploaded, before their compression. */
  uploadedBytes = 0;
  readonly #parts: ShipperParts;
  readonly #history: string;
  /** End of the last file that this member has uploaded. */
  #lastUploaded: HistoryMark | null = null;
  /** Memory of the file in flight, which files of a like size use again. */
  #memory = Buffer.alloc(0);
  #dueAt = 0;
  #cancel: (() => void) | null = null;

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
   * Lets the log go on where a list of the destination has shown its end, while the files are still being checked.
   * @param end the last file that the newest snapshot and the log after it reach; null if there is no snapshot
   */
  resume(end: BackupFile | null): void {
    const shipped = end?.index ?? this.#parts.tail.last.index;
    if (this.progress === null)
      this.#set({ shipped, isResumed: end === null || end.first === 0, gapAt: shipped, safe: null });
  }

  /**
   * Takes the result of a check of the destination.
   * @param end the last file that a restore would reach; null if it would reach none
   * @param promised `shipped` when the check began
   */
  checked(end: BackupFile | null, promised: number): void {
    const own = this.#own;
    const safe = end && markOf(end);
    if (safe === null || safe.index < promised) {
      // Files were deleted or damaged, or another member has written them to a disk of its own.
      this.#set({ ...own, gapAt: Math.max(own.gapAt, own.shipped), safe });
    } else {
      const isAhead = safe.index > own.shipped && end?.first !== 0;
      if (isAhead) this.#set({ ...own, shipped: safe.index, isResumed: false });
      this.restorable(safe);
    }
  }

  get #own(): Progress {
    assert(this.progress !== null, 'backup: the end of the uploaded log is not known yet');
    return this.progress;
  }

  /** Notes a state that can be restored. It closes a gap before it. */
  restorable(mark: HistoryMark): void {
    const own = this.#own;
    const safe = own.safe !== null && own.safe.index > mark.index ? own.safe : mark;
    if (mark.index < own.gapAt) return this.#set({ ...own, safe });
    const last = this.#lastUploaded;
    this.#set({ ...own, gapAt: -1, safe: last !== null && last.index > safe.index ? last : safe });
  }

  #set(progress: Progress): void {
    assert(progress.shipped >= (this.progress?.shipped ?? 0), 'backup: the uploaded log has become shorter');
    this.progress = progress;
    this.#parts.tail.keepAfter(progress.shipped);
  }

  /** Uploads the next file if one is due. @param isUrgent whether to upload however little there is */
  ship(isUrgent = false): void {
    const { env, clocks, tail, fileBytes, onDone } = this.#parts;
    if (this.progress === null || this.busySince !== null || !clocks.knowsDestination) return;
    // A follower may have been told of entries before it applied them.
    tail.keepAfter(this.progress.shipped);
    this.#skipTo(tail.oldest === undefined ? tail.last.index : tail.oldest.first - 1);
    const now = env.clock.now();
    const isLarge = tail.bytes >= fileBytes && this.failure === null;
    if (tail.oldest === undefined || (now < this.#dueAt && !isLarge && !isUrgent)) return;
    this.busySince = now;
    this.#cancel = runTask(this.#upload(tail.take(2 * fileBytes)), (err) => {
      this.busySince = null;
      this.#dueAt =
        err === null ? now + FILE_EVERY_MS : env.clock.now() + (this.failure === null ? RETRY_MS : FILE_EVERY_MS);
      this.failure = err;
      onDone(err);
    });
  }

  *#upload(pieces: readonly TailPiece[]): Task<void> {
    const { env, clocks, store, recipients } = this.#parts;
    const { shipped, isResumed } = this.#own;
    const { first, linkBefore } = pieces[0] as TailPiece;
    const mark = clocks.mark(pieces.at(-1) as TailPiece);
    assert(
      first <= shipped + 1 && shipped < mark.index,
      () => `backup: entries ${first} to ${mark.index} after ${shipped}`,
    );
    const length = logFileBytes(pieces);
    if (this.#memory.length < length || this.#memory.length > 8 * length)
      this.#memory = Buffer.allocUnsafeSlow(Math.ceil(1.25 * length));
    const plain = [writeLogFile(this.#memory.subarray(0, length), linkBefore, pieces, (piece) => clocks.bounds(piece))];
    const bytes = yield* gather(piecesOf(env.packer.pack((done) => done(null, plain.pop() ?? null), recipients)));
    const file = { ...mark, first, isResumed, isEncrypted: recipients.length > 0 };
    const name = logName(this.#history, file, { size: bytes.length, crc: crc32c(bytes) >>> 0 });
    yield* wait((done) => store.put(name, bytes, done));
    this.#uploaded(mark, length);
  }

  #uploaded(mark: HistoryMark, bytes: number): void {
    const own = this.#own;
    this.uploadedBytes += bytes;
    if (mark.index <= own.shipped) return;
    this.#lastUploaded = mark;
    this.#set({ ...own, shipped: mark.index, isResumed: false });
    if (own.gapAt < 0) this.restorable(mark);
  }

  /** Gives up the entries up to `index`, which this member no longer has. */
  #skipTo(index: number): void {
    const own = this.#own;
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
    this.#cancel?.();
  }
}
