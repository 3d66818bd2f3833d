/** Values in server-side apply: merges a configuration into the live object, and removes what it no longer contains. */
import { getOwn } from '../../../../base/util/objects/own.js';
import { setOwn } from '../../json-value.js';
import type { JsonObject, JsonValue } from '../../object.js';
import type { Schema } from '../../schema/schema.js';
import { fieldSchemaOf } from '../../schema/schema.js';
import type { FieldSet } from './field-set.js';
import { isMember, itemElement, keyDefault, SELF } from './field-set.js';
import { elementsOf, shapeOf } from './field-walk.js';

/**
 * Merges the configuration into the live object: its leaves win, keyed lists and sets are united. Null removes a single
 * field, but not a container with fields of others. The arguments are not changed, and unchanged parts are shared with
 * `live`.
 */
export function mergeConfig(schema: Schema | undefined, live: JsonObject, config: JsonObject): JsonObject {
  let result = live;
  const change = (): JsonObject => (result === live ? (result = { ...live }) : result);
  for (const name of Object.keys(config)) {
    const wanted = config[name];
    if (wanted === undefined) continue;
    const current = getOwn(live, name);
    if (wanted === null) {
      if (current !== undefined && !isFilled(schema && fieldSchemaOf(schema, name), current)) delete change()[name];
      continue;
    }
    const merged = mergeValue(schema && fieldSchemaOf(schema, name), current, wanted);
    if (merged !== current) setOwn(change(), name, merged);
  }
  return result;
}

function isFilled(schema: Schema | undefined, value: JsonValue): boolean {
  return shapeOf(schema, value) !== 'leaf' && Object.keys(value as object).length > 0;
}

function mergeValue(schema: Schema | undefined, live: JsonValue | undefined, config: JsonValue): JsonValue {
  if (live === config) return config;
  if (Array.isArray(config)) {
    const wanted = elementsOf(schema, config);
    const there = wanted !== undefined && Array.isArray(live) ? elementsOf(schema, live) : undefined;
    if (wanted === undefined || there === undefined) return config;
    return mergeItems(
      schema?.items,
      { items: live as JsonValue[], elements: there },
      { items: config, elements: wanted },
    );
  }
  if (shapeOf(schema, config) !== 'map') return config;
  return mergeConfig(schema, shapeOf(schema, live) === 'map' ? (live as JsonObject) : {}, config as JsonObject);
}

/** List whose items have an element each in a field set. */
interface KeyedList {
  readonly items: JsonValue[];
  readonly elements: readonly string[];
}

/**
 * Puts the configuration's items in its order. Items of the live list only stay in front of the configuration's item
 * that follows them there. One cursor over the live list suffices for that.
 * @param schema of the items
 */
function mergeItems(schema: Schema | undefined, current: KeyedList, config: KeyedList): JsonValue[] {
  const { items: live } = current;
  const wanted = new Set(config.elements);
  const places = new Map<string, number>();
  for (const [i, element] of current.elements.entries()) if (!places.has(element)) places.set(element, i);
  const result: JsonValue[] = [];
  let cursor = 0;
  const walkTo = (end: number): void => {
    for (; cursor < end; cursor++) {
      if (!wanted.has(current.elements[cursor]!)) result.push(live[cursor]!);
    }
  };
  // Index in the live list of each item in the configuration, or of the next one that exists there.
  const targets = new Array<number>(config.items.length);
  let next = live.length;
  for (let i = targets.length - 1; i >= 0; i--) {
    next = places.get(config.elements[i]!) ?? next;
    targets[i] = next;
  }
  for (const [i, item] of config.items.entries()) {
    const target = targets[i]!;
    walkTo(target < cursor ? live.length : target);
    const place = places.get(config.elements[i]!);
    if (place === cursor) cursor++;
    result.push(mergeValue(schema, place === undefined ? undefined : live[place], item));
  }
  walkTo(live.length);
  return result.length === live.length && result.every((item, i) => item === live[i]) ? live : result;
}

/**
 * Removes fields that the manager owned and no longer applies, unless others own them.
 * @param gone fields that the manager owned before
 * @param owned fields that any manager owns now
 * @returns undefined if nothing remains
 */
export function prune(
  schema: Schema | undefined,
  value: JsonValue,
  gone: FieldSet,
  owned: FieldSet | undefined,
): JsonValue | undefined {
  const shape = shapeOf(schema, value);
  if (shape === 'leaf') return value;
  return shape === 'map'
    ? pruneFields(schema, value as JsonObject, gone, owned)
    : pruneItems(schema as Schema, value as JsonValue[], gone, owned);
}

function pruneFields(
  schema: Schema | undefined,
  value: JsonObject,
  gone: FieldSet,
  owned: FieldSet | undefined,
): JsonObject | undefined {
  const named = schema?.properties?.();
  const result = { ...value };
  let removed = false;
  for (const element in gone) {
    const name = element.slice(2);
    const current = element === SELF || !element.startsWith('f:') ? undefined : getOwn(value, name);
    if (current === undefined) continue;
    const left = pruneOne(
      schema && fieldSchemaOf(schema, name),
      current,
      gone[element]!,
      owned?.[element],
      named?.has(name) === true,
    );
    if (left === undefined) {
      delete result[name];
      removed = true;
    } else setOwn(result, name, left);
  }
  return removed && Object.keys(result).length === 0 ? undefined : result;
}

function pruneItems(
  schema: Schema,
  value: JsonValue[],
  gone: FieldSet,
  owned: FieldSet | undefined,
): JsonValue[] | undefined {
  const result: JsonValue[] = [];
  for (const item of value) {
    const element = itemElement(schema, item)!;
    const lost = gone[element];
    const left = lost === undefined ? item : pruneOne(schema.items, item, lost, owned?.[element], false, schema);
    if (left !== undefined) result.push(left);
  }
  return result.length === 0 && value.length > 0 ? undefined : result;
}

/**
 * Removes a struct's field with its last owned child, but an item of a list or map as soon as nobody owns the item
 * itself, even if others own fields in it: half a container would be useless.
 */
function pruneOne(
  schema: Schema | undefined,
  value: JsonValue,
  gone: FieldSet,
  owned: FieldSet | undefined,
  struct: boolean,
  list?: Schema,
): JsonValue | undefined {
  if (struct ? owned === undefined : isMember(gone) && (owned === undefined || !isMember(owned))) return undefined;
  const left = prune(schema, value, gone, owned);
  if (left === undefined || list?.listMapKeys === undefined) return left;
  // An item kept for its other owners keeps its keys too, except those with a default.
  const item = { ...(left as JsonObject) };
  for (const key of list.listMapKeys) {
    const keyValue = getOwn(value as JsonObject, key);
    if (keyValue !== undefined && keyDefault(list, key) === undefined) setOwn(item, key, keyValue);
  }
  return item;
}
