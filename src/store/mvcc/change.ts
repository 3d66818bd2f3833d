import { EventType, encodeDeletedKeyValue, encodeEvent } from '../../base/wire/key-value.js';
import { Bucket } from '../storage/backend/index.js';
import type { Keyspace } from './keyspace.js';
import { encodeRevision } from './revision.js';

/**
 * Change of one key, as watchers see it. Its Event is encoded when a watcher first needs it, with and without the
 * previous state, and then shared by all watchers.
 */
export class Change {
  readonly key: string;
  readonly main: number;
  readonly sub: number;
  /** Row of a put; null for a deletion. */
  readonly row: Buffer | null;
  /** Revision that this one replaces; main 0: the key did not exist. */
  readonly prevMain: number;
  readonly prevSub: number;
  /** Row of that revision, if it was in memory. */
  prevRow: Buffer | null;
  /** Approximate memory with encoded events. Fixed, so that the event log adds and subtracts the same number. */
  readonly bytes: number;
  #plain: Buffer | null = null;
  #full: Buffer | null = null;

  constructor(
    key: string,
    main: number,
    sub: number,
    row: Buffer | null,
    prevMain: number,
    prevSub: number,
    prevRow: Buffer | null,
  ) {
    this.key = key;
    this.main = main;
    this.sub = sub;
    this.row = row;
    this.prevMain = prevMain;
    this.prevSub = prevSub;
    this.prevRow = prevRow;
    this.bytes = 256 + key.length + 2 * (row === null ? 0 : row.length) + (prevRow === null ? 0 : prevRow.length);
  }

  get isDelete(): boolean {
    return this.row === null;
  }

  /** Encoded Event. Blocks if the previous row is wanted and not in memory. */
  event(space: Keyspace, withPrev: boolean): Buffer {
    if (!withPrev || !this.hasPrev(space)) return (this.#plain ??= this.#encode(null));
    if (this.#full === null) {
      this.prevRow ??= space.backend.get(Bucket.key, this.prevKey()) ?? null;
      this.#full = this.#encode(this.prevRow);
      // The next change of the key needs this row.
      if (this.row !== null) space.cache.set(this.main, this.sub, this.row);
    }
    return this.#full;
  }

  /** Whether the event has a previous state: the key existed, and the revision before this one is not compacted. */
  hasPrev(space: Keyspace): boolean {
    return this.prevMain !== 0 && this.main - 1 >= space.compactRev;
  }

  prevKey(): Buffer {
    return encodeRevision(this.prevMain, this.prevSub, false);
  }

  #encode(prev: Buffer | null): Buffer {
    if (this.row !== null) return encodeEvent(EventType.PUT, this.row, prev);
    return encodeEvent(EventType.DELETE, encodeDeletedKeyValue(this.key, this.main), prev);
  }
}
