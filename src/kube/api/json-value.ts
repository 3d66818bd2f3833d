/** Helpers for JSON values. A field named `__proto__` is treated like any other. */

import { isNumeric, jsonText } from './encoding/whole-json.js';
import type { JsonObject, JsonValue } from './object.js';

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Sets a field of any name. A plain assignment to `__proto__` would change the prototype. */
export function setOwn(object: JsonObject, name: string, value: JsonValue | undefined): void {
  if (name === '__proto__') {
    Object.defineProperty(object, name, { value, writable: true, enumerable: true, configurable: true });
  } else object[name] = value;
}

/** The texts from which some objects were parsed; see encoding/raw-json.ts. A copy has the text of its original. */
export const sourceTexts = new WeakMap<object, string>();

/** Deep copy without undefined fields. */
export function copyJson<T>(value: T): T {
  return copy(value) as T;
}

function copy(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    const list = new Array<unknown>(value.length);
    for (let i = 0; i < value.length; i++) list[i] = copy(value[i]);
    return list;
  }
  const from = value as JsonObject;
  const to: JsonObject = {};
  for (const name in from) {
    const field = from[name];
    if (field !== undefined) setOwn(to, name, copy(field) as JsonValue);
  }
  const text = sourceTexts.get(from);
  if (text !== undefined) sourceTexts.set(to, text);
  return to;
}

/** Whether two values are equal as JSON. The order of fields does not count; undefined counts as absent. */
export function equalJson(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  // 1e18 is read as a number, and once it has been stored as a bigint.
  if (typeof a !== typeof b) return isNumeric(a) && isNumeric(b) && String(a) === String(b);
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (Array.isArray(a)) {
    if (!Array.isArray(b) || a.length !== b.length) return false;
    for (let i = 0; i < a.length; i++) if (!equalJson(a[i], b[i])) return false;
    return true;
  }
  if (Array.isArray(b)) return false;
  const left = a as JsonObject;
  const right = b as JsonObject;
  let count = 0;
  for (const name in left) {
    const field = left[name];
    if (field === undefined) continue;
    count++;
    if (!Object.hasOwn(right, name) || !equalJson(field, right[name])) return false;
  }
  for (const name in right) if (right[name] !== undefined) count--;
  return count === 0;
}

/** Text that is the same for two values exactly if equalJson holds, for use as a key. */
export function jsonKey(value: unknown): string {
  if (typeof value !== 'object' || value === null) return jsonText(value) ?? 'null';
  if (Array.isArray(value)) return `[${value.map(jsonKey).join()}]`;
  const object = value as JsonObject;
  const names = Object.keys(object).filter((name) => object[name] !== undefined);
  return `{${names
    .sort()
    .map((name) => `${JSON.stringify(name)}:${jsonKey(object[name])}`)
    .join()}}`;
}

/** Prints a value like %v in Go, for errors of patches: `map[a:b c:[1 2]]`, fields sorted. */
export function goText(value: unknown): string {
  if (value === null || value === undefined) return '<nil>';
  if (Array.isArray(value)) return `[${value.map(goText).join(' ')}]`;
  if (typeof value !== 'object') return String(value);
  const object = value as JsonObject;
  const fields = Object.keys(object).sort();
  return `map[${fields.map((name) => `${name}:${goText(object[name])}`).join(' ')}]`;
}
