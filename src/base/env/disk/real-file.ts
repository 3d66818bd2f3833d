import { close, closeSync, fdatasyncSync, fstatSync, ftruncateSync, openSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { assert } from '../../util/assert.js';
import { onFile } from '../../util/files/system-error.js';
import type { DiskFile, IoCallback, SyncCallback, SyncNote, Unpin } from '../../util/interfaces/env.js';
import type { DiskQueue } from './disk-queue.js';
import {
  OP_AFTER,
  OP_CLOSE,
  OP_FLUSHED,
  OP_NAME,
  OP_RENAME,
  OP_SYNC,
  OP_SYNC_DIR,
  OP_TRUNCATE,
} from './disk-runner.js';
import type { PinnedFile, RealPathGuard } from './path-guard.js';
import type { FileEnd } from './pinned-end.js';
import { endOf } from './pinned-end.js';

/** An operation kept until the sync of a lossy disk. `bytes` is null for a truncation to `offset`. */
interface Held {
  readonly offset: number;
  readonly bytes: Buffer | null;
}

/** A file of the real disk. */
export class RealFile implements DiskFile {
  readonly #queue: DiskQueue;
  readonly #guard: RealPathGuard;
  readonly #fd: number;
  readonly #lossy: boolean;
  #path: string;
  #size: number;
  #closed = false;
  #held: Held[] = [];
  /** Whether the queue has had an operation of this file. */
  #wasQueued = false;
  #pin: PinnedFile | null = null;
  /** The end of the last write to a pinned file, until it is announced. */
  #newEnd: FileEnd | null = null;

  constructor(queue: DiskQueue, guard: RealPathGuard, fd: number, path: string, lossy: boolean) {
    this.#queue = queue;
    this.#guard = guard;
    this.#fd = fd;
    this.#path = path;
    this.#lossy = lossy;
    this.#size = fstatSync(fd).size;
  }

  get path(): string {
    return this.#path;
  }

  get size(): number {
    return this.#size;
  }

  pinContent(size: number, finalPath = this.#path): Unpin {
    const pin = this.#guard.pinFile(this.#path, { size, finalPath, mayVanish: true });
    this.#pin = pin;
    return () => this.#guard.unpin(pin);
  }

  write(offset: number, chunks: readonly Buffer[]): void {
    this.#ready();
    if (this.#pin !== null) this.#newEnd = endOf(offset, chunks) ?? this.#newEnd;
    this.#queue.write(this.#fd, offset, chunks);
    let end = offset;
    for (const chunk of chunks) end += chunk.length;
    if (end > this.#size && end > offset) this.#size = end;
  }

  truncate(length: number): void {
    this.#ready();
    this.#queue.push(OP_TRUNCATE, this.#fd, length, 0, null, null);
    this.#size = length;
  }

  sync(cb: SyncCallback, note?: SyncNote): void {
    this.#ready();
    const done = this.#guarded(cb, this.#newEnd);
    if (note === undefined) {
      this.#queue.push(OP_SYNC, this.#fd, -1, 0, null, done);
    } else {
      const file = note.file as RealFile;
      assert(file instanceof RealFile && file.#queue === this.#queue, 'a note goes to a file of the same disk');
      file.#ready();
      this.#queue.push(OP_SYNC, this.#fd, file.#fd, note.offset, note.bytes, done);
      file.#size = Math.max(file.#size, note.offset + note.bytes.length);
    }
    this.#announceEnd();
    this.#queue.publish();
  }

  flushed(cb: IoCallback): void {
    this.#ready();
    // A lossy disk has not written anything yet.
    this.#queue.push(OP_FLUSHED, this.#fd, 0, 0, null, this.#lossy ? cb : this.#guarded(cb, this.#newEnd));
    if (!this.#lossy) this.#announceEnd();
    this.#queue.publish();
  }

  /** Makes an operation on a pinned file fail if the member has halted meanwhile, since the file may then lack what was written. */
  #guarded(cb: SyncCallback, end: FileEnd | null): SyncCallback {
    const pin = this.#pin;
    if (pin === null) return cb;
    return (err, diskMs) => {
      const failure = err ?? this.#guard.rejection;
      // After an error of the disk, the content is unknown.
      if (failure !== null) this.#guard.unpin(pin);
      else if (end !== null) pin.end.confirm(end);
      cb(failure, diskMs);
    };
  }

  #announceEnd(): void {
    if (this.#newEnd !== null) this.#pin?.end.announce(this.#newEnd);
    this.#newEnd = null;
  }

  rename(to: string): void {
    this.#ready();
    assert(dirname(to) === dirname(this.#path), () => `rename out of the directory: ${this.#path} to ${to}`);
    // Freeing a large file can take 100 ms. Kept open, a replaced one is freed in libuv's pool and not ahead of the log's writes.
    const guard = this.#guard;
    const replaced = openIfPossible(guard.real(to));
    this.#queue.pushJson(OP_RENAME, this.#fd, [guard.real(this.#path), guard.real(to), guard.above(dirname(to))]);
    if (replaced >= 0) this.flushed(() => close(replaced, () => {}));
    this.#path = to;
  }

  syncDir(): void {
    this.#ready();
    this.#queue.pushJson(OP_SYNC_DIR, this.#fd, this.#guard.real(dirname(this.#path)));
  }

  after(other: DiskFile): void {
    const file = other as RealFile;
    assert(file instanceof RealFile && file.#queue === this.#queue, 'files of one disk fail together');
    this.#ready();
    // The descriptor of a closed file may be another file's by now.
    if (!file.#closed && file.#wasQueued) this.#queue.push(OP_AFTER, this.#fd, file.#fd, 0, null, null);
  }

  close(cb?: IoCallback): void {
    const isDone = cb === undefined && !this.#wasQueued;
    if (isDone) this.#release();
    else this.#ready();
    this.#closed = true;
    // Closed at once if nothing is pending: Windows neither replaces an open file nor renames its folder.
    if (isDone) return this.#call(closeSync);
    this.#queue.push(OP_CLOSE, this.#fd, 0, 0, null, (err) => {
      this.#call(closeSync);
      cb?.(err);
    });
    this.#queue.publish();
  }

  writeSync(offset: number, chunk: Buffer): void {
    assert(!this.#closed, () => `${this.#path} is closed`);
    if (this.#lossy) this.#held.push({ offset, bytes: Buffer.from(chunk) });
    else this.#writeAll(offset, chunk);
    this.#size = Math.max(this.#size, offset + chunk.length);
  }

  truncateSync(length: number): void {
    assert(!this.#closed, () => `${this.#path} is closed`);
    if (this.#lossy) this.#held.push({ offset: length, bytes: null });
    else this.#call((fd) => ftruncateSync(fd, length));
    this.#size = length;
  }

  syncSync(): void {
    this.#release();
    this.#call(fdatasyncSync);
  }

  /** Prepares for a queued operation, which must follow the synchronous ones. */
  #ready(): void {
    this.#release();
    if (!this.#wasQueued) this.#queue.pushJson(OP_NAME, this.#fd, this.#path);
    this.#wasQueued = true;
  }

  #release(): void {
    assert(!this.#closed, () => `${this.#path} is closed`);
    if (this.#held.length === 0) return;
    for (const op of this.#held) {
      if (op.bytes === null) this.#call((fd) => ftruncateSync(fd, op.offset));
      else this.#writeAll(op.offset, op.bytes);
    }
    this.#held = [];
  }

  #writeAll(offset: number, chunk: Buffer): void {
    this.#call((fd) => {
      for (let at = 0; at < chunk.length; ) at += writeSync(fd, chunk, at, chunk.length - at, offset + at);
    });
  }

  #call(work: (fd: number) => void): void {
    onFile(this.#path, () => work(this.#fd));
  }
}

/** @returns a file descriptor, or -1 */
function openIfPossible(path: string): number {
  try {
    // Windows does not replace an open file.
    return process.platform === 'win32' ? -1 : openSync(path, 'r');
  } catch {
    return -1;
  }
}
