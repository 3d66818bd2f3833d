import { isoTime } from '../../../base/util/iso-time.js';
import type { ObjectStore } from '../../../base/util/object-store.js';
import type { Task } from '../../../base/util/task.js';
import type { Catalog } from './catalog.js';
import { missingFiles, restorableText, without } from './catalog.js';
import type { BackupFile, Mark } from './layout.js';
import { continues, DamagedFile, linkOf, reach } from './layout.js';
import type { LogRecord } from './log-file.js';
import { decodeLogFile, LogReader } from './log-file.js';
import type { Replica } from './replica.js';

/**
 * The state to restore: the one right after the write that made a revision, the one before the first entry that is later than a
 * Unix time in ms, or the newest.
 */
export type Target = { readonly revision: number } | { readonly time: number } | 'newest';

export interface RebuildEvents {
  onProgress(step: 'snapshot' | 'log', bytes: number, total: number): void;
  /** Called for each damaged file that is passed over. */
  onDamage(message: string): void;
}

interface Plan {
  readonly snapshot: BackupFile;
  /** Files that may be needed, with those that repeat entries: they stand in for a damaged one. */
  readonly logs: readonly BackupFile[];
}

/**
 * Brings an empty replica to the target, from the newest intact snapshot before it.
 * @returns the point that it has reached
 * @throws Error that says what can be restored instead
 */
export function* rebuild(
  replica: Replica,
  store: ObjectStore,
  catalog: Catalog,
  target: Target,
  events: RebuildEvents,
): Task<Mark> {
  const damaged = new Set<BackupFile>();
  const passOver = (file: BackupFile, err: unknown): void => {
    if (!(err instanceof DamagedFile)) throw err;
    damaged.add(file);
    events.onDamage(err.message);
  };
  let plan: Plan;
  for (;;) {
    plan = planFor(catalog, damaged, target);
    const { snapshot } = plan;
    let bytes = 0;
    try {
      yield* replica.load(store, snapshot, (more) => events.onProgress('snapshot', (bytes += more), snapshot.size));
      break;
    } catch (err) {
      passOver(snapshot, err);
    }
  }
  yield* replica.compact();
  const total = plan.logs.reduce((sum, file) => sum + file.size, 0);
  const reader = new LogReader(store, plan.logs);
  let at: Mark = plan.snapshot;
  let bytes = 0;
  for (const file of plan.logs) {
    let records: LogRecord[] = [];
    try {
      const content = yield* reader.next();
      if (continues(file, at.index)) records = decodeLogFile(file, content, at);
    } catch (err) {
      passOver(file, err);
    }
    for (const record of records) {
      if (target !== 'newest' && 'time' in target && record.time > target.time) return at;
      at = yield* applyRecord(replica, record, target);
      if (isRevision(target) && at.revision >= target.revision) return at;
      if (at.revision !== record.revision) {
        throw new Error(
          `${file.name} gives revision ${at.revision} here, and gave ${record.revision} in the cluster; use the keelutl of the cluster's version`,
        );
      }
    }
    events.onProgress('log', (bytes += file.size), total);
  }
  if (isRevision(target) ? at.revision === target.revision : at.index >= (plan.logs.at(-1) ?? at).index) return at;
  throw unreachable(catalog, damaged, target);
}

function isRevision(target: Target): target is { readonly revision: number } {
  return target !== 'newest' && 'revision' in target;
}

/** Applies the record, or as much of it as makes the target's revision. */
function* applyRecord(replica: Replica, { entries, revision, time }: LogRecord, target: Target): Task<Mark> {
  let count = 0;
  if (isRevision(target) && revision >= target.revision) {
    while (count < entries.length && replica.mvcc.currentRev < target.revision)
      yield* replica.apply(entries.slice(count, ++count));
  } else {
    count = entries.length;
    yield* replica.apply(entries);
  }
  const last = entries[count - 1] as LogRecord['entries'][number];
  return { index: last.index, revision: replica.mvcc.currentRev, time, link: linkOf(last) };
}

/** Chooses by the names of the files. @throws Error if no intact files lead to the target */
export function planFor(catalog: Catalog, damaged: ReadonlySet<BackupFile>, target: Target): Plan {
  const { snapshots, logs } = without(catalog, damaged);
  const files = [...catalog.snapshots, ...catalog.logs].sort((a, b) => a.index - b.index);
  const newest = files.at(-1) as BackupFile;
  let candidates = snapshots.toReversed();
  /** Whether the log up to this file includes the target. */
  let includes = (file: BackupFile): boolean => file.index >= newest.index;
  if (isRevision(target)) {
    // A snapshot with that very revision may have later changes of users, leases or the history, so it is the last choice.
    const same = snapshots.filter(({ revision }) => revision === target.revision);
    candidates = [...candidates.filter(({ revision }) => revision < target.revision), ...same];
    includes = (file) => file.revision >= target.revision;
  } else if (target !== 'newest') {
    const later = files.find(({ time }) => time > target.time);
    if (later !== undefined) {
      candidates = candidates.filter(({ index }) => index < later.index);
      includes = (file) => file.index >= later.index;
    }
  }
  for (const snapshot of candidates) {
    if (includes(snapshot)) return { snapshot, logs: [] };
    if (!includes(reach(snapshot, logs))) continue;
    const after = logs.filter(({ index }) => index > snapshot.index);
    const { index } = after.find(includes) as BackupFile;
    return { snapshot, logs: after.filter(({ first }) => first <= index) };
  }
  throw unreachable(catalog, damaged, target);
}

function unreachable(catalog: Catalog, damaged: ReadonlySet<BackupFile>, target: Target): Error {
  let what = 'the newest write';
  if (target !== 'newest')
    what = isRevision(target) ? `revision ${target.revision}` : `the state at ${isoTime(target.time)}`;
  const why = [...[...damaged].map(({ name }) => `${name} is damaged`), ...missingFiles(catalog)];
  const text =
    why.length === 0 ? `the backup does not have ${what}.` : `${what} cannot be restored: ${why.join('; ')}.`;
  const intact = without(catalog, damaged);
  const wayOut = intact.snapshots.length === 0 ? '' : '\nChoose one with --revision or --time.';
  return new Error(`${text}\n${restorableText(intact)}${wayOut}`);
}
