import { EventType, encodeDeletedKeyValue, encodeEventField } from '../../../base/wire/key-value.js';
import { Slab } from '../../../base/wire/slab.js';
import type { BackendError } from '../../storage/backend/index.js';
import type { State } from '../keys/key-entry.js';
import type { Keyspace } from '../keyspace.js';
import { Fetch } from '../read/fetch.js';

/** Memory of a change and of its buffers' objects. */
const OBJECT_BYTES = 384;

/** Memory of events without and with their previous rows. The events of a response are thus neighbours, and are sent as one buffer. */
export class EventSlabs {
  readonly plain = new Slab();
  readonly full = new Slab();
}

/**
 * Change of one key, as watchers see it. Its event is encoded once without the previous row, and once with it if a watcher
 * wants that. All watchers share these bytes. A change never reads a row itself.
 */
export class Change {
  readonly key: string;
  readonly main: number;
  readonly isDelete: boolean;
  /** State that this change replaces; null if the key did not exist. */
  readonly before: State | null;
  /** A watcher wants the previous row, and `setPrevious` has not been called yet. */
  lacksPrevious = false;
  readonly #fullSlab: Slab;
  readonly #kvBytes: number;
  readonly #plain: Buffer;
  #full: Buffer | null = null;

  /** @param row of a put, which is copied; null for a deletion */
  constructor(key: string, main: number, row: Buffer | null, before: State | null, slabs: EventSlabs) {
    const kv = row ?? encodeDeletedKeyValue(key, main);
    this.key = key;
    this.main = main;
    this.isDelete = row === null;
    this.before = before === null ? null : { main: before.main, sub: before.sub, size: before.size };
    this.#fullSlab = slabs.full;
    this.#kvBytes = kv.length;
    this.#plain = encodeEventField(row === null ? EventType.DELETE : EventType.PUT, kv, null, slabs.plain);
  }

  /** Memory that the change holds now. */
  get bytes(): number {
    return OBJECT_BYTES + this.key.length + this.#plain.length + (this.#full?.length ?? 0);
  }

  /** Memory that the previous row will add. */
  get lackingBytes(): number {
    return this.lacksPrevious ? this.#plain.length + (this.before as State).size : 0;
  }

  /** Whether the event has a previous state: the key existed, and the revision before this one is not compacted (W12). */
  hasPrevious(compactRev: number): boolean {
    return this.before !== null && this.main - 1 >= compactRev;
  }

  setPrevious(row: Buffer): void {
    const kv = this.#plain.subarray(this.#plain.length - this.#kvBytes);
    this.#full = encodeEventField(this.isDelete ? EventType.DELETE : EventType.PUT, kv, row, this.#fullSlab);
    this.lacksPrevious = false;
  }

  /** @returns the event as a field of a WatchResponse; null if it needs a previous row that was never set */
  event(wantsPrevious: boolean, compactRev: number): Buffer | null {
    return wantsPrevious && this.hasPrevious(compactRev) ? this.#full : this.#plain;
  }
}

/** Changes of one revision in their order; null if they were not recorded. */
export type Changes = readonly Change[] | null;

export function bytesOfChanges(changes: Changes): number {
  let bytes = 0;
  if (changes !== null) for (const change of changes) bytes += change.bytes;
  return bytes;
}

/** Fetches the previous rows of changes, without blocking. The rows must exist at this call. Always calls back later. */
export function fetchPrevious(
  space: Keyspace,
  changes: readonly Change[],
  cb: (err: BackendError | null) => void,
): void {
  const wanted = new Fetch(space);
  wanted.add(Float64Array.from(changes.flatMap(({ before }) => [before!.main, before!.sub, before!.size])));
  wanted.complete(space.backend, false, (err) => {
    if (err === null) for (const [i, change] of changes.entries()) change.setPrevious(wanted.rows[i]!);
    cb(err);
  });
}
