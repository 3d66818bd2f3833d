import type { KvStore } from '../../../base/util/env.js';
import type { Logger } from '../../../base/util/log.js';

interface Range {
  readonly store: KvStore;
  readonly gte: Buffer;
  readonly lt: Buffer;
}

/**
 * Compacts the store over deleted rows, one range at a time: LevelDB has one thread for it, and further calls would
 * only block threads of the pool. Ranges requested meanwhile are merged into one.
 */
export class Reclaimer {
  readonly #log: Logger;
  #busy = false;
  #stopped = false;
  #next: Range | null = null;
  /** Range that was asked for while each open snapshot kept its rows. */
  readonly #holds = new Set<{ range: Range | null }>();

  constructor(log: Logger) {
    this.#log = log;
  }

  reclaim(store: KvStore, gte: Buffer, lt: Buffer): void {
    const range = { store, gte, lt };
    for (const hold of this.#holds) hold.range = merged(hold.range, range);
    this.#run(range);
  }

  /** Notes an open snapshot. @returns the function to call at its close, which repeats the work that it spoiled */
  hold(): () => void {
    const hold: { range: Range | null } = { range: null };
    this.#holds.add(hold);
    return () => {
      if (this.#holds.delete(hold) && hold.range !== null) this.#run(hold.range);
    };
  }

  #run(range: Range): void {
    if (this.#stopped) return;
    if (this.#busy) {
      this.#next = merged(this.#next, range);
      return;
    }
    const { store, gte, lt } = range;
    this.#busy = true;
    store.compactRange(gte, lt, (err) => {
      this.#busy = false;
      if (err !== null) this.#log.warn('backend could not reclaim space', { error: err.message });
      const next = this.#next;
      this.#next = null;
      if (next !== null) this.#run(next);
    });
  }

  /** Starts no further compaction, as the stores are about to close. */
  stop(): void {
    this.#stopped = true;
  }

  /** Drops the pending range of a store that is being replaced. */
  leave(store: KvStore): void {
    if (this.#next?.store === store) this.#next = null;
    this.#holds.clear();
  }
}

function merged(earlier: Range | null, range: Range): Range {
  if (earlier?.store !== range.store) return range;
  const { store, gte, lt } = range;
  return {
    store,
    gte: earlier.gte.compare(gte) < 0 ? earlier.gte : gte,
    lt: earlier.lt.compare(lt) > 0 ? earlier.lt : lt,
  };
}
