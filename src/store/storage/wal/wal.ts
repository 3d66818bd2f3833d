import { dirname } from 'node:path';
import { assert } from '../../../base/util/assert.js';
import { diskTimes } from '../../../base/util/collections/histogram.js';
import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { Disk, DiskFile, IoCallback, Unpin } from '../../../base/util/interfaces/env.js';
import { messageOf } from '../../../base/util/thrown.js';
import type { Entry, HardState, Metadata, WalSnapshot } from '../../../base/wire/index.js';
import { EMPTY, entryWire, WalRecordType, WalSnapshot as WalSnapshotCodec } from '../../../base/wire/index.js';
import type { Tail } from './create.js';
import { createFolder, fsyncUpwards, removeTemporary } from './create.js';
import { WalCursor } from './cursor.js';
import { WalEncoder } from './encoder.js';
import { WalError } from './errors.js';
import type { SegmentName } from './format.js';
import { pathIn, segmentName, segmentsAmong, WORD_BYTES } from './format.js';
import { encodeBoth, encodeMark, encodePromise, markPath, readMark, slotOffset } from './mark.js';
import { readLog } from './open.js';
import type { WalOpened, WalOptions, WalPoint, WalPromise } from './types.js';

const SEGMENT_BYTES = 64_000_000;
const WALS_MAX = 5;
/** The content of this many segments is pinned, which takes a descriptor for each. A start reads no older ones. */
const PINNED_SEGMENTS = 5;
const REWRITE_BYTES = 1 << 20;
/** Highest mark counter that an unfinished creation can leave. */
const CREATION_COUNTER = 1;

/**
 * The write-ahead log of one member, in etcd's format (DESIGN.md).
 *
 * Calls are queued. Several saves may be in flight; callbacks run in call order, each with the log's first error or
 * null. After an error the log accepts no writes, and the owner stops the member (`Env.fatal`).
 *
 *   wal/0000000000000003-00000000000186a1.wal   #file: [ records ............ | zeros up to segmentBytes ]
 *                                                                             ^ #offset
 *   wal/4.tmp                                   #next: empty, of full length; named when #file is full
 *   wal.synced                                  #mark: how far #file has been synced
 */
export class Wal {
  /** Whether `dir` contains a log. */
  static exists(disk: Disk, dir: string): boolean {
    return segmentsAmong(disk.list(dir)).length > 0;
  }

  /**
   * Creates an empty log, durable on return. Leftovers of a creation that crashed are removed.
   * @param dir e.g. `<data-dir>/member/wal`; its parent is created too
   * @throws WalError ERR_WAL_EXISTS; an IoError of the disk
   */
  static create(disk: Disk, dir: string, metadata: Metadata, options: WalOptions = {}): Wal {
    const { markFile = markPath(dir) } = options;
    if (Wal.exists(disk, dir)) throw new WalError('ERR_WAL_EXISTS', 'there is a log already', dir);
    const left = readMark(disk, dir, markFile);
    if (left !== null && left.counter > CREATION_COUNTER) {
      throw new WalError(
        'ERR_WAL_EXISTS',
        `the directory is gone or empty, but ${markFile} says that a log was written`,
        dir,
      );
    }
    const tail = createFolder(disk, dir, {
      metadata,
      markCounter: 0,
      from: { index: 0, term: 0 },
      hardState: null,
      uncertain: false,
      segmentBytes: options.segmentBytes ?? SEGMENT_BYTES,
      markFile,
    });
    return new Wal(disk, dir, options, tail);
  }

  /**
   * Reads owner, term and vote from the mark alone, even if the log is lost or damaged. Null if no mark is readable or
   * nothing was ever written to the log.
   */
  static promise(disk: Disk, dir: string, markFile?: string): WalPromise | null {
    const mark = readMark(disk, dir, markFile);
    if (mark === null || mark.counter <= CREATION_COUNTER) return null;
    return { metadata: mark.metadata, term: mark.term, vote: mark.vote };
  }

  /** Whether the log is undamaged and has every entry since the first, so that all state can be rebuilt from it. */
  static isComplete(disk: Disk, dir: string, markFile?: string): boolean {
    try {
      const { replay } = readLog(disk, dir, { index: 0, term: 0 }, 0, markFile);
      return replay.gap === 0 && replay.entries[0]?.index === 1;
    } catch (err) {
      if (err instanceof WalError) return false;
      throw err;
    }
  }

  /**
   * Creates a new log at `from` in place of one that is lost or was set aside. Term and vote come from its mark.
   * Acknowledged entries are lost, so the log is `uncertain` (WalOpened) until a leader has caught the member up.
   *
   * A member that has voted for itself moves on to the next term, without a vote. With that vote it would look like the only voter of its
   * cluster. It could then elect itself after a restart at an early entry, where the other members were not added yet.
   * @throws WalError ERR_WAL_EXISTS, or ERR_WAL_MISSING if the mark is unreadable; an IoError of the disk
   */
  static replace(disk: Disk, dir: string, from: WalPoint, options: WalOptions = {}): WalOpened<Wal> {
    const { markFile = markPath(dir) } = options;
    if (Wal.exists(disk, dir)) throw new WalError('ERR_WAL_EXISTS', 'there is a log already', dir);
    const mark = readMark(disk, dir, markFile);
    const promise = Wal.promise(disk, dir, markFile);
    if (mark === null || promise === null) {
      throw new WalError('ERR_WAL_MISSING', `term and vote are not known: ${markFile} cannot be read`, dir);
    }
    const { metadata, vote } = promise;
    const term = Math.max(vote === metadata.nodeId ? promise.term + 1 : promise.term, from.term);
    const hardState = term === 0 ? null : { term, vote: term === promise.term ? vote : 0n, commit: from.index };
    // Nothing can have been acknowledged in term 0.
    const uncertain = mark.uncertain || term > 0;
    const tail = createFolder(disk, dir, {
      metadata,
      markCounter: mark.counter + 1,
      from,
      hardState,
      uncertain,
      segmentBytes: options.segmentBytes ?? SEGMENT_BYTES,
      markFile,
    });
    const wal = new Wal(disk, dir, options, tail);
    return { wal, metadata, hardState, entries: [], older: [], snapshots: [], cut: null, uncertain };
  }

  /**
   * Reads the log after `from`, repairs a torn tail, and makes everything that it returns durable. `from` is the backend's applied index
   * and term; {0, 0} reads the whole log. If the backend is ahead of the log or conflicts with the log's tail, the log continues from
   * `from`.
   * @throws WalError ERR_WAL_MISSING, ERR_WAL_ROT, ERR_WAL_GAP; an IoError of the disk
   */
  static open(disk: Disk, dir: string, from: WalPoint, options: WalOptions = {}): WalOpened<Wal> {
    const { markFile = markPath(dir) } = options;
    const found = readLog(disk, dir, from, options.keepEntries ?? 0, markFile, options.keepBytes);
    const { replay, segments, cut } = found;
    const fresh = replay.settle();
    if (replay.gap > 0) {
      const reason = `the log continues after a snapshot at ${replay.gap}, and the state is at ${from.index}`;
      throw new WalError('ERR_WAL_GAP', reason, dir);
    }
    removeTemporary(disk, dir);

    const last = segments[segments.length - 1]!;
    const file = disk.open(pathIn(dir, last.name), { create: false });
    const mark = disk.open(markFile, { create: true });
    let { offset, crc } = found;
    let counter = found.mark?.counter ?? CREATION_COUNTER;
    const promise = encodePromise(replay.hardState, found.metadata);
    const setMark = (): void => {
      mark.writeSync(0, encodeBoth(counter + 1, last.sequence, offset, crc, found.uncertain, promise));
      mark.syncSync();
      counter += 2;
    };
    // Sync the log and its folder: what was read counts as durable from here on, but may be in the page cache alone.
    const known = found.mark !== null && found.mark.sequence === last.sequence ? found.mark.offset : 0;
    rewrite(disk, file, known, offset);
    file.syncSync();
    fsyncUpwards(disk, dir);
    // Record `uncertain` durably before the repair. Otherwise a crash after the repair would leave no trace of the truncation.
    if (found.uncertain) {
      setMark();
      disk.fsyncDir(dirname(markFile));
    }
    // Zero the tail even if it reads as zeros: the fsync of an earlier repair may have failed.
    const size = file.size;
    file.truncateSync(offset);
    file.truncateSync(size);
    if (fresh) {
      const encoder = new WalEncoder(crc);
      const bytes = WalSnapshotCodec.encode({ index: from.index, term: Math.max(from.term, 1) });
      encoder.begin(WalEncoder.room(bytes.length));
      encoder.record(WalRecordType.SNAPSHOT, bytes);
      const frame = Buffer.concat(encoder.finish());
      file.writeSync(offset, frame);
      offset += frame.length;
      crc = encoder.crc;
    }
    file.syncSync();
    setMark();
    disk.fsyncDir(dirname(markFile));

    // The entries must run from the backend's index to the log's last index, against which `save` checks the next entry.
    assert(
      replay.lastIndex === from.index + replay.entries.length,
      'wal: the entries read do not reach the last index',
    );
    assert(offset % WORD_BYTES === 0, 'wal: the log that was read ends inside a frame');
    const hs = replay.hardState;
    const hardState =
      hs === null ? null : { ...hs, commit: Math.max(from.index, Math.min(hs.commit, replay.lastIndex)) };
    const wal = new Wal(disk, dir, options, {
      file,
      offset,
      crc,
      segments,
      metadata: found.metadata,
      metadataBytes: found.metadataBytes,
      hardState,
      lastIndex: replay.lastIndex,
      mark,
      markCounter: counter,
      uncertain: found.uncertain,
    });
    return {
      wal,
      metadata: found.metadata,
      hardState,
      entries: replay.entries,
      older: replay.older,
      snapshots: replay.snapshots,
      cut,
      uncertain: found.uncertain,
    };
  }

  /** Bytes written since open, for metrics. */
  writtenBytes = 0;
  /** Duration of each fdatasync, seconds. */
  readonly syncTimes = diskTimes();
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #segmentBytes: number;
  readonly #maxWals: number;
  readonly #ids: Metadata;
  readonly #metadata: Buffer;
  readonly #encoder: WalEncoder;
  #file: DiskFile;
  /** Sequence of #file. */
  #sequence: number;
  /** Offset of the next frame in #file. */
  #offset: number;
  #next: DiskFile | null = null;
  readonly #mark: DiskFile;
  #markCounter: number;
  #uncertain: boolean;
  /** Term, vote and ids, encoded for the mark. */
  #promise: Buffer;
  /** Segments, oldest first. The last may not have its final name yet. */
  readonly #segments: SegmentName[];
  /** Number of #segments that are durable with their names. */
  #settledSegments: number;
  #hardState: HardState | null;
  /** Unwritten hard state that differs from #hardState only in its commit index, or null. */
  #deferred: HardState | null = null;
  /** Index of the newest entry, or of a snapshot that replaced the log. */
  #lastIndex: number;
  /** Pending callbacks in call order; null for an internal operation. */
  readonly #pending = new RingBuffer<IoCallback | null>();
  /** Number of deletions in flight. */
  #discards = 0;
  #failed: WalError | null = null;
  #closed = false;
  /** Callback of close, pending until `#discards` is 0. */
  #onClosed: IoCallback | null = null;
  readonly #unpinDir: Unpin | undefined;
  #unpinSegment: Unpin | undefined;
  /** Releases the content of the newest segments, oldest first. An old copy has one of them without its end. */
  readonly #unpinContents: (Unpin | undefined)[];

  private constructor(disk: Disk, dir: string, options: WalOptions, tail: Tail) {
    this.#disk = disk;
    this.#dir = dir;
    this.#segmentBytes = options.segmentBytes ?? SEGMENT_BYTES;
    this.#maxWals = Math.max(1, options.maxWals ?? WALS_MAX);
    this.#ids = tail.metadata;
    this.#metadata = tail.metadataBytes;
    this.#encoder = new WalEncoder(tail.crc);
    this.#file = tail.file;
    this.#segments = tail.segments;
    this.#settledSegments = tail.segments.length;
    this.#sequence = tail.segments[tail.segments.length - 1]!.sequence;
    this.#offset = tail.offset;
    this.#hardState = tail.hardState;
    this.#lastIndex = tail.lastIndex;
    this.#mark = tail.mark;
    this.#markCounter = tail.markCounter;
    this.#uncertain = tail.uncertain;
    this.#promise = encodePromise(tail.hardState, tail.metadata);
    this.#unpinDir = disk.guard?.pin(dir);
    this.#pinSegment();
    const full = tail.segments.slice(-PINNED_SEGMENTS, -1).map(({ name }) => disk.guard?.pinContent(pathIn(dir, name)));
    this.#unpinContents = [...full, tail.file.pinContent?.(tail.offset)];
  }

  /** First error, after which the log accepts no writes; else null. */
  get failed(): WalError | null {
    return this.#failed;
  }

  /**
   * Appends entries and then the hard state in one write. An entry may replace one of the same index; it also removes
   * all after that. The entries' bytes must not change before the callback.
   * @param hardState null: unchanged
   * @param sync must be true if entries, term or vote changed. If true, the callback runs once the write is durable. If false, it runs once
   *   the OS has the write
   */
  save(hardState: HardState | null, entries: readonly Entry[], { sync }: { sync: boolean }, cb: IoCallback): void {
    if (this.#refuse(cb)) return;
    const encoder = this.#encoder;
    const state = hardState ?? this.#deferred;
    this.#deferred = null;
    let room = state === null ? 0 : WalEncoder.stateRoom;
    let promised = false;
    for (let i = 0; i < entries.length; i++) room += WalEncoder.room(entryWire(entries[i]!).length);
    if (room > 0) {
      encoder.begin(room);
      for (let i = 0; i < entries.length; i++) {
        const entry = entries[i]!;
        assert(
          entry.index <= this.#lastIndex + 1,
          () => `wal: entry ${entry.index} does not follow ${this.#lastIndex}`,
        );
        encoder.record(WalRecordType.ENTRY, entryWire(entry));
        this.#lastIndex = entry.index;
      }
      if (state !== null) {
        // Replay would refuse a lower term as damage at the next start.
        assert(state.term >= (this.#hardState?.term ?? 0), 'wal: the term of the hard state goes back');
        encoder.hardState(state);
        promised = this.#promises(state);
        this.#hardState = { term: state.term, vote: state.vote, commit: state.commit };
      }
      this.#append();
    }
    this.#finish(sync, cb, promised);
  }

  /** Calls back after all saves so far have called back, which may be at once. It works during and after a close too. */
  afterSaves(cb: IoCallback): void {
    if (this.#pending.length === 0) return cb(this.#failed);
    const last = this.#pending.pop();
    this.#expect((err) => {
      last?.(err);
      cb(err);
    });
  }

  /**
   * Defers a hard state in which only the commit index is new, until the next write or `saveDeferred`. No message depends on it, so it
   * needs no separate write.
   */
  defer(hardState: HardState): void {
    this.#deferred = { term: hardState.term, vote: hardState.vote, commit: hardState.commit };
  }

  /** Writes the hard state of `defer`, unless a later write has included it. Not synced. */
  saveDeferred(cb: IoCallback): void {
    if (this.#deferred === null || this.#failed !== null || this.#closed) return;
    this.save(this.#deferred, [], { sync: false }, cb);
  }

  /**
   * Writes and syncs a record that the state is durable elsewhere up to `snapshot.index`, so that older entries may be released. A snapshot
   * replaces the log if it is past the log's end, or if its term differs from the entry's at its index. In that case save the state first,
   * then call this method, then save a hard state with that commit index.
   * @param replaces the log continues at `snapshot.index + 1`; later entries are dropped
   */
  saveSnapshot(snapshot: WalSnapshot, cb: IoCallback, replaces = false): void {
    if (this.#refuse(cb)) return;
    const bytes = WalSnapshotCodec.encode(snapshot);
    this.#encoder.begin(WalEncoder.room(bytes.length) + WalEncoder.stateRoom);
    // Write the deferred hard state first: etcd ignores a snapshot record above the commit index of the preceding hard state.
    this.#takeDeferred();
    this.#encoder.record(WalRecordType.SNAPSHOT, bytes);
    if (replaces || snapshot.index > this.#lastIndex) this.#lastIndex = snapshot.index;
    this.#append();
    this.#finish(true, cb);
  }

  /** Deletes segments without entries after `index`, but keeps at least `maxWals`. */
  release(index: number): void {
    if (this.#failed !== null || this.#closed) return;
    while (this.#settledSegments > this.#maxWals && this.#segments[1]!.index <= index) {
      this.#keepPinned(this.#segments.length - 1);
      // A deleted file that reappears after a crash is harmless: open starts after the last hole.
      this.#discards++;
      this.#disk.discard(pathIn(this.#dir, this.#segments[0]!.name), this.#onDiscarded);
      this.#segments.shift();
      this.#settledSegments--;
    }
  }

  /** Makes a reader of durable entries that are not released. */
  cursor(): WalCursor {
    return new WalCursor(this.#disk, this.#dir, this.#segments);
  }

  /** Estimates the bytes of the full segments that have entries after `index`. */
  bytesAfter(index: number): number {
    return this.#segments.filter((segment) => segment.index > index + 1).length * this.#segmentBytes;
  }

  /** Whether this many further segments fit on the disk. */
  hasRoomFor(segments: number): boolean {
    return this.#disk.free(this.#dir) >= segments * this.#segmentBytes;
  }

  /** Ends `uncertain`: a leader has caught this member up. */
  settle(): void {
    this.#uncertain = false;
  }

  /** Syncs queued writes and closes the files. Calls back once, with the log's first error or null. */
  close(cb: IoCallback): void {
    assert(!this.#closed, 'wal: closed twice');
    this.#closed = true;
    if (this.#failed === null && this.#deferred !== null) {
      this.#encoder.begin(WalEncoder.stateRoom);
      this.#takeDeferred();
      this.#append();
    }
    this.#expect(null);
    if (this.#failed === null) {
      this.#file.sync(this.#onDone, this.#note());
      this.#expect(null);
      this.#mark.sync(this.#onDone);
    } else this.#file.flushed(this.#onDone);
    const next = this.#next;
    if (next !== null) {
      next.close();
      if (this.#disk.size(next.path) >= 0) this.#disk.unlink(next.path);
    }
    this.#file.close();
    this.#mark.close(() => {
      this.#keepPinned(0);
      this.#unpinSegment?.();
      this.#unpinDir?.();
      // Report the close only once deletions have ended, so that the next open does not list a segment that then
      // vanishes.
      if (this.#discards === 0) cb(this.#failed);
      else this.#onClosed = cb;
    });
  }

  readonly #onDiscarded = (err: Error | null): void => {
    this.#discards--;
    if (err !== null) this.#fail(err);
    if (this.#discards === 0) this.#onClosed?.(this.#failed);
  };

  #refuse(cb: IoCallback): boolean {
    if (this.#failed === null && !this.#closed) return false;
    assert(!this.#closed, 'wal: used after close');
    // Queue the callback to keep the call order. #onDone passes it the log's error, whatever this operation returns.
    this.#expect(cb);
    this.#file.flushed(this.#onDone);
    return true;
  }

  /** Adds the deferred hard state to the batch being encoded. */
  #takeDeferred(): void {
    if (this.#deferred === null) return;
    this.#encoder.hardState(this.#deferred);
    this.#hardState = this.#deferred;
    this.#deferred = null;
  }

  #append(): void {
    const bytes = this.#encoder.bytes;
    assert(bytes % WORD_BYTES === 0, 'wal: a write ends inside a frame');
    this.#file.write(this.#offset, this.#encoder.finish());
    this.#offset += bytes;
    this.writtenBytes += bytes;
  }

  /** @returns whether term or vote changed */
  #promises(hardState: HardState): boolean {
    const before = this.#hardState;
    if (before !== null && before.term === hardState.term && before.vote === hardState.vote) return false;
    this.#promise = encodePromise(hardState, this.#ids);
    return true;
  }

  /** @param promised term or vote changed: both slots of the mark must be durable before the callback */
  #finish(sync: boolean, cb: IoCallback, promised = false): void {
    if (sync && promised) {
      this.#expect(null);
      this.#file.sync(this.#onDone, this.#noteTwice());
      this.#expect(cb);
      this.#mark.sync(this.#onDone);
    } else {
      this.#expect(cb);
      if (sync) this.#file.sync(this.#onDone, this.#note());
      else this.#file.flushed(this.#onDone);
    }
    if (this.#offset >= this.#segmentBytes) this.#cut();
    else if (this.#next === null) this.#prepare();
  }

  #expect(cb: IoCallback | null): void {
    this.#pending.push(cb);
  }

  /** Shared by all syncs and flushes, so that a save allocates no closure. */
  readonly #onDone = (err: Error | null, diskMs?: number): void => {
    if (diskMs !== undefined) this.syncTimes.observe(diskMs / 1000);
    if (err !== null) this.#fail(err);
    const cb = this.#pending.shift();
    assert(cb !== undefined, 'wal: the disk answered more often than it was asked');
    if (cb !== null) cb(this.#failed);
  };

  #fail(err: unknown): void {
    if (this.#failed !== null) return;
    const message = messageOf(err);
    this.#failed = new WalError('ERR_WAL_IO', message, this.#file.path, -1, err);
  }

  #note() {
    const counter = ++this.#markCounter;
    const { crc } = this.#encoder;
    const bytes = encodeMark(counter, this.#sequence, this.#offset, crc, this.#uncertain, this.#promise);
    return { file: this.#mark, offset: slotOffset(counter), bytes };
  }

  #noteTwice() {
    const counter = this.#markCounter + 1;
    this.#markCounter += 2;
    const { crc } = this.#encoder;
    const bytes = encodeBoth(counter, this.#sequence, this.#offset, crc, this.#uncertain, this.#promise);
    return { file: this.#mark, offset: 0, bytes };
  }

  /** Creates the next segment as a sparse file, so that a cut only writes its head and renames it. */
  #prepare(): void {
    try {
      // Use a unique name, since the rename of the last cut may still be queued. etcd alternates between two names.
      const path = pathIn(this.#dir, `${this.#sequence + 1}.tmp`);
      this.#next = this.#disk.open(path, { create: true });
      this.#next.truncate(this.#segmentBytes);
      this.#expect(null);
      this.#next.sync(this.#onDone);
    } catch (err) {
      this.#fail(err);
    }
  }

  /**
   * Switches to the next segment. After a crash at any point, the log is readable up to where it was synced, because the steps are queued
   * in this order: sync the old segment, sync the head of the new segment, rename it, and move the mark into it.
   */
  #cut(): void {
    if (this.#next === null) this.#prepare();
    const next = this.#next;
    if (next === null) return;
    const old = this.#file;
    if (old.size > this.#offset) old.truncate(this.#offset);
    this.#expect(null);
    old.sync(this.#onDone);

    const sequence = this.#sequence + 1;
    const name = segmentName(sequence, this.#lastIndex + 1);
    const encoder = this.#encoder;
    encoder.begin(2 * WalEncoder.room(0) + WalEncoder.room(this.#metadata.length) + WalEncoder.stateRoom);
    encoder.record(WalRecordType.CRC, EMPTY);
    encoder.record(WalRecordType.METADATA, this.#metadata);
    if (this.#hardState !== null) encoder.hardState(this.#hardState);
    this.#unpinContents.push(next.pinContent?.(0, pathIn(this.#dir, name)));
    this.#keepPinned(PINNED_SEGMENTS);
    this.#file = next;
    this.#next = null;
    this.#sequence = sequence;
    this.#offset = 0;
    this.#append();
    this.#expect(null);
    next.sync(this.#onDone);
    // Do not name the segment if the end of the one before was not synced.
    next.after(old);
    old.close();
    next.rename(pathIn(this.#dir, name));
    next.syncDir();
    this.#segments.push({ name, sequence, index: this.#lastIndex + 1 });
    this.#expect(null);
    next.sync(this.#onDone, this.#note());
    // Old segments may be deleted only once this mark is durable.
    this.#expect(this.#onCut);
    this.#mark.sync(this.#onDone);
  }

  readonly #onCut = (err: Error | null): void => {
    if (err !== null) return;
    this.#settledSegments++;
    this.#pinSegment();
  };

  #keepPinned(segments: number): void {
    while (this.#unpinContents.length > segments) this.#unpinContents.shift()?.();
  }

  /** Moves the pin to the newest segment that has its name, since `release` may delete the older segments. */
  #pinSegment(): void {
    const unpinOlder = this.#unpinSegment;
    this.#unpinSegment = this.#disk.guard?.pin(pathIn(this.#dir, this.#segments[this.#settledSegments - 1]!.name));
    unpinOlder?.();
  }
}

/**
 * Rewrites bytes that no mark covers before they are synced. After a failed fsync the kernel may have dropped the pages
 * but marked them clean, and a second fsync would write nothing.
 */
function rewrite(disk: Disk, file: DiskFile, from: number, to: number): void {
  for (let at = from; at < to; at += REWRITE_BYTES) {
    file.writeSync(at, disk.read(file.path, at, Math.min(REWRITE_BYTES, to - at)));
  }
}
