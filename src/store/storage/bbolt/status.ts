import { crc32c } from '../../../base/util/bytes/crc32c.js';
import { TextSet } from '../../../base/util/collections/text-map.js';
import { decodeKeyValue } from '../../../base/wire/key-value.js';
import { BboltError } from './errors.js';
import type { BboltReader } from './reader.js';
import { revisionOf } from './schema.js';

/** Result of `snapshot status`, with etcdutl's values. */
export interface FileStatus {
  /** CRC-32C over every bucket's name, its keys and values. */
  readonly hash: number;
  /** Newest stored revision; 0 if there is none. */
  readonly revision: number;
  /** Number of user keys, without deleted ones. */
  readonly totalKey: number;
  /** Bytes of the database, without the snapshot's sha256. */
  readonly totalSize: number;
  /** storageVersion; empty in files of etcd 3.5. */
  readonly version: string;
}

/**
 * Reads and checks a whole file. Memory grows with the names of its live user keys.
 * @throws BboltError
 */
export function fileStatus(reader: BboltReader): FileStatus {
  const live = new TextSet();
  const { revision, version } = checkFile(reader, (_bucket, _key, _value, kv) => {
    if (kv === null) return;
    if (kv.version > 0) live.add(kv.key);
    else live.delete(kv.key);
  });
  let hash = 0;
  for (const bucket of reader.buckets()) {
    hash = crc32c(Buffer.from(bucket.name), hash);
    for (const [key, value] of bucket.rows(true)) hash = crc32c(value, crc32c(key, hash));
  }
  return { hash, revision, totalKey: live.size, totalSize: reader.size, version };
}

/**
 * Checks a file's pages and revisions in one pass.
 * @param each called with every row. The next row may overwrite the buffers. `kv` is null outside of the bucket `key`
 * @throws BboltError for a damaged page, else for the first damaged revision
 */
export function checkFile(
  reader: BboltReader,
  each: (bucket: string, key: Buffer, value: Buffer, kv: { key: string; version: number } | null) => void,
): Pick<FileStatus, 'revision' | 'version'> {
  let revision = 0;
  let version = '';
  let failure: unknown = null;
  try {
    reader.check((bucket, key, value) => {
      if (failure !== null) return;
      try {
        if (bucket === 'meta' && key.equals(STORAGE_VERSION)) version = value.toString();
        if (bucket === 'key') revision = revisionOf(key).main;
        each(bucket, key, value, bucket === 'key' ? keyValueOf(key, value) : null);
      } catch (err) {
        failure = err;
      }
    });
  } catch (err) {
    if (!(err instanceof BboltError)) throw err;
    const text = `snapshot file integrity check failed. 1 errors found.\n${err.message}`;
    throw new BboltError(err.code, text, err);
  }
  if (failure !== null) throw failure;
  return { revision, version };
}

const STORAGE_VERSION = Buffer.from('storageVersion');

function keyValueOf(key: Buffer, value: Buffer): { key: string; version: number } {
  try {
    return decodeKeyValue(value);
  } catch (err) {
    throw new BboltError(
      'ERR_CORRUPT',
      `cannot unmarshal value, key: ${key.toString('hex')}: ${(err as Error).message}`,
    );
  }
}
