import { assert } from '../../base/util/assert.js';
import { encodeKeyValue, makeKeyValue, scratchKeyOnly, scratchKeyValue } from '../../base/wire/key-value.js';
import { Bucket } from '../storage/backend/index.js';
import type { AnswerRows } from './answer-rows.js';
import { Change } from './change.js';
import type { KeyEntry, State } from './keys/key-entry.js';
import type { Keyspace } from './keyspace.js';
import { rangeEndOf } from './keyspace.js';
import { scratchRevision } from './revision.js';
import type { LeaseKeeper } from './types.js';

/** Shared; must not be changed. */
const NO_CHANGES: Change[] = [];

/**
 * Transaction that writes. All its changes share one main revision and are numbered by sub. It writes at once and
 * cannot be rolled back, so the caller checks for refusals before the first change. A store reuses one object for all
 * transactions.
 */
export class WriteTxn {
  readonly #leases: LeaseKeeper | null;
  #space: Keyspace | null = null;
  #count = 0;
  #recordsChanges = false;
  #changes: Change[] = NO_CHANGES;

  constructor(leases: LeaseKeeper | null) {
    this.#leases = leases;
  }

  /** Collects the rows for the answer; null if no client of this member waits for it. */
  answer: AnswerRows | null = null;

  /** Counters since the start, for metrics. */
  puts = 0;
  deletes = 0;
  putBytes = 0;

  /** Whether `changes` are recorded, for watchers. */
  get recordsChanges(): boolean {
    return this.#recordsChanges;
  }

  /** @param recordsChanges whether `changes` will be read */
  begin(space: Keyspace, recordsChanges: boolean, answer: AnswerRows | null): void {
    assert(this.#space === null, 'mvcc: a transaction within a transaction');
    this.#space = space;
    this.#recordsChanges = recordsChanges;
    this.answer = answer;
    this.#count = 0;
    this.#changes = NO_CHANGES;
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
    const row = this.#recordsChanges ? encodeKeyValue(kv) : scratchKeyValue(kv);
    const prevRow = before === null ? null : space.cache.get(before.main, before.sub);
    // A created key has no previous state, even if the same transaction deleted it before.
    if (this.#recordsChanges) this.#add(new Change(key, main, sub, row, before?.main ?? 0, before?.sub ?? 0, prevRow));
    this.puts++;
    this.putBytes += row.length;
    space.backend.put(Bucket.key, scratchRevision(main, sub), row, -1);
    space.index.put(key, main, sub, kv.version, kv.createRevision, row.length);
    // Only a key whose last row was cached is cached again: a bulk load would evict everything else.
    if (prevRow !== null) {
      space.cache.delete((before as State).main, (before as State).sub);
      space.cache.set(main, sub, row);
    }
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

  /** Changes in order, if recorded. Valid until the next transaction. */
  get changes(): readonly Change[] {
    return this.#changes;
  }

  /** Ends the transaction. @returns the number of changes; if there are any, the store's revision has moved */
  commit(): number {
    if (this.#count > 0) this.space.currentRev++;
    this.#space = null;
    return this.#count;
  }

  /** The event log keeps this array. Most transactions have one change, but an array that grows has room for 17. */
  #add(change: Change): void {
    if (this.#changes.length === 0) this.#changes = [change];
    else this.#changes.push(change);
  }

  #delete(entry: KeyEntry): void {
    const space = this.space;
    const main = space.currentRev + 1;
    const sub = this.#count++;
    const key = entry.key;
    if (this.#recordsChanges) {
      const before = entry.at(main - 1);
      const prevRow = before === null ? null : space.cache.get(before.main, before.sub);
      this.#add(new Change(key, main, sub, null, before?.main ?? 0, before?.sub ?? 0, prevRow));
    }
    this.deletes++;
    const row = scratchKeyOnly(key);
    space.backend.put(Bucket.key, scratchRevision(main, sub, true), row, -1);
    space.cache.delete(entry.main, entry.sub);
    space.index.put(key, main, sub, 0, 0, row.length);
    this.#leases?.detach(key);
  }
}
