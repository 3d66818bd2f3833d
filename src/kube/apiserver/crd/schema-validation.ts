/** Validates the schemas of a definition in the stages of a cluster: structure, defaults, keywords, rules. */

import { getOwn } from '../../../base/util/objects/own.js';
import type { JSONSchemaProps } from '../../api/api-types.js';
import type { FieldError } from '../../api/field-error.js';
import { ERRORS_MAX, invalid, notAmong } from '../../api/field-error.js';
import { isKnownFormat } from '../../api/formats.js';
import { equalJson } from '../../api/json-value.js';
import type { JsonValue } from '../../api/object.js';
import { conform, TypeMismatchError } from '../../api/schema/conform.js';
import type { Schema } from '../../api/schema/schema.js';
import { runYielding, yieldIfBusy } from '../../util/turn.js';
import { errorsOf } from '../kinds/field.js';
import { compileRules, RuleCheck } from './custom-rules.js';
import { schemaFrom } from './custom-schema.js';
import { isRepetition, validateCustom } from './custom-validation.js';
import type { Definition } from './definition.js';
import { isShared } from './definition-validation.js';
import { validateRules } from './rule-validation.js';
import { isSet, unreadableKeyword, validateKeywords } from './schema-keywords.js';
import { validateStructural } from './structural-rules.js';
import type { SchemaField } from './subschemas.js';
import { eachSchema } from './subschemas.js';

/** Deepest nesting that is accepted, so that recursion cannot exhaust the stack. */
const DEPTH_MAX = 100;
/** Keywords that could not be checked when only the status is written. */
const NOT_WITH_STATUS =
  /^(default|enum|(all|any|one)Of|not|(max|min|additional|pattern)Properties|nullable|x-kubernetes-(?!pres|val).*)$/;

interface Root {
  readonly source: JSONSchemaProps;
  readonly path: string;
  readonly hasStatus: boolean;
}

function rootsOf({ spec: { versions = [] } }: Definition): Root[] {
  const shared = isShared(versions, 'schema');
  return (shared ? versions.slice(0, 1) : versions).flatMap((version, i) => {
    const source = version.schema?.openAPIV3Schema;
    const path = `spec.${shared ? 'validation' : `versions[${i}].schema`}.openAPIV3Schema`;
    const hasStatus = (shared ? versions : [version]).some(({ subresources }) => subresources?.status !== undefined);
    return source === undefined ? [] : [{ source, path, hasStatus }];
  });
}

/** @param old its faults stay allowed: it may be older than a check, such as that of costs */
export async function checkSchemas(definition: Definition, old: Definition | null): Promise<FieldError[]> {
  const before = old === null ? [] : rootsOf(old);
  const errors: FieldError[] = [];
  for (const root of rootsOf(definition)) {
    if (errors.length >= ERRORS_MAX) break;
    if (before.some(({ source, hasStatus }) => hasStatus === root.hasStatus && equalJson(source, root.source)))
      continue;
    let found = await schemaErrors(root, () => true);
    if (found.length > 0 && before.length > 0) {
      const known: FieldError[] = [];
      for (const stored of before) await schemaErrors({ ...stored, path: root.path }, (error) => known.push(error) < 0);
      found = await schemaErrors(root, notAmong(known));
    }
    errors.push(...found.slice(0, ERRORS_MAX));
  }
  return errors;
}

/** @param counts tells errors from faults that are let pass, and do not stop later stages */
async function schemaErrors({ source, path, hasStatus }: Root, counts: (error: FieldError) => boolean) {
  const stage = (validate: (schema: SchemaField) => void) => errorsOf(source, (field) => validate(field.as(path)));
  let unreadable: string | undefined;
  const tooDeep = stage((root) =>
    eachSchema(root, (schema, depth) => {
      unreadable ??= unreadableKeyword(schema.value);
      if (depth > DEPTH_MAX) schema.forbidden(`schemas may not be nested deeper than ${DEPTH_MAX} levels`);
      return depth <= DEPTH_MAX;
    }),
  );
  if (tooDeep.length > 0) return tooDeep;
  await yieldIfBusy();
  const atRoot = stage((schema) => validateRoot(schema, hasStatus)).filter(counts);
  const keywords = stage(validateKeywords).filter(counts);
  if (unreadable !== undefined) {
    const errors = [...atRoot, ...keywords];
    return errors.length > 0
      ? errors
      : [invalid(path, '', `OpenAPIV3Schema '${unreadable}' is not supported`)].filter(counts);
  }
  await yieldIfBusy();
  const textOf = ({ field, message }: FieldError) => `${field}: ${message}`;
  const structure = stage(validateStructural)
    .filter(counts)
    .sort((a, b) => (textOf(a) < textOf(b) ? -1 : 1));
  if (structure.length > 0) return [...atRoot, ...structure, ...keywords];
  const schema = schemaFrom(source);
  const defaults = (await defaultErrors(schema, path)).filter(counts);
  if (defaults.length > 0) return [...atRoot, ...defaults, ...keywords];
  return [...atRoot, ...keywords, ...(await runYielding(validateRules(schema, path, keywords))).filter(counts)];
}

function validateRoot(schema: SchemaField, hasStatus: boolean): void {
  const { value } = schema;
  const where = 'at the root of the schema if the status subresource is enabled';
  const names = hasStatus ? (Object.keys(value) as (keyof JSONSchemaProps)[]) : [];
  const [other] = names.filter((name) => NOT_WITH_STATUS.test(name) && isSet(value, name));
  if (hasStatus && value.type && value.type !== 'object')
    schema.at('type').invalid(`only "object" is allowed as the type ${where}`);
  else if (other !== undefined) schema.invalid(`${other} is not allowed ${where}`, other);
  if (value.nullable) schema.at('nullable').forbidden('nullable cannot be true at the root');
}

/** Defaults must fit their schemas and rules, or no object would be valid. Those in maps are not checked. */
async function defaultErrors(root: Schema, rootPath: string): Promise<FieldError[]> {
  const rules = new RuleCheck();
  const { errors } = rules;
  const check = async (schema: Schema, path: string): Promise<void> => {
    const value = schema.default as JsonValue;
    if (hasUnknownFields(schema, value)) errors.push(invalid(path, value, 'must not have unknown fields'));
    const misfits = validateCustom(
      schema === root ? { ...root.source, 'x-kubernetes-embedded-resource': true } : schema.source!,
      value,
    ).filter((error) => !isRepetition(error));
    for (const error of misfits)
      errors.push({ ...error, field: /^(<nil>)?$/.test(error.field) ? path : `${path}.${error.field}` });
    const ruled = misfits.length === 0 ? await runYielding(compileRules(schema, schema === root)) : undefined;
    const { length } = errors;
    // Rules see a default both in an update and in a new object.
    for (const old of [value, undefined]) {
      if (ruled !== undefined && errors.length === length) await rules.visit(ruled, value, old, path, () => false);
    }
  };
  const walk = async (schema: Schema, path: string): Promise<void> => {
    if (schema.source === undefined || errors.length >= ERRORS_MAX) return;
    if (schema.default !== undefined) await check(schema, `${path}.default`);
    if (schema.items !== undefined) await walk(schema.items, `${path}.items`);
    for (const [name, inner] of schema.properties?.() ?? []) await walk(inner, `${path}.properties[${name}]`);
  };
  await walk(root, rootPath);
  return errors;
}

function hasUnknownFields(schema: Schema, value: JsonValue): boolean {
  try {
    // In a list, since a value at the top would count as a whole object.
    return conform({ type: 'array', items: schema }, [value]).unknown.some((path) => !/\bmetadata\./.test(path));
  } catch (error) {
    // Wrong metadata is reported with the other faults.
    if (error instanceof TypeMismatchError) return false;
    throw error;
  }
}

const NUMBER_FORMATS: Readonly<Record<string, readonly string[]>> = {
  integer: ['int32', 'int64'],
  number: ['float', 'double'],
};

function* warningsOfSchema({ type = '', format, items, ...rest }: JSONSchemaProps): Generator<string> {
  const isKnown = (name: string) =>
    type === '' || type === 'string' ? isKnownFormat(name) : getOwn(NUMBER_FORMATS, type)?.includes(name);
  if (format && !isKnown(format)) yield `unrecognized format ${JSON.stringify(format)}`;
  const itemType = (items as JSONSchemaProps | undefined)?.type;
  if (rest['x-kubernetes-list-type'] === 'set' && (itemType === 'object' || itemType === 'array')) {
    yield `x-kubernetes-list-type: set for items of type "${itemType}" is not supported by server-side apply or CEL validation rules`;
  }
}

/** Warns of formats that nothing checks, and of sets that nothing can merge, unless the stored definition has them too. */
export function warnOfSchemas(definition: Definition, old: Definition | null): string[] {
  const warningsIn = (one: Definition | null): Set<string> => {
    const found = new Set<string>();
    for (const { source } of one === null ? [] : rootsOf(one)) {
      errorsOf(source, (root) =>
        eachSchema(root, ({ value }) => {
          for (const warning of warningsOfSchema(value)) found.add(warning);
        }),
      );
    }
    return found;
  };
  if (old !== null && equalJson(definition.spec, old.spec)) return [];
  const known = warningsIn(old);
  return [...warningsIn(definition)].filter((warning) => !known.has(warning));
}
