/** Types of a schema's values. Source: schemas.go in pkg/cel/common of k8s.io/apiserver. */
import { getOwn } from '../../../base/util/objects/own.js';
import type { Schema } from '../schema/schema.js';
import type { CelField, CelType } from './types.js';
import { BOOL, BYTES, DOUBLE, DURATION, DYN, INT, listOf, mapOf, STRING, TIMESTAMP } from './types.js';

const RESERVED = new Set(
  'true false null in as break const continue else for function if import let loop package namespace return var void while'.split(
    ' ',
  ),
);
const ESCAPES: Readonly<Record<string, string>> = {
  __: '__underscores__',
  '.': '__dot__',
  '-': '__dash__',
  '/': '__slash__',
};
const FORMATS: Readonly<Record<string, CelType>> = {
  byte: BYTES,
  date: TIMESTAMP,
  'date-time': TIMESTAMP,
  'micro-time': TIMESTAMP,
  duration: DURATION,
};
/** Bytes of a request, which bound all that the schema does not. */
const REQUEST_BYTES = 3 * 1024 * 1024;
/** Least and most bytes in JSON. */
const FORMAT_BYTES: Readonly<Record<string, readonly [number, number]>> = {
  date: [12, 12],
  'date-time': [21, 32],
  duration: [3, 32],
};
const TEXT: Schema = { type: 'string' };
const NAMES = new Map([
  ['name', TEXT],
  ['generateName', TEXT],
]);
/** Fields of every whole object. */
const HEAD = new Map<string, Schema>([
  ['apiVersion', TEXT],
  ['kind', TEXT],
  ['metadata', { type: 'object', properties: () => NAMES }],
]);

/** Name by which expressions know a field; undefined if there is none. */
export function escapedName(name: string): string | undefined {
  if (RESERVED.has(name)) return `__${name}__`;
  return /^[A-Za-z_./-][\w./-]*$/.test(name) ? name.replace(/__|[./-]/g, (part) => ESCAPES[part]!) : undefined;
}

/**
 * @param name of the type, for objects
 * @param isRoot the schema is that of a whole object: of its metadata only the name is known
 * @returns undefined if expressions cannot read such values, since nothing is known of them
 */
export function declaredType(schema: Schema, name: string, isRoot = false): CelType | undefined {
  switch (schema.type) {
    case 'int-or-string':
      return { ...DYN, sizeMax: limitOf(schema, 'maxLength', 4) ?? REQUEST_BYTES - 2 };
    case 'boolean':
      return BOOL;
    case 'integer':
      return INT;
    case 'number':
      return DOUBLE;
    case 'string':
      return { ...(getOwn(FORMATS, schema.format ?? '') ?? STRING), sizeMax: textBytesMax(schema) };
    case 'array': {
      const item = schema.items && declaredType(schema.items, `${name}.@idx`, schema.items.embedded);
      if (item === undefined) return undefined;
      const { listType, listMapKeys = [] } = schema;
      const list = { ...listOf(item), sizeMax: limitOf(schema, 'maxItems') ?? fitting(schema.items!, 1) };
      return listType === 'set' || listType === 'map' ? { ...list, listKeys: listMapKeys } : list;
    }
    case 'object': {
      const { additionalProperties: values } = schema;
      if (values === undefined || typeof schema.source?.additionalProperties === 'boolean')
        return objectType(schema, name, isRoot);
      const value = declaredType(values, `${name}.@elem`, values.embedded);
      return value && { ...mapOf(STRING, value), sizeMax: limitOf(schema, 'maxProperties') ?? fitting(values, 6) };
    }
    default:
      return undefined;
  }
}

function objectType(schema: Schema, name: string, isRoot: boolean): CelType {
  let known: ReadonlyMap<string, CelField> | undefined;
  const fields = (): ReadonlyMap<string, CelField> => {
    if (known !== undefined) return known;
    const found = new Map<string, CelField>();
    for (const [field, inner] of propertiesOf(schema, isRoot)) {
      const escaped = escapedName(field);
      const type = declaredType(inner, `${name}.${field}`, inner.embedded);
      if (escaped === undefined || type === undefined) continue;
      found.set(escaped, { name: field, type });
    }
    return (known = found);
  };
  return { kind: name, params: [], fields };
}

/** A whole object keeps what its schema says of the head only if that names all of it. */
function propertiesOf(schema: Schema, isRoot: boolean): Iterable<[string, Schema]> {
  const own = schema.properties?.() ?? new Map<string, Schema>();
  const metadata = own.get('metadata');
  const names = metadata?.source === undefined ? undefined : metadata.properties?.();
  const isNamed = own.has('kind') && own.has('apiVersion') && names?.has('name') && names.has('generateName');
  return isRoot && !isNamed ? new Map([...own, ...HEAD]) : own;
}

function limitOf({ source }: Schema, name: string, times = 1): number | undefined {
  return source?.[name] === undefined ? undefined : times * Math.max(0, Number(source[name]));
}

function textBytesMax(schema: Schema): number {
  const { format = '', source } = schema;
  const values = (format === 'byte' ? [] : (source?.enum ?? [])) as unknown[];
  const bytes = values.map((value) => (typeof value === 'string' ? Buffer.byteLength(value) : 0));
  const longest = bytes.length === 0 ? REQUEST_BYTES - 2 : bytes.reduce((a, b) => Math.max(a, b));
  // A character may take four bytes.
  return getOwn(FORMAT_BYTES, format)?.[1] ?? limitOf(schema, 'maxLength', format === 'byte' ? 1 : 4) ?? longest;
}

/** Number of such values in the largest request, with some more bytes for each. */
function fitting(schema: Schema, more: number): number {
  return Math.floor((REQUEST_BYTES - 2) / (leastBytes(schema, schema.embedded) + more));
}

/** Most values of this schema that an object can have, where no list or map around them sets a limit. */
export function countMax(schema: Schema, isRoot = false): number {
  return Math.floor(REQUEST_BYTES / (leastBytes(schema, isRoot) + 1));
}

/** Bytes of the shortest JSON that fits the schema. Built-in types, which may contain themselves, count as empty. */
function leastBytes(schema: Schema, isRoot = false): number {
  const { type, format = '', source } = schema;
  if (type === 'string') return getOwn(FORMAT_BYTES, format)?.[0] ?? 2;
  if (type !== 'object') return type === 'boolean' ? 4 : type === 'array' ? 2 : 1;
  const required = new Set(source === undefined ? [] : schema.required);
  let bytes = 2;
  for (const [name, field] of required.size === 0 ? [] : propertiesOf(schema, isRoot)) {
    if (!required.has(name) || field.default !== undefined || !isDeclared(field)) continue;
    bytes += Buffer.byteLength(name) + leastBytes(field, field.embedded) + 4;
  }
  return bytes;
}

function isDeclared({ type, items, additionalProperties: values, source }: Schema): boolean {
  const inner = type === 'array' ? items : typeof source?.additionalProperties === 'boolean' ? undefined : values;
  return type !== 'any' && (inner === undefined || isDeclared(inner));
}
