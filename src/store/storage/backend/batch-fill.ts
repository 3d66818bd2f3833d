import type { KvBatch, Timers } from '../../../base/util/interfaces/env.js';
import type { RowList } from './layer.js';

/** A slice ends at this many bytes, even if it has not reached its row limit. */
const SLICE_BYTES = 1 << 20;

/** Adds rows to a store's batch in slices, one per turn of the event loop, so that a large flush does not block it. */
export class BatchFill {
  readonly #timers: Timers;
  readonly #sliceRows: number;

  /** @param sliceRows maximum number of rows per turn */
  constructor(timers: Timers, sliceRows: number) {
    this.#timers = timers;
    this.#sliceRows = sliceRows;
  }

  /** Adds all rows and calls `done`, possibly before it returns. One call at a time. */
  fill(batch: KvBatch, lists: readonly RowList[], done: () => void, from = 0, at = 0): void {
    let rows = this.#sliceRows;
    let bytes = 0;
    let next = from;
    let i = at;
    for (; next < lists.length; next++, i = 0) {
      const list = lists[next]!;
      for (; i < list.count && rows > 0 && bytes < SLICE_BYTES; i++, rows--) bytes += list.addTo(i, batch);
      if (i < list.count) break;
    }
    if (next >= lists.length) return done();
    this.#timers.defer(() => this.fill(batch, lists, done, next, i));
  }
}
