import { compareVersions, OLDEST_VERSION, storageVersionOf } from '../../../../base/release/versions.js';
import type { KvRow } from '../../../../base/util/interfaces/env.js';
import { Bucket } from '../../../storage/backend/index.js';
import type { RowEdit } from '../../../storage/bbolt/index.js';
import { CLUSTER_VERSION_KEY } from '../../state/cluster-version.js';

/** Versions of a database file for etcd. */
export interface FileVersions {
  /** null: not decided yet. */
  readonly cluster: string | null;
  /** Empty for the schema of etcd 3.5, which stores no storage version. */
  readonly storage: string;
  /** The row that names the schema, which our store does not have. */
  readonly edits: readonly RowEdit[];
}

/** @param rows of the bucket `cluster` */
export function fileVersions(rows: readonly KvRow[]): FileVersions {
  const cluster = rows.find(([key]) => key.equals(CLUSTER_VERSION_KEY))?.[1].toString() ?? null;
  const storage = storageVersionOf(cluster);
  if (compareVersions(storage, OLDEST_VERSION) === 0) return { cluster, storage: '', edits: [] };
  const row = { bucket: Bucket.meta, key: Buffer.from('storageVersion'), value: Buffer.from(storage) };
  return { cluster, storage, edits: [row] };
}
