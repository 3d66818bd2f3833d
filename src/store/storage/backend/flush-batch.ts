import { failpoint } from '../../../base/store/failpoints.js';
import type { Histogram } from '../../../base/util/collections/histogram.js';
import type { IoCallback, KvBatch, KvStore } from '../../../base/util/interfaces/env.js';
import type { Counters } from './counters.js';
import { putCounters } from './counters.js';

/** Creates the batch of a flush. */
export function startFlush(store: KvStore): KvBatch {
  failpoint('beforeStartDBTxn');
  const batch = store.newBatch();
  failpoint('afterStartDBTxn');
  return batch;
}

/**
 * Adds the counters to a flush's rows and writes all of it as one synced batch.
 * @param before the oldest flush number that is still stored. Number rows from there up to `counters.window` are removed
 */
export function writeFlush(
  batch: KvBatch,
  { counters, before }: { counters: Counters; before: number },
  commits: Histogram,
  cb: IoCallback,
): void {
  failpoint('commitBeforePreCommitHook');
  putCounters(batch, counters, before);
  failpoint('commitAfterPreCommitHook');
  failpoint('beforeCommit');
  batch.write({ sync: true }, (err, diskMs = 0) => {
    commits.observe(diskMs / 1000);
    failpoint('afterCommit');
    cb(err);
  });
}
