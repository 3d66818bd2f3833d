import type { IoCallback } from '../../../base/util/interfaces/env.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import { closed } from './errors.js';
import type { ValueStore } from './values/value-store.js';

interface Range {
  readonly store: ValueStore;
  readonly gte: Buffer;
  readonly lt: Buffer;
  /** Estimate of the bytes that the compaction frees. Some of them are freed before the compaction needs disk space. */
  readonly deadBytes: number;
  /** Defragmentations that wait for this range. If there are any, no table may keep a deleted row. */
  readonly purges: readonly IoCallback[];
}

const ALL_ROWS = { gte: Buffer.from([0]), lt: Buffer.from([0xff]), deadBytes: 0 };

/**
 * Frees the space of deleted rows. The value files come first, which may free the disk space that LevelDB needs. LevelDB compacts one range
 * at a time: it has one compaction thread, and further calls would only block threads of the pool. Ranges requested meanwhile are merged
 * into one.
 */
export class Reclaimer {
  readonly #log: Logger;
  /** Returns the error of a disk that is too full for LevelDB's compaction, or null. */
  readonly #checkRoom: (deadBytes: number) => Error | null;
  #busy = false;
  #next: Range | null = null;
  #deferred: Range | null = null;
  /** For each open snapshot, the range that was reclaimed while the snapshot kept its deleted rows on disk. */
  readonly #holds = new Set<{ range: Range | null }>();

  constructor(log: Logger, checkRoom: (deadBytes: number) => Error | null) {
    this.#log = log;
    this.#checkRoom = checkRoom;
  }

  /**
   * @param options unless `isWorthRewriting`, LevelDB compacts this range later, together with the next range that is worth rewriting.
   *   Value files are collected at once in either case
   */
  reclaim(store: ValueStore, gte: Buffer, lt: Buffer, deadBytes: number, options = { isWorthRewriting: true }): void {
    const range = merged(this.#deferred, { store, gte, lt, deadBytes, purges: [] });
    this.#deferred = options.isWorthRewriting ? null : range;
    if (this.#deferred !== null) return store.collect(() => {});
    for (const hold of this.#holds) hold.range = merged(hold.range, range);
    store.collect(() => this.#run(range));
  }

  /** Calls back when no file of the store has a row that was deleted before this call, unless a late reader keeps it. */
  purge(store: ValueStore, cb: IoCallback): void {
    store.purgeValues((err) => (err === null ? this.#run({ store, ...ALL_ROWS, purges: [cb] }) : cb(err)));
  }

  /** Registers an open snapshot. @returns the function to call at its close, which compacts the ranges reclaimed meanwhile again */
  hold(): () => void {
    const hold: { range: Range | null } = { range: null };
    this.#holds.add(hold);
    return () => {
      if (this.#holds.delete(hold) && hold.range !== null) this.#run(hold.range);
    };
  }

  #run(range: Range): void {
    const { store, gte, lt, purges } = range;
    const done: IoCallback = (err) => {
      if (err !== null && !store.isClosing) this.#log.warn('backend could not reclaim space', { error: err.message });
      for (const cb of purges) cb(err);
    };
    if (store.isClosing) return done(closed());
    if (this.#busy) {
      const dropped = this.#next?.store === store ? null : this.#next;
      this.#next = merged(this.#next, range);
      for (const cb of dropped?.purges ?? []) cb(closed());
      return;
    }
    const lack = this.#checkRoom(range.deadBytes);
    if (lack !== null) return done(lack);
    this.#busy = true;
    const compacted: IoCallback = (err) => {
      const next = this.#next;
      this.#busy = false;
      this.#next = null;
      if (next !== null) this.#run(next);
      done(err);
    };
    store.compactRange(gte, lt, compacted, { isThorough: purges.length > 0 });
  }
}

/** Returns a range that covers both ranges. Drops `earlier` if it belongs to a store that was replaced. */
function merged(earlier: Range | null, range: Range): Range {
  if (earlier?.store !== range.store) return range;
  const { store, gte, lt } = range;
  return {
    store,
    gte: earlier.gte.compare(gte) < 0 ? earlier.gte : gte,
    lt: earlier.lt.compare(lt) > 0 ? earlier.lt : lt,
    deadBytes: Math.max(earlier.deadBytes, range.deadBytes),
    purges: [...earlier.purges, ...range.purges],
  };
}
