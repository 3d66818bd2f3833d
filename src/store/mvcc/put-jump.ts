import { encodeKeyValue, makeKeyValue } from '../../base/wire/key-value.js';
import type { Backend } from '../storage/backend/index.js';
import { Bucket } from '../storage/backend/index.js';
import { SCHEDULED_COMPACT } from './compactor.js';
import { encodeRevision } from './revision.js';
import type { Jump } from './skips.js';

/** The number of revisions by which a recovery jumps. It is far more than a cluster writes between two backups. */
export const REVISION_JUMP = 1_000_000_000;

/**
 * Raises the revision of a store that is not being served, and keeps its history. The row is a state of the key '', which no request can
 * name. etcd and Keel take their revision from the newest row, so the jump travels with every snapshot.
 */
export function putJump(backend: Backend, { from, to }: Jump): void {
  backend.put(Bucket.key, encodeRevision(to, 0), encodeKeyValue({ ...makeKeyValue(), createRevision: from }), -1);
}

/** Raises the revision and marks all history as compacted. It writes the same rows as etcdutl, so the hashes equal etcd's. */
export function putCompactedJump(backend: Backend, to: number): void {
  const key = encodeRevision(to, 0);
  backend.put(Bucket.key, key, Buffer.alloc(0), -1);
  backend.put(Bucket.meta, SCHEDULED_COMPACT, key);
}
