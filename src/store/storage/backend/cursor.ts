import { assert } from '../../../base/util/assert.js';
import { uint32 } from '../../../base/util/bytes/uint32.js';
import type { KvRow, KvScan, Timers } from '../../../base/util/interfaces/env.js';
import type { BackendCursor } from './backend.js';
import { BackendError } from './errors.js';
import type { LayerRow } from './layer.js';
import { CRC_BYTES, unsealed } from './row.js';

type NextCallback = Parameters<BackendCursor['next']>[1];

/**
 * Merges a snapshot of the store with a copy of the overlay's rows, both taken when the cursor is created. An overlay row replaces the
 * stored row, and a deletion hides the stored row.
 */
export class MergeCursor implements BackendCursor {
  readonly #scan: KvScan;
  readonly #over: LayerRow[];
  readonly #timers: Timers;
  /** Called with any read error before the caller's callback. */
  readonly #onError: ((err: BackendError) => void) | null;
  #overAt = 0;
  #stored: KvRow[] = [];
  #storedAt = 0;
  #storedEnd = false;
  #busy = false;
  #closed = false;

  constructor(scan: KvScan, over: LayerRow[], timers: Timers, onError: ((err: BackendError) => void) | null = null) {
    this.#scan = scan;
    this.#over = over;
    this.#timers = timers;
    this.#onError = onError;
  }

  next(n: number, cb: NextCallback): void {
    assert(n > 0, 'a cursor gives at least one row');
    assert(!this.#busy, 'one call of next at a time');
    this.#busy = true;
    if (this.#closed) {
      this.#timers.defer(() => this.#done(cb, new BackendError('ERR_CLOSED', 'backend: the cursor is closed'), []));
    } else if (this.#storedAt < this.#stored.length || this.#storedEnd) {
      this.#timers.defer(() => this.#gather(n, [], cb));
    } else {
      this.#fetch(n, [], cb);
    }
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#scan.close();
  }

  #fetch(n: number, rows: KvRow[], cb: NextCallback): void {
    this.#scan.next(n, (err, stored) => {
      if (err !== null) return this.#done(cb, BackendError.from(err, 'backend: scan'), []);
      this.#stored = stored;
      this.#storedAt = 0;
      if (stored.length === 0) this.#storedEnd = true;
      this.#gather(n, rows, cb);
    });
  }

  /** Adds merged rows to `rows` until there are n, both sides have ended, or more stored rows must be fetched. */
  #gather(n: number, rows: KvRow[], cb: NextCallback): void {
    if (this.#closed) {
      this.#done(cb, new BackendError('ERR_CLOSED', 'backend: the cursor is closed'), []);
      return;
    }
    const crcs: number[] = [];
    while (rows.length < n) {
      const over = this.#over[this.#overAt];
      const stored = this.#stored[this.#storedAt];
      if (stored === undefined && !this.#storedEnd) {
        // Return the rows found so far rather than wait for the store: a cursor may return fewer than n.
        if (rows.length > 0) break;
        this.#fetch(n, rows, cb);
        return;
      }
      if (stored === undefined && over === undefined) break;
      let order = stored === undefined ? -1 : 1;
      const key = stored?.[0].subarray(1);
      if (over !== undefined && key !== undefined) order = compare(over.id, key.toString('latin1'));
      if (order <= 0) {
        this.#overAt++;
        if (over!.value !== null) rows.push([Buffer.from(over!.id, 'latin1'), over!.value]);
        if (order === 0) this.#storedAt++;
        continue;
      }
      this.#storedAt++;
      try {
        rows.push([key!, unsealed(stored![0], stored![1])]);
        crcs.push(uint32(stored![1], stored![1].length - CRC_BYTES));
      } catch (err) {
        this.#done(cb, BackendError.from(err, 'backend: scan'), []);
        return;
      }
    }
    this.#done(cb, null, rows, crcs.length === rows.length ? crcs : undefined);
  }

  #done(cb: NextCallback, err: BackendError | null, rows: KvRow[], crcs?: number[]): void {
    this.#busy = false;
    if (err !== null && err.code !== 'ERR_CLOSED') this.#onError?.(err);
    cb(err, rows, crcs);
  }
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
