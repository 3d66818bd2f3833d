import { join } from 'node:path';
import { STORAGE_VERSION } from '../../../../../../base/util/versions.js';
import { KeyValue } from '../../../../../../base/wire/index.js';
import { isTombstone, mainOf } from '../../../../../../store/mvcc/revision.js';
import {
  BboltReader,
  checkFile,
  mustBeKnownVersion,
  mustBeReadable,
} from '../../../../../../store/storage/bbolt/index.js';
import { Exit, Fail } from '../../../../fail.js';
import type { Io } from '../../../../io.js';
import type { KeyRange } from '../../../../keys/ranges.js';
import { contains } from '../../../../keys/ranges.js';
import type { DatabaseFile } from '../../../../offline/file.js';
import { HashedFile, mustMatch, withDatabaseFile } from '../../../../offline/file.js';
import { Progress } from '../../../../progress.js';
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
export function withSnapshot(job: SnapshotJob, work: (source: Source) => Promise<void>): Promise<void> {
  return withDatabaseFile(job.path, async (file) => {
    const { oldest, newest } = check(job, file);
    const store = await SortedStore.open(join(job.dir, 'snapshot'), { create: true });
    const at = (revision: number): Promise<State> => {
      if (revision >= oldest && revision <= newest) return sort(new BboltReader(file), job.parts, revision, store);
      throw new Fail(Exit.ERROR, `${job.path} has the revisions ${oldest} to ${newest}, and not revision ${revision}`);
    };
    await work({ revision: newest, at }).finally(() => store.close());
  });
}

function check({ io, path }: SnapshotJob, file: DatabaseFile): { oldest: number; newest: number } {
  let oldest = 1;
  const { revision, version } = checkFile(new BboltReader(file), (bucket, key, value) => {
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
  return { oldest, newest: Math.max(oldest, revision) };
}

async function sort(
  reader: BboltReader,
  parts: readonly KeyRange[],
  revision: number,
  store: SortedStore,
): Promise<State> {
  const table = String(revision);
  const bucket = reader.buckets().find(({ name }) => name === 'key');
  for (const [rowKey, row] of bucket?.rows(true) ?? []) {
    if (mainOf(rowKey) > revision) break;
    const { key } = KeyValue.decode(row);
    if (parts.some((part) => contains(part, key))) store.set(table, key, isTombstone(rowKey) ? null : row);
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
