import { Age } from '../../../base/memory/index.js';
import { diskTimes } from '../../../base/util/collections/histogram.js';
import type {
  Clock,
  Env,
  IoCallback,
  KvBatch,
  KvStore,
  TimerHandle,
  Timers,
} from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { BatchFill } from './batch-fill.js';
import { Bucket } from './bucket.js';
import type { Counters } from './counters.js';
import { be64, NOWHERE_GTE, NOWHERE_LT } from './counters.js';
import { BackendError } from './errors.js';
import { startFlush, writeFlush } from './flush-batch.js';
import type { Layer } from './layer.js';
import type { Loaded } from './load.js';
import type { BackendOptions } from './options.js';
import type { Overlay } from './overlay.js';
import { rowCrc } from './row.js';

/** Once LevelDB's log, and so its memtable, holds this many bytes, they are written to a table after REST_MS without a flush, or when old. */
const REST_BYTES = 2 << 20;
const REST_MS = 2000;
/** No member's memtable is larger. So once this many bytes have followed a row, LevelDB has itself written the row to a table. */
export const MEMTABLE_BYTES_MAX = 8 << 20;
/**
 * Once this many bytes of rows are waiting, a flush waits only a tenth of its usual time. The fixed costs of a flush no longer matter at
 * that size, and rows that stay in memory for long are freed only by a full garbage collection.
 */
const HURRY_BYTES = 256 << 10;
const HURRY_PART = 1 / 10;

export type Done = (err: BackendError | null) => void;

/** State as of the last closed apply, which a flush makes durable with the rows. */
export interface AppliedState {
  readonly counters: Omit<Counters, 'format' | 'flush' | 'window'>;
  readonly confState: Buffer | undefined;
}

/** Backend as its flusher sees it. */
export interface FlusherOwner {
  /** Whether an apply is open. Its rows must not be flushed before the apply is closed. */
  isApplying(): boolean;
  state(): AppliedState;
  beforeFlush(proceed: IoCallback): void;
  onFlushed(index: number, term: number): void;
  /** Called after each flush: the overlay has become smaller. */
  onRoom(): void;
  onError(err: BackendError): void;
}

/**
 * Moves the rows of the overlay to the store, a while after an apply or once the overlay is large. At most one flush is in flight. A flush
 * is one synced batch, which includes the counters of the state that it makes durable.
 */
export class Flusher {
  readonly commits = diskTimes();
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #log: Logger;
  readonly #options: BackendOptions;
  readonly #overlay: Overlay;
  readonly #owner: FlusherOwner;
  readonly #fill: BatchFill;
  #store: KvStore;
  /** Counters of the last durable flush. */
  #flushed: Counters;
  #flushedConfState: Buffer | undefined;
  /** Last flush known to be in LevelDB's tables, not only in its log. */
  #tableFlush: number;
  #movingLog = false;
  /** Bytes of all flushes so far, and their total when we last made LevelDB write its log to a table. */
  #totalBytes = 0;
  #movedBytes = 0;
  readonly #age = new Age('memtable');
  #restTimer: TimerHandle | null = null;

  /** Whether an apply was closed since the last freeze. */
  #dirty = false;
  #wanted = false;
  #timer: TimerHandle | null = null;
  /** Whether the flush timer was shortened because HURRY_BYTES of rows are waiting. */
  #isHurried = false;
  /** Callbacks for the end of the flush in flight, and of the next one. */
  #inFlightWaiters: Done[] = [];
  #nextWaiters: Done[] = [];
  #idleWaiters: (() => void)[] = [];
  #failed: BackendError | null = null;
  #paused = false;
  #closed = false;

  constructor(env: Env, loaded: Loaded, overlay: Overlay, options: BackendOptions, owner: FlusherOwner) {
    this.#clock = env.clock;
    this.#timers = env.timers;
    this.#log = env.log.with({ caller: 'store/storage/backend/flusher.ts' });
    this.#options = options;
    this.#overlay = overlay;
    this.#owner = owner;
    this.#fill = new BatchFill(env.timers, options.sliceRows);
    this.#store = loaded.store;
    this.#flushed = loaded.counters;
    this.#flushedConfState = loaded.confState;
    // LevelDB writes its logs to tables when it opens a store.
    this.#tableFlush = loaded.counters.flush;
  }

  /** Counters of the last durable flush. */
  get flushed(): Counters {
    return this.#flushed;
  }

  /** ConfState as of the last durable flush. */
  get flushedConfState(): Buffer | undefined {
    return this.#flushedConfState;
  }

  /** Whether there are closed applies that no flush has started to write. */
  get isDirty(): boolean {
    return this.#dirty;
  }

  /** Error of the flush that failed, or null. No flush runs after a failure. */
  get failed(): BackendError | null {
    return this.#failed;
  }

  /** Called when an apply is closed, or when the counters have changed outside an apply. */
  applied(): void {
    this.#dirty = true;
    if (this.#overlay.activeBytes >= this.#options.flushBytes) this.#wanted = true;
    this.#continue();
  }

  /** Flushes everything applied so far, and calls back when it is durable. */
  flush(cb?: Done): void {
    if (this.#failed !== null || this.#closed) {
      const err = this.#failed ?? new BackendError('ERR_CLOSED', 'backend: closed');
      if (cb !== undefined) this.#timers.defer(() => cb(err));
      return;
    }
    if (this.#dirty || this.#owner.isApplying()) {
      if (cb !== undefined) this.#nextWaiters.push(cb);
      this.#wanted = true;
      this.#maybeFlush();
    } else if (cb !== undefined) {
      if (this.#overlay.flushing) this.#inFlightWaiters.push(cb);
      else this.#timers.defer(() => cb(null));
    }
  }

  /** Calls `fn` in a later turn, once no flush is in flight. */
  whenIdle(fn: () => void): void {
    const check = (): void => {
      if (this.#overlay.flushing && this.#failed === null) this.#idleWaiters.push(check);
      else fn();
    };
    this.#timers.defer(check);
  }

  /** Begins no flush until `resume`, while the store is replaced. */
  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#continue();
  }

  /**
   * Continues with another store, which has everything that was applied.
   * @returns the callbacks of the next flush, which is not needed any more
   */
  restart(loaded: Loaded): Done[] {
    this.#store = loaded.store;
    this.#flushed = loaded.counters;
    this.#flushedConfState = loaded.confState;
    this.#tableFlush = loaded.counters.flush;
    this.#dirty = false;
    this.#wanted = false;
    this.#clearTimers();
    const waiters = this.#nextWaiters;
    this.#nextWaiters = [];
    return waiters;
  }

  /** Refuses further calls of `flush`. Flushes that were requested earlier still run. */
  close(): void {
    this.#closed = true;
    this.#clearTimers();
  }

  /** Fails the flushes that will never begin, because the store closes within an apply or a swap. */
  abandon(): void {
    for (const cb of this.#nextWaiters.splice(0)) cb(new BackendError('ERR_CLOSED', 'backend: closed'));
  }

  #continue(): void {
    if (this.#wanted) return this.#maybeFlush();
    if (!this.#dirty || this.#overlay.flushing) return;
    const hasMany = this.#overlay.activeBytes >= HURRY_BYTES;
    if (this.#timer !== null && hasMany === this.#isHurried) return;
    this.#isHurried = hasMany;
    this.#armTimer(this.#options.flushMs * (hasMany ? HURRY_PART : 1));
  }

  #armTimer(ms: number): void {
    if (this.#timer !== null) this.#timers.clear(this.#timer);
    this.#timer = this.#timers.set(ms, () => {
      this.#timer = null;
      this.#wanted = true;
      this.#maybeFlush();
    });
  }

  #clearTimers(): void {
    if (this.#timer !== null) this.#timers.clear(this.#timer);
    if (this.#restTimer !== null) this.#timers.clear(this.#restTimer);
    this.#timer = null;
    this.#restTimer = null;
  }

  #maybeFlush(): void {
    if (this.#overlay.flushing || this.#owner.isApplying() || !this.#dirty || this.#paused || this.#failed !== null)
      return;
    this.#wanted = false;
    this.#dirty = false;
    this.#clearTimers();
    const { counters: state, confState } = this.#owner.state();
    this.#totalBytes += this.#overlay.activeBytes;
    const layer = this.#overlay.freeze();
    this.#inFlightWaiters = this.#nextWaiters;
    this.#nextWaiters = [];
    const counters: Counters = {
      format: this.#flushed.format,
      flush: this.#flushed.flush + 1,
      window: Math.max(this.#flushed.window, this.#tableFlush + 1),
      ...state,
    };
    // Keep index and term readable like other rows while the batch is in flight.
    if (counters.index > 0) {
      setMeta(layer, 'consistent_index', be64(counters.index));
      setMeta(layer, 'term', be64(counters.term));
    }
    this.#owner.beforeFlush((err) => {
      if (err !== null) return this.#timers.defer(() => this.#done(err, counters, confState));
      const batch = startFlush(this.#store);
      this.#fill.fill(batch, layer.lists(), () => this.#write(batch, counters, confState));
    });
  }

  #write(batch: KvBatch, counters: Counters, confState: Buffer | undefined): void {
    const content = { counters, before: this.#flushed.window };
    writeFlush(batch, content, this.commits, (err) => this.#done(err, counters, confState));
  }

  #done(err: Error | null, counters: Counters, confState: Buffer | undefined): void {
    const waiters = this.#inFlightWaiters;
    this.#inFlightWaiters = [];
    if (err !== null) {
      this.#fail(BackendError.from(err, `backend: flush ${counters.flush}`), waiters);
      return;
    }
    this.#overlay.thaw();
    this.#flushed = counters;
    this.#flushedConfState = confState;
    this.#maybeMoveLog();
    this.#runIdle();
    this.#owner.onFlushed(counters.index, counters.term);
    for (const cb of waiters) cb(null);
    this.#owner.onRoom();
    if (this.#overlay.activeBytes >= this.#options.flushBytes) this.#wanted = true;
    if (this.#wanted || !this.#closed) this.#continue();
  }

  #runIdle(): void {
    const idle = this.#idleWaiters;
    this.#idleWaiters = [];
    for (const fn of idle) fn();
  }

  /** Ends flushing after a failure. There is no retry: the kernel may have marked lost pages as clean. */
  #fail(err: BackendError, waiters: Done[]): void {
    this.#failed = err;
    this.#clearTimers();
    const all = waiters.concat(this.#nextWaiters);
    this.#nextWaiters = [];
    this.#log.error('backend flush failed', { error: err.message });
    this.#owner.onError(err);
    for (const cb of all) cb(err);
    this.#runIdle();
  }

  /**
   * Makes LevelDB write its log to a table once many number rows have accumulated, since a number row can be removed only when its flush is
   * in a table. It does the same with rows that have been in the memtable for long, which frees memory and shortens the next start.
   */
  #maybeMoveLog(): void {
    const { flush, window } = this.#flushed;
    const hasManyNumbers = flush - Math.max(window, this.#tableFlush + 1) >= this.#options.numbersMax;
    const hasManyRows = this.#totalBytes - this.#movedBytes >= REST_BYTES && !this.#closed;
    this.#age.tick(this.#clock.now(), this.#totalBytes);
    const { old } = this.#age;
    const hasOldRows = old > this.#movedBytes && this.#totalBytes - old < MEMTABLE_BYTES_MAX;
    if (hasManyNumbers || (hasManyRows && hasOldRows && !this.#paused)) this.#moveLog();
    else if (hasManyRows) {
      this.#restTimer = this.#timers.set(REST_MS, () => {
        this.#restTimer = null;
        if (!this.#paused) this.#moveLog();
      });
    }
  }

  #moveLog(): void {
    if (this.#movingLog) return;
    this.#movingLog = true;
    this.#movedBytes = this.#totalBytes;
    const { flush } = this.#flushed;
    const store = this.#store;
    store.compactRange(NOWHERE_GTE, NOWHERE_LT, (err) => {
      this.#movingLog = false;
      // Ignore a failure, which only keeps more number rows. A broken store fails at the next flush.
      if (err === null && store === this.#store) this.#tableFlush = flush;
    });
  }
}

function setMeta(layer: Layer, id: string, value: Buffer): void {
  const key = Buffer.from(id, 'latin1');
  layer.set(Bucket.meta, key, value, rowCrc(Bucket.meta, key, value) | 0);
}
