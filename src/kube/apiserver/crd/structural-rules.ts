/** Checks that a schema is structural and supported here. Source: structural schemas of CustomResourceDefinitions. */

import type { JSONSchemaProps } from '../../api/api-types.js';
import { equalJson, isJsonObject } from '../../api/json-value.js';
import type { JsonValue } from '../../api/object.js';
import { patternProblem } from '../../api/pattern.js';
import type { Field } from '../kinds/field.js';
import { pruned } from './custom-defaults.js';
import { customSchema } from './custom-schema.js';
import { validateCustom } from './custom-validation.js';

type SchemaField = Field<JSONSchemaProps>;
type Level = 'root' | 'field' | 'item';

const TYPES = ['array', 'boolean', 'integer', 'number', 'object', 'string'];
const UNSUPPORTED = [
  'id',
  '$schema',
  '$ref',
  'patternProperties',
  'definitions',
  'dependencies',
  'additionalItems',
] as const;
const MISSING_TYPE: Readonly<Record<Level, string>> = {
  root: 'must not be empty at the root',
  field: 'must not be empty for specified object fields',
  item: 'must not be empty for specified array items',
};
/** Deepest nesting that is accepted, so that recursion cannot exhaust the stack. */
const DEPTH_MAX = 100;

export function validateStructural(schema: SchemaField): void {
  walk(schema, 'root', 0);
  if (schema.value.nullable) schema.at('nullable').forbidden('nullable cannot be true at the root');
  validateMetadata(schema);
}

function walk(schema: SchemaField, level: Level, depth: number): void {
  if (depth > DEPTH_MAX) return schema.forbidden(`schemas may not be nested deeper than ${DEPTH_MAX} levels`);
  validateType(schema, level);
  validateUnsupported(schema);
  validateListType(schema);
  validatePattern(schema);
  const { properties = {}, additionalProperties, items, type } = schema.value;
  const extra = schema.at('additionalProperties');
  if (Object.keys(properties).length > 0 && (additionalProperties === false || isJsonObject(additionalProperties))) {
    extra.forbidden('additionalProperties and properties are mutual exclusive');
  }
  if (level === 'root' && additionalProperties) extra.forbidden('must not be used at the root');
  for (const [, property] of schema.at('properties').entries()) walk(property, 'field', depth + 1);
  if (isSchema(additionalProperties)) walk(extra.with(additionalProperties), 'field', depth + 1);
  if (Array.isArray(items)) schema.at('items').forbidden('items must be a schema object and not an array');
  else if (items) walk(schema.at('items').with(items), 'item', depth + 1);
  else if (type === 'array') schema.at('items').required('must be specified');
  const spelt = spellingOfIntOrString(schema.value);
  for (const inner of combined(schema)) if (!spelt.includes(inner.value)) walkRestriction(inner, depth + 1);
  if (schema.value.default === undefined) return;
  if (level === 'root') schema.at('default').forbidden('must not be set at the root');
  else validateDefault(schema);
}

function isSchema(value: JSONSchemaProps | boolean | undefined): value is JSONSchemaProps {
  return isJsonObject(value);
}

/** Whether a field is set. The API takes false and '' as not set. */
function isPresent(value: unknown): boolean {
  return Boolean(value) || value === 0;
}

function validateType(schema: SchemaField, level: Level): void {
  const type = schema.at('type');
  const preserve = schema.at('x-kubernetes-preserve-unknown-fields');
  if (!type.value) {
    if (!schema.value['x-kubernetes-int-or-string'] && !preserve.value) type.required(MISSING_TYPE[level]);
  } else if (type.value === 'null') type.forbidden('type cannot be set to null, use nullable as an alternative');
  else if (!TYPES.includes(type.value)) type.notSupported(TYPES);
  else if (level === 'root' && type.value !== 'object') type.invalid('must be object at the root');
  if (preserve.value === false) preserve.invalid('must be true or undefined');
  if (!schema.value['x-kubernetes-embedded-resource']) return;
  if (type.value !== 'object') {
    type.invalid('must be object if x-kubernetes-embedded-resource is true', type.value ?? '');
  }
  if (!preserve.value && !schema.value.properties) {
    const why =
      'must not be empty if x-kubernetes-embedded-resource is true without x-kubernetes-preserve-unknown-fields';
    schema.at('properties').required(why);
  }
}

function validateUnsupported(schema: SchemaField): void {
  for (const name of UNSUPPORTED) {
    if (schema.value[name]) schema.at(name).forbidden(`${name} is not supported`);
  }
  if (schema.value.uniqueItems) {
    const why = 'uniqueItems cannot be set to true since the runtime complexity becomes quadratic';
    schema.at('uniqueItems').forbidden(why);
  }
}

function validateListType(schema: SchemaField): void {
  const listType = schema.at('x-kubernetes-list-type');
  const mapType = schema.at('x-kubernetes-map-type');
  if (listType.value) {
    mustBe(schema.at('type'), 'array', 'must be array if x-kubernetes-list-type is specified');
    listType.oneOf(['atomic', 'set', 'map']);
    if (listType.value === 'map') validateListKeys(schema);
    else if (listType.value === 'set') validateSetItems(schema);
  }
  if (schema.value['x-kubernetes-list-map-keys']?.length) {
    mustBe(listType, 'map', 'must be map if x-kubernetes-list-map-keys is non-empty');
  }
  if (mapType.value) {
    mustBe(schema.at('type'), 'object', 'must be object if x-kubernetes-map-type is specified');
    mapType.oneOf(['atomic', 'granular']);
  }
}

function mustBe(field: Field<string | undefined>, wanted: string, why: string): void {
  if (!field.value) field.required(why);
  else if (field.value !== wanted) field.invalid(why);
}

/** Items of a set are compared as a whole, so they must be atomic. */
function validateSetItems(schema: SchemaField): void {
  const items = itemsOf(schema);
  const type = items?.value.type;
  if (items === undefined || (type !== 'object' && type !== 'array')) return;
  const rule = items.at(type === 'object' ? 'x-kubernetes-map-type' : 'x-kubernetes-list-type');
  if (rule.value === 'atomic' || (type === 'array' && rule.value === undefined)) return;
  rule.invalid('must be atomic as item of a list with x-kubernetes-list-type=set');
}

function itemsOf(schema: SchemaField): SchemaField | undefined {
  const { items } = schema.value;
  return items === undefined || Array.isArray(items) ? undefined : schema.at('items').with(items);
}

function validateListKeys(schema: SchemaField): void {
  const field = schema.at('x-kubernetes-list-map-keys');
  const keys = field.value ?? [];
  if (keys.length === 0) return field.required('must not be empty if x-kubernetes-list-type is map');
  const items = itemsOf(schema);
  if (items === undefined) {
    return schema.at('items').required('must have a schema if x-kubernetes-list-type is map');
  }
  const { type = '' } = items.value;
  if (type !== 'object') {
    return items.at('type').invalid("must be object if parent array's x-kubernetes-list-type is map", type);
  }
  if (new Set(keys).size < keys.length) field.invalid('must not contain duplicate entries');
  for (const key of keys) {
    const property = items.at('properties').entry(key);
    if (property.value === undefined) field.invalid('entries must all be names of item properties');
    else if (property.value.type === 'array' || property.value.type === 'object') {
      property.at('type').invalid("must be a scalar type if parent array's x-kubernetes-list-type is map", type);
    } else if (!items.value.required?.includes(key) && property.value.default === undefined) {
      const why = 'this property is in x-kubernetes-list-map-keys, so it must have a default or be a required property';
      property.at('default').required(why);
    }
  }
}

function validatePattern(schema: SchemaField): void {
  const pattern = schema.at('pattern');
  const problem = pattern.value ? patternProblem(pattern.value) : undefined;
  if (problem !== undefined) pattern.invalid(`must be a valid regular expression, but isn't: ${problem}`);
}

function combined(schema: SchemaField): SchemaField[] {
  const lists = (['allOf', 'anyOf', 'oneOf'] as const).flatMap((name) => schema.at(name).items());
  const { not } = schema.value;
  return not === undefined ? lists : [...lists, schema.at('not').with(not)];
}

const INT_OR_STRING = [{ type: 'integer' }, { type: 'string' }];

/**
 * Parts that repeat the types of an int-or-string for older clients. Only they may name types in a restriction.
 */
function spellingOfIntOrString(schema: JSONSchemaProps): readonly JSONSchemaProps[] {
  const { anyOf = [], allOf: [first] = [] } = schema;
  if (!schema['x-kubernetes-int-or-string']) return [];
  if (equalJson(anyOf, INT_OR_STRING)) return anyOf;
  return first !== undefined && equalJson(first, { anyOf: INT_OR_STRING }) ? [first] : [];
}

const NOT_IN_RESTRICTIONS = [
  ['description', 'empty'],
  ['type', 'empty'],
  ['title', 'empty'],
  ['default', 'undefined'],
  ['additionalProperties', 'undefined'],
  ['nullable', 'false'],
  ['x-kubernetes-preserve-unknown-fields', 'undefined'],
  ['x-kubernetes-embedded-resource', 'false'],
  ['x-kubernetes-int-or-string', 'false'],
  ['x-kubernetes-validations', 'empty'],
] as const;

/** Walks a schema in allOf, anyOf, oneOf or not, which may restrict values but not define structure. */
function walkRestriction(schema: SchemaField, depth: number): void {
  if (depth > DEPTH_MAX) return;
  for (const [name, what] of NOT_IN_RESTRICTIONS) {
    if (isPresent(schema.value[name])) schema.at(name).forbidden(`must be ${what} to be structural`);
  }
  validateUnsupported(schema);
  validatePattern(schema);
  for (const [, property] of schema.at('properties').entries()) walkRestriction(property, depth + 1);
  const items = itemsOf(schema);
  if (items !== undefined) walkRestriction(items, depth + 1);
  for (const inner of combined(schema)) walkRestriction(inner, depth + 1);
}

/** A default must fit its own schema, or no object would be valid. */
function validateDefault(schema: SchemaField): void {
  const given = { default: schema.value.default as JsonValue };
  const wrapped = { type: 'object', properties: { default: schema.value } };
  const { errorCount } = schema;
  schema.run((_, path) => validateCustom(wrapped, given).map((e) => ({ ...e, field: `${path}.${e.field}` })));
  if (schema.errorCount === errorCount && pruned(customSchema(wrapped), given) !== given) {
    schema.at('default').invalid('must not have unknown fields');
  }
}

/** Schemas may restrict metadata only by its name and generateName. */
function validateMetadata(schema: SchemaField): void {
  const properties = schema.at('properties');
  for (const name of ['kind', 'apiVersion']) {
    const type = properties.entry(name).at('type');
    if (properties.value?.[name] && type.value !== 'string') type.invalid('must be string', type.value ?? '');
  }
  const metadata = properties.entry('metadata');
  if (metadata.value === undefined) return;
  const { type = '', description: _, properties: fields = {}, ...others } = metadata.value;
  if (type !== 'object') metadata.at('type').invalid('must be object', type);
  const isMore = Object.keys(fields).some((name) => name !== 'name' && name !== 'generateName');
  if (isMore || Object.values(others).some(isPresent)) {
    const why = 'must not specify anything other than name and generateName, but metadata is implicitly specified';
    metadata.forbidden(why);
  }
}
