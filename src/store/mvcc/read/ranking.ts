import { sortInSlices } from '../slice-sort.js';
import type { Slices } from '../slices.js';
import type { PlannedRow } from './piece.js';
import { RowList } from './row-list.js';

/** Memory of a row's address, sort key and two positions in a merge sort, with the slack of growing arrays. */
const RANKED_ROW_BYTES = 40;
/** Rows beyond twice the limit that are collected before the worst are dropped. */
const SLACK_ROWS = 1000;
/** Rows that are copied in one turn. */
const COPY_ROWS = 16_000;

/** Sorts rows by a number. With a limit it holds about twice that many rows, however many it is given. */
export class Ranking {
  rows = new RowList();
  /** Addresses of the rows, in the order of their arrival, and their sort keys. */
  addresses: number[] = [];
  #sortKeys: number[] = [];
  readonly #limit: number;
  /** Sort key from which a new row cannot be among the first. */
  #cutOff = Number.POSITIVE_INFINITY;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** Memory with that of the sort, which makes a second list. */
  get memoryBytes(): number {
    return 2 * this.rows.memoryBytes + this.rows.length * RANKED_ROW_BYTES;
  }

  get isCrowded(): boolean {
    return this.rows.length >= 2 * this.#limit + SLACK_ROWS;
  }

  admits(sortKey: number): boolean {
    return sortKey < this.#cutOff;
  }

  add(row: PlannedRow, sortKey: number): void {
    this.addresses.push(this.rows.add(row));
    this.#sortKeys.push(sortKey);
  }

  /** Sorts `rows`, and drops those beyond the limit. Rows with equal sort keys stay in the order of their arrival. */
  *sort(): Slices<void> {
    const sortKeys = this.#sortKeys;
    const positions = sortKeys.map((_, position) => position);
    const order = yield* sortInSlices(positions, (a, b) => sortKeys[a]! - sortKeys[b]!);
    if (order.length >= this.#limit) this.#cutOff = sortKeys[order[this.#limit - 1]!]!;
    yield* this.keep(order, this.#limit);
  }

  /** Keeps the first `count` of the rows at these positions, in that order. */
  *keep(order: readonly number[], count: number): Slices<void> {
    const { rows, addresses } = this;
    const sortKeys = this.#sortKeys;
    this.rows = new RowList();
    this.addresses = [];
    this.#sortKeys = [];
    for (let i = 0; i < Math.min(count, order.length); i++) {
      if (i > 0 && i % COPY_ROWS === 0) yield;
      this.add(rows.at(addresses[order[i]!]!), sortKeys[order[i]!]!);
    }
  }
}
