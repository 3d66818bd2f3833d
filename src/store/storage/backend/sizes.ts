import type { Counters } from './counters.js';
import { INDEX_ROWS, INDEX_ROWS_BYTES } from './counters.js';
import { rowBytes } from './row.js';

/** etcd's database sizes, counted row by row, so that quota, alarms and Status match etcd's. */
export class Sizes {
  /** Sum over rows of key + value + 16, plus 20480. */
  inUse: number;
  /** Maximum of `inUse` since the last defragmentation: etcd's file does not shrink by itself. */
  total: number;
  rowCount: number;

  constructor(c: Pick<Counters, 'sizeInUse' | 'size' | 'rowCount'>) {
    this.inUse = c.sizeInUse;
    this.total = c.size;
    this.rowCount = c.rowCount;
  }

  /** Records that a row's value changed from `old` to `now` bytes. A size of -1 means that the row does not exist. */
  row(keyBytes: number, old: number, now: number): void {
    if (old >= 0) {
      this.inUse -= rowBytes(keyBytes, old);
      this.rowCount--;
    }
    if (now >= 0) {
      this.inUse += rowBytes(keyBytes, now);
      this.rowCount++;
    }
    if (this.inUse > this.total) this.total = this.inUse;
  }

  /** Adds the rows consistent_index and term, which exist from the first apply on. */
  indexRows(): void {
    this.inUse += INDEX_ROWS_BYTES;
    this.rowCount += INDEX_ROWS;
    if (this.inUse > this.total) this.total = this.inUse;
  }
}
