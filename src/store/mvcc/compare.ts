import type { Compare } from '../../base/wire/compare.js';
import { CompareResult, CompareTarget } from '../../base/wire/compare.js';
import { decodeKeyValue } from '../../base/wire/key-value.js';
import type { KeyEntry } from './keys/key-entry.js';
import type { Keyspace } from './keyspace.js';
import { rangeEndOf } from './keyspace.js';
import type { Slices, Turn } from './slices.js';

/** Reading this many bytes of a row costs as much as looking at one more key. */
const BYTES_AS_A_KEY = 2048;
/** Rows that the comparisons of one transaction may read without slices. */
const QUICK_ROWS_MAX = 4;

/** Whether a comparison needs rows. The index has versions and revisions, but neither values nor leases. */
export function needsRows({ target }: Compare): boolean {
  return target !== CompareTarget.VERSION && target !== CompareTarget.CREATE && target !== CompareTarget.MOD;
}

/** Whether `evaluate` takes little time for these comparisons, whatever the store holds. */
export function isQuick(compares: readonly Compare[]): boolean {
  let rows = 0;
  for (const compare of compares) {
    if (compare.rangeEnd !== '' || (needsRows(compare) && ++rows > QUICK_ROWS_MAX)) return false;
  }
  return true;
}

/** Whether all comparisons, each of a single key, hold against the current store. */
export function evaluate(space: Keyspace, compares: readonly Compare[]): boolean {
  for (const compare of compares) if (!holds(space, compare)) return false;
  return true;
}

/** Like `evaluate`, in slices, for ranges of any size. */
export function* evaluateSlices(space: Keyspace, compares: readonly Compare[], turn: Turn): Slices<boolean> {
  for (const compare of compares) if (!(yield* holdsInSlices(space, compare, turn))) return false;
  return true;
}

function holds(space: Keyspace, compare: Compare): boolean {
  const entry = space.index.get(compare.key);
  if (!entry?.isLive) return holdsForNone(compare);
  return needsRows(compare) ? holdsForRow(compare, space.row(entry.main, entry.sub)) : holdsForState(compare, entry);
}

/** Whether a comparison holds for every key of its range. */
function* holdsInSlices(space: Keyspace, compare: Compare, turn: Turn): Slices<boolean> {
  const end = rangeEndOf(compare.rangeEnd);
  for (let from = compare.key; ; ) {
    if (turn.keys <= 0) yield;
    const most = turn.keys;
    const entries = space.index.entries(from, end, most);
    turn.keys -= entries.length;
    if (entries.length === 0 && from === compare.key) return holdsForNone(compare);
    for (const entry of entries) {
      const row = needsRows(compare) ? space.row(entry.main, entry.sub) : null;
      if (!(row === null ? holdsForState(compare, entry) : holdsForRow(compare, row))) return false;
      if (row === null) continue;
      turn.keys -= Math.ceil(row.length / BYTES_AS_A_KEY);
      if (turn.keys <= 0) yield;
    }
    if (end === undefined || entries.length < most) return true;
    from = `${(entries[entries.length - 1] as KeyEntry).key}\0`;
  }
}

/** Whether a comparison holds for a missing key. Its revisions, version and lease count as 0, and a value comparison always fails. */
export function holdsForNone(compare: Compare): boolean {
  return compare.target !== CompareTarget.VALUE && resultHolds(compare.result, orderOf(0, wanted(compare)));
}

/** Whether a comparison holds for the state in a row. */
export function holdsForRow(compare: Compare, row: Buffer): boolean {
  return resultHolds(compare.result, orderOfRow(row, compare));
}

/** Whether a comparison that needs no row holds for the key's newest state. */
function holdsForState(compare: Compare, { version, created, main }: KeyEntry): boolean {
  const { target } = compare;
  const actual = target === CompareTarget.VERSION ? version : target === CompareTarget.CREATE ? created : main;
  return resultHolds(compare.result, orderOf(actual, wanted(compare)));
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
