import type { BackendView } from '../../storage/backend/index.js';
import type { KeyChange } from '../keys/histories.js';
import type { State } from '../keys/key-entry.js';
import type { Keyspace } from '../keyspace.js';
import { eventFieldBytes } from './change.js';
import type { EventTable } from './event-table.js';
import type { Watcher } from './watcher.js';

/** Memory of a plan's objects, and of a position in its order. */
const OBJECT_BYTES = 512;
const POSITION_BYTES = 8;

/** Range of keys and of revisions that a plan covers. */
export interface PlanScope {
  readonly key: string;
  readonly end: string;
  readonly from: number;
  readonly to: number;
  /** `from` is the compact revision, so the plan has only what a compaction leaves of it. */
  readonly isCompacted: boolean;
}

/** Keeps the rows of plans readable after a compaction. */
export interface Pin {
  readonly view: BackendView;
  /** Bytes that had been put into the store when the view was opened. */
  readonly putBytes: number;
  plans: number;
}

/**
 * The events of a plan from `start` up to but not including `end`. The count and the bytes cover only the events that one watcher
 * accepts.
 */
export interface Stretch {
  readonly start: number;
  readonly end: number;
  readonly count: number;
  readonly bytes: number;
}

/**
 * An ordered list of the rows from which a watcher catches up. It covers one key range and a span of revisions. Reading these rows does not
 * need the index. With a `pin`, they are read from a view of the backend, so a compaction may delete them meanwhile.
 * Watchers of the same range share a plan, whatever their filters and positions.
 */
export class EventPlan {
  readonly space: Keyspace;
  readonly scope: PlanScope;
  readonly memoryBytes: number;
  pin: Pin | null = null;
  /** Number of the watchers and large revisions that use this plan. */
  users = 0;
  readonly #table: EventTable;
  readonly #order: readonly number[] | null;

  /** @param order positions in the table, in the order of their events, or null if the table is already in that order */
  constructor(space: Keyspace, scope: PlanScope, table: EventTable, order: readonly number[] | null) {
    this.space = space;
    this.scope = scope;
    this.#table = table;
    this.#order = order;
    this.memoryBytes = OBJECT_BYTES + table.memoryBytes + (order?.length ?? 0) * POSITION_BYTES;
  }

  get length(): number {
    return this.#table.length;
  }

  /** Whether the plan has the events that a watcher of its range needs from revision `main` on. */
  serves(watcher: Watcher, main: number): boolean {
    const { from, to, isCompacted } = this.scope;
    const hasCompacted = isCompacted && main === from;
    return from <= main && main <= to && hasCompacted === (main === watcher.compactRev);
  }

  main(event: number): number {
    return this.#table.main(this.#positionOf(event));
  }

  change(event: number): KeyChange {
    return this.#table.change(this.#positionOf(event));
  }

  /** The previous state that this watcher gets with an event. */
  previous(event: number, watcher: Watcher): State | null {
    return watcher.prevKv ? this.#table.previous(this.#positionOf(event)) : null;
  }

  /** Bytes that an event adds to this watcher's response; 0 if its filters drop the event. */
  bytes(event: number, watcher: Watcher): number {
    const change = this.change(event);
    return watcher.accepts(change.isDelete) ? eventFieldBytes(change, this.previous(event, watcher)?.size ?? 0) : 0;
  }

  /** Finds the first event at or after a revision. */
  firstFrom(main: number): number {
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.main(middle) < main) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Measures the revision that begins with this event. */
  revisionAt(start: number, watcher: Watcher): Stretch {
    const main = this.main(start);
    let end = start;
    let count = 0;
    let bytes = 0;
    for (; end < this.length && this.main(end) === main; end++) {
      const more = this.bytes(end, watcher);
      if (more > 0) count++;
      bytes += more;
    }
    return { start, end, count, bytes };
  }

  #positionOf(event: number): number {
    return this.#order === null ? event : (this.#order[event] as number);
  }
}
