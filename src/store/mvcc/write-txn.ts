import { assert } from '../../base/util/assert.js';
import { encodeDeletedKeyValue, makeKeyValue, scratchKeyOnly, scratchKeyValue } from '../../base/wire/key-value.js';
import { Bucket } from '../storage/backend/index.js';
import type { KeyEntry } from './keys/key-entry.js';
import type { Keyspace } from './keyspace.js';
import { rangeEndOf } from './keyspace.js';
import type { ResponseRows } from './response-rows.js';
import { scratchRevision } from './revision.js';
import type { LeaseAttachments, RowListener } from './types.js';
import { previousOf } from './watch/change.js';
import type { ChangeList } from './watch/change-list.js';

/**
 * A larger row is not cached to serve as the previous value of its key's next event. Fetching it is one read of a value file, which the
 * operating system caches.
 */
const PREVIOUS_ROW_BYTES_MAX = 2 << 10;

/**
 * Transaction that writes. All its changes share one main revision and are numbered by sub. It writes at once and
 * cannot be rolled back, so the caller checks for refusals before the first change. A store reuses one object for all
 * transactions.
 */
export class WriteTxn {
  readonly #leases: LeaseAttachments | null;
  #space: Keyspace | null = null;
  #count = 0;
  readonly #changes: ChangeList;

  constructor(leases: LeaseAttachments | null, changes: ChangeList) {
    this.#leases = leases;
    this.#changes = changes;
  }

  /** Collects the rows for the response; null if no client of this member waits for it. */
  responseRows: ResponseRows | null = null;

  listener: RowListener | null = null;

  /** Bytes of the rows that were put since the start. */
  putBytes = 0;

  begin(space: Keyspace, responseRows: ResponseRows | null): void {
    assert(this.#space === null, 'mvcc: a transaction within a transaction');
    this.#space = space;
    this.responseRows = responseRows;
    this.#count = 0;
  }

  /** Revision of the store as this transaction sees it: the next one as soon as something has changed. */
  get revision(): number {
    return this.space.currentRev + (this.#count > 0 ? 1 : 0);
  }

  /** Number of the changes so far. */
  get count(): number {
    return this.#count;
  }

  get space(): Keyspace {
    assert(this.#space !== null, 'mvcc: no transaction');
    return this.#space;
  }

  put(key: string, value: Buffer, lease: bigint): void {
    const space = this.space;
    const main = space.currentRev + 1;
    const sub = this.#count++;
    const known = space.index.get(key);
    const live = known !== undefined && known.version !== 0;
    // The state before this transaction, even if it changes a key twice.
    const before = live ? known.at(main - 1) : null;
    const kv = makeKeyValue();
    kv.key = key;
    kv.createRevision = live ? known.created : main;
    kv.modRevision = main;
    kv.version = live ? known.version + 1 : 1;
    kv.value = value;
    kv.lease = lease;
    const row = scratchKeyValue(kv);
    const change = { main, sub, size: row.length, isDelete: false };
    const previous = previousOf(before, { isDelete: false, isCreatedInRevision: kv.createRevision === main });
    const isWantedAsPrevious = this.#changes.add(space, key, change, row, previous);
    this.putBytes += row.length;
    space.backend.put(Bucket.key, scratchRevision(main, sub), row, -1);
    space.index.put(key, main, sub, kv.version, kv.createRevision, row.length);
    this.listener?.rowChanged(key, main, live ? known.size : 0, row.length);
    // A new row is cached only if it is likely to be read: a bulk load would evict everything else.
    const wasCached = before !== null && space.cache.delete(before.main, before.sub);
    const isSmallAndWanted = isWantedAsPrevious && row.length < PREVIOUS_ROW_BYTES_MAX;
    if (wasCached || isSmallAndWanted) space.cache.set(main, sub, row);
    const leases = this.#leases;
    if (leases === null) return;
    if (live) leases.detach(key);
    if (lease !== 0n && leases.exists(lease)) leases.attach(lease, key);
  }

  /**
   * Deletes a range.
   * @param max stops after the index leaf in which this number is reached; default all
   * @returns the deleted keys
   */
  deleteRange(key: string, rangeEnd: string, max?: number): readonly KeyEntry[] {
    const { space } = this;
    const entries = space.index.entries(key, rangeEndOf(rangeEnd), max);
    for (const entry of entries) this.#delete(entry);
    return entries;
  }

  /** @returns false if the key does not exist */
  deleteKey(key: string): boolean {
    const entry = this.space.index.get(key);
    if (entry === undefined || entry.version === 0) return false;
    this.#delete(entry);
    return true;
  }

  /** Ends the transaction. @returns the number of changes; if there are any, the store's revision has moved */
  commit(): number {
    if (this.#count > 0) this.space.currentRev++;
    this.#space = null;
    return this.#count;
  }

  #delete(entry: KeyEntry): void {
    const space = this.space;
    const main = space.currentRev + 1;
    const sub = this.#count++;
    const key = entry.key;
    const row = scratchKeyOnly(key);
    const size = row.length;
    space.backend.put(Bucket.key, scratchRevision(main, sub, { isTombstone: true }), row, -1);
    if (this.#changes.isRecording) {
      const previous = previousOf(entry.at(main - 1), { isDelete: true, isCreatedInRevision: entry.created === main });
      this.#changes.add(space, key, { main, sub, size, isDelete: true }, encodeDeletedKeyValue(key, main), previous);
    }
    space.cache.delete(entry.main, entry.sub);
    space.index.put(key, main, sub, 0, 0, size);
    this.listener?.rowChanged(key, main, entry.size, 0);
    this.#leases?.detach(key);
  }
}
