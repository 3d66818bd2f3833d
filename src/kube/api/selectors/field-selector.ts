/** Field selectors: `metadata.name=a,status.phase!=Running`. */
import { badRequest } from '../api-error.js';
import type { KubeObject } from '../object.js';

export interface FieldTerm {
  readonly field: string;
  readonly value: string;
  /** True for `!=`. */
  readonly negated: boolean;
}

/** Functions that read the selectable fields of a kind, besides metadata.name and metadata.namespace. */
export type FieldReaders = Readonly<Record<string, (object: KubeObject) => string>>;

const COMMON: FieldReaders = {
  'metadata.name': (object) => object.metadata.name ?? '',
  'metadata.namespace': (object) => object.metadata.namespace ?? '',
};

/** Parses the terms in order; none for an empty text. @throws ApiError 400 */
export function parseFieldSelector(text: string): FieldTerm[] {
  const terms: FieldTerm[] = [];
  for (const part of split(text).sort()) {
    if (part === '') continue;
    const sign = /^(.*?)(!=|==|=)/s.exec(part);
    if (sign === null) throw badRequest(`invalid selector: '${text}'; can't understand '${part}'`);
    const value = unescapeValue(part.slice(sign[0].length));
    terms.push({ field: sign[1]!, value, negated: sign[2] === '!=' });
  }
  return terms;
}

/** Splits at commas that are not escaped. */
function split(text: string): string[] {
  const parts: string[] = [];
  let start = 0;
  for (let i = 0; i < text.length; i++) {
    if (text[i] === '\\') i++;
    else if (text[i] === ',') {
      parts.push(text.slice(start, i));
      start = i + 1;
    }
  }
  parts.push(text.slice(start));
  return parts;
}

function unescapeValue(text: string): string {
  let value = '';
  for (let i = 0; i < text.length; i++) {
    const c = text[i]!;
    if (c === '\\') {
      const next = text[++i];
      if (next !== '\\' && next !== ',' && next !== '=') {
        throw badRequest(`invalid field selector: invalid escape sequence: \\${next ?? ''}`);
      }
      value += next;
    } else if (c === '=') throw badRequest(`invalid field selector: unescaped character in value: ${c.codePointAt(0)}`);
    else value += c;
  }
  return value;
}

/**
 * Refuses fields that the kind does not support.
 * @param readers undefined if the kind has no fields of its own
 * @throws ApiError 400
 */
export function checkFieldSelector(terms: readonly FieldTerm[], readers: FieldReaders | undefined): void {
  for (const { field } of terms) {
    if (Object.hasOwn(COMMON, field)) continue;
    if (readers === undefined) {
      const known = 'only "metadata.name", "metadata.namespace"';
      throw badRequest(`"${field}" is not a known field selector: ${known}`);
    }
    if (!Object.hasOwn(readers, field)) throw badRequest(`field label not supported: ${field}`);
  }
}

/** Values of all selectable fields of an object. */
export type FieldValues = Readonly<Record<string, string>>;

export function fieldValues(object: KubeObject, readers: FieldReaders | undefined): FieldValues {
  const all = Object.entries({ ...readers, ...COMMON });
  return Object.fromEntries(all.map(([field, read]) => [field, read(object)]));
}

/** Call checkFieldSelector first: unknown fields count as empty. */
export function matchesFields(terms: readonly FieldTerm[], values: FieldValues): boolean {
  return terms.every(({ field, value, negated }) => ((values[field] ?? '') === value) !== negated);
}

/** Name required by `metadata.name=x`, or undefined. */
export function exactName(terms: readonly FieldTerm[]): string | undefined {
  return terms.find((term) => term.field === 'metadata.name' && !term.negated)?.value;
}
