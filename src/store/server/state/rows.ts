import type { KvRow } from '../../../base/util/interfaces/env.js';
import type { Backend, BackendError, Bucket } from '../../storage/backend/index.js';

const SLICE = 1000;
/** Upper bound of every bucket's keys: no key begins with 64 bytes of 0xff. */
const TOP = Buffer.alloc(64, 0xff);
const BOTTOM = Buffer.alloc(0);

/** Reads all rows of a small bucket. */
export function readBucket(
  backend: Pick<Backend, 'scan'>,
  bucket: Bucket,
  cb: (err: BackendError | null, rows: KvRow[]) => void,
): void {
  const cursor = backend.scan(bucket, BOTTOM, TOP);
  const all: KvRow[] = [];
  const more = (): void => {
    cursor.next(SLICE, (err, rows) => {
      if (err !== null || rows.length === 0) {
        cursor.close();
        return cb(err, all);
      }
      for (const row of rows) all.push(row);
      more();
    });
  };
  more();
}
