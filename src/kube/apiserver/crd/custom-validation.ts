/**
 * Validates custom resources by the schema of their definition. Error texts are those of kube-apiserver: clients and
 * tests compare them.
 */

import { getOwn } from '../../../base/util/objects/own.js';
import type { CustomResourceSubresourceScale, JSONSchemaProps } from '../../api/api-types.js';
import { isInt64, isNumeric, jsonText } from '../../api/encoding/whole-json.js';
import type { FieldError } from '../../api/field-error.js';
import { invalid, tooMany, typeInvalid } from '../../api/field-error.js';
import { hasFormat, isKnownFormat } from '../../api/formats.js';
import { equalJson, isJsonObject, jsonKey } from '../../api/json-value.js';
import { validateMetadata } from '../../api/metadata-validation.js';
import type { JsonObject, JsonValue, ObjectMeta } from '../../api/object.js';
import { matchesPattern } from '../../api/pattern.js';
import { conform, TypeMismatchError } from '../../api/schema/conform.js';
import { schemaOf } from '../../api/types/index.js';
import { checkKind } from '../kinds/admissionregistration/webhook-address.js';
import type { Field } from '../kinds/field.js';
import { errorsOf } from '../kinds/field.js';

const INT32_MAX = 2 ** 31 - 1;

/**
 * @param source the openAPIV3Schema
 * @param old values that are still the same may break the schema, since it may have been tightened after them
 */
export function validateCustom(source: JSONSchemaProps, value: unknown, old?: object): FieldError[] {
  const errors = errorsOf(value as JsonValue, (field) => check(source, field, old as JsonObject | undefined));
  // An object that has a repeated item already may have them in all its lists.
  const mayRepeat = old !== undefined && errors.some(isRepetition) && validateCustom(source, old).some(isRepetition);
  return mayRepeat ? errors.filter((error) => !isRepetition(error)) : errors;
}

export const isRepetition = ({ type }: FieldError): boolean => type === 'FieldValueDuplicate';

/** Checks the fields that the subresource `scale` shows. */
export function validateScaled(object: Field<JsonValue | undefined>, scale: CustomResourceSubresourceScale): void {
  const read = (path: string) =>
    object
      .with(
        path
          .split('.')
          .slice(1)
          .reduce((value, name) => fieldOrNothing(value, name), object.value),
      )
      .as(path);
  for (const count of [scale.specReplicasPath, scale.statusReplicasPath].map(read)) {
    const { value = 0 } = count;
    if (!isNumeric(value) || !isInt64(value)) count.invalid(`${count.path} accessor error: expected int64`, 0);
    else if (value < 0) count.invalid('should be a non-negative integer');
    else if (value > INT32_MAX) count.invalid(`should be less than or equal to ${INT32_MAX}`);
  }
  const selector = scale.labelSelectorPath ? read(scale.labelSelectorPath) : undefined;
  if (selector?.value === undefined || typeof selector.value === 'string') return;
  selector.invalid(`${selector.path} accessor error: expected string`, '');
}

/** @returns the number of checks made, as a cluster counts them to choose among failed alternatives */
function check(schema: JSONSchemaProps, field: Field<JsonValue>, old?: JsonValue): number {
  const { value } = field;
  if (old !== undefined && equalJson(value, old)) return 0;
  const found = typeName(value);
  if (!hasType(schema, value, found)) {
    refuseType(field, schema['x-kubernetes-int-or-string'] === true ? 'integer,string' : String(schema.type), found);
  }
  // A value of the wrong type must satisfy the other rules, too. Null is in no enum.
  const { enum: allowed = [] } = schema;
  if (allowed.length > 0 && (value === null || !keysOf(allowed).has(jsonKey(value)))) {
    field.notSupported(allowed.map((one) => (typeof one === 'string' ? one : jsonText(one))));
  }
  if (value === null) return 1;
  let count = typeof value === 'boolean' ? 4 : isNumeric(value) || Array.isArray(value) ? 6 : 5;
  if (typeof value === 'string') checkString(schema, field.with(value));
  else if (isNumeric(value)) checkNumber(schema, field.with(value));
  else if (Array.isArray(value)) count += checkList(schema, field.with(value), old);
  else if (isJsonObject(value)) count += checkObject(schema, field.with(value), old);
  return count + checkCombined(schema, field);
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
  const { type, format } = schema;
  // A cluster takes any list for a string with a format.
  if (!type || (type === 'string' && found === 'array' && format && isKnownFormat(format))) return true;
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
  const { value } = number;
  // Limits lose their fraction when they meet an integer.
  const [maximum, minimum, multipleOf] = [schema.maximum, schema.minimum, schema.multipleOf].map((limit) =>
    typeof limit === 'number' && isInt64(value) ? Math.trunc(limit) : limit,
  );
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
  if (multipleOf === undefined) return;
  if (multipleOf <= 0)
    number.invalid(`factor MultipleOf declared for ${number.path} must be positive: ${multipleOf}`, multipleOf);
  else if (!isMultiple(value, multipleOf)) refuse(number, `be a multiple of ${multipleOf}`);
}

function isMultiple(value: number | bigint, factor: number | bigint): boolean {
  if (isInt64(value) && isInt64(factor)) return BigInt(value) % BigInt(factor) === 0n;
  const times = Number(value) / Number(factor);
  return !(Math.abs(times - Math.round(times)) > 1e-9);
}

function checkList(schema: JSONSchemaProps, list: Field<JsonValue[]>, old: JsonValue | undefined): number {
  const { maxItems = Infinity, minItems = 0, items } = schema;
  const { length } = list.value;
  list.atMost(maxItems);
  if (length < minItems) refuse(list, `have at least ${minItems} items`, length);
  let count = 0;
  if (isJsonObject(items)) {
    const oldItem = itemFinder(schema['x-kubernetes-list-map-keys'], old);
    for (const item of list.items()) count += check(items, item, oldItem(item.value));
  }
  checkUnique(schema, list);
  return count;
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
  const other = type === 'map' && list.items().find(({ value }) => value !== null && !isJsonObject(value));
  if (other) return other.invalid('must be an object for an array of list-type map');
  const seen = new Map<string, number>();
  for (const item of list.items()) {
    const { value } = item;
    const identity = type === 'set' ? value : Object.fromEntries(keys.map((key) => [key, fieldOrNothing(value, key)]));
    const text = jsonKey(identity);
    if (seen.get(text) === 1) item.duplicate(identity);
    seen.set(text, (seen.get(text) ?? 0) + 1);
  }
}

function fieldOrNothing(item: JsonValue | undefined, key: string): JsonValue | undefined {
  return isJsonObject(item) ? getOwn(item, key) : undefined;
}

function checkObject(schema: JSONSchemaProps, object: Field<JsonObject>, old: JsonValue | undefined): number {
  const { value } = object;
  const { properties = {}, additionalProperties, maxProperties = Infinity, minProperties = 0 } = schema;
  const count = Object.keys(value).length;
  if (count > maxProperties) object.run((_, path) => [tooMany(path, count, maxProperties)]);
  if (count < minProperties) refuse(object, `have at least ${minProperties} properties`, count);
  for (const name of schema.required ?? []) if (getOwn(value, name) === undefined) object.at(name).required();
  if (schema['x-kubernetes-embedded-resource'] === true) checkEmbedded(object);
  let checks = 0;
  for (const name of Object.keys(value)) {
    const property = value[name];
    const inner = Object.hasOwn(properties, name) ? properties[name] : additionalProperties;
    if (inner === false) object.invalid(`${object.path}.${name} in body is a forbidden property`, name);
    if (property === undefined || typeof inner !== 'object') continue;
    checks += check(inner, object.at(name).with(property), isJsonObject(old) ? getOwn(old, name) : undefined);
  }
  return checks;
}

/** Checks an embedded resource like any object, except for its name. */
function checkEmbedded(object: Field<JsonObject>): void {
  const checkVersion = (text: string) =>
    text.split('/').length > 2 ? [`unexpected GroupVersion string: ${text}`] : [];
  for (const [name, check] of Object.entries({ apiVersion: checkVersion, kind: checkKind })) {
    const field = object.at(name);
    if (field.value === undefined) field.required();
    else if (typeof field.value !== 'string') field.invalid('must be a string');
    else if (field.value === '') field.invalid('must not be empty');
    else field.with(field.value).matches(check);
  }
  if (object.value.metadata === undefined || object.value.metadata === null) return;
  object.run(({ metadata: given }, path) => {
    try {
      const metadata = conform(schemaOf('meta.v1/ObjectMeta'), given!).value as ObjectMeta;
      const rules = {
        namespaced: Boolean(metadata.namespace),
        nameRule: 'path-segment',
        strictFinalizers: false,
      } as const;
      const errors = validateMetadata({ name: 'none', ...metadata }, rules);
      return errors.map((error) => ({ ...error, field: path === '' ? error.field : `${path}.${error.field}` }));
    } catch (error) {
      if (!(error instanceof TypeMismatchError)) throw error;
      return [invalid(object.at('metadata').path, given, error.message)];
    }
  });
}

interface Trial {
  readonly errors: readonly FieldError[];
  readonly count: number;
}

function checkCombined(schema: JSONSchemaProps, field: Field<JsonValue>): number {
  const { allOf, anyOf, oneOf, not: no } = schema;
  if (!allOf && !anyOf && !oneOf && !no) return 0;
  const { path, value } = field;
  const tried = (list: readonly JSONSchemaProps[] = []): Trial[] =>
    list.map((one) => {
      let count = 0;
      const errors = errorsOf(value, (again) => (count = check(one, again.as(path))));
      return { errors, count };
    });
  let total = 0;
  const add = ({ errors, count }: Trial): void => {
    field.run(() => errors);
    total += count;
  };
  // These errors name the path only in their text. Their field is Go's text for a missing path.
  const refuse = (rule: string): void => field.as('<nil>').invalid(`${JSON.stringify(path)} must ${rule}`, '');
  const isValid = ({ errors }: Trial) => errors.length === 0;
  const nearest = (trials: Trial[]) => trials.reduce((best, trial) => (trial.count > best.count ? trial : best));
  const any = tried(anyOf);
  if (any.length > 0) {
    if (!any.some(isValid)) refuse('validate at least one schema (anyOf)');
    add(any.find(isValid) ?? nearest(any));
  }
  const one = tried(oneOf);
  const fitting = one.filter(isValid);
  if (one.length > 0 && fitting.length !== 1) {
    const found = fitting.length === 0 ? 'none valid' : `${fitting.length} valid alternatives`;
    refuse(`validate one and only one schema (oneOf). Found ${found}`);
  }
  if (one.length > 0 && fitting.length <= 1) add(fitting[0] ?? nearest(one));
  const all = tried(allOf);
  all.forEach(add);
  if (!all.every(isValid)) refuse(`validate all the schemas (allOf)${all.some(isValid) ? '' : '. None validated'}`);
  if (tried(no && [no]).some(isValid)) refuse('not validate the schema (not)');
  return total;
}
