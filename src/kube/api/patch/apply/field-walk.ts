/** Computes field sets: the fields in an applied configuration, and the differences between two objects. */
import { badRequest } from '../../api-error.js';
import { equalJson } from '../../json-value.js';
import type { JsonObject, JsonValue } from '../../object.js';
import type { Schema } from '../../schema/schema.js';
import { fieldSchemaOf } from '../../schema/schema.js';
import type { FieldSet, FieldSetDraft } from './field-set.js';
import { elementText, isEmptySet, itemElement, LEAF, SELF } from './field-set.js';

export type Shape = 'leaf' | 'map' | 'list';

/**
 * Whether server-side apply merges inside a value or treats it as one field. Without a schema it merges objects but not
 * lists.
 */
export function shapeOf(schema: Schema | undefined, value: JsonValue | undefined): Shape {
  if (typeof value !== 'object' || value === null) return 'leaf';
  if (Array.isArray(value)) return elementsOf(schema, value) === undefined ? 'leaf' : 'list';
  if (schema === undefined) return 'map';
  if (schema.mapType === 'atomic') return 'leaf';
  return schema.type === 'object' || schema.preserveUnknown === true ? 'map' : 'leaf';
}

/** The element of each item of a list with keys or a set; undefined for other lists, and where an item has none. */
export function elementsOf(schema: Schema | undefined, list: JsonValue[]): string[] | undefined {
  if (!isOpenList(schema)) return undefined;
  const elements: string[] = [];
  for (const item of list) {
    const element = itemElement(schema!, item);
    if (element === undefined) return undefined;
    elements.push(element);
  }
  return elements;
}

/**
 * Fields that an applied configuration owns: leaves, and items of lists and maps with their children.
 * @throws ApiError 400 for a repeated item or one without its keys
 */
export function appliedFields(schema: Schema, config: JsonObject): FieldSet {
  return appliedNode(schema, config, () => '', false);
}

/** Text of a path, for errors only. */
type Path = () => string;

function appliedNode(schema: Schema | undefined, value: JsonValue, path: Path, self: boolean): FieldSet {
  const shape = mustShapeOf(schema, value, path);
  if (shape === 'leaf') return LEAF;
  const node: FieldSetDraft = {};
  if (shape === 'map') {
    const named = schema?.properties?.();
    for (const name of Object.keys(value as JsonObject)) {
      const field = (value as JsonObject)[name];
      if (field === undefined) continue;
      const item = named?.has(name) !== true;
      const child = appliedNode(schema && fieldSchemaOf(schema, name), field, () => `${path()}.${name}`, item);
      // An empty list of items has nothing to own. All other empty values are leaves.
      if (isEmptySet(child) && !item && Array.isArray(field) && isOpenList(schema && fieldSchemaOf(schema, name)))
        continue;
      // A leaf if the struct has no owned children.
      node[`f:${name}`] = child;
    }
  } else {
    for (const item of value as JsonValue[]) {
      const element = itemElement(schema as Schema, item)!;
      if (element in node) throw badRequest(`${path()}: duplicate entries for key ${elementText(element)}`);
      node[element] = appliedNode(schema?.items, item, () => path() + elementText(element), true);
    }
  }
  if (self && !isEmptySet(node)) node[SELF] = LEAF;
  return node;
}

function isOpenList(schema: Schema | undefined): boolean {
  return schema?.listType === 'map' || schema?.listType === 'set';
}

/** Like shapeOf, but refuses a keyed list with an item that lacks its keys. */
function mustShapeOf(schema: Schema | undefined, value: JsonValue, path: Path): Shape {
  const shape = shapeOf(schema, value);
  if (shape === 'leaf' && Array.isArray(value) && isOpenList(schema)) {
    const index = value.findIndex((item) => itemElement(schema!, item) === undefined);
    const keys = (schema?.listMapKeys ?? []).map((key) => `"${key}"`).join(' ');
    const why = schema?.listType === 'set' ? 'set items must be scalars' : `item lacks its keys [${keys}]`;
    throw badRequest(`${path()}: element ${index}: ${why}`);
  }
  return shape;
}

/** Fields in which two objects differ. */
export interface Comparison {
  /** Added fields, and those with a new value. */
  readonly changed: FieldSet;
  readonly removed: FieldSet;
}

/** Compares in a single walk, which skips parts that are identical in memory. */
export function compareFields(schema: Schema, before: JsonObject, after: JsonObject): Comparison {
  const changed: FieldSetDraft = {};
  const removed: FieldSetDraft = {};
  compareProperties(schema, before, after, changed, removed);
  return { changed, removed };
}

function compareProperties(
  schema: Schema | undefined,
  before: JsonObject,
  after: JsonObject,
  changed: FieldSetDraft,
  removed: FieldSetDraft,
): void {
  const named = schema?.properties?.();
  for (const name in after) {
    const value = after[name];
    if (value === undefined) continue;
    const own = Object.hasOwn(before, name) ? before[name] : undefined;
    const old = own === undefined ? emptyOf(named?.get(name)) : own;
    if (old !== value) compare(schema && fieldSchemaOf(schema, name), `f:${name}`, old, value, changed, removed);
  }
  for (const name in before) {
    const old = before[name];
    if (old === undefined || (Object.hasOwn(after, name) && after[name] !== undefined)) continue;
    const empty = emptyOf(named?.get(name));
    compare(schema && fieldSchemaOf(schema, name), `f:${name}`, old, empty, changed, removed);
  }
}

function compare(
  schema: Schema | undefined,
  element: string,
  before: JsonValue | undefined,
  after: JsonValue | undefined,
  changed: FieldSetDraft,
  removed: FieldSetDraft,
): void {
  if (before === undefined) changed[element] = wholeOf(schema, after as JsonValue);
  else if (after === undefined) removed[element] = wholeOf(schema, before);
  else if (Array.isArray(before) && Array.isArray(after)) {
    // Most lists do not change, and making their elements takes longer than this.
    if (equalJson(before, after)) return;
    const old = elementsOf(schema, before);
    const now = elementsOf(schema, after);
    if (old !== undefined && now !== undefined) {
      const more: FieldSetDraft = {};
      const less: FieldSetDraft = {};
      if (haveSamePlaces(old, now)) {
        for (const [i, item] of after.entries()) {
          if (before[i] !== item) compare(schema?.items, now[i]!, before[i], item, more, less);
        }
      } else compareItems(schema as Schema, byElement(old, before), byElement(now, after), more, less);
      if (!isEmptySet(more)) changed[element] = more;
      if (!isEmptySet(less)) removed[element] = less;
    } else if (old === now) changed[element] = LEAF;
    else {
      changed[element] = wholeOf(schema, after);
      removed[element] = wholeOf(schema, before);
    }
  } else {
    const shape = shapeOf(schema, after);
    if (shape !== shapeOf(schema, before)) {
      changed[element] = wholeOf(schema, after);
      removed[element] = wholeOf(schema, before);
    } else if (shape === 'leaf') {
      if (!equalJson(before, after)) changed[element] = LEAF;
    } else if (schema?.additionalProperties?.type !== 'string' || !equalJson(before, after)) {
      const more: FieldSetDraft = {};
      const less: FieldSetDraft = {};
      compareProperties(schema, before as JsonObject, after as JsonObject, more, less);
      if (!isEmptySet(more)) changed[element] = more;
      if (!isEmptySet(less)) removed[element] = less;
    }
  }
}

/** Whether two lists have the same items in the same order, each once: then no index of them is needed. */
function haveSamePlaces(old: readonly string[], now: readonly string[]): boolean {
  return old.length === now.length && old.every((element, i) => element === now[i]) && new Set(now).size === now.length;
}

const NO_FIELDS: JsonObject = {};
const NO_ITEMS: JsonValue[] = [];
const ZEROS: Partial<Record<Schema['type'], JsonValue>> = { string: '', integer: 0, boolean: false };

/** Built-in structs and times, and lists and scalars that are always printed, count as empty rather than absent. */
function emptyOf(schema: Schema | undefined): JsonValue | undefined {
  if (schema === undefined || schema.presence === true) return undefined;
  if (schema.type === 'array') return schema.always === true ? NO_ITEMS : undefined;
  // A nullable one is of a custom resource, where null is a value.
  if (schema.format === 'date-time' || schema.format === 'micro-time')
    return schema.nullable === true ? undefined : null;
  if (schema.type === 'object') return schema.ref === undefined ? undefined : NO_FIELDS;
  return schema.always === true ? ZEROS[schema.type] : undefined;
}

/** Items with the same key are compared together, as one field. */
function compareItems(
  schema: Schema,
  old: Map<string, JsonValue[]>,
  now: Map<string, JsonValue[]>,
  changed: FieldSetDraft,
  removed: FieldSetDraft,
): void {
  for (const [element, items] of now) {
    const others = old.get(element);
    if (items.length > 1 || (others !== undefined && others.length > 1)) {
      if (!equalJson(items, others)) changed[element] = items.length > 1 ? LEAF : wholeOf(schema.items, items[0]!);
    } else if (others?.[0] !== items[0]) {
      compare(schema.items, element, others?.[0], items[0], changed, removed);
    }
  }
  for (const [element, items] of old) {
    if (!now.has(element)) removed[element] = items.length > 1 ? LEAF : wholeOf(schema.items, items[0]!);
  }
}

function byElement(elements: readonly string[], list: JsonValue[]): Map<string, JsonValue[]> {
  const items = new Map<string, JsonValue[]>();
  for (let i = 0; i < list.length; i++) {
    const same = items.get(elements[i]!);
    if (same === undefined) items.set(elements[i]!, [list[i]!]);
    else same.push(list[i]!);
  }
  return items;
}

/** All fields of a value that was added or removed as a whole, containers included. */
function wholeOf(schema: Schema | undefined, value: JsonValue): FieldSet {
  // First, where it stands in a sorted set.
  const node: FieldSetDraft = { [SELF]: LEAF };
  let isLeaf = true;
  if (Array.isArray(value)) {
    const elements = elementsOf(schema, value);
    if (elements === undefined) return LEAF;
    for (const [i, element] of elements.entries()) {
      node[element] = element in node ? LEAF : wholeOf(schema!.items, value[i]!);
      isLeaf = false;
    }
  } else if (shapeOf(schema, value) === 'leaf') return LEAF;
  else {
    for (const name in value as JsonObject) {
      const field = (value as JsonObject)[name];
      if (field === undefined) continue;
      // The server prints this null in templates; nobody has set it.
      if (field === null && name === 'creationTimestamp' && schema?.ref === 'meta.v1/ObjectMeta') continue;
      node[`f:${name}`] = wholeOf(schema && fieldSchemaOf(schema, name), field);
      isLeaf = false;
    }
  }
  return isLeaf ? LEAF : node;
}

/** Metadata that no manager can own, as elements of a set. */
const META_NEVER: ReadonlySet<string> = new Set([
  SELF,
  'f:name',
  'f:namespace',
  'f:uid',
  'f:creationTimestamp',
  'f:generation',
  'f:resourceVersion',
  'f:managedFields',
  'f:selfLink',
]);

/** Copies the fields that a manager can own. @param ignored fields of the object to leave out, such as `status` */
export function ownable(set: FieldSet, ignored: readonly string[]): FieldSet {
  // Without `delete`, which would make the result slow for all that read it.
  const kept: FieldSetDraft = {};
  for (const name in set) {
    if (name === 'f:apiVersion' || name === 'f:kind' || ignored.some((one) => name === `f:${one}`)) continue;
    if (name !== 'f:metadata') {
      kept[name] = set[name]!;
      continue;
    }
    const metadata: FieldSetDraft = {};
    for (const field in set[name]) {
      if (!META_NEVER.has(field)) metadata[field] = set[name]![field]!;
    }
    if (!isEmptySet(metadata)) kept[name] = metadata;
  }
  return kept;
}
