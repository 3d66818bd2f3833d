import type { WatchRecord } from '../../../src/sim/history/index.js';

/** Cuts a watch record at a revision: a lease may end after the log was read, and its watchers get those events. */
export function upTo(watch: WatchRecord, revision: number): WatchRecord {
  const batches = watch.batches.map((batch) => ({
    ...batch,
    events: batch.events.filter((event) => event.kv.mod <= revision),
  }));
  // A batch that had only later events must not pass for a progress notification.
  return { ...watch, batches: batches.filter((batch, i) => batch.events.length > 0 || isProgress(watch, i)) };
}

function isProgress(watch: WatchRecord, i: number): boolean {
  return watch.batches[i]!.events.length === 0;
}
