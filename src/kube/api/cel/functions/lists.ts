/** Functions of lists and optional values. */

import type { Meter } from '../run.js';
import { TIME_MIN } from '../times.js';
import type { Value } from '../values.js';
import { equal, Failure, isBytes, isList, isMap, Optional, Span, Time, Uint } from '../values.js';
import { ORDERED } from './new-lists.js';
import { compare, intOf, member, orElse, spanOf, uintOf } from './operators.js';
import type { Cost, Overload } from './overload.js';
import { failureCost, fn, PAID } from './overload.js';

/** Cost of reading a list of scalars. Short texts are free upstream. */
const walking: Cost = ([list]) =>
  (list as readonly Value[]).reduce(
    (sum: number, item) => sum + (typeof item === 'string' || isBytes(item) ? Math.max(0.2, item.length / 10) : 1),
    0,
  );

function isSorted(list: readonly Value[]): boolean {
  return list.every((item, i) => i === 0 || (compare(list[i - 1]!, item) ?? 0) <= 0);
}

function extreme(name: string, better: (order: number) => boolean) {
  return (list: readonly Value[]): Value => {
    let [best] = list;
    for (const item of list) if (better(compare(item, best!) ?? 0)) best = item;
    return best ?? new Failure(`${name} called on empty list`);
  };
}

/** @param add stops the sum if it returns a Failure */
function total(zero: Value, add: (sum: never, item: never) => Value) {
  return (list: readonly Value[]): Value =>
    list.reduce((sum, item) => (sum instanceof Failure ? sum : add(sum as never, item as never)), zero);
}

function indexIn(list: readonly Value[], item: Value, meter: Meter): bigint {
  return BigInt(list.findIndex((one) => equal(one, item, meter)));
}
function lastIndexIn(list: readonly Value[], item: Value, meter: Meter): bigint {
  for (let i = list.length - 1; i >= 0; i--) if (equal(list[i]!, item, meter)) return BigInt(i);
  return -1n;
}

const has = (list: readonly Value[], item: Value, meter: Meter): boolean => list.some((one) => equal(one, item, meter));
const containsAll = (all: readonly Value[], some: readonly Value[], meter: Meter): boolean =>
  some.every((item) => has(all, item, meter));

export const lists: readonly Overload[][] = [
  ...ORDERED.flatMap((type) => [
    fn(`(list(${type})).isSorted() bool`, isSorted, walking),
    fn(
      `(list(${type})).min() ${type}`,
      extreme('min', (order) => order < 0),
      walking,
    ),
    fn(
      `(list(${type})).max() ${type}`,
      extreme('max', (order) => order > 0),
      walking,
    ),
  ]),
  fn(
    '(list(int)).sum() int',
    total(0n, (a: bigint, b: bigint) => intOf(a + b)),
    walking,
  ),
  fn(
    '(list(uint)).sum() uint',
    total(new Uint(0n), (a: Uint, b: Uint) => uintOf(a.value + b.value)),
    walking,
  ),
  fn(
    '(list(double)).sum() double',
    total(0, (a: number, b: number) => a + b),
    walking,
  ),
  fn(
    '(list(duration)).sum() duration',
    total(new Span(0n), (a: Span, b: Span) => spanOf(a.nanos + b.nanos)),
    walking,
  ),
  fn('(list(A)).indexOf(A) int', indexIn, PAID),
  fn('(list(A)).lastIndexOf(A) int', lastIndexIn, PAID),
  fn('sets.contains(list(A), list(A)) bool', containsAll),
  fn(
    'sets.equivalent(list(A), list(A)) bool',
    (a: readonly Value[], b: readonly Value[], meter: Meter) => containsAll(a, b, meter) && containsAll(b, a, meter),
  ),
  fn(
    'sets.intersects(list(A), list(A)) bool',
    (a: readonly Value[], b: readonly Value[], meter: Meter) => b.length > 0 && a.some((item) => has(b, item, meter)),
  ),
];

function isZero(value: Value): boolean {
  if (value === null || value === false || value === '' || value === 0 || value === 0n) return true;
  if (value instanceof Time) return value.nanos === TIME_MIN;
  if (value instanceof Uint || value instanceof Span) return (value instanceof Uint ? value.value : value.nanos) === 0n;
  return isList(value) || isBytes(value) ? value.length === 0 : isMap(value) && value.size === 0;
}

const found = (of: Value, key: Value): Value => member(of, key, true);
const unwrapped = (list: readonly Optional[]): Value[] =>
  list.map(({ value }) => value).filter((value) => value !== undefined);

export const optionals: readonly Overload[][] = [
  fn('optional.none() optional(A)', () => Optional.NONE),
  fn('optional.of(A) optional(A)', (value: Value) => new Optional(value)),
  fn('optional.ofNonZeroValue(A) optional(A)', (value: Value) => (isZero(value) ? Optional.NONE : new Optional(value))),
  fn('(optional(A)).hasValue() bool', ({ value }: Optional) => value !== undefined),
  fn('(optional(A)).value() A', ({ value }: Optional) =>
    orElse(value, () => new Failure('optional.none() dereference')),
  ),
  fn('(list(A)).first() optional(A)', (list: readonly Value[]) => new Optional(list[0])),
  fn('(list(A)).last() optional(A)', (list: readonly Value[]) => new Optional(list.at(-1))),
  fn('optional.unwrap(list(optional(A))) list(A)', unwrapped, failureCost),
  fn('(list(optional(A))).unwrapOpt() list(A)', unwrapped, failureCost),
  fn('(optional(A)).or(optional(A)) optional(A)', (one: Optional, other: Optional) =>
    one.value === undefined ? other : one,
  ),
  fn('(optional(A)).orValue(A) A', ({ value }: Optional, other: Value) => orElse(value, () => other)),
  ...['_[?_](', '_[?_](optional(', '_[_](optional('].flatMap((start) => {
    const end = start.endsWith('l(') ? ')' : '';
    return [fn(`${start}list(A)${end}, int) optional(A)`, found), fn(`${start}map(A, B)${end}, A) optional(B)`, found)];
  }),
];
