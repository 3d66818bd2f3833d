/** Defaults custom resources by their schema, and prunes unknown fields. */

import { getOwn } from '../../../base/util/objects/own.js';
import { tooLarge } from '../../api/api-error.js';
import { jsonText } from '../../api/encoding/whole-json.js';
import { copyJson, isJsonObject, setOwn } from '../../api/json-value.js';
import type { JsonObject, JsonValue } from '../../api/object.js';
import type { Schema } from '../../api/schema/schema.js';
import { fieldSchemaOf } from '../../api/schema/schema.js';

/** Bytes that defaults may add to an object: every item of a list gets them, and a default may be a list of items. */
const ADDED_BYTES_MAX = 3 * 1024 * 1024;

/** Returns a copy of a schema's default. */
type Defaults = (schema: Schema) => JsonValue;

/**
 * Sets defaults for fields that are absent, or null without being nullable. Such a null without a default is removed.
 * Changes the value in place; idempotent.
 * @throws ApiError 413
 */
export function setCustomDefaults(schema: Schema, value: JsonValue | undefined): void {
  let added = 0;
  fill(schema, value, ({ default: given }) => {
    added += jsonText(given).length;
    if (added > ADDED_BYTES_MAX) throw tooLarge(ADDED_BYTES_MAX);
    return copyJson(given) as JsonValue;
  });
}

function fill(schema: Schema, value: JsonValue | undefined, defaultOf: Defaults): void {
  if (Array.isArray(value)) {
    if (schema.items === undefined) return;
    for (let i = 0; i < value.length; i++) {
      if (value[i] === null && mayReplaceNull(schema.items)) value[i] = defaultOf(schema.items);
      fill(schema.items, value[i], defaultOf);
    }
    return;
  }
  if (!isJsonObject(value)) return;
  for (const [name, field] of schema.properties?.() ?? []) {
    // Built-in fields (metadata) have no defaults here.
    if (field.ref !== undefined) continue;
    const current = getOwn(value, name);
    if (current === undefined || (current === null && field.nullable !== true)) {
      if (field.default !== undefined) setOwn(value, name, defaultOf(field));
      else if (current === null && field.source !== undefined) delete value[name];
    }
    fill(field, getOwn(value, name), defaultOf);
  }
  if (schema.additionalProperties !== undefined) defaultEntries(schema.additionalProperties, value, defaultOf);
}

function defaultEntries(schema: Schema, value: JsonObject, defaultOf: Defaults): void {
  for (const name of Object.keys(value)) {
    if (value[name] === null && mayReplaceNull(schema)) setOwn(value, name, defaultOf(schema));
    else if (value[name] === null && schema.source !== undefined && schema.nullable !== true) delete value[name];
    fill(schema, getOwn(value, name), defaultOf);
  }
}

function mayReplaceNull(schema: Schema): boolean {
  return schema.default !== undefined && schema.nullable !== true;
}

/**
 * Removes fields that the schema does not know: stored objects may be older than the schema.
 * @returns the same object if there are none
 */
export function pruned<T extends JsonValue>(schema: Schema, value: T): T {
  return prune(schema, value) as T;
}

function prune(schema: Schema, value: JsonValue): JsonValue {
  if (Array.isArray(value)) {
    if (schema.items === undefined) return value;
    const items = schema.items;
    const list = value.map((item) => prune(items, item));
    return list.every((item, i) => item === value[i]) ? value : list;
  }
  if (!isJsonObject(value) || schema.ref !== undefined || schema.type === 'any') return value;
  let result = value;
  const change = (): JsonObject => (result === value ? (result = { ...value }) : result);
  for (const name of Object.keys(value)) {
    const field = fieldSchemaOf(schema, name);
    const current = value[name];
    if (field === undefined) {
      if (schema.preserveUnknown !== true) delete change()[name];
    } else if (current !== undefined && current !== null) {
      const left = prune(field, current);
      if (left !== current) setOwn(change(), name, left);
    }
  }
  return result;
}
