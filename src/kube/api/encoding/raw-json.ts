/**
 * JSON that Kubernetes stores unread (a RawExtension), such as the `data` of a ControllerRevision. Its clients compare it
 * byte by byte, so it keeps what parsing loses: the order of numeric keys, and the spelling of numbers and strings.
 * As in the JSON of kube-apiserver, white space is dropped and `&`, `<` and `>` are escaped.
 */
import { randomUUID } from 'node:crypto';
import { equalJson, isJsonObject, sourceTexts } from '../json-value.js';
import type { JsonValue } from '../object.js';
import { closingQuote, jsonText, parseWhole } from './whole-json.js';

/** In these kinds, every outermost object with one of these field names is a RawExtension. */
const KINDS: ReadonlySet<unknown> = new Set([
  'ControllerRevision',
  'DeviceClass',
  'ResourceClaim',
  'ResourceClaimTemplate',
]);
const FIELDS: ReadonlySet<string> = new Set(['data', 'parameters']);

interface Typed {
  readonly apiVersion?: unknown;
  readonly kind?: unknown;
}

export function hasRawFields({ apiVersion, kind }: Typed): boolean {
  return KINDS.has(kind) && /^(apps|resource\.k8s\.io)\//.test(String(apiVersion));
}

/** Remembers the texts of the raw fields of an object that was just parsed. @param text valid JSON */
export function keepRawTexts(object: Typed, text: string): void {
  if (!hasRawFields(object)) return;
  const byContent = new Map(rawTextsIn(text).map((raw) => [jsonText(parseWhole(raw)), raw]));
  withRawFields(object, (value) => {
    const raw = byContent.get(jsonText(value));
    if (raw !== undefined) sourceTexts.set(value, raw);
    return value;
  });
}

/** Prints the value of a raw field as it was sent, unless it has been changed since. */
export function rawText(value: JsonValue): string {
  const source = isJsonObject(value) ? sourceTexts.get(value) : undefined;
  const text = source !== undefined && equalJson(parseWhole(source), value) ? compact(source) : jsonText(value);
  return text.replace(/[&<>\u2028\u2029]/g, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** Prints a whole object, with its raw fields as they were sent. */
export function objectText(object: Typed): string {
  if (!hasRawFields(object)) return jsonText(object);
  const mark = randomUUID();
  const texts: string[] = [];
  const marked = withRawFields(object, (value) => `${mark}${texts.push(rawText(value)) - 1}`);
  return jsonText(marked).replace(new RegExp(`"${mark}(\\d+)"`, 'g'), (_, index) => texts[index]!);
}

/** Copies a value, and replaces each raw field in it. */
function withRawFields(value: unknown, replace: (raw: { [name: string]: JsonValue }) => unknown): unknown {
  if (Array.isArray(value)) return value.map((item) => withRawFields(item, replace));
  if (!isJsonObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) => [
      name,
      FIELDS.has(name) && isJsonObject(field) ? replace(field as never) : withRawFields(field, replace),
    ]),
  );
}

function rawTextsIn(text: string): string[] {
  const texts: string[] = [];
  let name = '';
  let start = 0;
  /** Depth of braces within the present raw field; 0 outside of one. */
  let depth = 0;
  for (let i = 0; i < text.length; i++) {
    const sign = text[i];
    if (sign === '"') {
      const end = closingQuote(text, i);
      name = text.slice(i + 1, end);
      i = end;
    } else if (sign === '{' && (depth > 0 || FIELDS.has(name))) {
      if (depth++ === 0) start = i;
    } else if (sign === '}' && depth > 0) {
      if (--depth === 0) texts.push(text.slice(start, i + 1));
    } else if (sign === ',' || sign === '[') name = '';
  }
  return texts;
}

/** Drops the white space between tokens. */
function compact(text: string): string {
  const token = /"|\s+/g;
  let result = '';
  let done = 0;
  for (let match = token.exec(text); match !== null; match = token.exec(text)) {
    if (match[0] === '"') token.lastIndex = closingQuote(text, match.index) + 1;
    else {
      result += text.slice(done, match.index);
      done = token.lastIndex;
    }
  }
  return result + text.slice(done);
}
