/**
 * Computes strategic merge patches. Two-way: the difference between two objects. Three-way, as in client-side `kubectl
 * apply`: from the live object to the wanted one, removing only what the last applied one had. strategic-patch.ts
 * applies them.
 */

import { getOwn } from '../../../../src/base/util/objects/own.js';
import { badRequest } from '../../../../src/kube/api/api-error.js';
import { equalJson, goText, isJsonObject, setOwn } from '../../../../src/kube/api/json-value.js';
import type { JsonObject, JsonValue } from '../../../../src/kube/api/object.js';
import {
  DELETE_FROM_LIST,
  PATCH_DIRECTIVE,
  RETAIN_KEYS,
  SET_ORDER,
  sameItem,
} from '../../../../src/kube/api/patch/strategic-patch.js';
import type { Schema } from '../../../../src/kube/api/schema/schema.js';
import { fieldSchemaOf } from '../../../../src/kube/api/schema/schema.js';

/** Returns a patch that turns `original` into `modified`. Null fields count as absent. */
export function createTwoWayPatch(schema: Schema, original: JsonObject, modified: JsonObject): JsonObject {
  return diffObjects(schema, original, original, modified);
}

/**
 * Returns a patch for `live` that adds all of `modified` and removes what only `lastApplied` had. Other fields of
 * `live` are kept.
 */
export function createThreeWayPatch(
  schema: Schema,
  lastApplied: JsonObject,
  modified: JsonObject,
  live: JsonObject,
): JsonObject {
  return diffObjects(schema, lastApplied, live, modified);
}

/**
 * @param last determines removals
 * @param live object to which the patch will be applied
 */
function diffObjects(schema: Schema | undefined, last: JsonObject, live: JsonObject, modified: JsonObject): JsonObject {
  const patch: JsonObject = {};
  for (const name of Object.keys(modified)) {
    const wanted = modified[name];
    if (wanted === undefined || wanted === null) continue;
    const field = schema === undefined ? undefined : fieldSchemaOf(schema, name);
    const current = getOwn(live, name) ?? undefined;
    const before = getOwn(last, name) ?? undefined;
    if (isJsonObject(wanted) && isJsonObject(current)) {
      const inner = diffObjects(field, isJsonObject(before) ? before : {}, current, wanted);
      if (Object.keys(inner).length === 0) continue;
      if (field?.retainKeys === true) inner[RETAIN_KEYS] = presentKeys(wanted);
      setOwn(patch, name, inner);
    } else if (Array.isArray(wanted) && Array.isArray(current) && isMerged(field)) {
      diffLists(field as Schema, name, Array.isArray(before) ? before : [], current, wanted, patch);
    } else if (current === undefined || !equalJson(current, wanted)) {
      // Without an existing value the patch sets a plain value, which has no nulls.
      setOwn(patch, name, withoutNulls(wanted));
    }
  }
  for (const name of Object.keys(last)) {
    if (isPresent(last, name) && !isPresent(modified, name)) setOwn(patch, name, null);
  }
  return patch;
}

function isMerged(schema: Schema | undefined): boolean {
  return schema?.patchMergeKey !== undefined || schema?.patchMerge === true;
}

function isPresent(object: JsonObject, name: string): boolean {
  const value = getOwn(object, name);
  return value !== undefined && value !== null;
}

function presentKeys(object: JsonObject): string[] {
  return Object.keys(object)
    .filter((name) => isPresent(object, name))
    .sort();
}

function withoutNulls(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(withoutNulls);
  if (!isJsonObject(value)) return value;
  const result: JsonObject = {};
  for (const name of Object.keys(value)) {
    const field = value[name];
    if (field !== undefined && field !== null) setOwn(result, name, withoutNulls(field));
  }
  return result;
}

function diffLists(
  schema: Schema,
  name: string,
  last: JsonValue[],
  live: JsonValue[],
  wanted: JsonValue[],
  patch: JsonObject,
): void {
  const key = schema.patchMergeKey;
  const find = (list: JsonValue[], item: JsonValue): JsonValue | undefined =>
    list.find((other) => sameItem(other, item, key));
  const items: JsonValue[] = [];
  const gone: JsonValue[] = [];
  for (const item of wanted) {
    if (key !== undefined) mustHaveKey(item, key);
    const current = find(live, item);
    if (current === undefined) items.push(withoutNulls(item));
    else if (key !== undefined) {
      const before = find(last, item) ?? {};
      const inner = diffObjects(schema.items, before as JsonObject, current as JsonObject, item as JsonObject);
      if (Object.keys(inner).length === 0) continue;
      inner[key] = (item as JsonObject)[key];
      if (schema.retainKeys === true) inner[RETAIN_KEYS] = presentKeys(item as JsonObject);
      items.push(inner);
    }
  }
  for (const item of last) {
    if (key !== undefined) mustHaveKey(item, key);
    if (find(wanted, item) !== undefined) continue;
    if (key === undefined) gone.push(item);
    else items.push({ [PATCH_DIRECTIVE]: 'delete', [key]: (item as JsonObject)[key] });
  }
  if (items.length > 0) setOwn(patch, name, items);
  if (gone.length > 0) patch[DELETE_FROM_LIST + name] = gone;
  if (items.length > 0 || gone.length > 0 || !isInOrder(live, wanted, key)) {
    patch[SET_ORDER + name] =
      key === undefined ? [...wanted] : wanted.map((item) => ({ [key]: (item as JsonObject)[key] }));
  }
}

/** Whether the items of `wanted` have the same order in `live`. */
function isInOrder(live: JsonValue[], wanted: JsonValue[], key: string | undefined): boolean {
  let at = -1;
  for (const item of wanted) {
    const place = live.findIndex((other) => sameItem(other, item, key));
    if (place < at) return false;
    at = place;
  }
  return true;
}

function mustHaveKey(item: JsonValue, key: string): void {
  if (!isJsonObject(item) || !isPresent(item, key)) {
    throw badRequest(`map: ${goText(item)} does not contain declared merge key: ${key}`);
  }
}
