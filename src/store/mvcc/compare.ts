import type { Compare } from '../../base/wire/compare.js';
import { CompareResult, CompareTarget } from '../../base/wire/compare.js';
import { decodeKeyValue } from '../../base/wire/key-value.js';
import type { KeyEntry } from './keys/key-entry.js';
import type { Keyspace } from './keyspace.js';
import { rangeEndOf } from './keyspace.js';
import type { Slices, Turn } from './slices.js';

/** Whether all comparisons hold against the current store. */
export function evaluate(space: Keyspace, compares: readonly Compare[]): boolean {
  for (const compare of compares) if (!holds(space, compare)) return false;
  return true;
}

/** Like `evaluate`, in slices, for ranges of any size. */
export function* evaluateSlices(space: Keyspace, compares: readonly Compare[], turn: Turn): Slices<boolean> {
  for (const compare of compares) if (!(yield* holdsInSlices(space, compare, turn))) return false;
  return true;
}

/** Whether a comparison holds, for a range: for every key in it. */
function holds(space: Keyspace, compare: Compare): boolean {
  const entries = space.index.entries(compare.key, rangeEndOf(compare.rangeEnd));
  return entries.length === 0 ? holdsForNone(compare) : holdsForAll(space, compare, entries);
}

function* holdsInSlices(space: Keyspace, compare: Compare, turn: Turn): Slices<boolean> {
  const end = rangeEndOf(compare.rangeEnd);
  for (let from = compare.key; ; ) {
    if (turn.keys <= 0) yield;
    const most = turn.keys;
    const entries = space.index.entries(from, end, most);
    turn.keys -= entries.length;
    if (entries.length === 0 && from === compare.key) return holdsForNone(compare);
    if (!holdsForAll(space, compare, entries)) return false;
    if (end === undefined || entries.length < most) return true;
    from = `${(entries[entries.length - 1] as KeyEntry).key}\0`;
  }
}

/** Whether a comparison holds where there is no key. It then sees a state of zeros, but a value never holds. */
export function holdsForNone(compare: Compare): boolean {
  return compare.target !== CompareTarget.VALUE && resultHolds(compare.result, orderOf(0, wanted(compare)));
}

function holdsForAll(space: Keyspace, compare: Compare, entries: readonly KeyEntry[]): boolean {
  for (const entry of entries) if (!resultHolds(compare.result, orderOfEntry(space, entry, compare))) return false;
  return true;
}

/** Whether a comparison holds for the state in a row. */
export function holdsForRow(compare: Compare, row: Buffer): boolean {
  return resultHolds(compare.result, orderOfRow(row, compare));
}

/** Compares the key's newest state with the given value: < 0, 0 or > 0. */
function orderOfEntry(space: Keyspace, entry: KeyEntry, compare: Compare): number {
  switch (compare.target) {
    case CompareTarget.VERSION:
      return orderOf(entry.version, compare.version);
    case CompareTarget.CREATE:
      return orderOf(entry.created, compare.createRevision);
    case CompareTarget.MOD:
      return orderOf(entry.main, compare.modRevision);
    default:
      return orderOfRow(space.row(entry.main, entry.sub), compare);
  }
}

function orderOfRow(row: Buffer, compare: Compare): number {
  const kv = decodeKeyValue(row);
  switch (compare.target) {
    case CompareTarget.VERSION:
      return orderOf(kv.version, compare.version);
    case CompareTarget.CREATE:
      return orderOf(kv.createRevision, compare.createRevision);
    case CompareTarget.MOD:
      return orderOf(kv.modRevision, compare.modRevision);
    case CompareTarget.VALUE:
      return kv.value.compare(compare.value);
    case CompareTarget.LEASE:
      return orderOf(kv.lease, compare.lease);
    default:
      return 0;
  }
}

function wanted(compare: Compare): number | bigint {
  switch (compare.target) {
    case CompareTarget.VERSION:
      return compare.version;
    case CompareTarget.CREATE:
      return compare.createRevision;
    case CompareTarget.MOD:
      return compare.modRevision;
    case CompareTarget.LEASE:
      return compare.lease;
    default:
      return 0;
  }
}

function orderOf(a: number | bigint, b: number | bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function resultHolds(result: number, order: number): boolean {
  switch (result) {
    case CompareResult.EQUAL:
      return order === 0;
    case CompareResult.GREATER:
      return order > 0;
    case CompareResult.LESS:
      return order < 0;
    case CompareResult.NOT_EQUAL:
      return order !== 0;
    default:
      return true;
  }
}
