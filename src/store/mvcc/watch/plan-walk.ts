import type { KeyChange } from '../keys/histories.js';
import type { State } from '../keys/key-entry.js';
import type { Leaf } from '../keys/leaf.js';
import type { Keyspace } from '../keyspace.js';
import { sortInSlices } from '../slice-sort.js';
import type { Slices } from '../slices.js';
import { previousOf } from './change.js';
import type { PlanScope } from './event-plan.js';
import { EventPlan } from './event-plan.js';
import { EventTable } from './event-table.js';

export interface WalkLimits {
  /** Approximate number of keys and changes that one turn looks at. */
  readonly sliceKeys: number;
  /** Number of events above which the plan ends at an earlier revision than it was asked to. */
  readonly eventsMax: number;
  /** Whether the plan may exceed `eventsMax` for its first revision, which cannot be split. */
  readonly mayExceed: boolean;
}

/**
 * Makes a plan from the index, which knows every revision of every key. The walk skips the leaves that have not changed, so its cost
 * depends on the changes in the range, not on the size of the store.
 */
export class PlanWalk {
  readonly #space: Keyspace;
  readonly #scope: PlanScope;
  readonly #limits: WalkLimits;
  readonly #table = new EventTable();
  /** Last revision of the plan. It falls when the table overflows. */
  #to: number;
  /** Lowest and highest revision of the events in the table. */
  #lowest = Number.POSITIVE_INFINITY;
  #highest = 0;
  /** Changes that were looked at in this turn. */
  #looked = 0;

  constructor(space: Keyspace, scope: PlanScope, limits: WalkLimits) {
    this.#space = space;
    this.#scope = scope;
    this.#limits = limits;
    this.#to = scope.to;
  }

  /** @returns null if the first revision with events exceeds `eventsMax`, and `mayExceed` is not set */
  *run(): Slices<EventPlan | null> {
    const { key, end, from } = this.#scope;
    const { sliceKeys } = this.#limits;
    let next: string | undefined = key;
    while (next !== undefined) {
      this.#looked = 0;
      next = this.#space.index.walkChanged(next, end, from, sliceKeys, this.#visit);
      if (this.#isOverfull && !this.#limits.mayExceed) return null;
      if (next !== undefined) yield;
    }
    const order = yield* orderOf(this.#table);
    return new EventPlan(this.#space, { ...this.#scope, to: this.#to }, this.#table, order);
  }

  get #isOverfull(): boolean {
    return this.#table.length > this.#limits.eventsMax;
  }

  readonly #visit = (leaf: Leaf, position: number): boolean => {
    if (this.#looked >= this.#limits.sliceKeys) return false;
    this.#addKey(leaf, position);
    return true;
  };

  #addKey(leaf: Leaf, position: number): void {
    const { from, isCompacted } = this.#scope;
    let last: KeyChange | null = null;
    let stateBeforeRevision: State | null = null;
    let isCreatedInRevision = false;
    /** The key's last change in the compact revision. A compaction keeps only this change, and drops all earlier states. */
    let kept: KeyChange | null = null;
    this.#space.index.forEachChange(leaf, position, from, (change) => {
      this.#looked++;
      if (change.main > this.#to) return false;
      const current = last === null || last.isDelete ? null : last;
      if (change.main !== last?.main) {
        stateBeforeRevision = current;
        isCreatedInRevision = false;
      }
      if (current === null) isCreatedInRevision = true;
      last = change;
      if (change.main === from && isCompacted) kept = change;
      else if (change.main >= from)
        this.#add(change, previousOf(stateBeforeRevision, { isDelete: change.isDelete, isCreatedInRevision }));
      return true;
    });
    if (kept !== null) this.#add(kept, null);
  }

  #add(change: KeyChange, previous: State | null): void {
    this.#table.add(change, previous);
    this.#lowest = Math.min(this.#lowest, change.main);
    this.#highest = Math.max(this.#highest, change.main);
    while (this.#isOverfull && this.#lowest < this.#to) this.#halve();
  }

  /** Drops the later half of the revision span that has events. */
  #halve(): void {
    this.#to = Math.floor((this.#lowest + this.#highest) / 2);
    this.#highest = this.#to;
    this.#table.removeAbove(this.#to);
  }
}

/**
 * Sorts the positions of a table by the revisions of their events.
 * @returns null if they are in order already, as the changes of one key and the deletions of one range are
 */
function* orderOf(table: EventTable): Slices<number[] | null> {
  const compare = (a: number, b: number): number => table.main(a) - table.main(b) || table.sub(a) - table.sub(b);
  let sorted = 1;
  while (sorted < table.length && compare(sorted - 1, sorted) < 0) sorted++;
  if (sorted >= table.length) return null;
  const positions = Array.from({ length: table.length }, (_, i) => i);
  return yield* sortInSlices(positions, compare);
}
