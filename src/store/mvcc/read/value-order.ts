import { decodeKeyValue } from '../../../base/wire/key-value.js';
import { sortInSlices } from '../slice-sort.js';
import type { Ranking } from './ranking.js';
import { positionsOf } from './ranking.js';
import { RowList } from './row-list.js';
import type { ReadTask, RowSource } from './row-source.js';

/** Numbers in the sort key of a row: a rank, and three numbers for the bytes that follow. */
const NUMBERS = 4;
/** Value bytes in each of the three numbers after the rank. A digit is a byte plus one, or 0 beyond the end of the value. */
const DIGITS = 3;
const BASE = 257;
/** Rank of the pivot, which exceeds the length of any value. */
const PIVOT_RANK = 2 ** 31 - 1;
/** Rows that are handled in one turn without a fetch. */
const TURN_ROWS = 16_000;
/** Memory of a row in this sort, beyond that in a Ranking. */
export const VALUE_ORDER_ROW_BYTES = 24;

/** Run of `order` whose rows are not told apart yet; `to` is excluded. */
interface Group {
  readonly from: number;
  readonly to: number;
}

/**
 * Sorts rows by their values, and holds only one value at a time. A pass reads a group of rows, and compares each with the
 * group's pivot. It notes on which side the value is, how long their common prefix is, and the next nine bytes. With the
 * pivot `pod-17`:
 *
 *   value      job-2    pod-12   pod-17   pod-19   pod-3
 *   side       below    below    same     above    above
 *   prefix     0        5        6        5        4          the longer it is, the nearer the value is to the pivot
 *   next       job-2    2                 9        3
 *
 * Rows that agree in all of that form a group of the next pass, unless their values end there. Usual values need one pass.
 */
export class ValueOrder {
  /** Positions of the rows. After `sort`, the first `limit` of them are in the order of the response. */
  readonly order: Uint32Array;
  readonly #ranking: Ranking;
  readonly #sortKeys: Uint32Array;
  readonly #sign: 1 | -1;
  readonly #limit: number;

  constructor(ranking: Ranking, options: { readonly sign: 1 | -1; readonly limit: number }) {
    const count = ranking.rows.length;
    this.order = positionsOf(count);
    this.#ranking = ranking;
    this.#sortKeys = new Uint32Array(count * NUMBERS);
    this.#sign = options.sign;
    this.#limit = options.limit;
  }

  *sort(source: RowSource): ReadTask<void> {
    let groups: Group[] = this.order.length > 1 ? [{ from: 0, to: this.order.length }] : [];
    while (groups.length > 0) {
      yield* this.#readSortKeys(groups, source);
      const tied: Group[] = [];
      let rowsInTurn = 0;
      for (const group of groups) {
        yield* this.#sortGroup(group);
        this.#findTies(group, tied);
        rowsInTurn += group.to - group.from;
        if (rowsInTurn < TURN_ROWS) continue;
        rowsInTurn = 0;
        yield;
      }
      groups = tied;
    }
  }

  /** Lists the rows of a pass. Each group begins with its middle row, since the first would be a bad pivot for sorted values. */
  *#rowsOf(groups: readonly Group[]): ReadTask<RowList> {
    const { order } = this;
    const rows = new RowList();
    for (const { from, to } of groups) {
      const middle = (from + to) >>> 1;
      const pivot = order[middle]!;
      order[middle] = order[from]!;
      order[from] = pivot;
      for (let at = from; at < to; at++) {
        const { main, sub, storedBytes } = this.#ranking.rowAt(order[at]!);
        rows.add({ main, sub, storedBytes, bytes: storedBytes, ready: null });
        if (rows.length % TURN_ROWS === 0) yield;
      }
    }
    return rows;
  }

  *#readSortKeys(groups: readonly Group[], source: RowSource): ReadTask<void> {
    const wanted = yield* this.#rowsOf(groups);
    let number = 0;
    let at = groups[0]!.from;
    let pivot: Buffer;
    const note = (rows: readonly Buffer[]): void => {
      for (const row of rows) {
        if (at === groups[number]!.to) at = groups[++number]!.from;
        const { value } = decodeKeyValue(row);
        if (at === groups[number]!.from) pivot = Buffer.from(value);
        this.#setSortKey(this.order[at++]!, value, pivot);
      }
    };
    while (wanted.length > 0) {
      note(yield* source.fetchFirst(wanted));
      yield;
    }
  }

  #setSortKey(position: number, value: Buffer, pivot: Buffer): void {
    const side = value.compare(pivot);
    const common = side === 0 ? value.length : commonPrefixOf(value, pivot);
    const at = position * NUMBERS;
    this.#sortKeys[at] = PIVOT_RANK + side * (PIVOT_RANK - common);
    for (let k = 1; k < NUMBERS; k++) this.#sortKeys[at + k] = digitsOf(value, common + (k - 1) * DIGITS);
  }

  /** Rows with equal values stay in key order. */
  *#sortGroup({ from, to }: Group): ReadTask<void> {
    const sorted = yield* sortInSlices(
      this.order.subarray(from, to),
      (a, b) => this.#sign * this.#compare(a, b) || a - b,
    );
    this.order.set(sorted, from);
  }

  #findTies(group: Group, tied: Group[]): void {
    const { order } = this;
    let from = group.from;
    while (from < Math.min(group.to, this.#limit)) {
      const first = order[from]!;
      let to = from + 1;
      while (to < group.to && this.#compare(first, order[to]!) === 0) to++;
      const valuesGoOn = this.#sortKeys[(first + 1) * NUMBERS - 1]! % BASE !== 0;
      if (to - from > 1 && valuesGoOn) tied.push({ from, to });
      from = to;
    }
  }

  #compare(a: number, b: number): number {
    for (let k = 0; k < NUMBERS; k++) {
      const difference = this.#sortKeys[a * NUMBERS + k]! - this.#sortKeys[b * NUMBERS + k]!;
      if (difference !== 0) return difference;
    }
    return 0;
  }
}

function commonPrefixOf(a: Buffer, b: Buffer): number {
  const length = Math.min(a.length, b.length);
  let common = 0;
  while (common < length && a[common] === b[common]) common++;
  return common;
}

function digitsOf(value: Buffer, from: number): number {
  let number = 0;
  for (let at = from; at < from + DIGITS; at++) number = number * BASE + (at < value.length ? value[at]! + 1 : 0);
  return number;
}
