import type { Disk, DiskFile, Env, TimerHandle } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { MvccStore } from '../../mvcc/index.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import { checkpointPath, headerBytes, partPath } from './checkpoint-file.js';
import { CheckpointWriter } from './checkpoint-writer.js';

const CHECK_MS = 1000;
/** Time between checks once the member has been idle for more than IDLE_CHECKS checks. */
const REST_MS = 5000;
/** A member with fewer new rows since the last check counts as idle. */
const IDLE_ROWS = 200;
/** Idle checks in a row before a checkpoint is written. */
const IDLE_CHECKS = 2;
/** A busy member writes a checkpoint early after this many times `checkpointRows` rows, which would add about a second to a restart. */
const MANY_ROWS = 10;
/**
 * An early checkpoint also needs one new row per this many bytes of the last checkpoint. So a large index is written less often, and takes
 * a fixed fraction of the CPU time.
 */
const BYTES_PER_ROW = 160;

export interface CheckpointTuning {
  /** Minimum number of rows written between two checkpoints. */
  readonly checkpointRows: number;
  /** Longest time between checkpoints on a member that is never idle, ms. */
  readonly checkpointIntervalMs: number;
}

/**
 * Writes a checkpoint of the key index when the member is idle, after many rows, or at an interval, so that a restart reads
 * only the newer rows. Checkpoints are optional: a crash leaves the last one or none, and a failure is logged and retried
 * later.
 */
export class IndexCheckpoint {
  readonly #env: Env;
  readonly #disk: Disk;
  readonly #log: Logger;
  readonly #dir: string;
  readonly #backend: StoredBackend;
  readonly #mvcc: MvccStore;
  readonly #storeName: () => string | undefined;
  readonly #tuning: CheckpointTuning;
  #timer: TimerHandle | null = null;
  #busy = false;
  #rowsBefore: number;
  #idleChecks = 0;
  #lastAt: number;
  /** Size of the last checkpoint that this process wrote. */
  #lastBytes = 0;
  #lastFailed = false;

  /** @param storeName returns the name of the current store */
  constructor(
    env: Env,
    dir: string,
    parts: { backend: StoredBackend; mvcc: MvccStore; storeName: () => string | undefined },
    tuning: CheckpointTuning,
  ) {
    this.#env = env;
    this.#disk = env.disk;
    this.#log = env.log.with({ caller: 'store/server/maintenance/index-checkpoint.ts' });
    this.#dir = dir;
    this.#backend = parts.backend;
    this.#mvcc = parts.mvcc;
    this.#storeName = parts.storeName;
    this.#tuning = tuning;
    this.#rowsBefore = parts.mvcc.newRows;
    this.#lastAt = env.clock.now();
    parts.mvcc.onClose = () => {
      if (this.#timer !== null) env.timers.clear(this.#timer);
      this.#timer = null;
    };
    this.#arm();
  }

  #arm(): void {
    const rests = this.#idleChecks > IDLE_CHECKS && !this.#busy;
    const everyMs = Math.min(rests ? REST_MS : CHECK_MS, this.#tuning.checkpointIntervalMs);
    this.#timer = this.#env.timers.set(everyMs, () => {
      this.#check();
      if (!this.#mvcc.closed) this.#arm();
    });
  }

  #check(): void {
    const rows = this.#mvcc.newRows;
    const idle = rows - this.#rowsBefore < IDLE_ROWS;
    this.#rowsBefore = rows;
    this.#idleChecks = idle ? this.#idleChecks + 1 : 0;
    if (this.#busy || rows < this.#tuning.checkpointRows) return;
    const due = this.#env.clock.now() - this.#lastAt >= this.#tuning.checkpointIntervalMs;
    const many = rows >= Math.max(MANY_ROWS * this.#tuning.checkpointRows, this.#lastBytes / BYTES_PER_ROW);
    if (due || (many && !this.#lastFailed) || this.#idleChecks >= IDLE_CHECKS) this.#begin();
  }

  #begin(): void {
    const store = this.#nameOfStore();
    const walk = store === undefined ? null : this.#mvcc.checkpoint();
    if (store === undefined || walk === null) return;
    this.#busy = true;
    let file: DiskFile;
    try {
      const path = partPath(this.#dir);
      if (this.#disk.size(path) >= 0) this.#disk.unlink(path);
      file = this.#disk.open(path, { create: true });
    } catch (err) {
      walk.close();
      return this.#finish((err as Error).message);
    }
    new CheckpointWriter(this.#env, file, walk, this.#mvcc, this.#backend, (header, done) => {
      if (header === null) return this.#finish(done);
      const whole = { ...header, store };
      const failed = (problem: string): void => {
        file.close();
        this.#finish(problem);
      };
      if (this.#nameOfStore() !== store) return failed('the store was replaced meanwhile');
      file.write(0, [headerBytes(whole)]);
      file.sync((err) => {
        if (err !== null) return failed(err.message);
        file.rename(checkpointPath(this.#dir, store));
        file.syncDir();
        file.sync((nameError) => {
          file.close();
          if (nameError !== null) return this.#finish(nameError.message);
          if (!walk.abandoned) this.#mvcc.checkpointed(header.revision);
          this.#rowsBefore = this.#mvcc.newRows;
          this.#lastBytes = header.bytes;
          this.#finish(null);
          this.#log.info('wrote an index checkpoint', { revision: header.revision, bytes: header.bytes });
        });
      });
    }).next();
  }

  /** Returns the name of the current store, or undefined if the name cannot be read. No checkpoint is written in that case. */
  #nameOfStore(): string | undefined {
    try {
      return this.#storeName();
    } catch {
      return undefined;
    }
  }

  #finish(problem: string | null): void {
    this.#busy = false;
    this.#lastFailed = problem !== null;
    this.#lastAt = this.#env.clock.now();
    if (problem !== null) this.#log.warn('could not write an index checkpoint', { reason: problem });
  }
}
