import type { KvSnapshot, Timers } from '../../../base/util/interfaces/env.js';
import type { BackendPin } from './backend.js';
import type { Counters } from './counters.js';
import { MergeCursor } from './cursor.js';
import type { BackendError } from './errors.js';
import { rowKey } from './row.js';
import { UNKNOWN_HASH } from './state-hash.js';

export type PinCounters = Pick<Counters, 'index' | 'term' | 'sizeInUse' | 'rowCount' | 'stateHash' | 'keysHash'>;

/**
 * Makes a pin of the snapshot of a store whose last flush has these counters.
 * @param onError gets any read error before the reader does
 */
export function pinStore(
  snapshot: Pick<KvSnapshot, 'scan' | 'close'>,
  counters: PinCounters,
  confState: Buffer | undefined,
  timers: Timers,
  onError: (err: BackendError) => BackendError,
): BackendPin {
  const { index, term, sizeInUse, rowCount, stateHash, keysHash } = counters;
  return {
    index,
    term,
    confState,
    sizeInUse,
    rowCount,
    stateHash: stateHash ?? UNKNOWN_HASH,
    keysHash,
    scan: (bucket, gte, lt, options) => {
      const stored = snapshot.scan({ gte: rowKey(bucket, gte), lt: rowKey(bucket, lt), ...options });
      return new MergeCursor(stored, [], timers, onError);
    },
    close: () => snapshot.close(),
  };
}
