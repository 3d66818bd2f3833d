/** Types of a schema's values. Source: schemas.go in pkg/cel/common of k8s.io/apiserver. */
import { getOwn } from '../json-value.js';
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
/** Fields of an object's metadata that its rules may read. */
const METADATA = new Set(['name', 'generateName']);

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
      return DYN;
    case 'boolean':
      return BOOL;
    case 'integer':
      return INT;
    case 'number':
      return DOUBLE;
    case 'string':
      return getOwn(FORMATS, schema.format ?? '') ?? STRING;
    case 'array': {
      const item = schema.items && declaredType(schema.items, `${name}.@idx`, schema.items.embedded);
      if (item === undefined) return undefined;
      const { listType, listMapKeys = [] } = schema;
      return listType === 'set' || listType === 'map' ? { ...listOf(item), listKeys: listMapKeys } : listOf(item);
    }
    case 'object': {
      if (schema.additionalProperties === undefined) return objectType(schema, name, isRoot);
      const { additionalProperties: values } = schema;
      const value = declaredType(values, `${name}.@elem`, values.embedded);
      return value && mapOf(STRING, value);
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
    for (const [field, inner] of schema.properties?.() ?? []) {
      const escaped = escapedName(field);
      const type = declaredType(inner, `${name}.${field}`, inner.embedded);
      if (escaped === undefined || type === undefined) continue;
      found.set(escaped, { name: field, type: isRoot && field === 'metadata' ? namesOnly(type) : type });
    }
    return (known = found);
  };
  return { kind: name, params: [], fields };
}

function namesOnly(type: CelType): CelType {
  return { ...type, fields: () => new Map([...(type.fields?.() ?? [])].filter(([name]) => METADATA.has(name))) };
}
