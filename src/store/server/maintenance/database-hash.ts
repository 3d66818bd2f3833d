import { crc32c } from '../../../base/util/bytes/crc32c.js';
import { FINISHED_COMPACT, isVoidDeletion, mainOf } from '../../mvcc/index.js';
import type { BackendPin, StoredBackend } from '../../storage/backend/index.js';
import { BUCKET_NAMES, Bucket } from '../../storage/backend/index.js';

const SKIPPED = new Set(['consistent_index', 'term', 'storageVersion']);
const BOTTOM = Buffer.alloc(0);
const TOP = Buffer.alloc(64, 0xff);
const SLICE = 1000;

/**
 * Computes Maintenance.Hash: CRC-32C over every bucket's name, keys and values, in byte order. Reads a pinned store in
 * slices, so that other work is not blocked. Leaves out tombstones that a member keeps after a compaction for its own restart
 * (mvcc), since members differ in them.
 */
export function hashDatabase(backend: StoredBackend, cb: (err: Error | null, hash: number) => void): void {
  backend.flush((flushError) => {
    if (flushError !== null) return cb(flushError, 0);
    backend.pin((err, pin) => {
      if (err !== null || pin === null) return cb(err, 0);
      finishedCompaction(pin, (rowError, compacted) => {
        hashBuckets(pin, compacted, (hashError, hash) => {
          pin.close();
          cb(rowError ?? hashError, hash);
        });
      });
    });
  });
}

/** Revision of the last finished compaction; -1 if there was none. */
function finishedCompaction(pin: BackendPin, cb: (err: Error | null, revision: number) => void): void {
  const cursor = pin.scan(Bucket.meta, FINISHED_COMPACT, Buffer.concat([FINISHED_COMPACT, Buffer.alloc(1)]));
  cursor.next(1, (err, rows) => {
    cursor.close();
    const row = rows[0];
    cb(err, row === undefined ? -1 : mainOf(row[1]));
  });
}

function hashBuckets(pin: BackendPin, compacted: number, cb: (err: Error | null, hash: number) => void): void {
  const buckets = BUCKET_NAMES.map((name, number) => ({ name, number })).slice(1);
  buckets.sort((a, b) => (a.name < b.name ? -1 : 1));
  let hash = 0;
  const next = (i: number): void => {
    const bucket = buckets[i];
    if (bucket === undefined) return cb(null, hash);
    hash = crc32c(Buffer.from(bucket.name), hash);
    const cursor = pin.scan(bucket.number as Bucket, BOTTOM, TOP, { reuse: true });
    const more = (): void =>
      cursor.next(SLICE, (err, rows) => {
        if (err !== null || rows.length === 0) {
          cursor.close();
          if (err !== null) return cb(err, 0);
          return next(i + 1);
        }
        for (const [key, value] of rows) {
          if (bucket.name === 'meta' && SKIPPED.has(key.toString('latin1'))) continue;
          if (bucket.name === 'key' && isVoidDeletion(key, compacted)) continue;
          hash = crc32c(value, crc32c(key, hash));
        }
        more();
      });
    more();
  };
  next(0);
}
