import { STORAGE_VERSION } from '../../../../base/util/versions.js';
import { Bucket } from '../../../storage/backend/index.js';
import type { RowEdit } from '../../../storage/bbolt/index.js';

/** Row of etcd 3.6's schema that our store does not have. */
export const STORAGE_VERSION_ROW: RowEdit = {
  bucket: Bucket.meta,
  key: Buffer.from('storageVersion'),
  value: Buffer.from(STORAGE_VERSION),
};
