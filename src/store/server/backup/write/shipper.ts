import { assert } from '../../../../base/util/assert.js';
import { crc32c } from '../../../../base/util/bytes/crc32c.js';
import type { Env } from '../../../../base/util/interfaces/env.js';
import type { ObjectStore } from '../../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../../base/util/time/task.js';
import { runTask, wait } from '../../../../base/util/time/task.js';
import { chunksOf, gather } from '../layout/file-bytes.js';
import type { HistoryMark } from '../layout/layout.js';
import { logName } from '../layout/layout.js';
import { firstObject } from '../layout/listing.js';
import { logFileBytes, writeLogFile } from '../layout/log-file.js';
import type { Coverage } from '../plan/coverage.js';
import type { Clocks } from './clocks.js';
import type { Tail, TailBatch } from './tail.js';

export interface ShipperParts {
  readonly env: Env;
  readonly clocks: Clocks;
  readonly store: ObjectStore;
  readonly tail: Tail;
  /** A file is uploaded without waiting once it would reach this size. */
  readonly fileBytes: number;
}

/** A file of the log that is in the destination. */
export interface Shipped {
  readonly end: HistoryMark;
  /** The file's size before compression. */
  readonly bytes: number;
  readonly isEncrypted: boolean;
}

/**
 * Minimum interval between two small log files. With the time to replace a lost leader, it adds up to the five seconds that
 * docs/store/backup.md promises.
 */
const FILE_EVERY_MS = 2000;
const RETRY_MS = 500;

/** Uploads the applied entries that the backup lacks (`Tail`) into the backup's folder for one history, a file at a time. */
export class Shipper {
  /** Monotonic time at which the upload in flight began; null if there is none. */
  busySince: number | null = null;
  /** Error of the last upload. */
  failure: Error | null = null;
  readonly #parts: ShipperParts;
  readonly #history: string;
  /** Buffer for the file in flight. Later files of a similar size reuse it. */
  #memory = Buffer.alloc(0);
  /** Name of the last file that this member has tried to write. */
  #triedName = '';
  #dueAt = 0;
  #cancel: (() => void) | null = null;

  constructor(parts: ShipperParts, history: string) {
    this.#parts = parts;
    this.#history = history;
  }

  get isDue(): boolean {
    const { env, tail, fileBytes } = this.#parts;
    return env.clock.now() >= this.#dueAt || (tail.bytes >= fileBytes && this.failure === null);
  }

  /** Uploads the oldest batches of the `Tail`. They must follow the entries in the backup without a gap. */
  ship(coverage: Coverage, keys: readonly string[], done: (err: Error | null, file: Shipped | null) => void): void {
    const { env, tail, fileBytes } = this.#parts;
    const start = env.clock.now();
    this.busySince = start;
    this.#cancel = runTask(this.#upload(tail.take(2 * fileBytes), coverage, keys), (err, file) => {
      const retryMs = this.failure === null ? RETRY_MS : FILE_EVERY_MS;
      this.busySince = null;
      this.#dueAt = err === null ? start + FILE_EVERY_MS : env.clock.now() + retryMs;
      this.failure = err;
      done(err, file);
    });
  }

  *#upload(batches: readonly TailBatch[], { shipped, isResumed }: Coverage, keys: readonly string[]): Task<Shipped> {
    const { env, clocks, store } = this.#parts;
    const { first, linkBefore } = batches[0] as TailBatch;
    const end = clocks.mark(batches.at(-1) as TailBatch);
    assert(
      first <= shipped + 1 && shipped < end.index,
      () => `backup: entries ${first} to ${end.index} after ${shipped}`,
    );
    const length = logFileBytes(batches);
    if (this.#memory.length < length || this.#memory.length > 8 * length)
      this.#memory = Buffer.allocUnsafeSlow(Math.ceil(1.25 * length));
    const plain = [
      writeLogFile(this.#memory.subarray(0, length), linkBefore, batches, (batch) => clocks.bounds(batch)),
    ];
    const bytes = yield* gather(chunksOf(env.packer.pack((done) => done(null, plain.pop() ?? null), keys)));
    const isEncrypted = keys.length > 0;
    const sum = { size: bytes.length, crc: crc32c(bytes) >>> 0 };
    const name = logName(this.#history, { ...end, first, isResumed, isEncrypted }, sum);
    // Before a retry, check whether the failed write took effect. A bucket that forbids overwrites would then refuse this name for ever.
    const isStored = name === this.#triedName && (yield* firstObject(store, name))?.name === name;
    this.#triedName = name;
    if (!isStored) yield* wait((done) => store.put(name, bytes, done));
    return { end, bytes: length, isEncrypted };
  }

  close(): void {
    this.#cancel?.();
  }
}
