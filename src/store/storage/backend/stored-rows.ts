import type { Disk, KvRow, KvSnapshot, Timers } from '../../../base/util/interfaces/env.js';
import type { Backend, BackendPin } from './backend.js';
import type { Counters } from './counters.js';
import { COUNTERS_ROW, checkNumbers, NUMBERS_GTE, NUMBERS_LT, parseCounters } from './counters.js';
import { BackendError } from './errors.js';
import type { PinCounters } from './pin.js';
import { pinStore } from './pin.js';
import { bucketEnd, rowKey, unsealed } from './row.js';
import { decodePointer, valuePath } from './values/pointer.js';

/** Yields the rows of a closed store with gte <= key < lt, in order and as they are stored: with bucket byte and checksum. */
export type StoredRows = (gte: Buffer, lt: Buffer) => Iterable<KvRow>;

/** Reads of a closed store, which write nothing. */
export type ReadOnlyStore = BackendPin & Pick<Backend, 'get' | 'getMany'>;

/** One step of a scan stops once it has read this many bytes. */
const SCAN_BYTES = 512 << 10;

/**
 * Replaces pointers by their values.
 * @param onError gets the message of a failed read of a value file, and the row's value is then empty. By default the error is thrown
 */
export function withValues(disk: Disk, dir: string, rows: StoredRows, onError?: (what: string) => void): StoredRows {
  return function* (gte, lt) {
    for (const [key, stored] of rows(gte, lt)) {
      const pointer = decodePointer(key, stored);
      let value = stored;
      try {
        if (pointer !== null) value = disk.read(valuePath(dir, pointer.file), pointer.offset, pointer.length);
      } catch (err) {
        if (onError === undefined) throw err;
        onError((err as Error).message);
        value = Buffer.alloc(0);
      }
      yield [key, value];
    }
  };
}

/** Reads the stored form of one row. */
export function storedRow(rows: StoredRows, key: Buffer): Buffer | undefined {
  const [row] = rows(key, Buffer.concat([key, Buffer.alloc(1)]));
  return row?.[1];
}

/** Reads all rows of a small bucket, with etcd's own keys and values. @throws BackendError */
export function bucketRows(rows: StoredRows, bucket: number): KvRow[] {
  return [...rows(Buffer.from([bucket]), bucketEnd(bucket))].map(([key, value]) => [
    key.subarray(1),
    unsealed(key, value),
  ]);
}

/** Reads the counters, and checks that no flush is missing. @throws BackendError */
export function checkedCounters(rows: StoredRows): Counters {
  const stored = storedRow(rows, COUNTERS_ROW);
  if (stored === undefined) throw new BackendError('ERR_CORRUPT', 'backend: the store has no counters');
  const counters = parseCounters(stored);
  checkNumbers(counters, [...rows(NUMBERS_GTE, NUMBERS_LT)]);
  return counters;
}

export function readOnlyStore(rows: StoredRows, counters: PinCounters, timers: Timers): ReadOnlyStore {
  const get: Backend['get'] = (bucket, key) => {
    const id = rowKey(bucket, key);
    const stored = storedRow(rows, id);
    return stored && unsealed(id, stored);
  };
  const scan: KvSnapshot['scan'] = ({ gte, lt }) => {
    const rest = rows(gte, lt)[Symbol.iterator]();
    return { next: (n, cb) => later(timers, () => take(rest, n), cb), close: () => {} };
  };
  return {
    ...pinStore({ scan, close: () => {} }, counters, undefined, timers, (err) => err),
    get,
    getMany: (bucket, keys, cb) => later(timers, () => keys.map((key) => get(bucket, key)), cb),
  };
}

function take(rest: Iterator<KvRow>, n: number): KvRow[] {
  const rows: KvRow[] = [];
  for (let bytes = 0; rows.length < n && bytes < SCAN_BYTES; ) {
    const { done, value: row } = rest.next();
    if (done) break;
    rows.push(row);
    bytes += row[1].length;
  }
  return rows;
}

function later<T>(timers: Timers, read: () => T[], cb: (err: BackendError | null, found: T[]) => void): void {
  timers.defer(() => {
    let found: T[];
    try {
      found = read();
    } catch (err) {
      return cb(BackendError.from(err, 'backend: read'), []);
    }
    cb(null, found);
  });
}
