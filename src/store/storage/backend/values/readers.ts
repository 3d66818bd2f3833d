import type { Timers } from '../../../../base/util/interfaces/env.js';

/** How long the collector waits for a reader. After that, the collector skips the files that this reader holds. */
const READER_WAIT_MS = 1000;

/** Readers that began while the store had the same value files. */
export interface Epoch {
  /** Rises with each epoch. */
  readonly order: number;
  /** A snapshot may stay open for as long as a slow client takes, and has an epoch of its own. */
  readonly isSnapshot: boolean;
  readers: number;
  /** Whether these readers have outlasted READER_WAIT_MS, so that nothing waits for them again. */
  isLate: boolean;
}

/**
 * Tracks which readers may still have pointers to a value file. A file is in use from one mark to another, and only the readers that began
 * between those marks keep the file on disk. So a slow reader does not keep files that were created after it began.
 */
export class Readers {
  /** Called when the last reader of a past epoch has ended. */
  onEnded: (epoch: Epoch) => void = () => {};
  readonly #timers: Timers;
  #now: Epoch = newEpoch(0, false);
  /** Earlier epochs that still have readers. */
  readonly #past = new Set<Epoch>();
  readonly #waiting = new Set<() => void>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get hasLate(): boolean {
    return [...this.#past].some(({ isLate }) => isLate);
  }

  /** Adds a reader to an epoch, by default the current one, until `release`. */
  hold(epoch: Epoch = this.#now): Epoch {
    epoch.readers++;
    return epoch;
  }

  holdForSnapshot(): Epoch {
    this.#begin(true);
    const epoch = this.hold();
    this.#begin(false);
    return epoch;
  }

  release(epoch: Epoch): void {
    if (--epoch.readers > 0 || !this.#past.delete(epoch)) return;
    this.onEnded(epoch);
    for (const check of [...this.#waiting]) check();
  }

  /** Begins a new epoch and returns its order, the mark. Earlier readers have a lower order, and later readers at least this order. */
  mark(): number {
    return this.#begin(false);
  }

  /** Returns the epochs with readers that began between two marks. */
  between(since: number, until: number): Epoch[] {
    return [...this.#past].filter(({ order }) => order >= since && order < until);
  }

  /** Calls back, possibly at once, when the readers from before a mark have ended or are late. */
  wait(until: number, cb: () => void): void {
    const awaited = () => this.between(0, until).filter(({ isLate }) => !isLate);
    if (awaited().length === 0) return cb();
    const timer = this.#timers.set(READER_WAIT_MS, () => {
      for (const epoch of awaited()) epoch.isLate = true;
      for (const check of [...this.#waiting]) check();
    });
    this.#when(
      () => awaited().length === 0,
      () => {
        this.#timers.clear(timer);
        cb();
      },
    );
  }

  /** Calls back, possibly at once, when all readers so far have ended, however long that takes. */
  whenEnded(cb: () => void): void {
    const until = this.mark();
    this.#when(() => this.between(0, until).length === 0, cb);
  }

  #when(isDue: () => boolean, cb: () => void): void {
    const check = (): void => {
      if (isDue() && this.#waiting.delete(check)) cb();
    };
    this.#waiting.add(check);
    check();
  }

  #begin(isSnapshot: boolean): number {
    if (this.#now.readers > 0) this.#past.add(this.#now);
    this.#now = newEpoch(this.#now.order + 1, isSnapshot);
    return this.#now.order;
  }
}

function newEpoch(order: number, isSnapshot: boolean): Epoch {
  return { order, isSnapshot, readers: 0, isLate: false };
}
