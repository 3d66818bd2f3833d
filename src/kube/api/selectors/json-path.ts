/**
 * Part of JSONPath that printer columns, selectable fields and scale paths use:
 *
 *   .spec.replicas   .metadata.labels['app\.io/x']   .spec.ports[0].port   .spec.ports[*].port
 *   .status.conditions[?(@.type=="Ready")].status
 */

import { getOwn } from '../../../base/util/objects/own.js';
import { isNumeric, parseWhole } from '../encoding/whole-json.js';
import { equalJson, isJsonObject } from '../json-value.js';
import type { JsonValue } from '../object.js';

type Step =
  | { readonly field: string }
  /** Negative indexes count from the end. */
  | { readonly index: number }
  | { readonly slice: readonly [number | undefined, number | undefined] }
  | { readonly all: true }
  | Filter;

interface Filter {
  readonly where: JsonPath;
  /** `==`, `<` ..., or `exists`, which has no operand. */
  readonly sign: string;
  readonly value: JsonValue | undefined;
}

/** Bounds the work of the patterns below, and that of a path for each object. */
const LENGTH_MAX = 4096;

/** Parsed path. */
export type JsonPath = readonly Step[];

/**
 * @param text with or without surrounding braces and a leading `$`
 * @throws Error with the part that is invalid
 */
export function parseJsonPath(text: string): JsonPath {
  if (text.length > LENGTH_MAX) throw new Error(`a path may not be longer than ${LENGTH_MAX} characters`);
  let rest = text.trim();
  if (rest.startsWith('{') && rest.endsWith('}')) rest = rest.slice(1, -1);
  if (rest.startsWith('$') || rest.startsWith('@')) rest = rest.slice(1);
  if (rest !== '' && !rest.startsWith('.') && !rest.startsWith('[')) rest = `.${rest}`;
  const steps: Step[] = [];
  while (rest !== '') {
    const [step, length] = rest.startsWith('[') ? bracket(rest) : field(rest);
    if (step !== undefined) steps.push(step);
    rest = rest.slice(length);
  }
  return steps;
}

function field(rest: string): [Step | undefined, number] {
  const match = /^\.((?:\\.|[^.[\]\\])*)/.exec(rest);
  if (match === null) throw new Error(`unrecognized character in path: ${rest}`);
  const name = match[1]!.replace(/\\(.)/g, '$1');
  if (name === '') {
    if (rest === '.' || rest.startsWith('.[')) return [undefined, 1];
    throw new Error('a path has an empty step');
  }
  return [name === '*' ? { all: true } : { field: name }, match[0].length];
}

function bracket(rest: string): [Step, number] {
  const filter = /^\[\?\((.*?)\)\]/s.exec(rest);
  if (filter !== null) return [parseFilter(filter[1]!.trim()), filter[0].length];
  const name = /^\[(?:'((?:\\.|[^'\\])*)'|"((?:\\.|[^"\\])*)")\]/.exec(rest);
  if (name !== null) return [{ field: (name[1] ?? name[2]!).replace(/\\(.)/g, '$1') }, name[0].length];
  const index = /^\[(-?\d+)\]/.exec(rest);
  if (index !== null) return [{ index: Number(index[1]) }, index[0].length];
  const slice = /^\[(-?\d*):(-?\d*)\]/.exec(rest);
  if (slice !== null) {
    const bound = (part: string | undefined): number | undefined => (part === '' ? undefined : Number(part));
    return [{ slice: [bound(slice[1]), bound(slice[2])] }, slice[0].length];
  }
  if (rest.startsWith('[*]')) return [{ all: true }, 3];
  throw new Error(`invalid array index ${rest.slice(0, rest.indexOf(']') + 1) || rest}`);
}

function parseFilter(text: string): Filter {
  const match = /^(@[^=!<>]*)(?:(==|!=|<=|>=|<|>)(.+))?$/s.exec(text);
  if (match === null) throw new Error(`a filter that cannot be read: ${text}`);
  const where = parseJsonPath(match[1]!);
  if (match[2] === undefined) return { where, sign: 'exists', value: undefined };
  return { where, sign: match[2], value: literal(match[3]!.trim()) };
}

function literal(text: string): JsonValue {
  if (/^'.*'$/s.test(text)) return text.slice(1, -1).replace(/\\(.)/g, '$1');
  try {
    return parseWhole(text) as JsonValue;
  } catch {
    throw new Error(`a filter compares with what is no value: ${text}`);
  }
}

/** Returns all values at the path in order, or none if a part is missing. */
export function readJsonPath(path: JsonPath, value: unknown): JsonValue[] {
  let values = [value as JsonValue];
  for (const step of path) {
    const next: JsonValue[] = [];
    for (const at of values) take(step, at, next);
    if (next.length === 0) return next;
    values = next;
  }
  return values;
}

function take(step: Step, at: JsonValue, into: JsonValue[]): void {
  if ('field' in step) {
    const value = isJsonObject(at) ? getOwn(at, step.field) : undefined;
    if (value !== undefined) into.push(value);
  } else if ('all' in step) {
    if (typeof at !== 'object' || at === null) return;
    for (const value of Object.values(at)) if (value !== undefined) into.push(value);
  } else if (Array.isArray(at)) {
    if ('index' in step) {
      const value = at.at(step.index);
      if (value !== undefined) into.push(value);
    } else if ('slice' in step) for (const item of at.slice(step.slice[0], step.slice[1])) into.push(item);
    else for (const item of at) if (holds(step, item)) into.push(item);
  }
}

function holds(step: Filter, item: JsonValue): boolean {
  const found = readJsonPath(step.where, item);
  if (step.sign === 'exists') return found.length > 0;
  const left = found[0];
  if (left === undefined) return false;
  const right = step.value!;
  switch (step.sign) {
    case '==':
      return equalJson(left, right);
    case '!=':
      return !equalJson(left, right);
    default: {
      const isSameType = typeof left === typeof right || (isNumeric(left) && isNumeric(right));
      if (!isSameType || typeof left === 'object' || typeof right === 'object') return false;
      if (step.sign === '<') return left < right;
      if (step.sign === '>') return left > right;
      return step.sign === '<=' ? left <= right : left >= right;
    }
  }
}
