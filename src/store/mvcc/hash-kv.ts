import { crc32c } from '../../base/util/bytes/crc32c.js';
import type { KvRow } from '../../base/util/interfaces/env.js';
import { decodeKeyValue } from '../../base/wire/key-value.js';
import type { BackendCursor, BackendError } from '../storage/backend/index.js';
import { Bucket, continueCrc } from '../storage/backend/index.js';
import { Hits } from './keys/key-index.js';
import type { Keyspace } from './keyspace.js';
import { encodeRevision, isTombstone, mainOf, subOf } from './revision.js';
import type { HashKvResult, ReadRefusal } from './types.js';

export type HashKvCallback = (err: BackendError | null, result: HashKvResult | ReadRefusal | null) => void;

/**
 * CRC-32C over the bucket's name and the rows up to a revision R, as in etcd. Members agree, whatever rows their
 * compactions have deleted so far. With C the compact revision and K(R) the newest revision <= R of every key that
 * exists at R, these rows are left out:
 *
 *   1. main > R
 *   2. main <= C and not in K(R), if K(R) is not empty
 *   3. tombstones at C
 *
 * If K(R) is empty, etcd hashes whatever rows <= C are left. Once its compaction is done these are the rows of K(C), so
 * those are hashed from the start.
 */
export class HashKvJob {
  readonly #space: Keyspace;
  readonly #revision: number;
  readonly #compactRev: number;
  readonly #currentRev: number;
  readonly #cursor: BackendCursor;
  readonly #sliceRows: number;
  readonly #cb: HashKvCallback;
  /** Among the rows <= C, only those that hold a key's state at this revision are hashed. */
  readonly #keptAt: number;
  #crc = crc32c(BUCKET);
  /** Main revision of the last hashed row. */
  #main = 0;
  /** Copy of the revisions of the states at #keptAt. It is split into small sets (`shardOf`), since a large Set blocks when it grows. */
  readonly #kept = new Map<number, Set<number>>();
  /** The next key to copy from the key index into `#kept`. Once it is undefined, `#kept` is complete and is used instead of the index. */
  #copyFrom: string | undefined = '';

  /** Starts the hash. @param revision from `hashRevision` */
  constructor(space: Keyspace, revision: number, sliceRows: number, cb: HashKvCallback) {
    this.#space = space;
    this.#revision = revision;
    this.#compactRev = space.compactRev;
    this.#currentRev = space.currentRev;
    this.#keptAt = space.index.someAt(revision) ? revision : space.compactRev;
    this.#sliceRows = sliceRows;
    this.#cb = cb;
    const end = encodeRevision(revision + 1, 0);
    this.#cursor = space.backend.scan(Bucket.key, encodeRevision(0, 0), end, { reuse: true });
    this.#next();
  }

  /**
   * Copies a slice of the states that the hash still needs, if a compaction at `revision` would remove them from the
   * index. The rows are safe: the cursor reads them as they were at its start.
   * @returns whether the compaction may begin
   */
  detachBelow(revision: number): boolean {
    if (this.#copyFrom === undefined || revision <= this.#keptAt || this.#main > this.#compactRev) return true;
    const hits = new Hits();
    const all = Number.POSITIVE_INFINITY;
    this.#copyFrom = this.#space.index.walk(this.#copyFrom, '', this.#keptAt, all, this.#sliceRows, hits);
    for (const [i, main] of hits.mains.entries()) {
      if (main < this.#main || main > this.#compactRev) continue;
      const shard = this.#kept.get(shardOf(main)) ?? new Set();
      this.#kept.set(shardOf(main), shard.add(placeOf(main, hits.subs[i]!)));
    }
    return this.#copyFrom === undefined;
  }

  #next(): void {
    this.#cursor.next(this.#sliceRows, (err, rows, crcs) => {
      if (err === null && rows.length > 0) {
        for (let i = 0; i < rows.length; i++) this.#add(rows[i]!, crcs?.[i]);
        this.#next();
        return;
      }
      this.#cursor.close();
      if (err !== null) this.#cb(err, null);
      else
        this.#cb(null, {
          hash: this.#crc,
          compactRevision: this.#compactRev,
          hashRevision: this.#revision,
          revision: this.#currentRev,
        });
    });
  }

  /** @param rowCrc the row's checksum, which the cursor has just computed from the bytes on the disk */
  #add([key, value]: KvRow, rowCrc: number | undefined): void {
    const main = mainOf(key);
    this.#main = main;
    if (main > this.#revision) return;
    if (main <= this.#compactRev && (isTombstone(key) || !this.#isKept(value, main, subOf(key)))) return;
    this.#crc =
      rowCrc === undefined
        ? crc32c(value, crc32c(key, this.#crc))
        : continueCrc(this.#crc, Bucket.key, rowCrc, key.length + value.length);
  }

  /** Whether the row of a put holds the state of its key at #keptAt. */
  #isKept(row: Buffer, main: number, sub: number): boolean {
    if (this.#copyFrom === undefined) return this.#kept.get(shardOf(main))?.has(placeOf(main, sub)) === true;
    const state = this.#space.index.get(decodeKeyValue(row).key)?.at(this.#keptAt) ?? null;
    return state !== null && state.main === main && state.sub === sub;
  }
}

const SHARD_REVISIONS = 1 << 14;

function shardOf(main: number): number {
  return Math.floor(main / SHARD_REVISIONS);
}

function placeOf(main: number, sub: number): number {
  return sub * SHARD_REVISIONS + (main % SHARD_REVISIONS);
}

const BUCKET = Buffer.from('key');

/** Hash of a negative revision: the bucket's name alone, since no row is that old. */
export const HASH_OF_NOTHING = crc32c(BUCKET);

/** Revision to hash for a request, or the reason to refuse it. */
export function hashRevision(space: Keyspace, revision: number): number | ReadRefusal {
  if (revision === 0) return space.currentRev;
  if (revision < 0) return revision;
  if (revision > space.currentRev) return 'future';
  return revision < space.compactRev ? 'compacted' : revision;
}
