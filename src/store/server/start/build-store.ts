/** Builds a Keel store from the rows of an etcd database, for a restore or an import. */
import type { Env } from '../../../base/util/interfaces/env.js';
import type { Task } from '../../../base/util/time/task.js';
import { runTask, wait } from '../../../base/util/time/task.js';
import type { StoreBuilder, StoredBackend } from '../../storage/backend/index.js';
import { Bucket, buildBackend } from '../../storage/backend/index.js';
import { rowCrc } from '../../storage/backend/row.js';
import type { BboltReader, FileBucket } from '../../storage/bbolt/index.js';
import { bucketNumber } from '../../storage/bbolt/index.js';

/** Rows of the bucket `meta` that the backend writes itself, or does not have. */
const OWN_META = new Set(['consistent_index', 'term', 'confState', 'storageVersion']);

/** Bytes that are handed to the store or the log at a time. */
export const SLICE_BYTES = 1 << 20;

export interface StorePlan {
  readonly database: BboltReader;
  /** Buckets that are not copied, in addition to the buckets that etcd does not have. */
  readonly skipped: readonly Bucket[];
  /** Initial value of the running hash of the writes. */
  readonly stateHash: number;
  /** Receives each row of the bucket `key`, in order. */
  readonly revisions?: { add(key: Buffer, value: Buffer): void };
  onBucket?(name: string): void;
  /** Called for every row, even if the row is not copied. */
  onRow(bucket: number, bytes: number, crc: number): void;
  /** Writes the owner, the members and the applied index. */
  finish(backend: StoredBackend): void;
}

/** Builds the store in `dir`. When the task ends, the store is durable and closed. */
export function* buildStore(env: Env, dir: string, plan: StorePlan): Task<void> {
  const backend = yield* wait<StoredBackend>((done) =>
    buildBackend(env, dir, (builder, filled) => runTask(copyRows(env, plan, builder), filled), done, plan.stateHash),
  );
  try {
    plan.finish(backend);
    yield* wait((done) => backend.flush(done));
  } catch (err) {
    yield* wait((done) => backend.close(() => done(null)));
    throw err;
  }
  yield* wait((done) => backend.close(done));
}

/**
 * Puts the revisions first, as the store sorts them, although the file has other buckets before them. A table of LevelDB that had
 * rows of such a bucket would overlap all later tables, and be merged with them again and again.
 */
function* copyRows(env: Env, plan: StorePlan, builder: StoreBuilder): Task<void> {
  let bytes = 0;
  function* eachRow(bucket: FileBucket, use: (key: Buffer, value: Buffer) => void): Task<void> {
    for (const [key, value] of bucket.rows(true)) {
      use(key, value);
      bytes += key.length + value.length;
      if (bytes < SLICE_BYTES) continue;
      bytes = 0;
      yield* wait((done) => builder.whenRoom((err) => env.timers.defer(() => done(err))));
    }
  }
  const buckets = plan.database.buckets();
  for (const bucket of buckets) {
    plan.onBucket?.(bucket.name);
    const number = bucketNumber(bucket.name);
    yield* eachRow(bucket, (key, value) => {
      const crc = rowCrc(number, key, value);
      if (number === Bucket.key) {
        builder.put(number, key, value, crc);
        plan.revisions?.add(key, value);
      }
      plan.onRow(number, key.length + value.length, crc);
    });
  }
  for (const bucket of buckets) {
    const number = bucketNumber(bucket.name);
    if ([0, Bucket.key, ...plan.skipped].includes(number)) continue;
    yield* eachRow(bucket, (key, value) => {
      if (number === Bucket.meta && OWN_META.has(key.toString('latin1'))) return;
      builder.put(number, key, value, rowCrc(number, key, value));
    });
  }
}
