/**
 * Sets of fields in the format of managedFields (FieldsV1), so that no conversion is needed:
 *
 *   { "f:spec": { "f:replicas": {}, "f:containers": { "k:{\"name\":\"c\"}": { ".": {}, "f:image": {} } } } }
 *
 * A node without children is in the set. A node with children is in the set only if it has the child `.`. The root is
 * never in the set, so an empty root is the empty set. Nodes are immutable and shared between sets.
 */

import { getOwn } from '../../../../base/util/objects/own.js';
import { appendPath } from '../../encoding/json-text.js';
import { jsonText, parseWhole } from '../../encoding/whole-json.js';
import type { JsonValue } from '../../object.js';
import type { Schema } from '../../schema/schema.js';

export interface FieldSet {
  readonly [element: string]: FieldSet;
}
/** Set under construction. */
export type FieldSetDraft = { [element: string]: FieldSet };

export const LEAF: FieldSet = Object.freeze({});
export const SELF = '.';

export function isEmptySet(root: FieldSet): boolean {
  for (const _ in root) return false;
  return true;
}

/** Whether the node itself is in the set, not only its children. Not for the root. */
export function isMember(node: FieldSet): boolean {
  return SELF in node || isEmptySet(node);
}

/** Union of two roots. */
export function unionOf(a: FieldSet, b: FieldSet): FieldSet {
  if (isEmptySet(a)) return b;
  return isEmptySet(b) ? a : unionNodes(a, b);
}

/** Union of many roots. Joined in halves, since each union copies both sides. */
export function unionOfAll(sets: readonly FieldSet[]): FieldSet {
  if (sets.length < 2) return sets[0] ?? LEAF;
  const half = sets.length >> 1;
  return unionOf(unionOfAll(sets.slice(0, half)), unionOfAll(sets.slice(half)));
}

function unionNodes(a: FieldSet, b: FieldSet): FieldSet {
  if (a === b) return a;
  const result: FieldSetDraft = {};
  if (isMember(a) || isMember(b)) result[SELF] = LEAF;
  for (const element in a) {
    const other = b[element];
    if (element !== SELF) result[element] = other === undefined ? a[element]! : unionNodes(a[element]!, other);
  }
  for (const element in b) if (element !== SELF && !(element in a)) result[element] = b[element]!;
  return simplest(result);
}

/** Converts a node that only contains itself to a leaf. */
function simplest(node: FieldSetDraft): FieldSet {
  if (!(SELF in node)) return node;
  for (const element in node) if (element !== SELF) return node;
  return LEAF;
}

/** Fields in a but not in b, for two roots. Removing a container keeps its children. */
export function differenceOf(a: FieldSet, b: FieldSet): FieldSet {
  if (isEmptySet(a) || isEmptySet(b)) return a;
  return differenceOfNodes(a, b, false) ?? LEAF;
}

function differenceOfNodes(a: FieldSet, b: FieldSet, self: boolean): FieldSet | undefined {
  const result: FieldSetDraft = {};
  let some = false;
  let same = true;
  if (self && isMember(a)) {
    if (isMember(b)) same = false;
    else {
      result[SELF] = LEAF;
      some = true;
    }
  }
  for (const element in a) {
    if (element === SELF) continue;
    const mine = a[element]!;
    const other = b[element];
    const rest = other === undefined ? mine : differenceOfNodes(mine, other, true);
    if (rest !== mine) same = false;
    if (rest === undefined) continue;
    result[element] = rest;
    some = true;
  }
  if (same) return a;
  return some ? simplest(result) : undefined;
}

/** Fields in both sets, for two roots. */
export function intersectionOf(a: FieldSet, b: FieldSet): FieldSet {
  return intersectNodes(a, b, false) ?? LEAF;
}

function intersectNodes(a: FieldSet, b: FieldSet, self: boolean): FieldSet | undefined {
  const result: FieldSetDraft = {};
  let some = false;
  if (self && isMember(a) && isMember(b)) {
    result[SELF] = LEAF;
    some = true;
  }
  for (const element in a) {
    const other = b[element];
    if (element === SELF || other === undefined) continue;
    const both = intersectNodes(a[element]!, other, true);
    if (both === undefined) continue;
    result[element] = both;
    some = true;
  }
  return some ? simplest(result) : undefined;
}

export function equalSets(a: FieldSet, b: FieldSet): boolean {
  if (a === b) return true;
  let count = 0;
  for (const element in a) {
    const other = b[element];
    if (other === undefined || !equalSets(a[element]!, other)) return false;
    count++;
  }
  for (const _ in b) count--;
  return count === 0;
}

/** The set with sorted elements, the order that clients expect. Parts in that order are shared, not copied. */
export function sortedSet(set: FieldSet): FieldSet {
  const elements = Object.keys(set);
  if (elements.length === 0) return LEAF;
  const isSorted = elements.every((element, i) => i === 0 || elements[i - 1]! < element);
  let result: FieldSetDraft | undefined;
  if (!isSorted) {
    elements.sort();
    result = {};
  }
  for (const [i, element] of elements.entries()) {
    const child = set[element]!;
    const sorted = sortedSet(child);
    if (result === undefined && sorted !== child) {
      result = {};
      for (const before of elements.slice(0, i)) result[before] = set[before]!;
    }
    if (result !== undefined) result[element] = sorted;
  }
  return result ?? set;
}

/** Paths of all fields as in error messages, parents before their children: `.spec.containers[name="c"].image`. */
export function pathsOf(root: FieldSet): string[] {
  const paths: string[] = [];
  walkPaths(root, '', paths);
  return paths;
}

function walkPaths(node: FieldSet, at: string, paths: string[]): void {
  const elements = Object.keys(node).filter((element) => element !== SELF);
  elements.sort();
  for (const element of elements) if (isMember(node[element]!)) paths.push(appendPath(at, elementText(element)));
  for (const element of elements) walkPaths(node[element]!, appendPath(at, elementText(element)), paths);
}

/** Step of a path: `.image`, `[name="c"]`. */
export function elementText(element: string): string {
  const rest = element.slice(2);
  switch (element.slice(0, 2)) {
    case 'f:':
      return `.${rest}`;
    case 'i:':
      return `[${rest}]`;
    case 'v:':
      return `[=${rest}]`;
    default: {
      const keys = Object.entries(parseWhole(rest) as Record<string, JsonValue>);
      return `[${keys.map(([name, value]) => `${name}=${jsonText(value)}`).join(',')}]`;
    }
  }
}

/** Key of a list's items, and its name as JSON. */
interface ItemKey {
  readonly key: string;
  readonly text: string;
}

/** Keys of a list's items in alphabetical order, as elements are written. */
const sortedKeys = new WeakMap<Schema, readonly ItemKey[]>();

function keysOf(list: Schema): readonly ItemKey[] {
  let keys = sortedKeys.get(list);
  if (keys === undefined) {
    keys = [...(list.listMapKeys ?? [])].sort().map((key) => ({ key, text: jsonText(key) }));
    sortedKeys.set(list, keys);
  }
  return keys;
}

/**
 * Returns the element for an item of a set or map list. Missing keys use their default.
 * @returns undefined if the item has none of the keys or a wrong type
 */
export function itemElement(list: Schema, item: JsonValue): string | undefined {
  if (list.listType === 'set') {
    return typeof item === 'object' && item !== null ? undefined : `v:${jsonText(item)}`;
  }
  if (typeof item !== 'object' || item === null || Array.isArray(item)) return undefined;
  let text = '';
  for (const { key, text: name } of keysOf(list)) {
    const value = getOwn(item, key) ?? keyDefault(list, key);
    if (value === undefined || value === null) continue;
    if (typeof value === 'object') return undefined;
    text += `${text === '' ? '' : ','}${name}:${jsonText(value)}`;
  }
  return text === '' ? undefined : `k:{${text}}`;
}

/** Default of a missing key, such as the `protocol` of a port. */
export function keyDefault(list: Schema, key: string): JsonValue | undefined {
  // The empty name of such a reference is not printed, so it is no default of the type.
  if (list.items?.ref === 'core.v1/LocalObjectReference') return '';
  const field = list.items?.properties?.().get(key);
  const isEmptyByDefault = field?.type === 'string' && field.always && !list.items?.required?.includes(key);
  return (field?.default as JsonValue | undefined) ?? (isEmptyByDefault ? '' : undefined);
}
