import { assert } from '../../../base/util/assert.js';
import {
  decodeKeyValue,
  EventType,
  encodeDeletedKeyValue,
  encodeEventField,
  eventBytes,
  modRevisionBytes,
  rowFieldBytes,
} from '../../../base/wire/key-value.js';
import { Slab } from '../../../base/wire/slab.js';
import type { BackendError, BackendView } from '../../storage/backend/index.js';
import type { KeyChange } from '../keys/histories.js';
import type { State } from '../keys/key-entry.js';
import type { Keyspace } from '../keyspace.js';
import { Fetch } from '../read/fetch.js';

/** Memory of a change and of its buffers' objects. */
const OBJECT_BYTES = 384;

/**
 * Decides the previous state of an event (W12). It is the key's state before the revision, however often the revision
 * changes the key. A put has none if this revision created the key, even after deleting it.
 */
export function previousOf(
  stateBeforeRevision: State | null,
  change: { readonly isDelete: boolean; readonly isCreatedInRevision: boolean },
): State | null {
  return !change.isDelete && change.isCreatedInRevision ? null : stateBeforeRevision;
}

/** Returns the size of an event as a field of a WatchResponse. @param previousBytes the size of the previous row, or 0 if there is none */
export function eventFieldBytes({ main, size, isDelete }: KeyChange, previousBytes: number): number {
  if (isDelete) return rowFieldBytes(eventBytes(EventType.DELETE, size + modRevisionBytes(main), previousBytes));
  return rowFieldBytes(eventBytes(EventType.PUT, size, previousBytes));
}

/** Separate slabs for events without and with previous rows, so that the events of a response are adjacent and are sent as one buffer. */
export class EventSlabs {
  readonly plain = new Slab();
  readonly full = new Slab();
}

/**
 * Change of one key, as watchers see it. It holds its event with the previous row, without it, or in both forms if watchers
 * want both. All watchers share these bytes.
 */
export class Change implements KeyChange {
  readonly main: number;
  readonly sub: number;
  readonly size: number;
  readonly isDelete: boolean;
  readonly previous: State | null;
  /** A watcher wants the previous row, and the change does not have it yet. */
  lacksPrevious = false;
  readonly #slabs: EventSlabs;
  #kvBytes = 0;
  #plain: Buffer | null = null;
  #full: Buffer | null = null;

  constructor({ main, sub, size, isDelete }: KeyChange, previous: State | null, slabs: EventSlabs) {
    this.main = main;
    this.sub = sub;
    this.size = size;
    this.isDelete = isDelete;
    this.previous = previous === null ? null : { main: previous.main, sub: previous.sub, size: previous.size };
    this.#slabs = slabs;
  }

  get lacksRow(): boolean {
    return this.#kvBytes === 0;
  }

  /** Memory that the change holds, or will hold when it has its own row. */
  get bytes(): number {
    return OBJECT_BYTES + this.size + (this.#full?.length ?? 0);
  }

  /** Memory that the previous row will add. */
  get lackingBytes(): number {
    return this.lacksPrevious ? this.size + (this.previous as State).size : 0;
  }

  /** Encodes the event, and keeps only this form of it. The arguments are copied. */
  encode(kv: Buffer, previousRow: Buffer | null): void {
    this.#kvBytes = kv.length;
    if (previousRow === null) {
      this.#plain = encodeEventField(this.#type, kv, null, this.#slabs.plain);
      return;
    }
    this.#full = encodeEventField(this.#type, kv, previousRow, this.#slabs.full);
    this.#plain = null;
    this.lacksPrevious = false;
  }

  /** Whether the change has the rows to encode its event with or without the previous row, as `prevKv` asks. */
  hasEvent(prevKv: boolean): boolean {
    return prevKv && this.previous !== null ? this.#full !== null : !this.lacksRow;
  }

  /** Returns the event as a field of a WatchResponse. */
  event(prevKv: boolean): Buffer {
    assert(this.hasEvent(prevKv), 'watch: an event is sent before its rows are read');
    if (prevKv && this.#full !== null) return this.#full;
    this.#plain ??= encodeEventField(this.#type, this.kv, null, this.#slabs.plain);
    return this.#plain;
  }

  /** The KeyValue within the encoded event. */
  get kv(): Buffer {
    if (this.#plain !== null) return this.#plain.subarray(-this.#kvBytes);
    const full = this.#full as Buffer;
    const end = full.length - rowFieldBytes((this.previous as State).size);
    return full.subarray(end - this.#kvBytes, end);
  }

  get #type(): number {
    return this.isDelete ? EventType.DELETE : EventType.PUT;
  }
}

/** A change that a transaction has recorded. Unlike a plain `Change`, it has the key, which is needed to find the key's watchers. */
export class RecordedChange extends Change {
  readonly key: string;

  constructor(key: string, change: KeyChange, previous: State | null, slabs: EventSlabs) {
    super(change, previous, slabs);
    this.key = key;
  }

  override get bytes(): number {
    return super.bytes + this.key.length;
  }
}

/** Changes of one revision in their order; null if they were not recorded. */
export type Changes = readonly RecordedChange[] | null;

export function bytesOfChanges(changes: Changes): number {
  let bytes = 0;
  if (changes !== null) for (const change of changes) bytes += change.bytes;
  return bytes;
}

/**
 * Gives changes the rows that they lack, without blocking. The rows must exist at this call, and are copied.
 * @param from source of the rows that are not in memory
 * @param cb is called at once if all rows are in memory
 */
export function completeChanges(
  changes: readonly Change[],
  space: Keyspace,
  from: Pick<BackendView, 'getMany'>,
  cb: (err: BackendError | null) => void,
): void {
  const rows: number[] = [];
  for (const { main, sub, size, isDelete, previous, lacksRow, lacksPrevious } of changes) {
    if (lacksRow) rows.push(main, sub, isDelete ? -size : size);
    if (lacksPrevious && previous !== null) rows.push(previous.main, previous.sub, previous.size);
  }
  const wanted = new Fetch(space);
  wanted.add(new Float64Array(rows));
  const fetched = (err: BackendError | null): void => {
    if (err === null) encodeAll(changes, wanted.rows);
    cb(err);
  };
  if (wanted.isComplete) fetched(null);
  else wanted.complete(from, { fillCache: false }, fetched);
}

function encodeAll(changes: readonly Change[], rows: readonly Buffer[]): void {
  let at = 0;
  for (const change of changes) {
    const kv = change.lacksRow ? kvOfRow(change, rows[at++] as Buffer) : change.kv;
    change.encode(kv, change.lacksPrevious ? (rows[at++] as Buffer) : null);
  }
}

/** The row of a tombstone has only the key, but its event also names the revision. */
function kvOfRow({ isDelete, main }: Change, row: Buffer): Buffer {
  return isDelete ? encodeDeletedKeyValue(decodeKeyValue(row).key, main) : row;
}
