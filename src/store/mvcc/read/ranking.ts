import { sortInSlices } from '../slice-sort.js';
import type { Slices } from '../slices.js';
import type { PlannedRow } from './chunk.js';
import { RowList } from './row-list.js';

/** Numbers of an entry: the address of its row, and its sort key. */
const NUMBERS = 2;
/** Entries per table. Fixed-size tables avoid the copy that a single table would need whenever it grows. */
const TABLE_ENTRIES = 512;
/** Memory of an entry, and of its two positions in a merge sort. */
const RANKED_ROW_BYTES = NUMBERS * Float64Array.BYTES_PER_ELEMENT + 2 * Uint32Array.BYTES_PER_ELEMENT;
/** Rows that are copied in one turn. */
const COPY_ROWS = 16_000;

/** Sorts rows by a number. If there is a limit, the owner trims the ranking regularly, so it stays small however many rows are added. */
export class Ranking {
  /** The rows in the order of their arrival. */
  readonly rows = new RowList();
  readonly #tables: Float64Array[] = [];
  readonly #limit: number;
  /** A new row whose sort key reaches this value cannot be within the limit. */
  #cutOff = Number.POSITIVE_INFINITY;
  /** Whether each row belongs before all earlier ones, as in a descending order of keys. */
  #isReversed = true;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** The memory needed, including the second list that the sort creates. */
  get memoryBytes(): number {
    return 2 * this.rows.memoryBytes + this.rows.length * RANKED_ROW_BYTES;
  }

  admits(sortKey: number): boolean {
    return sortKey < this.#cutOff;
  }

  add(row: PlannedRow, sortKey: number): void {
    const position = this.rows.length;
    const at = (position % TABLE_ENTRIES) * NUMBERS;
    if (at === 0) this.#tables.push(new Float64Array(TABLE_ENTRIES * NUMBERS));
    const table = this.#tables[this.#tables.length - 1]!;
    table[at] = this.rows.add(row);
    table[at + 1] = sortKey;
    this.#isReversed &&= position === 0 || sortKey < this.#sortKeyAt(position - 1);
  }

  rowAt(position: number): PlannedRow {
    return this.rows.at(this.#numberAt(position, 0));
  }

  /** @returns the positions of the rows in the order of their sort keys, and of their arrival where those are equal */
  *order(): Slices<Uint32Array> {
    const positions = positionsOf(this.rows.length);
    if (this.#isReversed) return positions.reverse();
    return yield* sortInSlices(positions, (a: number, b: number) => this.#sortKeyAt(a) - this.#sortKeyAt(b));
  }

  /** Makes a ranking of only those rows that are within the limit. */
  *trimmed(): Slices<Ranking> {
    const kept = new Ranking(this.#limit);
    const order = (yield* this.order()).subarray(0, this.#limit);
    kept.#cutOff = this.#sortKeyAt(order[order.length - 1]!);
    // Add the rows of a reversed ranking in their order of arrival, so that the new ranking is reversed too. Ties keep their order.
    if (this.#isReversed) order.reverse();
    yield* visitInSlices(order, (position) => kept.add(this.rowAt(position), this.#sortKeyAt(position)));
    return kept;
  }

  /** Makes a ranking of the rows at these positions, for an order that is not by the sort keys. */
  *rankingOf(positions: Uint32Array): Slices<Ranking> {
    const kept = new Ranking(this.#limit);
    yield* visitInSlices(positions, (position) => kept.add(this.rowAt(position), 0));
    return kept;
  }

  /** Lists the rows at these positions. */
  *listOf(positions: Uint32Array): Slices<RowList> {
    const list = new RowList();
    yield* visitInSlices(positions, (position) => list.add(this.rowAt(position)));
    return list;
  }

  #sortKeyAt(position: number): number {
    return this.#numberAt(position, 1);
  }

  #numberAt(position: number, number: number): number {
    return this.#tables[Math.floor(position / TABLE_ENTRIES)]![(position % TABLE_ENTRIES) * NUMBERS + number]!;
  }
}

export function positionsOf(count: number): Uint32Array {
  const positions = new Uint32Array(count);
  for (let position = 0; position < count; position++) positions[position] = position;
  return positions;
}

function* visitInSlices(positions: Uint32Array, visit: (position: number) => void): Slices<void> {
  for (let from = 0; from < positions.length; from += COPY_ROWS) {
    if (from > 0) yield;
    positions.subarray(from, from + COPY_ROWS).forEach(visit);
  }
}
