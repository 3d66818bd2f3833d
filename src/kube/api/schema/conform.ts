/**
 * Fits a decoded value to its schema in one walk: drops and reports unknown fields, checks types, normalises
 * quantities and times, and drops empty values that mean "not set". The argument is not changed.
 *
 * Built-in structs (with a `ref`) are read as in Go, so a wrong type is an TypeMismatchError. In custom resources only unknown
 * fields are dropped; their types are checked by validation later.
 */
import { pathText } from '../encoding/json-text.js';
import { isInt64, isNumeric, jsonText } from '../encoding/whole-json.js';
import { isJsonObject } from '../json-value.js';
import type { JsonObject, JsonValue } from '../object.js';
import { canonicalQuantity, QuantityError } from '../quantity.js';
import { canonicalMicroTime, canonicalTime } from '../time-text.js';
import { schemaOf } from '../types/index.js';
import { goField, goType } from './go-type-names.js';
import type { Schema } from './schema.js';
import { fieldSchemaOf } from './schema.js';

/** Value of a wrong type. The message is that of Go's decoder. */
export class TypeMismatchError extends Error {
  override readonly name = 'TypeMismatchError';
}

export interface ConformOptions {
  /** Keeps nulls and zero values, for partial objects such as the configuration of an apply. */
  readonly keepEmpty?: boolean;
}

export interface Conformed {
  readonly value: JsonValue;
  /** Paths of unknown fields, in the order of the text: `spec.replica`. */
  readonly unknown: readonly string[];
}

/** Maximum of unknown fields reported. All are dropped. */
const UNKNOWN_MAX = 100;

/** @throws TypeMismatchError */
export function conform(schema: Schema, value: JsonValue, options: ConformOptions = {}): Conformed {
  const walk = new Walk(schema, options.keepEmpty === true);
  const fitted = walk.take(schema, value, schema.ref !== undefined);
  return { value: fitted ?? {}, unknown: walk.unknown };
}

const TYPE_META: ReadonlyMap<string, Schema> = new Map<string, Schema>([
  ['apiVersion', { type: 'string' }],
  ['kind', { type: 'string' }],
]);

const SCHEMA_OR_BOOLEAN: ReadonlySet<unknown> = new Set(['additionalProperties', 'additionalItems']);

const NO_FIELDS: ReadonlyMap<string, Schema> = new Map();
/** Any value is kept, but no object in it has known fields. */
export const UNDESCRIBED: Schema = { type: 'any', properties: () => NO_FIELDS };
const UNDESCRIBED_LIST: Schema = { type: 'array', items: UNDESCRIBED };

/** Whether a custom resource has a list or object where its schema describes something else. */
function isMisshapen(schema: Schema, value: JsonValue): boolean {
  if (typeof value !== 'object' || value === null || schema.preserveUnknown) return false;
  if (schema === UNDESCRIBED) return Array.isArray(value);
  return (
    schema.source !== undefined && schema.type !== 'any' && schema.type !== (Array.isArray(value) ? 'array' : 'object')
  );
}

class Walk {
  readonly unknown: string[] = [];
  readonly #root: Schema;
  readonly #keepEmpty: boolean;
  readonly #path: (string | number)[] = [];

  constructor(root: Schema, keepEmpty: boolean) {
    this.#root = root;
    this.#keepEmpty = keepEmpty;
  }

  /** @param typed whether the value is inside a built-in struct */
  take(schema: Schema, value: JsonValue, typed: boolean): JsonValue | undefined {
    if (!typed && isMisshapen(schema, value)) return this.#undescribed(value);
    switch (schema.type) {
      case 'object':
        return this.#object(schema, value, typed);
      case 'array':
        return this.#array(schema, value, typed);
      case 'any':
        return schema.properties === undefined ? value : this.#objectOrOther(schema, value, typed);
      default:
        return typed ? this.#scalar(schema, value) : value;
    }
  }

  /** Schemas within a definition's `items` and `additionalProperties` lose unknown fields without a word, as in Go. */
  #objectOrOther(schema: Schema, value: JsonValue, typed: boolean): JsonValue {
    if (!isJsonObject(value)) {
      if (typed && SCHEMA_OR_BOOLEAN.has(this.#path.at(-1)) && typeof value !== 'boolean')
        throw new TypeMismatchError('boolean or JSON schema expected');
      return value;
    }
    const { length } = this.unknown;
    const fitted = this.#object(schema, value, typed);
    if (typed) this.unknown.length = length;
    return fitted;
  }

  #undescribed(value: JsonValue): JsonValue {
    return Array.isArray(value) ? this.#array(UNDESCRIBED_LIST, value, false) : this.#object(UNDESCRIBED, value, false);
  }

  #object(schema: Schema, value: JsonValue, typed: boolean): JsonValue {
    if (!isJsonObject(value)) {
      if (typed || schema.ref !== undefined) throw this.#mismatch(schema, value);
      return value;
    }
    const struct = schema.properties !== undefined;
    if (!struct && schema.additionalProperties === undefined) return value;
    const inner = typed || schema.ref !== undefined;
    // The schema of a custom resource can only restrict its metadata, not define it.
    const whole = schema.embedded === true || (schema === this.#root && !inner);
    const out: JsonObject = {};
    for (const name of Object.keys(value)) {
      const item = value[name];
      if (item === undefined) continue;
      this.#path.push(name);
      const property = (whole ? typeField(name) : undefined) ?? fieldSchemaOf(schema, name);
      if (property === undefined) {
        if (schema.preserveUnknown) out[name] = item;
        else if (this.unknown.length < UNKNOWN_MAX) this.unknown.push(pathText(this.#path));
      } else {
        const kept = struct ? this.#property(property, item, inner) : this.#element(property, item, inner);
        if (kept !== undefined) out[name] = kept;
      }
      this.#path.pop();
    }
    return out;
  }

  /** Fits a field of a struct. Drops it if it is empty and has no `presence`. */
  #property(schema: Schema, value: JsonValue, typed: boolean): JsonValue | undefined {
    if (value === null) return typed && !this.#keepEmpty ? undefined : null;
    const kept = this.take(schema, value, typed || schema.ref !== undefined);
    const mayGo = typed && !this.#keepEmpty && schema.presence !== true && schema.always !== true;
    return mayGo && kept !== undefined && isEmpty(schema, kept) ? undefined : kept;
  }

  /** Fits an item of a list or map, which is never dropped: null becomes the zero value of its type. */
  #element(schema: Schema, value: JsonValue, typed: boolean): JsonValue | undefined {
    if (value !== null) return this.take(schema, value, typed || schema.ref !== undefined);
    return typed && !this.#keepEmpty ? zeroOf(schema) : null;
  }

  #array(schema: Schema, value: JsonValue, typed: boolean): JsonValue {
    if (!Array.isArray(value)) {
      if (typed) throw this.#mismatch(schema, value);
      return value;
    }
    const { items } = schema;
    if (items === undefined) return value;
    return value.map((item, index) => {
      this.#path.push(index);
      const kept = this.#element(items, item, typed);
      this.#path.pop();
      return kept ?? null;
    });
  }

  #scalar(schema: Schema, value: JsonValue): JsonValue {
    switch (schema.type) {
      case 'string':
        return this.#string(schema, value);
      case 'boolean':
        if (typeof value === 'boolean') return value;
        break;
      case 'number':
        if (isNumeric(value)) return value;
        break;
      case 'integer':
        if (isNumeric(value) && fitsInteger(schema, value)) return value;
        break;
      case 'int-or-string':
        if (typeof value === 'string') return value;
        if (typeof value === 'number' && fitsInteger(INT_32, value)) return value;
        throw new TypeMismatchError(`json: cannot unmarshal ${jsonWord(value)} into Go value of type int32`);
    }
    throw this.#mismatch(schema, value);
  }

  #string(schema: Schema, value: JsonValue): JsonValue {
    const { format } = schema;
    if (format === 'quantity') return quantity(value);
    if (typeof value !== 'string') {
      if (format !== 'date-time' && format !== 'micro-time') throw this.#mismatch(schema, value);
      throw new TypeMismatchError(`json: cannot unmarshal ${jsonWord(value)} into Go value of type string`);
    }
    if (format === 'date-time') return time(value, canonicalTime(value), '2006-01-02T15:04:05Z07:00');
    if (format === 'micro-time') return time(value, canonicalMicroTime(value), '2006-01-02T15:04:05.000000Z07:00');
    return format === 'byte' ? base64(value) : value;
  }

  #mismatch(schema: Schema, value: JsonValue): TypeMismatchError {
    const word = jsonWord(value, schema.type === 'integer');
    const field = goField(this.#root, this.#path);
    return new TypeMismatchError(`json: cannot unmarshal ${word} into Go ${field} of type ${goType(schema)}`);
  }
}

/** Schemas of the fields that every object has. */
function typeField(name: string): Schema | undefined {
  return name === 'metadata' ? schemaOf('meta.v1/ObjectMeta') : TYPE_META.get(name);
}

const INT_32: Schema = { type: 'integer', format: 'int32' };

function fitsInteger(schema: Schema, value: number | bigint): boolean {
  if (typeof value === 'number' && !Number.isInteger(value)) return false;
  switch (schema.format) {
    case 'int32':
      return value >= -0x8000_0000 && value <= 0x7fff_ffff;
    case 'uint32':
      return value >= 0 && value <= 0xffff_ffff;
    case 'uint64':
      return value >= 0 && value < 2 ** 64;
    default:
      return isInt64(value);
  }
}

function isEmpty(schema: Schema, value: JsonValue): boolean {
  if (value === '' || value === 0 || value === false || value === null) return schema.type !== 'any';
  // A quantity without `presence` is a struct in Go, so its zero value is written.
  if (schema.type === 'any' || typeof value !== 'object') return false;
  return Array.isArray(value) ? value.length === 0 : isBare(value);
}

function isBare(value: JsonObject): boolean {
  for (const _ in value) return false;
  return true;
}

function zeroOf(schema: Schema): JsonValue | undefined {
  switch (schema.type) {
    case 'object':
      return {};
    case 'array':
      return [];
    case 'boolean':
      return false;
    case 'integer':
    case 'number':
    case 'int-or-string':
      return 0;
    case 'any':
      return null;
    default:
      return schema.format === 'quantity' ? '0' : schema.format === 'date-time' ? null : '';
  }
}

/** @param exact includes the number in the text */
function jsonWord(value: JsonValue, exact = false): string {
  if (Array.isArray(value)) return 'array';
  if (typeof value === 'boolean') return 'bool';
  if (isNumeric(value)) return exact ? `number ${value}` : 'number';
  return value === null ? 'null' : typeof value;
}

function quantity(value: JsonValue): string {
  try {
    // Numbers are parsed from their JSON text.
    return canonicalQuantity(typeof value === 'string' ? value : jsonText(value));
  } catch (error) {
    if (error instanceof QuantityError) throw new TypeMismatchError(error.message);
    throw error;
  }
}

function time(text: string, canonical: string | undefined, layout: string): string {
  if (canonical !== undefined) return canonical;
  const quoted = JSON.stringify(text);
  throw new TypeMismatchError(`parsing time ${quoted} as "${layout}": cannot parse ${quoted} as "2006"`);
}

function base64(text: string): string {
  const bare = /[\r\n]/.test(text) ? text.replace(/[\r\n]+/g, '') : text;
  const bad = /[^A-Za-z0-9+/]/.exec(bare)?.index ?? bare.length;
  const padding = bare.slice(bad);
  const whole = bare.length % 4 === 0 && (padding === '' || padding === '=' || padding === '==');
  if (!whole) throw new TypeMismatchError(`illegal base64 data at input byte ${bad}`);
  return bare;
}
