import {
  decodeKeyValue,
  EventType,
  encodeDeletedKeyValue,
  encodeEventField,
  eventBytes,
  modRevisionBytes,
  rowFieldBytes,
} from '../../../base/wire/key-value.js';
import type { Slab } from '../../../base/wire/slab.js';
import type { KeyChange, KeyEntry, State } from '../keys/key-entry.js';
import type { Keyspace } from '../keyspace.js';
import type { Need, ReadOwner } from '../read/large-read.js';
import { LargeRead } from '../read/large-read.js';
import { MESSAGE_BYTES_MAX, ROW_BYTES } from '../read/piece.js';
import type { Work } from '../read/row-source.js';
import { sortInSlices } from '../slice-sort.js';
import type { Caller, LargeRows, ReadAbortReason, ReadCallback, ReadRefusal } from '../types.js';
import type { Watcher } from './watcher.js';
import { UNSYNCED } from './watcher.js';

/** Numbers of a planned event. The size of a tombstone's row is negative, and that of no previous row is 0. */
const [SUB, SIZE, PREV_MAIN, PREV_SUB, PREV_SIZE, NUMBERS] = [0, 1, 2, 3, 4, 5];
/** Events in one table of a plan. Tables are never copied, as a single one would be whenever it grows. */
const TABLE_EVENTS = 256;
/** Memory of an event in a plan, and in the two lists of a sort. */
const PLANNED_EVENT_BYTES = NUMBERS * Float64Array.BYTES_PER_ELEMENT;
const SORTED_EVENT_BYTES = 16;

export interface RevisionEvents {
  readonly count: number;
  readonly bytes: number;
  /** Empty if there is `large`. */
  readonly events: readonly Buffer[];
  readonly large?: LargeRows;
}

/** Whether a revision may have events for a watcher. It looks at one slice of the index. */
export function mayConcern(space: Keyspace, watcher: Watcher, main: number, sliceKeys: number): boolean {
  const isUnchanged = (entry: KeyEntry): boolean => entry.changeIn(main) === null;
  return space.index.walkChanged(watcher.key, endOf(watcher), main, sliceKeys, isUnchanged) !== undefined;
}

/** Reads one watcher's events of a large revision as a range is read: the index gives their rows and their size. */
export class RevisionRead extends LargeRead<EventPlan, RevisionEvents> {
  readonly #watcher: Watcher;
  readonly #main: number;
  readonly #pieceBytes: number;
  readonly #slab: Slab;
  #compactRev: number;
  #hasBegun = false;

  /**
   * Reads the revision at the watcher's cursor.
   * @param how `compactRev` is the compact revision for this watcher, unless the read has to wait for memory
   */
  constructor(
    space: Keyspace,
    watcher: Watcher,
    how: { readonly compactRev: number; readonly pieceBytes: number; readonly slab: Slab },
    owner: ReadOwner,
    cb: ReadCallback<RevisionEvents>,
  ) {
    super(space, callerOf(watcher), owner, cb);
    this.#watcher = watcher;
    this.#main = watcher.next;
    this.#compactRev = how.compactRev;
    this.#pieceBytes = how.pieceBytes;
    this.#slab = how.slab;
  }

  protected pin(): number {
    if (this.#hasBegun) this.#compactRev = this.space.compactRev;
    this.#hasBegun = true;
    return this.#main - 1;
  }

  protected *plan(): Work<EventPlan | ReadRefusal | ReadAbortReason | null> {
    if (this.#main < this.#compactRev) return 'compacted';
    const watcher = this.#watcher;
    const plan = new EventPlan(this.#main);
    const add = (entry: KeyEntry): boolean => {
      this.#add(plan, entry);
      return true;
    };
    for (let from: string | undefined = watcher.key; ; yield) {
      from = this.space.index.walkChanged(from, endOf(watcher), this.#main, this.owner.limits.readSliceKeys, add);
      if (plan.bytes > MESSAGE_BYTES_MAX && !watcher.fragment) return 'too-large';
      if (from === undefined) break;
      if (!this.maybeHold(plan.need, false)) return null;
    }
    const isSmall = !this.hasShare && this.owner.admitSmall(plan.bytes);
    return isSmall || this.maybeHold(plan.need, true) ? plan : null;
  }

  #add(plan: EventPlan, entry: KeyEntry): void {
    const main = this.#main;
    const last = entry.changeIn(main);
    if (last === null) return;
    // A compaction at this very revision keeps only a key's last change.
    const isWhole = main > this.#compactRev;
    const first = isWhole ? entry.changeIn(main, last.sub) : null;
    const before = isWhole && this.#watcher.prevKv ? entry.at(main - 1) : null;
    if (first !== null && this.#watcher.wants(first)) plan.add(first, before);
    // A put after a deletion creates the key, and so has no previous state.
    if (this.#watcher.wants(last)) plan.add(last, first?.isDelete === true ? null : before);
  }

  protected *deliver(plan: EventPlan): Work<void> {
    const { count, bytes } = plan;
    yield* plan.sort();
    this.sizes.push(bytes);
    const isDone = (): boolean => plan.taken === count;
    const events: Buffer[] = [];
    if (this.caller.delivery !== undefined && bytes > this.#pieceBytes)
      return yield* this.stream({ count, bytes, events }, () => this.#fetchNext(plan), isDone);
    while (!isDone()) {
      events.push(...(yield* this.#fetchNext(plan)));
      if (!isDone()) yield;
    }
    this.end(null, { count, bytes, events });
  }

  *#fetchNext(plan: EventPlan): Work<Buffer[]> {
    const planned = plan.take(this.#pieceBytes, this.owner.limits.readSliceKeys);
    const wanted: number[] = [];
    for (const event of planned) {
      wanted.push(this.#main, event[SUB]!, event[SIZE]!);
      if (event[PREV_SIZE] !== 0) wanted.push(event[PREV_MAIN]!, event[PREV_SUB]!, event[PREV_SIZE]!);
    }
    const rows = yield* this.source.fetch(Float64Array.from(wanted));
    let at = 0;
    return planned.map((event) => {
      const row = rows[at++]!;
      const previous = event[PREV_SIZE] === 0 ? null : rows[at++]!;
      if (event[SIZE]! > 0) return encodeEventField(EventType.PUT, row, previous, this.#slab);
      const deleted = encodeDeletedKeyValue(decodeKeyValue(row).key, this.#main);
      return encodeEventField(EventType.DELETE, deleted, previous, this.#slab);
    });
  }
}

/** Rows of the events of one revision. They are added in the order of their keys, and taken in the order of their changes. */
class EventPlan {
  count = 0;
  /** Bytes of all events as fields of a response. */
  bytes = 0;
  taken = 0;
  readonly #main: number;
  readonly #tables: Float64Array[] = [];
  #lastSub = -1;
  /** Deletions come in the order of their keys, so most large revisions need no sort. */
  #isSorted = true;
  #order: number[] | null = null;

  constructor(main: number) {
    this.#main = main;
  }

  get need(): Need {
    const planBytes = this.count * (PLANNED_EVENT_BYTES + (this.#isSorted ? 0 : SORTED_EVENT_BYTES));
    return { planBytes, rowBytes: this.bytes + this.count * ROW_BYTES };
  }

  add({ sub, size, isDelete }: KeyChange, before: State | null): void {
    if (this.count % TABLE_EVENTS === 0) this.#tables.push(new Float64Array(TABLE_EVENTS * NUMBERS));
    const event = this.#at(this.count++);
    event.set([sub, isDelete ? -size : size, before?.main ?? 0, before?.sub ?? 0, before?.size ?? 0]);
    this.bytes += this.#bytesOf(event);
    this.#isSorted &&= sub > this.#lastSub;
    this.#lastSub = sub;
  }

  *sort(): Work<void> {
    if (this.#isSorted) return;
    const subOf = (i: number): number =>
      this.#tables[Math.floor(i / TABLE_EVENTS)]![(i % TABLE_EVENTS) * NUMBERS + SUB]!;
    const positions = Array.from({ length: this.count }, (_, i) => i);
    this.#order = yield* sortInSlices(positions, (a, b) => subOf(a) - subOf(b));
  }

  /** Takes the next events: as many as fit, and at least one. */
  take(bytesMax: number, eventsMax: number): Float64Array[] {
    const events: Float64Array[] = [];
    for (let bytes = 0; this.taken < this.count && events.length < eventsMax; this.taken++) {
      const event = this.#at(this.#order?.[this.taken] ?? this.taken);
      bytes += this.#bytesOf(event);
      if (bytes > bytesMax && events.length > 0) break;
      events.push(event);
    }
    return events;
  }

  #at(position: number): Float64Array {
    const start = (position % TABLE_EVENTS) * NUMBERS;
    return this.#tables[Math.floor(position / TABLE_EVENTS)]!.subarray(start, start + NUMBERS);
  }

  #bytesOf(event: Float64Array): number {
    const size = event[SIZE]!;
    const [type, kvBytes] = size > 0 ? [EventType.PUT, size] : [EventType.DELETE, modRevisionBytes(this.#main) - size];
    return rowFieldBytes(eventBytes(type, kvBytes, event[PREV_SIZE]!));
  }
}

function endOf({ key, end }: Watcher): string {
  return end ?? `${key}\0`;
}

/** A read is given up if its stream fills meanwhile, since the stream could not take the answer. */
function callerOf(watcher: Watcher): Caller {
  const { remote, delivery } = watcher.stream.sink;
  return {
    remote,
    delivery,
    get isOver() {
      return watcher.state !== UNSYNCED || watcher.stream.full;
    },
  };
}
