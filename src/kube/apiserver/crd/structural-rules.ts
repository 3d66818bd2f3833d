/** Checks that a schema is structural: every value has a type, and restrictions add no structure. */

import { getOwn } from '../../../base/util/objects/own.js';
import type { JSONSchemaProps } from '../../api/api-types.js';
import { equalJson } from '../../api/json-value.js';
import { patternProblem } from '../../api/pattern.js';
import { isSet, mustBe } from './schema-keywords.js';
import type { SchemaField } from './subschemas.js';
import { propertiesOf, restrictionsOf, single } from './subschemas.js';

type Level = 'root' | 'field' | 'item';

const MISSING_TYPE: Readonly<Record<Level, string>> = {
  root: 'must not be empty at the root',
  field: 'must not be empty for specified object fields',
  item: 'must not be empty for specified array items',
};
const EMBEDDED = 'x-kubernetes-embedded-resource';
const PRESERVE = 'x-kubernetes-preserve-unknown-fields';
const INT_OR_STRING = [{ type: 'integer' }, { type: 'string' }];
/** Keywords that restrictions may not have, and the word for their absence. */
const NOT_IN_RESTRICTIONS = [
  ['description', 'empty'],
  ['type', 'empty'],
  ['title', 'empty'],
  ['default', 'undefined'],
  ['nullable', 'false'],
  [PRESERVE, 'false'],
  [EMBEDDED, 'false'],
  ['x-kubernetes-int-or-string', 'false'],
  ['x-kubernetes-list-map-keys', 'empty'],
  ['x-kubernetes-list-type', 'undefined'],
  ['x-kubernetes-map-type', 'undefined'],
  ['x-kubernetes-validations', 'empty'],
] as const;
const FREE_IN_METADATA = new Set(['type', 'properties', 'default', 'example', 'externalDocs']);

export function validateStructural(schema: SchemaField): void {
  walk(schema, 'root');
  for (const restriction of restrictionsOf(schema)) validateKnown(restriction, schema);
  const metadata = schema.at('properties').entry('metadata');
  const { properties = {} } = metadata.value ?? {};
  const keywords = Object.keys(metadata.value ?? {}) as (keyof JSONSchemaProps)[];
  if (
    Object.keys(properties).some((name) => name !== 'name' && name !== 'generateName') ||
    keywords.some((name) => !FREE_IN_METADATA.has(name) && isSet(metadata.value!, name))
  ) {
    const why = 'must not specify anything other than name and generateName, but metadata is implicitly specified';
    metadata.forbidden(why);
  }
}

function walk(schema: SchemaField, level: Level): void {
  const { value } = schema;
  validateType(schema, level);
  if (level === 'root' || value[EMBEDDED]) validateWholeObject(schema, level);
  for (const name of value['x-kubernetes-int-or-string'] ? ([PRESERVE, EMBEDDED] as const) : []) {
    if (value[name]) schema.at(name).invalid('must be false if x-kubernetes-int-or-string is true');
  }
  for (const [, property] of propertiesOf(schema)) walk(property, 'field');
  const [values, items] = [single(schema, 'additionalProperties'), single(schema, 'items')];
  if (values !== undefined) walk(values, 'field');
  if (items !== undefined) walk(items, 'item');
  else if (value.type === 'array') schema.at('items').required('must be specified');
  // Types may be repeated for clients that do not know x-kubernetes-int-or-string.
  const spelt = [value.anyOf, value.allOf?.[0]?.anyOf].flatMap((list) => (equalJson(list, INT_OR_STRING) ? list! : []));
  walkRestrictions(schema, spelt);
}

function validateType(schema: SchemaField, level: Level): void {
  const { value } = schema;
  const type = schema.at('type');
  if (value[EMBEDDED]) mustBe(type, 'object', `must be object if ${EMBEDDED} is true`);
  else if (!type.value && !value['x-kubernetes-int-or-string'] && !value[PRESERVE]) type.required(MISSING_TYPE[level]);
  if (level === 'root' && type.value && type.value !== 'object') type.invalid('must be object at the root');
}

function validateWholeObject(schema: SchemaField, level: Level): void {
  const { value } = schema;
  for (const [name, wanted] of Object.entries({ apiVersion: 'string', kind: 'string', metadata: 'object' })) {
    const property = schema.at('properties').entry(name);
    const { type = '' } = property.value ?? { type: wanted };
    if (type !== wanted) property.at('type').invalid(`must be ${wanted}`, type);
  }
  const values = schema.at('additionalProperties');
  if (values.value !== undefined && level === 'root') values.forbidden('must not be used at the root');
  if (!value[EMBEDDED]) return;
  if (values.value !== undefined) values.forbidden(`must not be used if ${EMBEDDED} is set`);
  if (!value[PRESERVE] && !isSet(value, 'properties')) {
    schema.at('properties').required(`must not be empty if ${EMBEDDED} is true without ${PRESERVE}`);
  }
}

/** @param exempt restrictions that may name a type */
function walkRestrictions(schema: SchemaField, exempt: readonly JSONSchemaProps[]): void {
  const pattern = schema.at('pattern');
  const problem = pattern.value ? patternProblem(pattern.value) : undefined;
  if (problem !== undefined) pattern.invalid(`must be a valid regular expression, but isn't: ${problem}`);
  for (const inner of restrictionsOf(schema)) if (!exempt.includes(inner.value)) validateRestriction(inner, exempt);
}

function validateRestriction(schema: SchemaField, exempt: readonly JSONSchemaProps[]): void {
  for (const [name, what] of NOT_IN_RESTRICTIONS) {
    if (isSet(schema.value, name)) schema.at(name).forbidden(`must be ${what} to be structural`);
  }
  if (schema.value.additionalProperties)
    schema.at('additionalProperties').forbidden('must be undefined to be structural');
  walkRestrictions(schema, exempt);
  for (const [name, property] of propertiesOf(schema)) {
    if (name === 'metadata') property.forbidden('must not be specified in a nested context');
    validateRestriction(property, exempt);
  }
  const items = single(schema, 'items');
  if (items !== undefined) validateRestriction(items, exempt);
}

/** Restrictions at the root may only name what the schema has. */
function validateKnown(restriction: SchemaField, schema: SchemaField): void {
  const missing = (field: { required(why: string): void }, inner: SchemaField) =>
    field.required(`because it is defined in ${inner.path}`);
  for (const inner of restrictionsOf(restriction)) validateKnown(inner, schema);
  for (const [name, inner] of propertiesOf(restriction)) {
    const [property, known] = [schema.at('properties').entry(name), getOwn(schema.value.properties, name)];
    if (known === undefined) missing(property, inner);
    else validateKnown(inner, property.with(known));
  }
  const [inner, items] = [single(restriction, 'items'), single(schema, 'items')];
  if (inner === undefined) return;
  if (items === undefined) missing(schema.at('items'), inner);
  else validateKnown(inner, items);
}
