/** Builds a Keel store from the rows of an etcd database, for a restore or an import. */
import type { Env } from '../../../base/util/env.js';
import type { Task } from '../../../base/util/task.js';
import { runTask, wait } from '../../../base/util/task.js';
import type { StoreBuilder, StoredBackend } from '../../storage/backend/index.js';
import { Bucket, buildBackend } from '../../storage/backend/index.js';
import { rowCrc } from '../../storage/backend/row.js';
import type { BboltReader } from '../../storage/bbolt/index.js';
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

function* copyRows(env: Env, plan: StorePlan, builder: StoreBuilder): Task<void> {
  let bytes = 0;
  for (const bucket of plan.database.buckets()) {
    plan.onBucket?.(bucket.name);
    const number = bucketNumber(bucket.name);
    const isCopied = number !== 0 && !plan.skipped.some((skipped) => skipped === number);
    for (const [key, value] of bucket.rows(true)) {
      const crc = rowCrc(number, key, value);
      if (isCopied && !(number === Bucket.meta && OWN_META.has(key.toString('latin1'))))
        builder.put(number, key, value, crc);
      plan.onRow(number, key.length + value.length, crc);
      bytes += key.length + value.length;
      if (bytes < SLICE_BYTES) continue;
      bytes = 0;
      yield* wait((done) => builder.whenRoom((err) => env.timers.defer(() => done(err))));
    }
  }
}
