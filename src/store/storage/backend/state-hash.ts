import { combine, crc32c } from '../../../base/util/bytes/crc32c.js';
import { Bucket } from './bucket.js';

/** The hash of a store from a version that kept no hash. It is never compared with another hash. */
export const UNKNOWN_HASH = -1;

const HEADS = heads(0);
const DELETED_HEADS = heads(0x80);

function heads(flag: number): readonly Buffer[] {
  return Array.from({ length: 32 }, (_, bucket) => Buffer.from([bucket | flag]));
}

/**
 * Running CRC-32C over every row that applies have written or deleted since the first entry. Members that applied the same entries have the
 * same hash, however the applies were grouped. Once two members diverge, their hashes differ until one member installs the other's state.
 * The hash leaves out local changes (slices of a compaction) and the values of leases, whose TTLs depend on the member's own minimum TTL.
 */
export class StateHash {
  /** Hash as of the last closed apply. */
  closed: number;
  /** Hash including the open apply. */
  open: number;

  constructor(value: number) {
    this.closed = value;
    this.open = value;
  }

  /** @param crc the row's checksum, which covers bucket, key and value */
  put(bucket: number, key: Buffer, value: Buffer, crc: number): void {
    if (this.open === UNKNOWN_HASH) return;
    if (bucket === Bucket.lease) this.#add(HEADS[bucket] as Buffer, key);
    else this.open = combine(this.open, crc, 1 + key.length + value.length);
  }

  del(bucket: number, key: Buffer): void {
    if (this.open !== UNKNOWN_HASH) this.#add(DELETED_HEADS[bucket] as Buffer, key);
  }

  #add(head: Buffer, key: Buffer): void {
    this.open = crc32c(key, crc32c(head, this.open));
  }

  /** @param local the open writes are local to this member, and are left out of the hash */
  close(local: boolean): void {
    if (local) this.open = this.closed;
    else this.closed = this.open;
  }
}
