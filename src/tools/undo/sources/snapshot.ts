import { join } from 'node:path';
import { STORAGE_VERSION } from '../../../base/release/versions.js';
import { EventType, KeyValue } from '../../../base/wire/index.js';
import type { KeyEvent } from '../../../client/past/event-reader.js';
import { mainOf } from '../../../store/mvcc/revision.js';
import { Skips } from '../../../store/mvcc/skips.js';
import { BboltReader, checkFile, mustBeKnownVersion, mustBeReadable } from '../../../store/storage/bbolt/index.js';
import type { KeyRange } from '../../keys/ranges.js';
import type { DatabaseFile } from '../../offline/file.js';
import { HashedFile, mustMatch, withDatabaseFile } from '../../offline/file.js';
import { Exit, Fail } from '../../terminal/fail.js';
import type { Io } from '../../terminal/io.js';
import { Progress } from '../../terminal/progress.js';
import type { Past } from './past.js';
import { eventOfRow } from './rows.js';
import { SortedStore } from './sorted-store.js';
import type { Source, State } from './state.js';

export interface SnapshotJob {
  readonly io: Io;
  readonly path: string;
  readonly parts: readonly KeyRange[];
  /** Folder in which the selected keys are sorted. The file has them in the order of their revisions. */
  readonly dir: string;
}

/** Checks a snapshot file, and gives `work` its states since its last compaction. */
export function withSnapshot(job: SnapshotJob, work: (source: Required<Source>) => Promise<void>): Promise<void> {
  return withDatabaseFile(job.path, async (file) => {
    const { oldest, newest, skips } = check(job, file);
    const store = await SortedStore.open(join(job.dir, 'snapshot'), { create: true });
    const at = (revision: number): Promise<State> => {
      if (skips.over(revision))
        throw new Fail(Exit.ERROR, `a recovery has skipped revision ${revision} of ${job.path}`);
      if (revision >= oldest && revision <= newest) return sort(changesUpTo(job, file, revision), revision, store);
      throw new Fail(Exit.ERROR, `${job.path} has the revisions ${oldest} to ${newest}, and not revision ${revision}`);
    };
    const compactRevision = oldest > 1 ? oldest : 0;
    const read: Past['read'] = async ({ onEvent }) => {
      for (const { event } of changesUpTo(job, file, newest))
        if (event.kv.modRevision > compactRevision) onEvent(event);
      return { revision: newest, compactRevision };
    };
    const readRevisions: Past['readRevisions'] = async ({ from, to }, onEvent) => {
      if (newest > from) await read({ onEvent, isEnough: () => true });
      if (newest < to) return to;
      return compactRevision > from ? Math.min(compactRevision, to) : 0;
    };
    const past = { label: 'the snapshot', flag: '--snapshot', read, readRevisions };
    await work({ revision: newest, at, past }).finally(() => store.close());
  });
}

function check({ io, path }: SnapshotJob, file: DatabaseFile): { oldest: number; newest: number; skips: Skips } {
  let oldest = 1;
  const skips = new Skips();
  const { revision, version } = checkFile(new BboltReader(file), (bucket, key, value, kv) => {
    if (kv?.key === '') skips.add(mainOf(key), value);
    if (bucket !== 'meta' || !key.toString().endsWith('CompactRev')) return;
    mustBeReadable(bucket, key, value);
    oldest = Math.max(oldest, mainOf(value));
  });
  mustBeKnownVersion(version, STORAGE_VERSION);
  const progress = new Progress(io);
  try {
    if (file.hasTrailer) mustMatch(new HashedFile(file), progress);
    else io.err(`Warning: ${path} has no checksum, so a damaged value would not be noticed\n`);
  } finally {
    progress.clear();
  }
  return { oldest, newest: Math.max(oldest, revision), skips };
}

/** A change of a selected key. Its buffers are valid until the next change is read. */
interface Change {
  readonly event: KeyEvent;
  readonly row: Buffer;
}

function* changesUpTo({ io, parts }: SnapshotJob, file: DatabaseFile, revision: number): Generator<Change> {
  const bucket = new BboltReader(file).buckets().find(({ name }) => name === 'key');
  const progress = new Progress(io);
  try {
    for (const [rowKey, row] of bucket?.rows(true) ?? []) {
      if (mainOf(rowKey) > revision) return;
      progress.show('Reading revisions', mainOf(rowKey), revision);
      const event = eventOfRow(parts, rowKey, row);
      if (event !== null) yield { event, row };
    }
  } finally {
    progress.clear();
  }
}

async function sort(changes: Iterable<Change>, revision: number, store: SortedStore): Promise<State> {
  const table = String(revision);
  for (const { event, row } of changes) {
    store.set(table, event.kv.key, event.type === EventType.DELETE ? null : row);
    if (store.needsFlush) await store.flush();
  }
  await store.flush();
  return {
    revision,
    label: `revision ${revision} of the snapshot`,
    async *keys() {
      for await (const [, row] of store.rows(table)) yield KeyValue.decode(row);
    },
  };
}
