/**
 * Strategic merge patch: a merge patch that can also merge lists, as sets or by a key. It may contain directives:
 *
 *   "$patch": "replace" | "delete"           replaces or deletes the object, or the list or item that contains it
 *   "$retainKeys": ["a", "b"]                removes all other fields (unions)
 *   "$deleteFromPrimitiveList/f": [..]       removes values from the set f
 *   "$setElementOrder/f": [..]               new order of f
 *
 * Tests compare the results with kubectl's.
 */

import { getOwn } from '../../../base/util/objects/own.js';
import { ApiError, badRequest } from '../api-error.js';
import { equalJson, goText, isJsonObject, setOwn } from '../json-value.js';
import type { JsonObject, JsonValue } from '../object.js';
import type { Schema } from '../schema/schema.js';
import { fieldSchemaOf } from '../schema/schema.js';
import { ItemIndex } from './item-index.js';

export const PATCH_DIRECTIVE = '$patch';
export const RETAIN_KEYS = '$retainKeys';
export const DELETE_FROM_LIST = '$deleteFromPrimitiveList/';
export const SET_ORDER = '$setElementOrder/';
/** Most items of a patch that are merged into one item of a list. Each merge walks that whole item. */
const MERGES_MAX = 16;

/**
 * Merges a patch into `original`. The arguments are not changed, but the result may share parts with them.
 * @param schema schema of the whole object; unknown fields merge as in a JSON merge patch
 * @throws ApiError 400 for an invalid patch, 422 for lists of lists
 */
export function applyStrategicPatch(schema: Schema, original: JsonObject, patch: JsonObject): JsonObject {
  return mergeObjects(schema, original, patch);
}

function mergeObjects(schema: Schema | undefined, original: JsonObject, patch: JsonObject): JsonObject {
  const directive = patch[PATCH_DIRECTIVE];
  if (directive !== undefined) {
    if (directive === 'replace') {
      const { [PATCH_DIRECTIVE]: _, ...rest } = patch;
      return rest;
    }
    if (directive === 'delete') return {};
    throw badRequest(`unknown patch type: ${goText(directive)} in map: ${goText(patch)}`);
  }
  const result = retained(original, patch);
  const done = new Set<string>([RETAIN_KEYS]);
  for (const name of Object.keys(patch)) {
    if (name.startsWith(SET_ORDER)) mergeOrdered(schema, result, patch, name.slice(SET_ORDER.length), done);
  }
  // Removals come first, so a value that is both removed and added remains.
  for (const name of Object.keys(patch)) {
    if (name.startsWith(DELETE_FROM_LIST)) removeScalars(result, patch[name], name.slice(DELETE_FROM_LIST.length));
  }
  for (const name of Object.keys(patch)) {
    if (done.has(name) || name.startsWith(SET_ORDER) || name.startsWith(DELETE_FROM_LIST)) continue;
    const wanted = patch[name];
    if (wanted === undefined) continue;
    if (wanted === null) delete result[name];
    else mergeField(schema === undefined ? undefined : fieldSchemaOf(schema, name), result, name, wanted);
  }
  return result;
}

function mergeField(schema: Schema | undefined, result: JsonObject, name: string, wanted: JsonValue): void {
  const current = getOwn(result, name);
  if (isJsonObject(current) && isJsonObject(wanted) && schema?.patchReplace !== true) {
    setOwn(result, name, mergeObjects(schema, current, wanted));
  } else if (Array.isArray(current) && Array.isArray(wanted)) {
    setOwn(result, name, mergeLists(schema, current, wanted));
  } else {
    const plain = withoutDirectives(wanted);
    if (plain !== undefined) setOwn(result, name, plain);
  }
}

/** Copies the original without the fields that $retainKeys omits. */
function retained(original: JsonObject, patch: JsonObject): JsonObject {
  const list = patch[RETAIN_KEYS];
  if (list === undefined) return { ...original };
  if (!Array.isArray(list)) throw badRequest('invalid patch format of retainKeys');
  const kept = new Set<unknown>(list);
  for (const name of Object.keys(patch)) {
    if (name === RETAIN_KEYS || patch[name] === null) continue;
    if (name.startsWith(DELETE_FROM_LIST) || name.startsWith(SET_ORDER)) continue;
    if (!kept.has(name)) throw badRequest('invalid patch format of retainKeys');
  }
  const result: JsonObject = {};
  for (const name of Object.keys(original)) if (kept.has(name)) setOwn(result, name, original[name]);
  return result;
}

function removeScalars(result: JsonObject, values: JsonValue | undefined, name: string): void {
  if (!Array.isArray(values)) throw badRequest('invalid patch format of primitive list');
  const current = getOwn(result, name);
  if (Array.isArray(current)) setOwn(result, name, without(current, values));
}

function without(list: JsonValue[], values: readonly JsonValue[]): JsonValue[] {
  const removed = new ItemIndex(values, undefined);
  return list.filter((item) => !removed.has(item));
}

/** Merges a list with $setElementOrder, and any changes to its items. */
function mergeOrdered(
  schema: Schema | undefined,
  result: JsonObject,
  patch: JsonObject,
  name: string,
  done: Set<string>,
): void {
  const order = patch[SET_ORDER + name];
  if (!Array.isArray(order)) throw badRequest('invalid patch format of setElementOrder list');
  const list = schema === undefined ? undefined : fieldSchemaOf(schema, name);
  if (list === undefined) {
    const struct = schema?.ref?.split('/').pop() ?? 'object';
    throw badRequest(`unable to find api field in struct ${struct} for the json field "${name}"`);
  }
  const key = list.patchMergeKey;
  const current = getOwn(result, name);
  const wanted = getOwn(patch, name);
  if (wanted !== undefined && wanted !== null && !Array.isArray(wanted)) {
    throw badRequest(`expected a list, but received a ${typeof wanted}`);
  }
  const items = Array.isArray(wanted) ? wanted : undefined;
  if (items !== undefined) mustFollowOrder(items, order, key);
  const before = Array.isArray(current) ? current : [];
  let merged: JsonValue[];
  if (items === undefined) {
    if (!Array.isArray(current) || wanted === null) return;
    merged = removedScalars(patch, name, current);
  } else if (!Array.isArray(current)) merged = withoutDirectives(items) as JsonValue[];
  else merged = mergeLists(list, removedScalars(patch, name, current), items);
  setOwn(result, name, inOrder(merged, order, before, key));
  done.add(name);
}

function removedScalars(patch: JsonObject, name: string, current: JsonValue[]): JsonValue[] {
  const values = patch[DELETE_FROM_LIST + name];
  if (!Array.isArray(values)) return current;
  return without(current, values);
}

/** The order must contain all items of the patch, in the same sequence, except for deletions. */
function mustFollowOrder(items: JsonValue[], order: JsonValue[], key: string | undefined): void {
  const placed = items.filter((item) => !(isJsonObject(item) && item[PATCH_DIRECTIVE] !== undefined));
  let at = 0;
  for (const item of placed) {
    while (at < order.length && !sameItem(order[at]!, item, key)) at++;
    if (at === order.length) {
      const detail = `The order in patch list:\n${goText(placed)}\n doesn't match ${SET_ORDER} list:\n${goText(order)}\n`;
      throw badRequest(detail.replace(`${SET_ORDER} `, '$setElementOrder '));
    }
    at++;
  }
}

function mergeLists(schema: Schema | undefined, current: JsonValue[], wanted: JsonValue[]): JsonValue[] {
  if (schema === undefined || (schema.patchMergeKey === undefined && schema.patchMerge !== true)) return wanted;
  if (current.length === 0 && wanted.length === 0) return current;
  const first = current[0] ?? wanted[0];
  if (Array.isArray(first)) {
    throw new ApiError(422, 'Invalid', 'the server rejected our request due to an error in our request', {});
  }
  const key = schema.patchMergeKey;
  if (!isJsonObject(first)) {
    const all = [...current, ...wanted];
    const places = new ItemIndex(all, undefined);
    const union = all.filter((item, place) => places.find(item) === place);
    return inOrder(union, wanted, current, undefined);
  }
  if (key === undefined) throw badRequest(`cannot merge lists without merge key for ${schema.items?.ref ?? 'list'}`);
  const { kept, merging, replace } = specialItems(current, wanted, key);
  if (replace) return merging;
  const merged = [...kept];
  const places = new ItemIndex(merged, key);
  const merges = new Uint8Array(merged.length + merging.length);
  for (const item of merging) {
    const patch = item as JsonObject;
    const at = places.find(patch);
    if (at >= 0 && ++merges[at]! > MERGES_MAX) {
      throw badRequest(`the patch has more than ${MERGES_MAX} items with the ${key} ${goText(patch[key])} in one list`);
    }
    if (at >= 0) merged[at] = mergeObjects(schema.items, merged[at] as JsonObject, patch);
    else {
      const plain = withoutDirectives(patch);
      if (plain !== undefined) places.add(plain, merged.push(plain) - 1);
    }
  }
  return inOrder(merged, merging, kept, key);
}

/** Separates the directives from the patch's items, and applies the deletions. */
function specialItems(
  current: JsonValue[],
  wanted: JsonValue[],
  key: string,
): { kept: JsonValue[]; merging: JsonValue[]; replace: boolean } {
  let replace = false;
  const merging: JsonValue[] = [];
  const deleted: JsonValue[] = [];
  for (const item of wanted) {
    if (!isJsonObject(item)) throw badRequest(`expected an object in the list, but found ${goText(item)}`);
    const directive = item[PATCH_DIRECTIVE];
    if (directive === undefined) merging.push(item);
    else if (directive === 'replace') replace = true;
    else if (directive === 'merge') throw badRequest('merging lists cannot yet be specified in the patch');
    else if (directive !== 'delete') {
      throw badRequest(`unknown patch type: ${goText(directive)} in map: ${goText(item)}`);
    } else {
      mustHaveKey(item, key);
      deleted.push(item);
    }
  }
  const gone = new ItemIndex(deleted, key);
  const kept = deleted.length === 0 ? current : current.filter((item) => !gone.has(item));
  if (!replace) {
    for (const item of merging) mustHaveKey(item as JsonObject, key);
    for (const item of kept) mustHaveKey(item as JsonObject, key);
  }
  return { kept, merging, replace };
}

function mustHaveKey(item: JsonObject, key: string): void {
  if (!isJsonObject(item) || getOwn(item, key) === undefined) {
    throw badRequest(`map: ${goText(item)} does not contain declared merge key: ${key}`);
  }
}

/** @param key undefined for scalars, which are compared by value */
export function sameItem(a: JsonValue, b: JsonValue, key: string | undefined): boolean {
  if (key === undefined) return equalJson(a, b);
  if (!isJsonObject(a) || !isJsonObject(b)) return false;
  const value = getOwn(a, key);
  return value !== undefined && equalJson(value, getOwn(b, key));
}

/**
 * Sorts the items in `order` accordingly. Each other item stays in front of the first ordered item that followed it in
 * `before`, or goes to the end if there is none.
 */
function inOrder(items: JsonValue[], order: JsonValue[], before: JsonValue[], key: string | undefined): JsonValue[] {
  const ordered = new ItemIndex(order, key);
  const former = new ItemIndex(before, key);
  const listed: { item: JsonValue; at: number; was: number }[] = [];
  const others: { item: JsonValue; at: number }[] = [];
  for (const item of items) {
    const at = ordered.find(item);
    const was = former.find(item);
    if (at >= 0) listed.push({ item, at, was });
    else others.push({ item, at: was });
  }
  listed.sort((a, b) => a.at - b.at);
  others.sort((a, b) => a.at - b.at);
  const result: JsonValue[] = [];
  let next = 0;
  for (const { item, was } of listed) {
    while (next < others.length && was >= 0 && others[next]!.at >= 0 && others[next]!.at < was) {
      result.push(others[next++]!.item);
    }
    result.push(item);
  }
  while (next < others.length) result.push(others[next++]!.item);
  return result;
}

/**
 * Returns a patch as a plain value, without nulls and directives, if there is nothing to merge it with. Undefined if
 * nothing remains.
 */
function withoutDirectives(value: JsonValue): JsonValue | undefined {
  if (Array.isArray(value)) {
    const list: JsonValue[] = [];
    for (const item of value) {
      const plain = withoutDirectives(item);
      if (plain !== undefined) list.push(plain);
    }
    return list;
  }
  if (!isJsonObject(value)) return value;
  if (value[PATCH_DIRECTIVE] !== undefined) return undefined;
  const result: JsonObject = {};
  for (const name of Object.keys(value)) {
    const field = value[name];
    if (field === null || field === undefined) continue;
    if (name === RETAIN_KEYS || name.startsWith(DELETE_FROM_LIST) || name.startsWith(SET_ORDER)) continue;
    const plain = withoutDirectives(field);
    if (plain !== undefined) setOwn(result, name, plain);
  }
  return result;
}
