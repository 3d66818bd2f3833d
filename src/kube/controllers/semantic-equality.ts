/** Compares parts of objects by meaning: absent, null, zero and empty values may be encoded in different ways. */
import { jsonText } from '../api/encoding/whole-json.js';

/** Returns JSON with sorted fields and without null ones: equal content gives equal text. */
export function canonicalText(value: unknown): string {
  return jsonText(sorted(value, isAbsent)) ?? 'null';
}

/** Whether canonicalText(a) equals canonicalText(b). Stops at the first difference. */
export function semanticallyEqual(a: unknown, b: unknown): boolean {
  if (a === b || (isAbsent(a) && isAbsent(b))) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || isAbsent(a) || isAbsent(b)) return false;
  if (Array.isArray(a) || Array.isArray(b)) {
    if (!Array.isArray(a) || !Array.isArray(b)) return false;
    return a.length === b.length && a.every((item, i) => semanticallyEqual(item, b[i]));
  }
  const [left, right] = [a as Record<string, unknown>, b as Record<string, unknown>];
  const present = (of: Record<string, unknown>): string[] => Object.keys(of).filter((name) => !isAbsent(of[name]));
  const names = present(left);
  if (names.length !== present(right).length) return false;
  return names.every((name) => Object.hasOwn(right, name) && semanticallyEqual(left[name], right[name]));
}

function isAbsent(value: unknown): value is null | undefined {
  return value === null || value === undefined;
}

/** Compares two statuses, where zero, empty and absent are equal. */
export function sameStatus(a: unknown, b: unknown): boolean {
  const text = (value: unknown) => jsonText(sorted(value, isBlank)) ?? '{}';
  return text(a ?? {}) === text(b ?? {});
}

function isBlank(value: unknown): boolean {
  if (isAbsent(value) || value === 0 || value === '') return true;
  return Array.isArray(value) && value.length === 0;
}

/** Returns a copy with sorted fields, as Go prints maps. @param without fields to leave out */
export function sorted(value: unknown, without: (value: unknown, name: string) => boolean = () => false): unknown {
  if (Array.isArray(value)) return value.map((item) => sorted(item, without));
  if (typeof value !== 'object' || value === null) return value;
  const result: Record<string, unknown> = {};
  for (const name of Object.keys(value).sort()) {
    const field = (value as Record<string, unknown>)[name];
    if (!without(field, name)) result[name] = sorted(field, without);
  }
  return result;
}
