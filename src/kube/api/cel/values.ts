/**
 * Values of expressions. Integers are bigints, doubles numbers, lists arrays. Errors are values too, since `||` and `&&`
 * may ignore them, and throwing one for each item of a long list would take too long.
 */

/** Counter of a run's cost, as comparisons see it. */
interface Meter {
  spend(cost: number): void;
}

export type Value =
  | null
  | boolean
  | bigint
  | number
  | string
  | Uint8Array
  | Uint
  | Time
  | Span
  | Optional
  | TypeValue
  | Opaque
  | CelMap
  | Failure
  | readonly Value[];

export class Failure {
  readonly message: string;
  constructor(message: string) {
    this.message = message;
  }
}

/** Result of a call for which the types of its values do not fit. */
export const NO_OVERLOAD = new Failure('no such overload');

export class Uint {
  readonly value: bigint;
  constructor(value: bigint) {
    this.value = value;
  }
}

/** Timestamp, in ns since the epoch. */
export class Time {
  readonly nanos: bigint;
  constructor(nanos: bigint) {
    this.nanos = nanos;
  }
}

/** Duration in ns. */
export class Span {
  readonly nanos: bigint;
  constructor(nanos: bigint) {
    this.nanos = nanos;
  }
}

export class Optional {
  static readonly NONE = new Optional(undefined);
  readonly value: Value | undefined;
  constructor(value: Value | undefined) {
    this.value = value;
  }
}

export class TypeValue {
  readonly name: string;
  constructor(name: string) {
    this.name = name;
  }
}

/** Value that only functions look into, such as a quantity. */
export abstract class Opaque {
  /** Name of its type: `kubernetes.Quantity`. */
  abstract readonly kind: string;
  /** Length of a text that its functions read again. */
  readonly chars: number = 0;
  equals(other: Opaque): boolean {
    return this === other;
  }
}

/** Map or object. */
export interface CelMap {
  readonly size: number;
  /** Undefined if there is none. */
  get(key: Value): Value | undefined;
  keys(): readonly Value[];
  /** Fields of an object that expressions cannot read, as texts. They count in comparisons. */
  hidden?(): ReadonlyMap<string, string>;
}

type Key = string | boolean | bigint | number | null;

/** Key of equal values: `1`, `1u` and `1.0` are one. Undefined for what cannot be a key. */
function keyOf(value: Value): Key | undefined {
  if (value instanceof Uint) return value.value;
  if (typeof value === 'number') return Number.isInteger(value) ? BigInt(value) : value;
  return typeof value === 'object' ? undefined : value;
}

/** Whether a map that an expression makes may have this key. */
export function isKey(value: Value): boolean {
  return typeof value !== 'number' && keyOf(value) !== undefined;
}

/** Map that an expression made. */
export class ComputedMap implements CelMap {
  readonly #entries = new Map<Key, readonly [Value, Value]>();
  readonly #keys: Value[] = [];

  get size(): number {
    return this.#entries.size;
  }
  get(key: Value): Value | undefined {
    const known = keyOf(key);
    return known === undefined ? undefined : this.#entries.get(known)?.[1];
  }
  keys(): readonly Value[] {
    return this.#keys;
  }
  toJSON(): unknown {
    return [...this.#entries];
  }
  /** @returns what is wrong with the key */
  set(key: Value, value: Value): Failure | undefined {
    const known = keyOf(key);
    if (known === undefined) return new Failure(`unsupported key type: ${kindOf(key)}`);
    if (!this.#entries.has(known)) this.#keys.push(key);
    this.#entries.set(known, [key, value]);
    return undefined;
  }
  /** Sets the value of a new key. */
  add(key: Value, value: Value): Failure | undefined {
    if (this.get(key) === undefined) return this.set(key, value);
    return new Failure(`insert failed: key ${String(keyOf(key))} already exists`);
  }
}

/** List with the list type `set` or `map`: its order does not count. */
export class KeyedList extends Array<Value> {
  static override get [Symbol.species](): ArrayConstructor {
    return Array;
  }
  /** Fields that identify an item; none for a set. */
  keys_: readonly string[] = [];
}

export function isList(value: Value): value is readonly Value[] {
  return Array.isArray(value);
}
export function isMap(value: Value): value is CelMap {
  return typeof value === 'object' && value !== null && 'keys' in value && !Array.isArray(value) && !isBytes(value);
}
export function isBytes(value: Value): value is Uint8Array {
  return value instanceof Uint8Array;
}

/** Kind of a value's type. All maps and objects are `map`. */
export function kindOf(value: Value): string {
  switch (typeof value) {
    case 'string':
      return 'string';
    case 'bigint':
      return 'int';
    case 'boolean':
      return 'bool';
    case 'number':
      return 'double';
    default:
  }
  if (value === null) return 'null_type';
  if (Array.isArray(value)) return 'list';
  if (value instanceof Uint) return 'uint';
  if (value instanceof Time) return 'google.protobuf.Timestamp';
  if (value instanceof Span) return 'google.protobuf.Duration';
  if (value instanceof Optional) return 'optional_type';
  if (value instanceof TypeValue) return 'type';
  if (value instanceof Opaque) return value.kind;
  if (value instanceof Failure) return '!error!';
  return value instanceof Uint8Array ? 'bytes' : 'map';
}

const BEYOND_BASIC = /[\ud800-\udbff]/;

export function lengthOf(text: string): number {
  if (!BEYOND_BASIC.test(text)) return text.length;
  let length = 0;
  for (let i = 0; i < text.length; length++) i += text.codePointAt(i)! > 0xffff ? 2 : 1;
  return length;
}

/** Cost of reading this much text or this many items. */
export function traversal(size: number): number {
  return Math.ceil(size / 10);
}

/** Compares as deeply as needed, and pays for it. */
export function equal(a: Value, b: Value, meter: Meter): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) {
    if (typeof a === 'string' && typeof b === 'string') {
      meter.spend(Math.max(1, traversal(Math.min(a.length, b.length))));
      return a === b;
    }
    meter.spend(1);
    return a === b || compareNumbers(a, b) === 0;
  }
  if (Array.isArray(a)) {
    if (!Array.isArray(b)) return false;
    meter.spend(traversal(Math.min(a.length, b.length)));
    if (a.length !== b.length) return false;
    return a instanceof KeyedList ? equalKeyed(a, b, meter) : a.every((item, i) => equalItem(item, b[i], meter));
  }
  meter.spend(1 + (a instanceof Opaque ? a.chars : isBytes(a) ? a.length : 0) / 100);
  if (a instanceof Uint) return compareNumbers(a, b) === 0;
  if (a instanceof Time) return b instanceof Time && a.nanos === b.nanos;
  if (a instanceof Span) return b instanceof Span && a.nanos === b.nanos;
  if (a instanceof TypeValue) return b instanceof TypeValue && a.name === b.name;
  if (a instanceof Opaque) return b instanceof Opaque && a.kind === b.kind && a.equals(b);
  if (a instanceof Uint8Array) return b instanceof Uint8Array && Buffer.compare(a, b) === 0;
  if (a instanceof Optional) {
    if (!(b instanceof Optional)) return false;
    return a.value === undefined || b.value === undefined ? a.value === b.value : equal(a.value, b.value, meter);
  }
  if (!isMap(a) || !isMap(b) || a.size !== b.size) return false;
  meter.spend(traversal(a.size));
  for (const [name, text] of a.hidden?.() ?? []) {
    meter.spend(text.length / 1000);
    if (text !== (b.hidden?.().get(name) ?? text)) return false;
  }
  return a.keys().every((key) => equalItem(a.get(key)!, b.get(key), meter));
}

/** Items of a comparison cost a tenth: cel-go counts only the outermost. */
function equalItem(a: Value, b: Value | undefined, meter: Meter): boolean {
  if (b === undefined) return false;
  if (typeof a === 'object' && a !== null) return equal(a, b, meter);
  if (typeof a === 'string') meter.spend(a.length / 100);
  return a === b || compareNumbers(a, b) === 0;
}

function equalKeyed(a: KeyedList, b: readonly Value[], meter: Meter): boolean {
  const others = keyedItems(b, a.keys_, meter);
  return a.every((item) => equalItem(item, others.get(identityOf(item, a.keys_, meter)), meter));
}

export function keyedItems(list: readonly Value[], keys: readonly string[], meter: Meter): Map<string, Value> {
  return new Map(list.map((item) => [identityOf(item, keys, meter), item]));
}

/** Text that tells an item of a set or a keyed list from others. */
function identityOf(item: Value, keys: readonly string[], meter: Meter): string {
  if (keys.length === 0 || !isMap(item)) return textOf(item, meter);
  return keys.map((key) => textOf(item.get(key) ?? null, meter)).join();
}

/** Pays while it prints: a list that holds another one twice, many levels deep, is small only in memory. */
function textOf(value: Value, meter: Meter): string {
  return JSON.stringify(value, (name, part: unknown) => {
    meter.spend(1 + (name.length + (typeof part === 'string' ? part.length : 0)) / 100);
    return typeof part === 'bigint' ? `${part}` : part;
  });
}

/** Undefined if one of them is no number, or not a number. */
export function compareNumbers(a: Value, b: Value): number | undefined {
  const left = a instanceof Uint ? a.value : a;
  const right = b instanceof Uint ? b.value : b;
  if (typeof left !== 'bigint' && typeof left !== 'number') return undefined;
  if (typeof right !== 'bigint' && typeof right !== 'number') return undefined;
  // An integer is rounded when it meets a double.
  const [x, y] = typeof left === typeof right ? [left, right] : [Number(left), Number(right)];
  return x < y ? -1 : x > y ? 1 : x <= y ? 0 : undefined;
}
