/**
 * Lists the fields that an update changed, for refusals: a client that sends a whole object cannot see which one is
 * immutable.
 */

import { getOwn } from '../../../base/util/objects/own.js';
import { quoted } from '../../api/field-error.js';
import { equalJson, isJsonObject } from '../../api/json-value.js';

const MOST = 10;

/** Puts each field on a line of its own: `spec.containers[0].command: null -> ["x"]`. */
export function changedFields(field: string, then: unknown, now: unknown): string {
  const lines = [...changes(field, then, now)];
  const shown = lines.length > MOST ? [...lines.slice(0, MOST), `... and ${lines.length - MOST} more`] : lines;
  return shown.map((line) => `\n  ${line}`).join('');
}

/** Reverts the changes of these fields, which an update may make. */
export function putBack<T extends object>(now: T, then: T, ...fields: (keyof T)[]): void {
  for (const field of fields) {
    if (then[field] === undefined) delete now[field];
    else now[field] = then[field];
  }
}

function* changes(field: string, then: unknown, now: unknown): Generator<string> {
  if (equalJson(then, now)) return;
  if (Array.isArray(then) && Array.isArray(now) && then.length === now.length) {
    for (const [i, item] of then.entries()) yield* changes(`${field}[${i}]`, item, now[i]);
  } else if (isJsonObject(then) && isJsonObject(now)) {
    const names = new Set([...Object.keys(then), ...Object.keys(now)]);
    for (const name of names) yield* changes(`${field}.${name}`, getOwn(then, name), getOwn(now, name));
  } else yield `${field}: ${quoted(then)} -> ${quoted(now)}`;
}
