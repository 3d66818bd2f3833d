import type { Rng } from '../rng.js';
import type { Logger } from './log.js';
import type { ObjectStore, ObjectStoreOptions } from './object-store.js';
import type { Packer } from './packer.js';

/**
 * Clock, randomness and I/O of a member, so that the rest of it is deterministic. `src/base/env` implements it for the real
 * machine, `src/sim` for a virtual one driven by a seed.
 *
 * Both keep this contract: a callback is never called before the function that took it has returned, and callbacks run
 * one at a time on the member's only thread. Nothing returns a promise.
 */
export interface Env {
  readonly clock: Clock;
  readonly timers: Timers;
  /** For timeouts, ids and jitter; never for replicated state. */
  readonly rng: Rng;
  readonly disk: Disk;
  readonly stores: KvStores;
  readonly net: Net;
  readonly crypto: SlowCrypto;
  readonly log: Logger;
  /** Opens a destination of backups, whose URL has passed `backupUrlError`. The caller closes it. */
  openObjects(url: string, options?: ObjectStoreOptions): ObjectStore;
  readonly packer: Packer;
  /** Stops the member at once, after a failed fsync or assertion. In the real environment the process exits with 1. */
  fatal(err: Error): void;
}

export interface Clock {
  /** Monotonic time in milliseconds, with fractions, from an arbitrary start. */
  now(): number;
  /** Unix time in milliseconds. May jump; never used for leases or timeouts. */
  wall(): number;
  /** Milliseconds in which this thread has run or waited for a CPU, from an arbitrary start. Absent if that is not measured. */
  busy?(): number;
}

export type TimerHandle = unknown;

export interface Timers {
  /** Calls `fn` once, after at least `delayMs`. */
  set(delayMs: number, fn: () => void): TimerHandle;
  clear(handle: TimerHandle): void;
  /** Calls `fn` at the end of the event loop's turn, after all input that is ready now. Used for batching. */
  defer(fn: () => void): void;
}

/** Error of a disk or store operation. `code` is the system's (ENOSPC, EIO, ENOENT) or one of ours (ERR_...). */
export interface IoError extends Error {
  readonly code: string;
}

export type IoCallback = (err: Error | null) => void;

/** @param diskMs time that the disk took, without the wait for a busy main thread; absent if it was not measured */
export type SyncCallback = (err: Error | null, diskMs?: number) => void;

export type LockMode = 'shared' | 'exclusive';
/** Releases a lock. Further calls do nothing. */
export type Unlock = () => void;

/**
 * A file system. The synchronous calls, for opening, recovery and rare changes, throw an IoError. The hot path uses the
 * queued calls of DiskFile.
 */
export interface Disk {
  mkdirp(dir: string): void;
  /** Names in a directory, sorted; empty if the directory does not exist. */
  list(dir: string): string[];
  /** Size in bytes, or -1 if there is no such file. */
  size(path: string): number;
  isDirectory(path: string): boolean;
  /** Reads at most `length` bytes from `offset`; fewer at the end of the file. May miss queued writes. */
  read(path: string, offset: number, length: number): Buffer;
  /** Reads the start of an operator's file off the main thread. If its mount hangs, only this call waits. `cb` may be called at once. */
  reread(path: string, length: number, cb: (result: Buffer | Error) => void): void;
  rename(from: string, to: string): void;
  unlink(path: string): void;
  /**
   * Removes an unused file off the main thread, as freeing a large one can take 100 ms. The name may exist until the
   * callback, or after a crash. A missing file is no error.
   */
  discard(path: string, cb: IoCallback): void;
  /** Cuts a file to a smaller length off the main thread. A crash may undo it. */
  shorten(path: string, length: number, cb: IoCallback): void;
  removeTree(dir: string): void;
  /** Makes created, renamed and removed names in `dir` durable. */
  fsyncDir(dir: string): void;
  /** Opens for reading and writing. New files get mode 0600. */
  open(path: string, options: { create: boolean }): DiskFile;
  /** Names a file that is opened, or created, by its first call. */
  openBulk(path: string): BulkFile;
  /** Free bytes on the file system of `dir`. */
  free(dir: string): number;
  /**
   * Locks a file until the returned function is called or the process ends. The lock also keeps out other callers in this process.
   * An exclusive lock creates a missing file. A shared one writes nothing, and holds nothing if the file is missing.
   * @returns null if somebody else has the lock
   */
  lock(path: string, mode: LockMode): Unlock | null;
  identify?(path: string): FileIdentity;
  /** Absent if nobody else can move or delete files, as in the simulator. */
  readonly guard?: PathGuard;
}

/** The code of `PathGuard.loss`. */
export const ERR_PATH_LOST = 'ERR_PATH_LOST';
/** The message with which that error is logged. The runbook quotes it. */
export const PATH_LOST_TEXT = 'the member has lost its data directory';

/** Releases a pin. Further calls do nothing. */
export type Unpin = () => void;

/**
 * Notices when a pinned path no longer leads to the file or directory that was pinned, or when a pinned file has lost the end of its
 * content. From then on the disk and the stores reject every write, and remove nothing. The disk asks the guard by itself before it
 * creates, renames or removes a file, and before it reports a sync.
 */
export interface PathGuard {
  /** Names the lost path and the way out; null until a path is lost. */
  readonly loss: IoError | null;
  /** Whether a path is lost, or the member has missed a file and the guard has yet to decide whether a path is lost. */
  readonly mayHaveLost: boolean;
  /** Called once, at the moment when `mayHaveLost` becomes true and the disk begins to reject writes. */
  onHalt: (() => void) | null;
  /** Calls back once `loss` says whether the halt was for a lost path. */
  whenDecided(cb: () => void): void;
  /** Pins what the path leads to now, and resolves its symbolic links for good. The disk's end releases all pins. */
  pin(path: string): Unpin;
  /** Pins the content of a file that is no longer written. The file may be missing or be deleted, but not be overwritten or replaced. */
  pinContent(path: string): Unpin;
  /** Compares the pins with their paths about once per second, off the main thread. */
  tick(now: number): void;
  /** Compares the pins with their paths at once. @returns `loss` */
  check(): IoError | null;
}

/** Tells a file from its copies, as far as the system can. */
export interface FileIdentity {
  readonly inode: string;
  /** Empty if the file system does not keep it. */
  readonly createdAt: string;
  /** Names the device and this boot of the machine. A clone of the whole disk differs in this alone, and so does a reboot. */
  readonly mount: string;
}

/**
 * An open file. Queued operations of all files of a Disk run after the call returns, one at a time in the order of the calls,
 * and call back in this order. A sync may wait for further queued operations of the same file, so that one fdatasync
 * serves several.
 * After a failed operation all later ones of the file fail with the same error: an fsync is never retried.
 */
export interface DiskFile {
  readonly path: string;
  /** Length in bytes, including queued operations. */
  readonly size: number;
  /**
   * As `PathGuard.pinContent`, for the first `size` bytes and all that `write` appends to them. A sync fails if the file lacks any of it.
   * @param finalPath the path to which the file will be renamed
   */
  pinContent?(size: number, finalPath?: string): Unpin;
  /** Queued. Do not change the buffers until a later sync or flush has called back. */
  write(offset: number, chunks: readonly Buffer[]): void;
  /** Queued. Sets the length, filling with zeros: to preallocate, or to cut a tail. */
  truncate(length: number): void;
  /**
   * Queued. Calls back when all earlier operations of this file are durable (fdatasync), or with the first error. After a
   * success the note is written before the callback, without its own sync. If one fdatasync serves several syncs, only
   * the last note may be written, and only the first callback gets the time.
   */
  sync(cb: SyncCallback, note?: SyncNote): void;
  /** Queued. Calls back when earlier writes have reached the system, not necessarily the disk. */
  flushed(cb: IoCallback): void;
  /** Queued. Renames the file within its directory. */
  rename(to: string): void;
  /** Queued. As Disk.fsyncDir, for the file's directory. */
  syncDir(): void;
  /** Queued. Fails this file if `other` has failed by then, with the same error. */
  after(other: DiskFile): void;
  /** Queued. */
  close(cb?: IoCallback): void;
  /** For recovery only: write, truncate and sync at once. Nothing may be queued on the file. */
  writeSync(offset: number, chunk: Buffer): void;
  truncateSync(length: number): void;
  syncSync(): void;
}

/** A file that one process writes front to back, and any reads. Its calls do not wait for those of DiskFiles. */
export interface BulkFile {
  /**
   * Writes and syncs; offset 0 creates the file, and makes its name durable. One call at a time, and none after a failure.
   * Do not change the buffers before the callback.
   */
  append(offset: number, chunks: readonly Buffer[], cb: SyncCallback): void;
  /** Fills `into`, and calls back with the number of bytes: fewer at the end of the file. */
  read(offset: number, into: Buffer, cb: (err: Error | null, bytes: number) => void): void;
  /** No call may be pending. */
  close(): void;
}

/** A small record of how far another file has been synced. A failed write fails `file` only. */
export interface SyncNote {
  readonly file: DiskFile;
  readonly offset: number;
  readonly bytes: Buffer;
}

/**
 * Ordered key-value stores with LevelDB's contract. Errors are IoErrors: ERR_LOCKED (another process has opened the
 * folder), ERR_CORRUPT (the store's files are damaged), ERR_MISSING (no store, and `create` is false), ENOSPC, EIO,
 * ERR_CLOSED.
 */
export interface KvStores {
  /** Opens or creates the store in folder `dir` and takes its lock. */
  open(dir: string, options: KvOpenOptions, cb: (err: Error | null, store: KvStore | null) => void): void;
}

export interface KvOpenOptions {
  /** Create the folder and an empty store if missing. */
  readonly create: boolean;
  /** Gets the last batches, which are not in tables yet, and returns how many of them to keep. The others are dropped for good. */
  readonly rewind?: (batches: readonly (readonly KvChange[])[]) => number;
}

/** A put, or without a value a deletion. */
export type KvChange = readonly [key: Buffer, value: Buffer | null];

export interface KvStore {
  /** Blocks the thread, so only apply and recovery may call it. @throws IoError */
  getSync(key: Buffer): Buffer | undefined;
  /** Reads the values as of this call, in the order of `keys`. */
  getMany(keys: Buffer[], cb: (err: Error | null, values: (Buffer | undefined)[]) => void): void;
  /**
   * Creates a batch, which may be filled over several turns. Invisible to reads until its write.
   * @param isBulk keeps the batch's memory for the next batch, however large it is, until the store closes
   */
  newBatch(isBulk?: boolean): KvBatch;
  /** Iterates over rows with gte <= key < lt in key order, as of this call. */
  scan(range: KvRange): KvScan;
  /** Pins the current state until it is closed. */
  snapshot(): KvSnapshot;
  /**
   * Reclaims the space of deleted rows in a range. Also moves all earlier writes from the store's log to tables.
   * Fails if either was not done. The store may still take writes then.
   */
  compactRange(gte: Buffer, lt: Buffer, cb: IoCallback, options?: CompactOptions): void;
  /** Waits for pending operations, open scans and snapshots. No call may follow. */
  close(cb: IoCallback): void;
}

export interface CompactOptions {
  /** Rewrites every table of the range, so that none keeps a deleted row that no open scan or snapshot can read. */
  readonly isThorough: boolean;
}

export interface KvBatch {
  /** Copies key and value. @param isKept the value will not change, so that it need not be copied */
  put(key: Buffer, value: Buffer, isKept?: boolean): void;
  /** @param valueBytes size of the row that is deleted, if known, as a hint */
  del(key: Buffer, valueBytes?: number): void;
  /**
   * Writes the batch atomically; may be called once. It becomes visible to reads before the callback. With `sync` this
   * batch is durable at the callback, but not necessarily earlier batches without `sync`: LevelDB changes its log file
   * without an fsync of the old one.
   */
  write(options: { sync: boolean }, cb: SyncCallback): void;
}

export interface KvRange {
  readonly gte: Buffer;
  readonly lt: Buffer;
  /** Allows a scan to overwrite the values of one call of `next` from the second call after it on. */
  readonly reuse?: boolean;
}

export type KvRow = readonly [key: Buffer, value: Buffer];

export interface KvScan {
  /** Reads up to `n` more rows; an empty array is the end. One call at a time. */
  next(n: number, cb: (err: Error | null, rows: KvRow[]) => void): void;
  close(): void;
}

export interface KvSnapshot {
  readonly getMany: KvStore['getMany'];
  scan(range: KvRange): KvScan;
  close(): void;
}

/** A stream network: TCP, or TLS. */
export interface Net {
  /** Address is `host:port`; port 0 picks a free one. */
  listen(
    address: string,
    onConn: (conn: Conn) => void,
    cb: (err: Error | null, listener: NetListener | null) => void,
  ): void;
  /** Connects to `host:port`, or over TLS to `tls://host:port`. Calls the connection's `onOpen` or `onClose` later. */
  dial(address: string): Conn;
  /** Sets whether the listeners with TLS also accept connections without it. At first they do not. */
  acceptPlaintext?(accepts: boolean): void;
  /** Looks up the IP addresses of a host; none for an unknown name. Calls back in a later turn. */
  lookup(host: string, cb: (addresses: string[]) => void): void;
}

export interface NetListener {
  readonly address: string;
  close(cb?: () => void): void;
  /** Only for an address that was bound before `listen`: keeps it bound, with its TLS, until the next `listen`. */
  handBack?(): void;
}

/** A connection. The owner sets the handlers before the turn ends. */
export interface Conn {
  readonly remote: string;
  onOpen: (() => void) | null;
  onData: ((chunk: Buffer) => void) | null;
  /** Called once. `err.code` is ECONNREFUSED, ECONNRESET …; null for an orderly end. */
  onClose: ((err: IoError | null) => void) | null;
  onDrain: (() => void) | null;
  /** The certificate at the other end is no longer accepted, so the connection will close in a few seconds. */
  onClosingSoon?: () => void;
  /** Takes ownership of the buffers. @returns false above the high-water mark: wait for onDrain */
  write(chunks: Buffer[]): boolean;
  readonly pendingBytes: number;
  /** Stops reading, so that the other end has to wait; a few chunks may still arrive. */
  pause(): void;
  resume(): void;
  destroy(): void;
}

/** Passwords, secrets and keys. bcrypt takes tens of milliseconds of CPU, so it runs off the main thread. */
export interface SlowCrypto {
  bcryptHash(password: string, cost: number, cb: (err: Error | null, hash: string) => void): void;
  bcryptCompare(password: string, hash: string, cb: (err: Error | null, same: boolean) => void): void;
  /** Cryptographically secure, unlike Env.rng. */
  randomBytes(length: number): Buffer;
  /**
   * @param method `alg` of RFC 7518: RS256, PS512, ES256, HS256, EdDSA ...
   * @param publicKey PEM; null to derive it from the private key. Unused for HS*
   * @param privateKey PEM, or the secret of HS*; null to verify only
   * @throws Error for unusable keys
   */
  tokenSigner(method: string, publicKey: Buffer | null, privateKey: Buffer | null): TokenSigner;
}

/** bcrypt ignores all bytes after these. Go refuses longer passwords, and so do we. */
export const PASSWORD_BYTES_MAX = 72;

/** Signs and verifies tokens. */
export interface TokenSigner {
  /** The only `alg` that is accepted. */
  readonly method: string;
  /** @returns null without a private key */
  sign(input: Buffer): Buffer | null;
  verify(input: Buffer, signature: Buffer): boolean;
}

/** Makes the spans of distributed tracing. All times are ms on the monotonic clock. */
export interface Tracer {
  /** Begins the span of a call, in the trace that its metadata names. @returns null if the call is not sampled */
  startCall(name: string, metadata: (name: string) => string | undefined, at: number): Span | null;
}

export interface Span {
  startChild(name: string, at: number): Span;
  set(attributes: SpanAttributes): void;
  addEvent(name: string, at: number): void;
  /** @param error marks the span as failed */
  end(at: number, error?: string): void;
}

export type SpanAttributes = Readonly<Record<string, string | number | bigint | boolean>>;
