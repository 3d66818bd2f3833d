/**
 * Validates custom resources by the schema of their definition. Error texts are those of kube-apiserver: clients and
 * tests compare them.
 */

import type { JSONSchemaProps } from '../../api/api-types.js';
import { isInt64, isNumeric, jsonText } from '../../api/encoding/whole-json.js';
import type { FieldError } from '../../api/field-error.js';
import { invalid, tooMany, typeInvalid } from '../../api/field-error.js';
import { equalJson, getOwn, isJsonObject, jsonKey } from '../../api/json-value.js';
import { validateAnnotations, validateLabels } from '../../api/names.js';
import type { JsonObject, JsonValue } from '../../api/object.js';
import { matchesPattern } from '../../api/pattern.js';
import type { Field } from '../kinds/field.js';
import { errorsOf } from '../kinds/field.js';
import { hasFormat } from './formats.js';

/**
 * @param source the openAPIV3Schema
 * @param old values that are still the same may break the schema, since it may have been tightened after them
 */
export function validateCustom(source: JSONSchemaProps, object: object, old?: object): FieldError[] {
  return errorsOf(object as JsonObject, (field) => check(source, field, old as JsonObject | undefined));
}

function check(schema: JSONSchemaProps, field: Field<JsonValue>, old?: JsonValue): void {
  const { value } = field;
  if (old !== undefined && equalJson(value, old)) return;
  const found = typeName(value);
  if (!hasType(schema, value, found)) {
    refuseType(field, schema['x-kubernetes-int-or-string'] === true ? 'integer,string' : String(schema.type), found);
  }
  // A value of the wrong type must satisfy the other rules, too; null only the enum.
  const { enum: allowed } = schema;
  if (allowed !== undefined && !keysOf(allowed).has(jsonKey(value))) {
    field.notSupported(allowed.map((one) => (typeof one === 'string' ? one : jsonText(one))));
  }
  if (value === null) return;
  if (typeof value === 'string') checkString(schema, field.with(value));
  else if (isNumeric(value)) checkNumber(schema, field.with(value));
  else if (Array.isArray(value)) checkList(schema, field.with(value), old);
  else if (isJsonObject(value)) checkObject(schema, field.with(value), old);
  checkCombined(schema, field);
}

const enumKeys = new WeakMap<readonly unknown[], ReadonlySet<string>>();

/** Values of an enum as a set, since each item of a long list is looked up in it. */
function keysOf(values: readonly unknown[]): ReadonlySet<string> {
  if (!enumKeys.has(values)) enumKeys.set(values, new Set(values.map(jsonKey)));
  return enumKeys.get(values)!;
}

/** Reports a rule with the location, as kube-apiserver does. */
function refuse(field: Field, rule: string, value = field.value): void {
  field.run((_, path) => [invalid(path, value, `${path} in body should ${rule}`)]);
}

function refuseType(field: Field, wanted: string, found: string): void {
  const why = `in body must be of type ${wanted}: ${JSON.stringify(found)}`;
  field.run((_, path) => [typeInvalid(path, found, `${path} ${why}`)]);
}

function typeName(value: JsonValue): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'array';
  if (isNumeric(value)) return isInt64(value) ? 'integer' : 'number';
  return typeof value;
}

function hasType(schema: JSONSchemaProps, value: JsonValue, found: string): boolean {
  if (value === null && schema.nullable === true) return true;
  if (schema['x-kubernetes-int-or-string'] === true) return found === 'integer' || found === 'string';
  const { type } = schema;
  if (!type) return value !== null || schema['x-kubernetes-preserve-unknown-fields'] === true;
  return type === found || (type === 'number' && found === 'integer');
}

function checkString({ pattern, maxLength, minLength, format }: JSONSchemaProps, text: Field<string>): void {
  const { value } = text;
  const length = maxLength !== undefined || minLength !== undefined ? [...value].length : 0;
  // Report only the first violation of length and pattern.
  if (maxLength !== undefined && length > maxLength) text.tooLong(maxLength);
  else if (minLength !== undefined && length < minLength) refuse(text, `be at least ${minLength} chars long`);
  else if (pattern && !matchesPattern(pattern, value)) refuse(text, `match '${pattern}'`);
  if (format && !hasFormat(value, format)) refuseType(text, format, value);
}

function checkNumber(schema: JSONSchemaProps, number: Field<number | bigint>): void {
  const { maximum, minimum, multipleOf } = schema;
  const { value } = number;
  if (maximum !== undefined) {
    if (schema.exclusiveMaximum === true) {
      if (value >= maximum) refuse(number, `be less than ${maximum}`);
    } else if (value > maximum) refuse(number, `be less than or equal to ${maximum}`);
  }
  if (minimum !== undefined) {
    if (schema.exclusiveMinimum === true) {
      if (value <= minimum) refuse(number, `be greater than ${minimum}`);
    } else if (value < minimum) refuse(number, `be greater than or equal to ${minimum}`);
  }
  if (multipleOf !== undefined && multipleOf > 0 && !isMultiple(value, multipleOf)) {
    refuse(number, `be a multiple of ${multipleOf}`);
  }
}

function isMultiple(value: number | bigint, factor: number | bigint): boolean {
  if (isInt64(value) && isInt64(factor)) return BigInt(value) % BigInt(factor) === 0n;
  const times = Number(value) / Number(factor);
  return !(Math.abs(times - Math.round(times)) > 1e-9);
}

function checkList(schema: JSONSchemaProps, list: Field<JsonValue[]>, old: JsonValue | undefined): void {
  const { maxItems = Infinity, minItems = 0, items } = schema;
  const { length } = list.value;
  list.atMost(maxItems);
  if (length < minItems) refuse(list, `have at least ${minItems} items`, length);
  if (items && !Array.isArray(items)) {
    const oldItem = itemFinder(schema['x-kubernetes-list-map-keys'], old);
    for (const item of list.items()) check(items, item, oldItem(item.value));
  }
  checkUnique(schema, list);
}

/** Finds the old version of an item. Only those of lists with keys can be told from others. */
export function itemFinder(
  keys: readonly string[] = [],
  old: JsonValue | undefined,
): (item: JsonValue) => JsonValue | undefined {
  if (keys.length === 0 || !Array.isArray(old)) return () => undefined;
  const identity = (item: JsonValue) => jsonText(keys.map((key) => fieldOrNothing(item, key)));
  const items = new Map(old.map((item) => [identity(item), item]));
  return (item) => items.get(identity(item));
}

function checkUnique(schema: JSONSchemaProps, list: Field<JsonValue[]>): void {
  const { 'x-kubernetes-list-type': type, 'x-kubernetes-list-map-keys': keys = [] } = schema;
  if (type !== 'set' && type !== 'map') return;
  const seen = new Set<string>();
  for (const item of list.items()) {
    const { value } = item;
    const identity = type === 'set' ? value : Object.fromEntries(keys.map((key) => [key, fieldOrNothing(value, key)]));
    const text = jsonText(identity);
    if (seen.has(text)) item.duplicate(identity);
    seen.add(text);
  }
}

function fieldOrNothing(item: JsonValue, key: string): JsonValue | undefined {
  return isJsonObject(item) ? getOwn(item, key) : undefined;
}

function checkObject(schema: JSONSchemaProps, object: Field<JsonObject>, old: JsonValue | undefined): void {
  const { value } = object;
  const { properties = {}, additionalProperties, maxProperties = Infinity, minProperties = 0 } = schema;
  const count = Object.keys(value).length;
  if (count > maxProperties) object.run((_, path) => [tooMany(path, count, maxProperties)]);
  if (count < minProperties) refuse(object, `have at least ${minProperties} properties`, count);
  for (const name of schema.required ?? []) if (getOwn(value, name) === undefined) object.at(name).required();
  if (schema['x-kubernetes-embedded-resource'] === true) checkEmbedded(object);
  for (const name of Object.keys(value)) {
    const property = value[name];
    const inner = Object.hasOwn(properties, name) ? properties[name] : additionalProperties;
    if (property === undefined || typeof inner !== 'object') continue;
    check(inner, object.at(name).with(property), isJsonObject(old) ? getOwn(old, name) : undefined);
  }
}

/** Checks an embedded resource like any object, except for its name. */
function checkEmbedded(object: Field<JsonObject>): void {
  for (const name of ['apiVersion', 'kind']) {
    if (object.value[name] === undefined || object.value[name] === '') object.at(name).required('must not be empty');
  }
  const metadata = object.at('metadata');
  const { labels, annotations } = isJsonObject(metadata.value) ? metadata.value : {};
  metadata
    .with({ labels: textsOf(labels) })
    .at('labels')
    .run(validateLabels);
  metadata
    .with({ annotations: textsOf(annotations) })
    .at('annotations')
    .run(validateAnnotations);
}

/** Fields that are strings: types have not been checked yet. */
function textsOf(value: JsonValue | undefined): Record<string, string> {
  const fields = isJsonObject(value) ? Object.entries(value) : [];
  return Object.fromEntries(fields.filter((property): property is [string, string] => typeof property[1] === 'string'));
}

function checkCombined(schema: JSONSchemaProps, field: Field<JsonValue>): void {
  const { allOf, anyOf, oneOf, not: no } = schema;
  if (!allOf && !anyOf && !oneOf && !no) return;
  const { path, value } = field;
  const tried = (list: readonly JSONSchemaProps[] = []): FieldError[][] =>
    list.map((one) => errorsOf(value, (again) => check(one, again.as(path))));
  const add = (errors: readonly FieldError[]): void => field.run(() => errors);
  // These errors name the path only in their text. Their field is Go's text for a missing path.
  const refuse = (rule: string): void => add([invalid('<nil>', '', `${JSON.stringify(path)} must ${rule}`)]);
  const all = tried(allOf).filter((found) => found.length > 0);
  if (all.length > 0) {
    add(all.flat());
    const none = all.length === allOf?.length ? '. None validated' : '';
    refuse(`validate all the schemas (allOf)${none}`);
  }
  const any = tried(anyOf);
  if (any.length > 0 && any.every((found) => found.length > 0)) {
    refuse('validate at least one schema (anyOf)');
    add(fewest(any));
  }
  const one = tried(oneOf);
  const fitting = one.filter((found) => found.length === 0).length;
  if (one.length > 0 && fitting !== 1) {
    const found = fitting === 0 ? 'none valid' : `${fitting} valid alternatives`;
    refuse(`validate one and only one schema (oneOf). Found ${found}`);
    if (fitting === 0) add(fewest(one));
  }
  const [not] = tried(no && [no]);
  if (not?.length === 0) refuse('not validate the schema (not)');
}

/** Errors of the alternative that has the fewest. */
function fewest(tried: readonly FieldError[][]): FieldError[] {
  return tried.reduce((best, found) => (found.length < best.length ? found : best));
}
