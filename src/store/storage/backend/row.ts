import { combine, crc32c, update } from '../../../base/util/bytes/crc32c.js';
import { BUCKET_MAX, BUCKET_NAMES } from './bucket.js';
import { BackendError } from './errors.js';

/*
 * A row in the store:
 *
 *   key    | bucket, 1 byte | etcd's key bytes |
 *   value  | etcd's value bytes | CRC-32C over the stored key and the value, 4 bytes big-endian |
 *
 * The binding does not verify LevelDB's block checksums, so only this checksum keeps damaged rows from clients. It covers the key, so a
 * value found under another row's key fails too.
 */
export const CRC_BYTES = 4;

/** Size of bbolt's page element, which etcd's database size includes for each row. */
export const ROW_OVERHEAD = 16;
/** Size of a new etcd database: five pages. */
export const EMPTY_BYTES = 20480;

/** Returns the bytes that a row adds to sizeInUse. */
export function rowBytes(keyBytes: number, valueBytes: number): number {
  return keyBytes + valueBytes + ROW_OVERHEAD;
}

export function rowKey(bucket: number, key: Buffer): Buffer {
  const out = Buffer.allocUnsafe(1 + key.length);
  out[0] = bucket;
  out.set(key, 1);
  return out;
}

const BUCKET_CRCS = Array.from({ length: BUCKET_MAX + 1 }, (_, bucket) => crc32c(Buffer.from([bucket])));

/**
 * Returns a row's checksum.
 * @param key without its bucket
 */
export function rowCrc(bucket: number, key: Buffer, value: Buffer): number {
  return update(update(BUCKET_CRCS[bucket]!, key, 0, key.length), value, 0, value.length);
}

/** Continues a running checksum over a row's key and value from the row's rowCrc, without reading them. `bytes` is their total length. */
export function continueCrc(running: number, bucket: number, crc: number, bytes: number): number {
  // The checksum is linear, so the contribution of the bucket's byte cancels out.
  return combine(running ^ BUCKET_CRCS[bucket]!, crc, bytes);
}

/** Returns the first row key after a bucket. */
export function bucketEnd(bucket: number): Buffer {
  return Buffer.from([bucket + 1]);
}

/**
 * Returns the stored form of a value, in a new buffer.
 * @param key row key
 */
export function sealed(key: Buffer, value: Buffer): Buffer {
  const out = Buffer.allocUnsafe(value.length + CRC_BYTES);
  value.copy(out);
  out.writeUInt32BE(update(update(0, key, 0, key.length), value, 0, value.length), value.length);
  return out;
}

/**
 * Verifies the checksum of a stored value, and returns a view of the value without the checksum.
 * @throws BackendError ERR_CORRUPT, naming bucket and key
 */
export function unsealed(key: Buffer, stored: Buffer): Buffer {
  const end = stored.length - CRC_BYTES;
  if (end < 0) throw corrupt(key, `has ${stored.length} bytes`);
  const crc = update(update(0, key, 0, key.length), stored, 0, end);
  if (crc !== stored.readUInt32BE(end)) throw corrupt(key, 'fails its checksum');
  return stored.subarray(0, end);
}

function corrupt(key: Buffer, what: string): BackendError {
  const bucket = BUCKET_NAMES[key[0] ?? -1] ?? `bucket ${key[0]}`;
  return new BackendError('ERR_CORRUPT', `backend: row ${bucket}/${key.subarray(1).toString('hex')} ${what}`);
}

/** Encodes rows into two reused buffers, for a batch that copies them. */
export class RowWriter {
  #key = Buffer.allocUnsafe(64);
  #value = Buffer.allocUnsafe(4096);

  /** Encoded key and value of the last row, valid until the next `set`. */
  key: Buffer = this.#key;
  value: Buffer = this.#value;

  /**
   * @param id the key's bytes as a latin1 string
   * @param crc the row's rowCrc, if known
   */
  set(bucket: number, id: string, value: Buffer, crc = this.#crcOf(bucket, id, value)): void {
    this.setKey(bucket, id);
    const end = value.length;
    if (this.#value.length < end + CRC_BYTES) this.#value = Buffer.allocUnsafe(2 * (end + CRC_BYTES));
    value.copy(this.#value);
    this.#value.writeInt32BE(crc | 0, end);
    this.value = this.#value.subarray(0, end + CRC_BYTES);
  }

  #crcOf(bucket: number, id: string, value: Buffer): number {
    this.setKey(bucket, id);
    return update(update(0, this.key, 0, this.key.length), value, 0, value.length);
  }

  setKey(bucket: number, id: string): void {
    const end = 1 + id.length;
    if (this.#key.length < end) {
      this.#key = Buffer.allocUnsafe(2 * end);
      this.key = this.#key.subarray(0, end);
    } else if (this.key.length !== end) {
      // Nearly all keys are revisions of one length, so the view is seldom renewed.
      this.key = this.#key.subarray(0, end);
    }
    this.#key[0] = bucket;
    this.#key.write(id, 1, 'latin1');
  }
}
