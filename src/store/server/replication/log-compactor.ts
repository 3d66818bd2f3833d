import type { Env } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { StoredBackend } from '../../storage/backend/index.js';
import type { Wal } from '../../storage/wal/index.js';
import { parseConfState } from '../state/conf-changes.js';
import { walSnapshot } from './wal-snapshot.js';

export interface LogCompactorOptions {
  /** Entries applied between compactions. */
  readonly snapshotCount: number;
  /** Entries kept for members that lag. */
  readonly snapshotCatchUpEntries: number;
}

/** The log as the compactor sees it, including the entries that are no longer in memory (trimmed-log.ts). */
interface Log {
  readonly logBytes: number;
  readonly appliedIndex: number;
  readonly firstIndex: number;
  compact(index: number): void;
}

/** A log of more bytes than this is compacted early, and keeps fewer entries for lagging members. */
const LOG_BYTES_MAX = 64 << 20;

/** Minimum number of entries to keep, whatever their size. */
const KEPT_MIN = 16;

/**
 * Truncates the raft log up to the state that is durable in the backend. Order: flush the backend, record that in the WAL,
 * then drop entries in memory and old segments. So each entry is in the log or in the durable backend at any time.
 */
export class LogCompactor {
  readonly #raftLog: Log;
  readonly #backend: StoredBackend;
  readonly #wal: Wal;
  readonly #kept: { readonly neededAfter: number };
  readonly #options: LogCompactorOptions;
  readonly #log: Logger;
  readonly #env: Pick<Env, 'fatal'>;
  #last: number;
  #busy = false;
  #stopped = false;

  constructor(
    parts: {
      raftLog: Log;
      backend: StoredBackend;
      wal: Wal;
      kept: { readonly neededAfter: number };
      log: Logger;
      env: Pick<Env, 'fatal'>;
    },
    options: LogCompactorOptions,
  ) {
    this.#raftLog = parts.raftLog;
    this.#backend = parts.backend;
    this.#wal = parts.wal;
    this.#kept = parts.kept;
    this.#options = options;
    this.#log = parts.log;
    this.#env = parts.env;
    this.#last = parts.backend.appliedIndex;
  }

  /** Starts a compaction if one is due; called after each turn. */
  check(): void {
    if (this.#busy) return;
    const due = this.#backend.appliedIndex - this.#last >= this.#options.snapshotCount;
    if (!due && !this.#tooBig()) return;
    this.#busy = true;
    this.#backend.flush((flushError) => {
      if (this.#stopped) return;
      if (flushError !== null) return this.#env.fatal(flushError);
      const { flushedIndex: index, flushedTerm: term } = this.#backend;
      const confState = parseConfState(this.#backend.flushedConfState);
      this.#wal.saveSnapshot(walSnapshot({ index, term, confState }), (err) => {
        if (err !== null) return this.#env.fatal(err);
        if (this.#stopped) return;
        this.#truncate(index);
        this.#busy = false;
      });
    });
  }

  /** Keeps a flush in flight from touching the log, which is about to be closed. */
  stop(): void {
    this.#stopped = true;
  }

  #tooBig(): boolean {
    const { logBytes, appliedIndex, firstIndex } = this.#raftLog;
    return logBytes > LOG_BYTES_MAX && appliedIndex - firstIndex > 2 * KEPT_MIN;
  }

  #truncate(index: number): void {
    this.#last = index;
    // Keep half of the log, so that a follower that is slightly behind needs no snapshot.
    const half = Math.max(KEPT_MIN, Math.ceil((index - this.#raftLog.firstIndex) / 2));
    const keep = this.#tooBig()
      ? Math.min(half, this.#options.snapshotCatchUpEntries)
      : this.#options.snapshotCatchUpEntries;
    const to = index - keep;
    if (to >= this.#raftLog.firstIndex) this.#raftLog.compact(to);
    this.#wal.release(Math.min(index, this.#kept.neededAfter));
    this.#log.info('saved snapshot', { 'snapshot-index': index });
  }
}
