import type { Backend, BackendError } from '../storage/backend/index.js';
import { HashKvJob, hashRevision } from './hash-kv.js';
import { loadIndex } from './load.js';
import type { HashKvResult, ReadRefusal } from './types.js';

/** Backend methods needed to read the rows of a store at rest. */
export type OfflineRows = Pick<Backend, 'getMany' | 'scan'>;

const SLICE_ROWS = 1000;

/**
 * HashKV over the rows of a file or of a stopped member. Holds all keys in memory, but not their values.
 * @param revision <= 0: the newest
 */
export function hashRows(
  rows: OfflineRows,
  revision: number,
  cb: (err: BackendError | null, result: HashKvResult | ReadRefusal | null) => void,
): void {
  // Loading and hashing call only `getMany` and `scan`.
  const backend = rows as Backend;
  const options = { valueCacheBytes: 0, sliceRows: SLICE_ROWS, checkpoint: null };
  loadIndex(backend, options, (err, loaded) => {
    if (err !== null || loaded === null) return cb(err, null);
    const at = hashRevision(loaded.space, revision);
    if (typeof at === 'string') return cb(null, at);
    new HashKvJob(loaded.space, at, SLICE_ROWS, cb);
  });
}
