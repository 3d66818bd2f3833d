/** Parses request bodies in JSON, and finds what JSON.parse does not report: duplicates and deep nesting. */
import { messageOf } from '../../../base/util/thrown.js';
import { ApiError, badRequest } from '../api-error.js';
import type { JsonValue } from '../object.js';
import { closingQuote, parseWhole } from './whole-json.js';

/** Deepest nesting accepted, since later code is recursive. Kubernetes objects stay below 40. */
export const JSON_DEPTH_MAX = 500;
/** Most lists and objects in one text: a million of them fit into 3 MB and take half a second to parse. */
export const CONTAINERS_MAX = 200_000;
/** Most fields of one object in a text: V8 takes a microsecond for each, in one step. */
export const FIELDS_MAX = 50_000;
/** Maximum of duplicates reported. */
export const DUPLICATES_MAX = 100;

/** Longest path in an error. Many errors may each repeat a name of a megabyte. */
const PATH_CHARS_MAX = 1024;

/** Field name that is always refused: a careless assignment would set the prototype. */
export const FORBIDDEN_FIELD = '__proto__';

export interface ParsedText {
  readonly value: JsonValue;
  /** Paths of repeated fields in JSON, `spec.template.spec.containers[0].name`. The last value counts. */
  readonly duplicates: readonly string[];
  /** Error text for repeated fields in YAML, with their lines. */
  readonly yamlError?: string | undefined;
  /** The text itself, if it is JSON. */
  readonly text?: string;
}

/** Invalid JSON or YAML. */
export class TextError extends Error {
  override readonly name = 'TextError';
}

/** @throws TextError if the text is invalid, ApiError if it is nested too deeply */
export function parseJsonText(text: string): ParsedText & { readonly text: string } {
  return { value: parseJson(text), duplicates: duplicateFields(text), text };
}

/** @throws TextError if the text is invalid, ApiError 413 if it has too many parts to be parsed quickly */
export function parseJson(text: string): JsonValue {
  if (text.length > 2 * CONTAINERS_MAX) mustParseQuickly(text);
  try {
    return parseWhole(text);
  } catch (error) {
    throw new TextError(messageOf(error));
  }
}

export function tooManyParts(what: string): ApiError {
  return new ApiError(413, 'RequestEntityTooLarge', `Request entity too large: The body has more than ${what}`);
}

/** @throws ApiError 413 */
function mustParseQuickly(text: string): void {
  let containers = 0;
  let quoted = false;
  /** Fields so far of each object around. */
  const fields = [0];
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (c === 0x22) quoted = !quoted;
    else if (quoted) {
      if (c === 0x5c) i++;
    } else if (c === 0x5b || c === 0x7b) {
      fields.push(0);
      if (++containers > CONTAINERS_MAX) throw tooManyParts(`${CONTAINERS_MAX} lists and objects`);
    } else if (c === 0x5d || c === 0x7d) fields.pop();
    else if (c === 0x3a && ++fields[fields.length - 1]! > FIELDS_MAX) {
      throw tooManyParts(`${FIELDS_MAX} members in one object`);
    }
  }
}

interface Frame {
  /** Fields seen so far; null for a list. */
  readonly names: Set<string> | null;
  name: string;
  index: number;
}

/**
 * Returns the paths of repeated fields.
 * @param text valid JSON
 * @throws ApiError 400 for deep nesting, the forbidden name, and a number that would be stored as null
 */
export function duplicateFields(text: string): string[] {
  const duplicates: string[] = [];
  const stack: Frame[] = [];
  let top: Frame | undefined;
  let atName = false;
  for (let i = 0; i < text.length; i++) {
    switch (text.charCodeAt(i)) {
      case 0x22: {
        const end = closingQuote(text, i);
        if (atName && top?.names) {
          top.name = nameAt(text, i, end);
          checkName(top.name);
          if (top.names.has(top.name)) {
            if (duplicates.length < DUPLICATES_MAX) duplicates.push(pathOf(stack));
          } else {
            top.names.add(top.name);
          }
          atName = false;
        }
        i = end;
        break;
      }
      case 0x7b: // {
      case 0x5b: // [
        atName = text.charCodeAt(i) === 0x7b;
        top = { names: atName ? new Set() : null, name: '', index: 0 };
        if (stack.push(top) > JSON_DEPTH_MAX) throw badRequest('exceeded max depth');
        break;
      case 0x7d: // }
      case 0x5d: // ]
        stack.pop();
        top = stack[stack.length - 1];
        atName = false;
        break;
      case 0x2c: // ,
        if (top === undefined) break;
        if (top.names === null) top.index++;
        else atName = true;
        break;
      default:
        if (isDigit(text.charCodeAt(i))) i = pastNumber(text, i) - 1;
    }
  }
  return [...new Set(duplicates)];
}

const isDigit = (code: number): boolean => code >= 0x30 && code <= 0x39;
const NUMBER = /[\d.eE+-]+/y;

/** @throws ApiError 400 if the number is beyond all doubles */
function pastNumber(text: string, start: number): number {
  NUMBER.lastIndex = start;
  NUMBER.test(text);
  const end = NUMBER.lastIndex;
  // The shortest is 2e308.
  if (end - start < 5 || Number.isFinite(Number(text.slice(start, end)))) return end;
  throw badRequest(`json: cannot unmarshal number ${text.slice(start, end)} into Go value of type float64`);
}

function nameAt(text: string, open: number, close: number): string {
  const raw = text.slice(open + 1, close);
  return raw.includes('\\') ? JSON.parse(`"${raw}"`) : raw;
}

function pathOf(stack: readonly Frame[]): string {
  return pathText(stack.map((frame) => (frame.names === null ? frame.index : frame.name)));
}

/** @throws ApiError if the name is forbidden */
export function checkName(name: string): void {
  if (name === FORBIDDEN_FIELD) throw badRequest(`the member name ${FORBIDDEN_FIELD} is not supported`);
}

/** Refuses in a value that was put together what is refused in a text. @throws ApiError 400 */
export function checkNesting(value: JsonValue | undefined, depth = 1): void {
  if (typeof value !== 'object' || value === null) return;
  if (depth > JSON_DEPTH_MAX) throw badRequest('exceeded max depth');
  if (Object.hasOwn(value, FORBIDDEN_FIELD)) checkName(FORBIDDEN_FIELD);
  for (const field of Array.isArray(value) ? value : Object.values(value)) checkNesting(field, depth + 1);
}

/** Appends a step to the path of an error, and cuts the path at its maximum. */
export function appendPath(path: string, step: string): string {
  const room = PATH_CHARS_MAX - path.length;
  return room < 0 ? path : step.length <= room ? path + step : `${path}${step.slice(0, room)}...`;
}

/** Joins steps to `spec.containers[0].name`. */
export function pathText(steps: readonly (string | number)[]): string {
  let path = '';
  for (const step of steps) {
    if (typeof step === 'number') path = appendPath(path, `[${step}]`);
    else path = appendPath(path === '' ? '' : appendPath(path, '.'), step);
  }
  return path;
}
