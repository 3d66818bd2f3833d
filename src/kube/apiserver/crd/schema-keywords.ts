/** Checks the keywords of a definition's schema, each with its neighbours. */

import type { JSONSchemaProps, ValidationRule } from '../../api/api-types.js';
import { isJsonObject } from '../../api/json-value.js';
import type { Field } from '../kinds/field.js';
import { fieldAt } from './field-path.js';
import type { SchemaField } from './subschemas.js';
import { propertiesOf, single, subschemas } from './subschemas.js';

const TYPES = ['array', 'boolean', 'integer', 'number', 'object', 'string'];
const UNSUPPORTED = ['id', '$ref', 'patternProperties', 'definitions', 'dependencies', 'additionalItems'] as const;
/** Keywords that count even if they are false or empty. */
const PRESENT = /^(default|\$ref|dependencies|not|items|additional.*|x-kubernetes-(list|map)-type)$/;
const HEAD = ['apiVersion', 'kind', 'metadata'];
const REASONS = ['FieldValueDuplicate', 'FieldValueForbidden', 'FieldValueInvalid', 'FieldValueRequired'];
const LINE_BREAK = /[\n\r]/;

export function isSet(schema: JSONSchemaProps, name: keyof JSONSchemaProps): boolean {
  const value = schema[name];
  if (value === undefined || value === null) return false;
  if (PRESENT.test(name)) return true;
  return typeof value === 'object' ? Object.keys(value).length > 0 : value !== false && value !== '';
}

/** Keyword for which a cluster cannot read the structure of a schema. */
export function unreadableKeyword(schema: JSONSchemaProps): string | undefined {
  if (hasItemList(schema)) return 'items';
  if (schema['x-kubernetes-preserve-unknown-fields'] === false) return 'x-kubernetes-preserve-unknown-fields';
  return schema.$schema ? 'schema' : UNSUPPORTED.find((name) => isSet(schema, name) && schema[name] !== '');
}

const hasItemList = ({ items }: JSONSchemaProps): boolean => Array.isArray(items) && items.length > 0;

interface Place {
  readonly isRoot?: boolean;
  /** Lies in apiVersion, kind or metadata of a whole object. */
  readonly inHead?: boolean;
  /** Says where defaults are forbidden. */
  readonly noDefaults?: string | undefined;
}

export function validateKeywords(schema: SchemaField, place: Place = { isRoot: true }): void {
  const { isRoot = false, inHead = false, noDefaults } = place;
  const { value } = schema;
  const embedded = schema.at('x-kubernetes-embedded-resource');
  if (noDefaults && isSet(value, 'default')) schema.at('default').forbidden(`must not be set ${noDefaults}`);
  if (inHead && embedded.value) embedded.forbidden('must not be used inside of resource meta');
  validateSupported(schema);
  validateListType(schema);
  for (const rule of schema.at('x-kubernetes-validations').items()) validateRuleTexts(rule, value);
  const places = new Map<unknown, Place>();
  for (const [name, property] of isRoot || embedded.value ? propertiesOf(schema) : []) {
    if (HEAD.includes(name))
      places.set(property.value, { inHead: true, noDefaults: isRoot ? `in top-level ${name}` : noDefaults });
  }
  if (inHead)
    places.set(value.additionalProperties, {
      inHead,
      noDefaults: 'inside additionalProperties applying to object metadata',
    });
  for (const inner of subschemas(schema)) validateKeywords(inner, places.get(inner.value) ?? { inHead, noDefaults });
}

function validateSupported(schema: SchemaField): void {
  const { value } = schema;
  const type = schema.at('type');
  if (type.value) type.oneOf(TYPES);
  if (type.value === 'null') type.forbidden('type cannot be set to null, use nullable as an alternative');
  for (const name of UNSUPPORTED) if (isSet(value, name)) schema.at(name).forbidden(`${name} is not supported`);
  if (hasItemList(value)) schema.at('items').forbidden('items must be a schema object and not an array');
  if (value.uniqueItems) {
    const why = 'uniqueItems cannot be set to true since the runtime complexity becomes quadratic';
    schema.at('uniqueItems').forbidden(why);
  }
  const values = schema.at('additionalProperties');
  if (isSet(value, 'properties') && (values.value === false || isJsonObject(values.value))) {
    values.forbidden('additionalProperties and properties are mutual exclusive');
  }
  const preserve = schema.at('x-kubernetes-preserve-unknown-fields');
  if (preserve.value === false) preserve.invalid('must be true or undefined');
}

function validateListType(schema: SchemaField): void {
  const listType = schema.at('x-kubernetes-list-type');
  const mapType = schema.at('x-kubernetes-map-type');
  if (mapType.value !== undefined) {
    mustBe(schema.at('type'), 'object', 'must be object if x-kubernetes-map-type is specified');
    mapType.oneOf(['atomic', 'granular']);
  }
  if (listType.value !== undefined) {
    mustBe(schema.at('type'), 'array', 'must be array if x-kubernetes-list-type is specified');
    listType.oneOf(['atomic', 'set', 'map']);
  }
  if (isSet(schema.value, 'x-kubernetes-list-map-keys')) {
    const why = 'must be map if x-kubernetes-list-map-keys is non-empty';
    if (listType.value === '') listType.invalid(why);
    else mustBe(listType, 'map', why);
  }
  if (listType.value === 'map') validateListKeys(schema);
  else if (listType.value !== 'set') return;
  else if (schema.value.type === 'array') validateSetItems(schema);
  const nullable = single(schema, 'items')?.at('nullable');
  if (nullable?.value) nullable.forbidden(`cannot be nullable when x-kubernetes-list-type is ${listType.value}`);
}

export function mustBe(field: Field<string | undefined>, wanted: string, why: string): void {
  if (!field.value) field.required(why);
  else if (field.value !== wanted) field.invalid(why);
}

/** Items of a set are compared as a whole, so they must be atomic. */
function validateSetItems(schema: SchemaField): void {
  const items = single(schema, 'items');
  const type = items?.value.type;
  if (items === undefined || (type !== 'object' && type !== 'array')) return;
  const rule = items.at(type === 'object' ? 'x-kubernetes-map-type' : 'x-kubernetes-list-type');
  if (rule.value === 'atomic' || (type === 'array' && rule.value === undefined)) return;
  rule.invalid('must be atomic as item of a list with x-kubernetes-list-type=set');
}

function validateListKeys(schema: SchemaField): void {
  const field = schema.at('x-kubernetes-list-map-keys');
  const keys = field.value ?? [];
  const ifMap = 'if x-kubernetes-list-type is map';
  const inMap = "if parent array's x-kubernetes-list-type is map";
  const isKey = 'this property is in x-kubernetes-list-map-keys, so it';
  field.notEmpty(`must not be empty ${ifMap}`);
  const items = single(schema, 'items');
  if (schema.value.items === undefined) return schema.at('items').required(`must have a schema ${ifMap}`);
  if (items === undefined) return schema.at('items').invalid(`must only have a single schema ${ifMap}`);
  const { type = '' } = items.value;
  if (type !== 'object') items.at('type').invalid(`must be object ${inMap}`, type);
  else if (new Set(keys).size < keys.length) field.invalid('must not contain duplicate entries');
  const required = new Set(items.value.required);
  for (const key of keys) {
    const property = items.at('properties').entry(key);
    if (property.value === undefined) {
      if (type === 'object') field.invalid('entries must all be names of item properties');
      continue;
    }
    if (type === 'object' && (property.value.type === 'array' || property.value.type === 'object')) {
      property.at('type').invalid(`must be a scalar type ${inMap}`, type);
    }
    if (!required.has(key) && !isSet(property.value, 'default')) {
      property.at('default').required(`${isKey} must have a default or be a required property`);
    }
    if (property.value.nullable) property.at('nullable').forbidden(`${isKey} cannot be nullable`);
  }
}

function validateRuleTexts(rule: Field<ValidationRule>, schema: JSONSchemaProps): void {
  const { message = '', messageExpression = '', fieldPath = '' } = rule.value;
  const text = (rule.value.rule ?? '').trim();
  const isBlank = (given: string) => given !== '' && given.trim() === '';
  if (text === '') rule.at('rule').required('rule is not specified');
  else if (isBlank(message)) rule.at('message').invalid('must be non-empty if specified');
  else if (LINE_BREAK.test(message.trim())) rule.at('message').invalid('must not contain line breaks');
  else if (LINE_BREAK.test(text) && message === '') {
    rule.at('message').required('message must be specified if rule contains line breaks');
  }
  if (isBlank(messageExpression))
    rule.at('messageExpression').required('messageExpression must be non-empty if specified');
  rule.at('reason').oneOf(REASONS);
  if (isBlank(fieldPath)) rule.at('fieldPath').invalid('must be non-empty if specified');
  if (LINE_BREAK.test(fieldPath)) rule.at('fieldPath').invalid('must not contain line breaks');
  if (typeof fieldAt(schema, fieldPath) === 'string') rule.at('fieldPath').invalid('must be a valid path');
}
