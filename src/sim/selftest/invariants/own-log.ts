import { EntryType } from '../../../store/raft/index.js';
import type { Member } from '../../../store/server/index.js';

/** The part of the simulator's small memory budgets that a member may have applied beyond its log. */
const AHEAD_PART = 1 / 256;

/**
 * I27: a member may apply entries that its own log has not synced yet. But they are no changes of members, their bytes are
 * bounded, and they do not reach its store's files. The check learns what is synced from the log's callbacks, and not from raft.
 */
export function watchOwnLog(member: Member, report: (message: string) => void): void {
  const { wal, backend, applier, config } = member.inside;
  const aheadBytesMax = (config.memoryBudget || Number.POSITIVE_INFINITY) * AHEAD_PART;
  const unsynced = new Set<object>();
  /** Bytes of each entry that is applied and not synced, by index. */
  const ahead = new Map<number, number>();
  let aheadBytes = 0;

  const save = wal.save.bind(wal);
  wal.save = (hardState, entries, options, cb) => {
    for (const entry of entries) unsynced.add(entry);
    save(hardState, entries, options, (err) => {
      for (const entry of err === null ? entries : []) {
        unsynced.delete(entry);
        aheadBytes -= ahead.get(entry.index) ?? 0;
        ahead.delete(entry.index);
      }
      cb(err);
    });
  };

  const apply = applier.apply.bind(applier);
  applier.apply = (entries) => {
    for (const { index, type, data } of entries.filter((entry) => unsynced.has(entry))) {
      if (type !== EntryType.NORMAL) report(`applies the change of members at ${index} before its log has it`);
      if (aheadBytes > aheadBytesMax) report(`has applied ${aheadBytes} bytes that its log does not have`);
      ahead.set(index, data.length);
      aheadBytes += data.length;
    }
    return apply(entries);
  };

  backend.onFlushed = (index) => {
    if (ahead.has(index)) report(`has flushed its store at ${index} before its log has that entry`);
  };
}
