import type { Worker } from 'node:worker_threads';
import { RingBuffer } from '../../util/collections/ring-buffer.js';
import { fileNames } from '../../util/files/file-names.js';
import { errorFrom } from '../../util/files/system-error.js';
import type { SyncCallback } from '../../util/interfaces/env.js';
import { startThread } from '../../util/runtime/thread-options.js';
import { threadProgram } from '../thread-program.js';
import type { DiskReport, DiskShared } from './disk-runner.js';
import {
  DELAY,
  diskRunner,
  HEAD,
  OP_COMPARE,
  OP_FLUSHED,
  OP_STOP,
  OP_WRITE,
  REJECT,
  SLOT_COUNT,
  SLOT_WIDTH,
  TAIL,
  WANT,
} from './disk-runner.js';
import { diskWorker } from './disk-worker.js';
import type { PinnedPath } from './pinned-path.js';
import { findLostPath } from './pinned-path.js';

/** Bytes of the shared data ring. */
const DATA_BYTES = 1 << 20;
/** Longer writes are split into parts of this size, so that the worker writes one part while the next is copied. */
const WRITE_BYTES_MAX = 256 << 10;

/** An operation that waits for room in the rings. */
interface Waiting {
  readonly op: number;
  readonly file: number;
  readonly a: number;
  readonly b: number;
  readonly bytes: Buffer | null;
}

/**
 * Passes operations from the main thread to a disk's worker through shared memory, and calls back in the order of the
 * calls. The worker starts with the first operation. The main thread never waits for these operations, so a disk that hangs
 * does not stop it.
 *
 * Shared memory costs a copy, a few stores and a futex call for each operation, and less CPU than messages: for a write
 * and fdatasync of 400 bytes (Node 20, two cores) 65 us against 72 to 75. The latency is 0.102 ms, against 0.051 ms in
 * the main thread.
 */
export class DiskQueue {
  /** Called when `comparePaths` has found a lost path. */
  onSuspicion: () => void = () => {};
  /** Called when a file lacks the end that was announced with this id, ahead of the callback of the sync that has found it. */
  onLostEnd: (id: number) => void = () => {};
  #worker: Worker | null = null;
  readonly #shared: DiskShared;
  readonly #data = Buffer.from(new SharedArrayBuffer(DATA_BYTES));
  /** Operations put into the ring, as an int32. `publish` copies it to `control[TAIL]`. */
  #tail = 0;
  /** Total bytes put into the data ring, including gaps at its end. */
  #dataTail = 0;
  /** #dataTail after the operation of each slot. */
  readonly #dataEnds = new Float64Array(SLOT_COUNT);
  readonly #waiting = new RingBuffer<Waiting>();
  readonly #callbacks = new RingBuffer<SyncCallback>();
  /** Error that ended the worker. All operations fail with it. */
  #dead: Error | null = null;
  #onStopped: (() => void) | null = null;

  constructor(options: { lossy: boolean }) {
    this.#shared = {
      control: new Int32Array(new SharedArrayBuffer(64)),
      slots: new Float64Array(new SharedArrayBuffer(SLOT_COUNT * SLOT_WIDTH * 8)),
      data: new Uint8Array(this.#data.buffer),
      lossy: options.lossy,
    };
  }

  /**
   * Queues an operation. Call publish() afterwards if there is a callback. Do not change the bytes before the next callback
   * of this file.
   */
  push(op: number, file: number, a: number, b: number, bytes: Buffer | null, cb: SyncCallback | null): void {
    if (cb !== null) this.#callbacks.push(cb);
    if (this.#waiting.length > 0 || !this.#put(op, file, a, b, bytes)) this.#waiting.push({ op, file, a, b, bytes });
  }

  /** Queues an operation with an argument that is no number. */
  pushJson(op: number, file: number, value: unknown): void {
    this.push(op, file, 0, 0, Buffer.from(JSON.stringify(value)), null);
  }

  /** Queues a write of adjacent chunks, as one operation if their total is at most WRITE_BYTES_MAX. */
  write(file: number, offset: number, chunks: readonly Buffer[]): void {
    let total = 0;
    for (const chunk of chunks) total += chunk.length;
    if (total === 0) return;
    if (chunks.length > 1 && total <= WRITE_BYTES_MAX && this.#waiting.length === 0) {
      const at = this.#reserve(total);
      if (at >= 0) {
        let p = at;
        for (const chunk of chunks) {
          this.#copy(chunk, p);
          p += chunk.length;
        }
        this.#fill(OP_WRITE, file, offset, 0, at, total);
        return;
      }
    }
    let to = offset;
    for (const chunk of chunks) {
      for (let from = 0; from < chunk.length; from += WRITE_BYTES_MAX) {
        const part = chunk.length <= WRITE_BYTES_MAX ? chunk : chunk.subarray(from, from + WRITE_BYTES_MAX);
        this.push(OP_WRITE, file, to, 0, part, null);
        to += part.length;
      }
    }
  }

  /** Starts the queued operations. Without a callback they can wait for the next publish(). */
  publish(): void {
    this.#worker ??= this.#start();
    // A pending callback keeps the process alive.
    this.#worker.ref();
    if (this.#dead !== null) setImmediate(() => this.#failAll());
    this.#wakeWorker();
    if (this.#waiting.length > 0) this.#drain();
  }

  /** Makes each fdatasync take longer. A change also ends the delay that is in progress. */
  delaySyncs(delayMs: number): void {
    const { control } = this.#shared;
    if (Atomics.exchange(control, DELAY, delayMs) !== delayMs) Atomics.notify(control, DELAY);
  }

  /** Compares pins with their paths, and files with their ends. Without a callback, only a loss wakes the main thread. */
  comparePaths(pins: readonly PinnedPath[], cb?: SyncCallback): void {
    this.pushJson(OP_COMPARE, -1, pins);
    if (cb !== undefined) this.push(OP_FLUSHED, -1, 0, 0, null, cb);
    this.publish();
  }

  /** Fails every change that has not begun, including those that are queued. */
  rejectWrites(): void {
    Atomics.store(this.#shared.control, REJECT, 1);
  }

  /** Ends the worker after all queued operations. */
  stop(cb: () => void): void {
    const wasNeverUsed = this.#worker === null && this.#tail === 0;
    if (this.#dead !== null || wasNeverUsed) {
      queueMicrotask(cb);
      return;
    }
    this.#onStopped = cb;
    this.push(OP_STOP, 0, 0, 0, null, null);
    this.publish();
  }

  #wakeWorker(): void {
    const { control } = this.#shared;
    if (control[TAIL] === this.#tail) return;
    Atomics.store(control, TAIL, this.#tail);
    Atomics.notify(control, TAIL);
  }

  #start(): Worker {
    const worker = startThread(threadProgram(diskWorker, diskRunner, fileNames, findLostPath), {
      workerData: this.#shared,
      trackUnmanagedFds: false,
      resourceLimits: { maxYoungGenerationSizeMb: 2, maxOldGenerationSizeMb: 64, stackSizeMb: 1 },
    });
    worker.on('message', (report: DiskReport | DiskReport[]) => this.#onReport(report));
    worker.on('error', (err: Error) => this.#onDeath(err));
    worker.on('exit', () => {
      if (this.#onStopped === null) this.#onDeath(new Error('ended unexpectedly'));
      else this.#onStopped();
    });
    // After the listener for messages, which would undo it.
    worker.unref();
    return worker;
  }

  #put(op: number, file: number, a: number, b: number, bytes: Buffer | null): boolean {
    const length = bytes === null ? 0 : bytes.length;
    const at = this.#reserve(length);
    if (at < 0) return false;
    if (bytes !== null) this.#copy(bytes, at);
    this.#fill(op, file, a, b, at, length);
    return true;
  }

  /** Copies into the data ring. `set` and `copy` move bytes into shared memory one by one, ten times as slowly. */
  #copy(bytes: Buffer, at: number): void {
    if (bytes.length > 0) this.#data.fill(bytes, at, at + bytes.length);
  }

  /** Reserves `length` contiguous bytes. @returns their position in the data ring; -1 if a ring is full */
  #reserve(length: number): number {
    const head = Atomics.load(this.#shared.control, HEAD);
    const queued = (this.#tail - head) | 0;
    if (queued >= SLOT_COUNT) return -1;
    // Data of completed operations is free again.
    const freed = queued === 0 ? this.#dataTail : this.#dataStart(head);
    let start = this.#dataTail;
    const room = DATA_BYTES - (start % DATA_BYTES);
    if (room < length) start += room;
    if (start + length - freed > DATA_BYTES) return -1;
    this.#dataTail = start + length;
    return start % DATA_BYTES;
  }

  /** #dataTail before the operation with this number. */
  #dataStart(at: number): number {
    return this.#dataEnds[((at - 1) >>> 0) % SLOT_COUNT]!;
  }

  #fill(op: number, file: number, a: number, b: number, at: number, length: number): void {
    const index = (this.#tail >>> 0) % SLOT_COUNT;
    const slots = this.#shared.slots;
    const s = index * SLOT_WIDTH;
    slots[s] = op;
    slots[s + 1] = file;
    slots[s + 2] = a;
    slots[s + 3] = b;
    slots[s + 4] = at;
    slots[s + 5] = length;
    this.#dataEnds[index] = this.#dataTail;
    this.#tail = (this.#tail + 1) | 0;
  }

  /** Moves waiting operations into the rings while there is room. The worker's next report calls it again. */
  #drain(): void {
    const control = this.#shared.control;
    for (;;) {
      // Set WANT before reading HEAD: either the worker sees it and reports, or we see the room.
      Atomics.store(control, WANT, 1);
      const w = this.#waiting.peek();
      if (w === undefined || !this.#put(w.op, w.file, w.a, w.b, w.bytes)) break;
      this.#waiting.shift();
    }
    if (this.#waiting.length === 0) Atomics.store(control, WANT, 0);
    this.#wakeWorker();
  }

  #onReport(report: DiskReport | DiskReport[]): void {
    if (this.#waiting.length > 0) this.publish();
    if (Array.isArray(report)) for (const one of report) this.#complete(one);
    else this.#complete(report);
    if (this.#callbacks.length === 0 && this.#waiting.length === 0 && this.#onStopped === null) this.#worker?.unref();
  }

  #complete(report: DiskReport): void {
    if (report === 'suspicion') {
      this.onSuspicion();
    } else if (typeof report === 'number' && report < 0) {
      this.#callBack(null, -report);
    } else if (typeof report === 'number') {
      for (let i = 0; i < report; i++) this.#callBack(null);
    } else if ('lostEnd' in report) {
      this.onLostEnd(report.lostEnd);
    } else {
      this.#callBack(errorFrom(report.error, report.path));
    }
  }

  #callBack(err: Error | null, diskMs?: number): void {
    this.#callbacks.shift()!(err, diskMs);
  }

  #onDeath(err: Error): void {
    if (this.#dead !== null) return;
    this.#dead = Object.assign(new Error(`disk thread: ${err.message}`), { code: 'EIO', cause: err });
    this.#failAll();
  }

  #failAll(): void {
    for (let cb = this.#callbacks.shift(); cb !== undefined; cb = this.#callbacks.shift()) cb(this.#dead);
  }
}
