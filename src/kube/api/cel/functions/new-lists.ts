/** Functions that make a list of another one. Source: the extension Lists of cel-go, version 3. */
import type { Meter } from '../run.js';
import type { Value } from '../values.js';
import { equal, Failure, isBytes, isList, kindOf } from '../values.js';
import { compare } from './operators.js';
import type { Overload } from './overload.js';
import { fn, PAID } from './overload.js';

type List = readonly Value[];

export const ORDERED = ['int', 'uint', 'double', 'bool', 'string', 'bytes', 'timestamp', 'duration'];
/** Cost of a call that makes a list, without its items. */
export const NEW_LIST_COST = 11;
const RANGE_MAX = 1_000_000n;

function payForPairs(list: List, meter: Meter): void {
  const isText = typeof list[0] === 'string' || (list.length > 0 && isBytes(list[0]!));
  meter.spend(NEW_LIST_COST + Math.floor(list.length ** 2 * (isText ? 2.1 : 2)));
}

/** @param keys one for each item */
export function sortedBy(list: List, keys: List, meter: Meter): Value {
  payForPairs(keys, meter);
  if (keys.length === 0) return list;
  if (!ORDERED.some((type) => kindOf(keys[0]!).toLowerCase().endsWith(type)))
    return new Failure('list elements must be comparable');
  if (keys.some((key) => kindOf(key) !== kindOf(keys[0]!))) return new Failure('list elements must have the same type');
  return [...keys.keys()].sort((a, b) => compare(keys[a]!, keys[b]!) ?? 0).map((i) => list[i]!);
}

function slice(list: List, start: bigint, end: bigint, meter: Meter): Value {
  const refuse = (why: string) => new Failure(`cannot slice(${start}, ${end}), ${why}`);
  if (start < 0n || end < 0n) return refuse('negative indexes not supported');
  if (start > end) return refuse('start index must be less than or equal to end index');
  if (end > list.length) return refuse(`list is length ${list.length}`);
  meter.spend(NEW_LIST_COST + Number(end - start));
  return list.slice(Number(start), Number(end));
}

/** Pays for every item that it visits, since a short expression can nest the same list many times. */
function flatten(list: List, depth: bigint, meter: Meter): Value {
  if (depth < 0n) return new Failure('level must be non-negative');
  const flat: Value[] = [];
  const add = (items: List, left: bigint): void => {
    meter.spend(items.length);
    for (const item of items) {
      if (isList(item) && left > 0n) add(item, left - 1n);
      else flat.push(item);
    }
  };
  meter.spend(NEW_LIST_COST);
  add(list, depth);
  return flat;
}

function range(size: bigint, meter: Meter): Value {
  if (size < 0n) return new Failure(`lists.range: size must be non-negative, got ${size}`);
  if (size > RANGE_MAX) return new Failure(`lists.range: size ${size} exceeds maximum allowed (${RANGE_MAX})`);
  meter.spend(NEW_LIST_COST + Number(size));
  return Array.from({ length: Number(size) }, (_, i) => BigInt(i));
}

function distinct(list: List, meter: Meter): Value {
  payForPairs(list, meter);
  const kept: Value[] = [];
  for (const item of list) if (!kept.some((other) => equal(item, other, meter))) kept.push(item);
  return kept;
}

export const newLists: readonly Overload[][] = [
  ...ORDERED.map((type) =>
    fn(`(list(${type})).sort() list(${type})`, (list: List, meter: Meter) => sortedBy(list, list, meter), PAID),
  ),
  fn('(list(A)).slice(int, int) list(A)', slice, PAID),
  fn('(list(list(A))).flatten() list(A)', (list: List, meter: Meter) => flatten(list, 1n, meter), PAID),
  fn('(list(dyn)).flatten(int) list(dyn)', flatten, PAID),
  fn('lists.range(int) list(int)', range, PAID),
  fn(
    '(list(A)).reverse() list(A)',
    (list: List) => [...list].reverse(),
    ([list]) => NEW_LIST_COST + (list as List).length,
  ),
  fn('(list(A)).distinct() list(A)', distinct, PAID),
];
