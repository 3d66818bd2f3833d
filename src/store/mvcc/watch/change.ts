import { EventType, encodeDeletedKeyValue, encodeEventField, rowFieldBytes } from '../../../base/wire/key-value.js';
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
 * Change of one key, as watchers see it. It holds its event with the previous row, without it, or in both forms if watchers
 * want both. All watchers share these bytes. A change never reads a row itself.
 */
export class Change {
  readonly key: string;
  readonly main: number;
  readonly isDelete: boolean;
  /** State that this change replaces; null if the key did not exist. */
  readonly before: State | null;
  /** A watcher wants the previous row, and `setPrevious` has not been called yet. */
  lacksPrevious = false;
  readonly #slabs: EventSlabs;
  readonly #kvBytes: number;
  readonly #plainBytes: number;
  #plain: Buffer | null;
  #full: Buffer | null = null;

  /** @param row of a put, which is copied; null for a deletion */
  constructor(key: string, main: number, row: Buffer | null, before: State | null, slabs: EventSlabs) {
    const kv = row ?? encodeDeletedKeyValue(key, main);
    this.key = key;
    this.main = main;
    this.isDelete = row === null;
    this.before = before === null ? null : { main: before.main, sub: before.sub, size: before.size };
    this.#slabs = slabs;
    this.#kvBytes = kv.length;
    this.#plain = encodeEventField(this.#type, kv, null, slabs.plain);
    this.#plainBytes = this.#plain.length;
  }

  get #type(): number {
    return this.isDelete ? EventType.DELETE : EventType.PUT;
  }

  /** Memory that the change may hold from now on. It counts the event without the previous row, which a watcher may ask for later. */
  get bytes(): number {
    return OBJECT_BYTES + this.key.length + this.#plainBytes + (this.#full?.length ?? 0);
  }

  /** Memory that the previous row will add. */
  get lackingBytes(): number {
    return this.lacksPrevious ? this.#plainBytes + (this.before as State).size : 0;
  }

  /** Whether the event has a previous state: the key existed, and the revision before this one is not compacted (W12). */
  hasPrevious(compactRev: number): boolean {
    return this.before !== null && this.main - 1 >= compactRev;
  }

  /** Adds the previous row. Call it once: the event without it is dropped, since under Kubernetes no watcher wants that one. */
  setPrevious(row: Buffer): void {
    this.#full = encodeEventField(this.#type, (this.#plain as Buffer).subarray(-this.#kvBytes), row, this.#slabs.full);
    this.#plain = null;
    this.lacksPrevious = false;
  }

  /** @returns the event as a field of a WatchResponse; null if it needs a previous row that was never set */
  event(wantsPrevious: boolean, compactRev: number): Buffer | null {
    if (wantsPrevious && this.hasPrevious(compactRev)) return this.#full;
    this.#plain ??= encodeEventField(this.#type, this.#kvOfFull(), null, this.#slabs.plain);
    return this.#plain;
  }

  #kvOfFull(): Buffer {
    const end = (this.#full as Buffer).length - rowFieldBytes((this.before as State).size);
    return (this.#full as Buffer).subarray(end - this.#kvBytes, end);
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
