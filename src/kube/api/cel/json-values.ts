/** Makes values of JSON, by the types that its schema declares. */

import { getOwn } from '../../../base/util/objects/own.js';
import { isInt64 } from '../encoding/whole-json.js';
import { formattedDuration } from '../formats.js';
import { jsonKey } from '../json-value.js';
import type { JsonObject, JsonValue } from '../object.js';
import { parseTime } from './times.js';
import type { CelType } from './types.js';
import { DYN, fieldOf } from './types.js';
import type { CelMap, Value } from './values.js';
import { Failure, KeyedList, Span } from './values.js';

/** Object or map of JSON. Fields are converted when they are first asked for, and once. */
export class JsonMap implements CelMap {
  readonly #json: JsonObject;
  readonly #type: CelType;
  readonly #known = new Map<string, Value | undefined>();
  #keys: readonly string[] | undefined;
  #hidden: ReadonlyMap<string, string> | undefined;
  #size: number | undefined;

  constructor(json: JsonObject, type: CelType) {
    this.#json = json;
    this.#type = type;
  }

  get size(): number {
    return (this.#size ??= Object.values(this.#json).filter((value) => value !== undefined).length);
  }

  hidden(): ReadonlyMap<string, string> {
    if (this.#hidden !== undefined) return this.#hidden;
    const known = new Set(this.keys().map((key) => fieldOf(this.#type, key)?.name ?? key));
    const others = Object.keys(this.#json).filter((name) => !known.has(name) && this.#json[name] !== undefined);
    return (this.#hidden = new Map(others.map((name) => [name, jsonKey(this.#json[name])])));
  }

  toJSON(): JsonObject {
    return this.#json;
  }

  get(key: Value): Value | undefined {
    if (typeof key !== 'string') return undefined;
    if (!this.#known.has(key)) this.#known.set(key, this.#read(key));
    return this.#known.get(key);
  }

  #read(key: string): Value | undefined {
    const fields = this.#type.fields?.();
    const field = fieldOf(this.#type, key);
    if (fields !== undefined && field === undefined) return undefined;
    const property = getOwn(this.#json, field?.name ?? key);
    // A field of an object that is null counts as absent.
    return property === undefined || (property === null && fields !== undefined)
      ? undefined
      : fromJson(property, field?.type ?? this.#type.params[1] ?? DYN);
  }

  keys(): readonly string[] {
    if (this.#keys !== undefined) return this.#keys;
    const fields = this.#type.fields?.();
    const all =
      fields === undefined
        ? Object.keys(this.#json)
        : [...fields].filter(([, { name }]) => Object.hasOwn(this.#json, name)).map(([name]) => name);
    return (this.#keys = all.filter((name) => this.get(name) !== undefined));
  }
}

export function fromJson(json: JsonValue, type: CelType = DYN): Value {
  if (json === null || typeof json === 'boolean') return json;
  if (typeof json === 'number' || typeof json === 'bigint') {
    return type.kind !== 'double' && isInt64(json) ? BigInt(json) : Number(json);
  }
  if (typeof json === 'string') return fromText(json, type.kind);
  if (!Array.isArray(json)) return new JsonMap(json, type);
  const [item = DYN] = type.params;
  const values = json.map((one) => fromJson(one, item));
  if (type.listKeys === undefined) return values;
  const list = KeyedList.from(values) as KeyedList;
  list.keys_ = type.listKeys;
  return list;
}

function fromText(text: string, kind: string): Value {
  if (kind === 'bytes') return Buffer.from(text, 'base64');
  if (kind === 'google.protobuf.Timestamp') {
    return (
      parseTime(/^\d{4}-\d\d-\d\d$/.test(text) ? `${text}T00:00:00Z` : text) ?? new Failure(`Invalid date ${text}`)
    );
  }
  if (kind !== 'google.protobuf.Duration') return text;
  const nanos = formattedDuration(text);
  return nanos === undefined ? new Failure(`Invalid duration ${text}`) : new Span(nanos);
}
