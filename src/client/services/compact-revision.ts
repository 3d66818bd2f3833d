/** A member rejects the read of a compacted revision without naming the compaction. It does name it to a watch. */
import { FilterType } from '../../base/wire/index.js';
import { addAbortListener, removeAbortListener } from '../calls/abort-listeners.js';
import type { Caller, CallOptions } from '../calls/caller.js';
import type { Keyed } from '../messages/named-keys.js';

/** etcd responds within 100 ms. A member that has not applied the compaction yet does not respond. */
const WAIT_MS = 1000;

/**
 * @param range keys of the whole keyspace that the user may read
 * @param startRevision a revision that is compacted
 * @returns the oldest revision that can be read, or 0 if no member has told it in time
 */
export function compactRevisionOf(
  { core, timeoutMs: defaultMs }: Caller,
  { key, rangeEnd = '' }: Keyed,
  startRevision: number,
  { signal, timeoutMs = defaultMs }: CallOptions,
): Promise<number> {
  if (signal?.aborted) return Promise.resolve(0);
  return new Promise((resolve) => {
    const { timers } = core.env;
    const mux = core.watches(true);
    const filters = [FilterType.NOPUT, FilterType.NODELETE];
    const spec = { key, rangeEnd, startRevision, filters, prevKv: false, progressNotify: false, fragment: false };
    const finish = (revision: number) => {
      timers.clear(timer);
      removeAbortListener(signal, giveUp);
      mux.cancel(watcher);
      resolve(revision);
    };
    const giveUp = () => finish(0);
    const timer = timers.set(Math.min(WAIT_MS, timeoutMs || WAIT_MS), giveUp);
    const watcher = mux.watch(spec, {
      created: () => {},
      batch: () => {},
      interrupted: () => {},
      ended: ({ compactRevision }) => finish(compactRevision),
    });
    watcher.resumes = false;
    addAbortListener(signal, giveUp);
  });
}
