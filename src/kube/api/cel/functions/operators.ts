/** Operators, and the conversions between types. */

import { isUtf8 } from 'node:buffer';
import { UINT64_MAX } from '../../../../base/util/bytes/int64.js';
import { isInt64 } from '../../encoding/whole-json.js';
import type { Meter } from '../run.js';
import { formatSpan, formatTime, isTime, parseDuration, parseTime } from '../times.js';
import type { CelType } from '../types.js';
import { BOOL, DOUBLE, DURATION, INT, TIMESTAMP, UINT } from '../types.js';
import type { CelMap, Value } from '../values.js';
import {
  compareNumbers,
  equal,
  Failure,
  isBytes,
  isList,
  isMap,
  KeyedList,
  keyedItems,
  kindOf,
  lengthOf,
  Optional,
  Span,
  Time,
  TypeValue,
  Uint,
} from '../values.js';
import type { Overload } from './overload.js';
import { fn, PAID } from './overload.js';

const INT_EDGE = 2 ** 63;

export function intOf(value: bigint): Value {
  return isInt64(value) ? value : new Failure('integer overflow');
}
export function uintOf(value: bigint): Value {
  return value >= 0n && value <= UINT64_MAX ? new Uint(value) : new Failure('unsigned integer overflow');
}
const timeOf = (nanos: bigint): Value => (isTime(nanos) ? new Time(nanos) : new Failure('timestamp overflow'));
export const spanOf = (nanos: bigint): Value => (isInt64(nanos) ? new Span(nanos) : new Failure('duration overflow'));

const BEYOND_BASIC = /[\ud800-\udfff]/;

/** Negative, zero or positive; undefined for NaN and for types without an order. */
export function compare(a: Value, b: Value): number | undefined {
  // Texts are ordered by their characters, of which some take two units here.
  if (typeof a === 'string' && typeof b === 'string' && (BEYOND_BASIC.test(a) || BEYOND_BASIC.test(b))) {
    return Buffer.compare(Buffer.from(a), Buffer.from(b));
  }
  if ((typeof a === 'string' && typeof b === 'string') || (typeof a === 'boolean' && typeof b === 'boolean')) {
    return a < b ? -1 : a > b ? 1 : 0;
  }
  if ((a instanceof Time && b instanceof Time) || (a instanceof Span && b instanceof Span)) {
    return compareNumbers(a.nanos, b.nanos);
  }
  return isBytes(a) && isBytes(b) ? Buffer.compare(a, b) : compareNumbers(a, b);
}

const NUMBERS = ['int', 'uint', 'double'];
const ORDERED = [
  ...['bool', 'string', 'bytes', 'timestamp', 'duration'].map((type) => `${type}, ${type}`),
  ...NUMBERS.flatMap((a) => NUMBERS.map((b) => `${a}, ${b}`)),
];
function ordering(name: string, holds: (order: number) => boolean): Overload[][] {
  const call = (a: Value, b: Value): Value => {
    const order = compare(a, b);
    return order === undefined ? new Failure('NaN values cannot be ordered') : holds(order);
  };
  return ORDERED.map((types) => fn(`${name}(${types}) bool`, call));
}

/** The same for integers with and without a sign, and for doubles. */
function arithmetic(
  name: string,
  whole: (a: bigint, b: bigint) => bigint | Failure,
  double?: (a: number, b: number) => number,
): Overload[][] {
  const checked = (of: (value: bigint) => Value, result: bigint | Failure) =>
    typeof result === 'bigint' ? of(result) : result;
  return [
    fn(`${name}(int, int) int`, (a: bigint, b: bigint) => checked(intOf, whole(a, b))),
    fn(`${name}(uint, uint) uint`, (a: Uint, b: Uint) => checked(uintOf, whole(a.value, b.value))),
    ...(double === undefined ? [] : [fn(`${name}(double, double) double`, double)]),
  ];
}

/** Adds what a set or keyed list does not have yet, and replaces what it has. */
function joined(a: readonly Value[], b: readonly Value[], meter: Meter): readonly Value[] {
  meter.spend(1 + (a.length + b.length) / 20);
  if (!(a instanceof KeyedList)) return [...a, ...b];
  const { keys_: keys } = a;
  const items = keyedItems(a, keys, meter);
  for (const [key, item] of keyedItems(b, keys, meter)) items.set(key, item);
  const list = KeyedList.from(items.values()) as KeyedList;
  list.keys_ = keys;
  return list;
}

function within(item: Value, list: readonly Value[], meter: Meter): boolean {
  meter.spend(list.length * (typeof item === 'string' ? Math.max(1, item.length / 1000) : 1));
  return list.some((one) =>
    typeof one === 'object' ? equal(item, one, meter) : one === item || compareNumbers(one, item) === 0,
  );
}

const add = <T>(a: T, b: T): T => ((a as number) + (b as number)) as T;
const subtract = <T>(a: T, b: T): T => ((a as number) - (b as number)) as T;
const multiply = <T>(a: T, b: T): T => ((a as number) * (b as number)) as T;
const divide = <T>(a: T, b: T): T => ((a as number) / (b as number)) as T;

export const operators: readonly Overload[][] = [
  fn('_==_(A, A) bool', equal, PAID),
  fn('_!=_(A, A) bool', (a: Value, b: Value, meter: Meter) => !equal(a, b, meter), PAID),
  ...ordering('_<_', (order) => order < 0),
  ...ordering('_<=_', (order) => order <= 0),
  ...ordering('_>_', (order) => order > 0),
  ...ordering('_>=_', (order) => order >= 0),
  ...arithmetic('_+_', add, add),
  ...arithmetic('_-_', subtract, subtract),
  ...arithmetic('_*_', multiply, multiply),
  ...arithmetic('_/_', (a, b) => (b === 0n ? new Failure('division by zero') : a / b), divide),
  ...arithmetic('_%_', (a, b) =>
    b === 0n ? new Failure('modulus by zero') : isInt64(a / b) || a > 0n ? a % b : a / b,
  ),
  fn('_+_(string, string) string', add<string>),
  fn('_+_(bytes, bytes) bytes', (a: Uint8Array, b: Uint8Array) => Buffer.concat([a, b])),
  fn('_+_(list(A), list(A)) list(A)', joined, PAID),
  fn('_+_(duration, duration) duration', (a: Span, b: Span) => spanOf(a.nanos + b.nanos)),
  fn('_+_(duration, timestamp) timestamp', (a: Span, b: Time) => timeOf(a.nanos + b.nanos)),
  fn('_+_(timestamp, duration) timestamp', (a: Time, b: Span) => timeOf(a.nanos + b.nanos)),
  fn('_-_(duration, duration) duration', (a: Span, b: Span) => spanOf(a.nanos - b.nanos)),
  fn('_-_(timestamp, duration) timestamp', (a: Time, b: Span) => timeOf(a.nanos - b.nanos)),
  fn('_-_(timestamp, timestamp) duration', (a: Time, b: Time) => spanOf(a.nanos - b.nanos)),
  fn('-_(int) int', (a: bigint) => intOf(-a)),
  fn('-_(double) double', (a: number) => -a),
  fn('!_(bool) bool', (a: boolean) => !a),
  fn('_[_](list(A), int) A', (of: Value, key: Value) => member(of, key, false)),
  fn('_[_](map(A, B), A) B', (of: Value, key: Value) => member(of, key, false)),
  fn('@in(A, list(A)) bool', within, PAID),
  fn('@in(A, map(A, B)) bool', (key: Value, map: CelMap) => map.get(key) !== undefined),
];

/** Like `??`, but null is a value. */
export function orElse(value: Value | undefined, other: () => Value): Value {
  return value === undefined ? other() : value;
}

/**
 * Field of an object, value of a map or item of a list. Other values, such as null, have no members.
 * @param optional gives an Optional, as does a holder that is one
 */
export function member(holder: Value, key: Value, optional: boolean): Value {
  if (holder instanceof Optional) return holder.value === undefined ? holder : member(holder.value, key, true);
  if (holder instanceof Failure) return holder;
  const found = isList(holder) ? itemOf(holder, key) : isMap(holder) ? holder.get(key) : undefined;
  if (found !== undefined) return optional && !(found instanceof Failure) ? new Optional(found) : found;
  if (optional) return Optional.NONE;
  return new Failure(
    `${isList(holder) ? 'index out of bounds' : 'no such key'}: ${isList(key) ? 'list' : textOf(key)}`,
  );
}

function itemOf(list: readonly Value[], key: Value): Value | undefined {
  const index = key instanceof Uint ? key.value : key;
  if (typeof index === 'bigint' || Number.isInteger(index)) return list[Number(index)];
  return new Failure(
    typeof key === 'number'
      ? `unsupported index value ${textOf(key)} in list`
      : `unsupported index type '${kindOf(key)}' in list`,
  );
}

/** Text of a value as string() gives it. */
export function textOf(value: Value): string {
  if (value instanceof Time) return formatTime(value);
  if (value instanceof Span) return formatSpan(value);
  if (value instanceof Uint) return `${value.value}`;
  if (value instanceof TypeValue) return value.name;
  if (typeof value === 'number') return doubleText(value);
  return isBytes(value) ? Buffer.from(value).toString() : String(value);
}

/** Go's shortest form: `100000`, but `1e+06`. */
function doubleText(value: number): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf';
  const size = Math.abs(value);
  if (value === 0 || (size >= 1e-4 && size < 1e6)) return Object.is(value, -0) ? '-0' : String(value);
  return value.toExponential().replace(/([+-])(\d)$/, '$10$2');
}

const TRUE = /^(1|t|T|true|TRUE|True)$/;
const FALSE = /^(0|f|F|false|FALSE|False)$/;

function noConversion(type: CelType): Failure {
  return new Failure(`type conversion error from 'string' to '${type.kind}'`);
}

function wholeOf(value: number, of: (whole: bigint) => Value, overflow: string): Value {
  const fits = of === intOf ? Math.abs(value) < INT_EDGE : value >= 0 && value < 2 * INT_EDGE;
  return fits ? of(BigInt(Math.trunc(value))) : new Failure(overflow);
}

function parsedDouble(text: string): Value {
  const special = /^([+-]?)(inf|infinity|nan)$/i.exec(text);
  if (special !== null) return /nan/i.test(text) ? Number.NaN : special[1] === '-' ? -Infinity : Infinity;
  if (!/^[+-]?(\d+(?:\.\d*)?|\.\d+)([eE][+-]?\d+)?$/.test(text)) return noConversion(DOUBLE);
  return Number.isFinite(Number(text)) ? Number(text) : noConversion(DOUBLE);
}

export const conversions: readonly Overload[][] = [
  fn('dyn(A) dyn', (value: Value) => value),
  fn('type(A) type(A)', (value: Value) => new TypeValue(kindOf(value))),
  ...['bool', 'bytes', 'double', 'duration', 'int', 'string', 'timestamp', 'uint'].map((type) =>
    fn(`${type}(${type}) ${type}`, (value: Value) => value),
  ),
  fn('bool(string) bool', (text: string) => TRUE.test(text) || (!FALSE.test(text) && noConversion(BOOL))),
  fn('bytes(string) bytes', (text: string) => Buffer.from(text)),
  fn('double(int) double', Number),
  fn('double(uint) double', (value: Uint) => Number(value.value)),
  fn('double(string) double', parsedDouble),
  fn('duration(int) duration', (nanos: bigint) => new Span(nanos)),
  fn('duration(string) duration', (text: string) => parseDuration(text) ?? noConversion(DURATION)),
  fn('int(double) int', (value: number) => wholeOf(value, intOf, 'integer overflow')),
  fn('int(uint) int', (value: Uint) => intOf(value.value)),
  fn('int(duration) int', (span: Span) => span.nanos),
  fn(
    'int(timestamp) int',
    ({ nanos }: Time) => (nanos - (((nanos % 1_000_000_000n) + 1_000_000_000n) % 1_000_000_000n)) / 1_000_000_000n,
  ),
  fn('int(string) int', (text: string) =>
    /^[+-]?\d{1,30}$/.test(text) && isInt64(BigInt(text)) ? BigInt(text) : noConversion(INT),
  ),
  fn('uint(double) uint', (value: number) => wholeOf(value, uintOf, 'unsigned integer overflow')),
  fn('uint(int) uint', uintOf),
  fn('uint(string) uint', (text: string) =>
    /^\d{1,30}$/.test(text) && BigInt(text) <= UINT64_MAX ? new Uint(BigInt(text)) : noConversion(UINT),
  ),
  ...['bool', 'double', 'int', 'uint', 'timestamp', 'duration'].map((type) => fn(`string(${type}) string`, textOf)),
  fn('string(bytes) string', (bytes: Uint8Array) =>
    isUtf8(bytes) ? textOf(bytes) : new Failure('invalid UTF-8 in bytes, cannot convert to string'),
  ),
  fn('timestamp(int) timestamp', (seconds: bigint) => timeOf(seconds * 1_000_000_000n)),
  fn('timestamp(string) timestamp', (text: string) => parseTime(text) ?? noConversion(TIMESTAMP)),
  ...['size(string)', '(string).size()'].map((form) =>
    fn(
      `${form} int`,
      (text: string) => BigInt(lengthOf(text)),
      ([text]) => 1 + Math.floor((text as string).length / 200),
    ),
  ),
  ...['size(bytes)', '(bytes).size()', 'size(list(A))', '(list(A)).size()'].map((form) =>
    fn(`${form} int`, (list: readonly Value[]) => BigInt(list.length)),
  ),
  ...['size(map(A, B))', '(map(A, B)).size()'].map((form) => fn(`${form} int`, (map: CelMap) => BigInt(map.size))),
];
