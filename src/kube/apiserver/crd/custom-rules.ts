/**
 * Rules that a definition has for its custom resources: `x-kubernetes-validations`. Texts and order of the checks are
 * those of kube-apiserver.
 */

import type { ValidationRule } from '../../api/api-types.js';
import type { CelType, Program } from '../../api/cel/index.js';
import {
  BOOL,
  CompileError,
  CostExceeded,
  compile,
  declaredType,
  evaluate,
  Failure,
  fromJson,
  Optional,
  optionalOf,
  STRING,
} from '../../api/cel/index.js';
import type { FieldError } from '../../api/field-error.js';
import { duplicate, forbiddenField, invalid, notSupported, required } from '../../api/field-error.js';
import { equalJson, getOwn, isJsonObject } from '../../api/json-value.js';
import type { JsonObject, JsonValue } from '../../api/object.js';
import type { Schema } from '../../api/schema/schema.js';
import { fieldSchemaOf } from '../../api/schema/schema.js';
import { parseJsonPath, plainFields } from '../../api/selectors/json-path.js';
import { itemFinder } from './custom-validation.js';

interface CompiledRule {
  readonly rule: ValidationRule;
  readonly test: Program;
  readonly message: Program | undefined;
  /** Appended to the value's path in errors. */
  readonly path: string;
}

/** Rules of a value, and of the values in it. */
export interface RuleTree {
  readonly schema: Schema;
  readonly type: CelType | undefined;
  readonly rules: readonly CompiledRule[];
  readonly fields: ReadonlyMap<string, RuleTree>;
  /** For all items of a list, or all values of a map. */
  readonly each: RuleTree | undefined;
}

/** Most that the rules may cost for one object. */
const OBJECT_COST_MAX = 10_000_000;
const MESSAGE_BYTES_MAX = 5 * 1024;
const REASONS = ['FieldValueDuplicate', 'FieldValueForbidden', 'FieldValueInvalid', 'FieldValueRequired'];

/**
 * Yields after each rule, since a definition may have hundreds.
 * @param at of the schema, in errors
 * @param apart list whose items have no old value to compare with, above the schema
 * @returns undefined if there are no rules
 */
export function* compileRules(
  schema: Schema,
  at: string,
  errors: FieldError[],
  isRoot = true,
  apart?: string,
): Generator<void, RuleTree | undefined, void> {
  if (schema.source === undefined) return undefined;
  const given = (schema.source['x-kubernetes-validations'] ?? []) as ValidationRule[];
  const type = given.length === 0 ? undefined : declaredType(schema, 'self', isRoot || schema.embedded);
  const here = `${at}.x-kubernetes-validations`;
  if (given.length > 0 && type === undefined) {
    const why = 'unable to convert structural schema to CEL declarations';
    errors.push({ type: 'InternalError', field: here, message: `Internal error: ${why}` });
  }
  const rules: CompiledRule[] = [];
  for (const [i, rule] of type === undefined ? [] : given.entries()) {
    const made = compiled(rule, schema, type!, `${here}[${i}]`, errors, apart);
    if (made !== undefined) rules.push(made);
    yield;
  }
  const fields = new Map<string, RuleTree>();
  for (const [name, inner] of schema.properties?.() ?? []) {
    const ruled = yield* compileRules(inner, `${at}.properties[${name}]`, errors, false, apart);
    if (ruled !== undefined) fields.set(name, ruled);
  }
  const { additionalProperties: values, items, listType } = schema;
  const inItems = apart ?? (listType === 'map' ? undefined : at);
  let each = values && (yield* compileRules(values, `${at}.additionalProperties`, errors, false, apart));
  if (items !== undefined) each = yield* compileRules(items, `${at}.items`, errors, false, inItems);
  if (rules.length === 0 && fields.size === 0 && each === undefined) return undefined;
  return { schema, type, rules, fields, each };
}

function compiled(
  rule: ValidationRule,
  schema: Schema,
  type: CelType,
  at: string,
  errors: FieldError[],
  apart: string | undefined,
): CompiledRule | undefined {
  const before = errors.length;
  checkTexts(rule, at, errors);
  const path = rule.fieldPath === undefined ? '' : pathIn(schema, rule.fieldPath);
  if (path === undefined) errors.push(invalid(`${at}.fieldPath`, rule.fieldPath, 'fieldPath must be a valid path'));
  if (errors.length > before) return undefined;
  const optional = rule.optionalOldSelf === true;
  const variables = new Map([
    ['self', type],
    ['oldSelf', optional ? optionalOf(type) : type],
  ]);
  const program = (field: 'rule' | 'messageExpression', wanted: CelType, wrong: string): Program | undefined => {
    const refuse = (why: string): void => void errors.push(invalidRule(`${at}.${field}`, rule, why));
    try {
      const made = compile(rule[field]!, variables);
      if (made.type === wanted) return made;
      refuse(wrong);
    } catch (error) {
      if (!(error instanceof CompileError)) throw error;
      refuse(`${field === 'rule' ? '' : 'messageExpression '}compilation failed: ${error.message}`);
    }
    return undefined;
  };
  const test = program('rule', BOOL, 'cel expression must evaluate to a bool');
  const usesOld = test?.used.has('oldSelf') === true;
  if (usesOld && apart !== undefined) {
    const why = `oldSelf cannot be used on the uncorrelatable portion of the schema within ${apart}`;
    errors.push(invalid(`${at}.rule`, rule.rule, why));
  }
  if (rule.optionalOldSelf !== undefined && !usesOld) {
    const why = 'may not be set if oldSelf is not used in rule';
    errors.push(invalid(`${at}.optionalOldSelf`, rule.optionalOldSelf, why));
  }
  const message = rule.messageExpression
    ? program('messageExpression', STRING, 'messageExpression must evaluate to a string')
    : undefined;
  return test && { rule, test, message, path: path! };
}

function checkTexts(rule: ValidationRule, at: string, errors: FieldError[]): void {
  const { message = '', messageExpression = '', reason, fieldPath = '' } = rule;
  const text = (rule.rule ?? '').trim();
  const refuse = (field: keyof ValidationRule, why: string): void =>
    void errors.push(invalid(`${at}.${field}`, rule[field], why));
  if (text === '') errors.push(required(`${at}.rule`, 'rule is not specified'));
  else if (message !== '' && message.trim() === '') refuse('message', 'message must be non-empty if specified');
  else if (message.trim().includes('\n')) refuse('message', 'message must not contain line breaks');
  else if (text.includes('\n') && message === '') {
    errors.push(required(`${at}.message`, 'message must be specified if rule contains line breaks'));
  }
  if (messageExpression !== '' && messageExpression.trim() === '') {
    errors.push(required(`${at}.messageExpression`, 'messageExpression must be non-empty if specified'));
  }
  if (reason !== undefined && !REASONS.includes(reason)) errors.push(notSupported(`${at}.reason`, reason, REASONS));
  if (fieldPath !== '' && fieldPath.trim() === '') refuse('fieldPath', 'fieldPath must be non-empty if specified');
  if (fieldPath.includes('\n')) refuse('fieldPath', 'fieldPath must not contain line breaks');
}

/** Prints the rule as Go does. */
function invalidRule(field: string, rule: ValidationRule, why: string): FieldError {
  const texts = [
    ['Rule', rule.rule],
    ['Message', rule.message],
    ['MessageExpression', rule.messageExpression],
  ].map(([name, text]) => `${name}:${JSON.stringify(text ?? '')}`);
  const rest = `Reason:(*apiextensions.FieldValueErrorReason)(nil), FieldPath:${JSON.stringify(rule.fieldPath ?? '')}, OptionalOldSelf:(*bool)(nil)`;
  const value = `apiextensions.ValidationRule{${texts.join(', ')}, ${rest}}`;
  return { type: 'FieldValueInvalid', field, message: `Invalid value: ${value}: ${why}` };
}

/** Path of a field as errors show it: `.a.b`, `.labels[x]`. Undefined if the schema has no such field. */
function pathIn(schema: Schema, text: string): string | undefined {
  let fields: readonly string[] | undefined;
  try {
    if (text.startsWith('.')) fields = plainFields(parseJsonPath(text));
  } catch {
    return undefined;
  }
  let [at, path]: [Schema | undefined, string] = [schema, ''];
  for (const name of fields ?? []) {
    path += at?.properties === undefined ? `[${name}]` : `.${name}`;
    at = at && fieldSchemaOf(at, name);
  }
  return fields === undefined || at === undefined ? undefined : path;
}

/**
 * @param old null for a new object
 * @param errors found by other checks: some of them make rules pointless
 * @param warn is told of broken rules whose value has not changed
 */
export async function checkRules(
  ruled: RuleTree,
  object: JsonObject,
  old: JsonObject | null,
  errors: readonly FieldError[],
  warn: (text: string) => void,
): Promise<FieldError[]> {
  if (errors.some(({ type }) => /(NotSupported|Required|TooLong|TooMany|TypeInvalid)$/.test(type))) {
    const why =
      'some validation rules were not checked because the object was invalid; correct the existing errors to complete validation';
    return [invalid('<nil>', null, why)];
  }
  const check = new RuleCheck(warn);
  await check.visit(ruled, object, old ?? undefined, '', () => false);
  return check.errors;
}

class RuleCheck {
  readonly errors: FieldError[] = [];
  readonly #warn: (text: string) => void;
  #left = OBJECT_COST_MAX;

  constructor(warn: (text: string) => void) {
    this.#warn = warn;
  }

  /** @param outerSame tells whether the value around this one is as it was */
  async visit(
    ruled: RuleTree,
    value: JsonValue | undefined,
    old: JsonValue | undefined,
    path: string,
    outerSame: () => boolean,
  ): Promise<void> {
    if (value === null || value === undefined) return;
    const same = old === undefined ? outerSame : () => equalJson(value, old);
    if (ruled.rules.length > 0) await this.#judge(ruled, value, old ?? undefined, path, same);
    if (Array.isArray(value)) {
      const oldItem = itemFinder(ruled.schema.listMapKeys, old);
      for (let i = 0; ruled.each !== undefined && i < value.length && this.#left >= 0; i++) {
        await this.visit(ruled.each, value[i], oldItem(value[i]!), `${path}[${i}]`, same);
      }
    } else if (isJsonObject(value)) {
      const oldField = (name: string) => (isJsonObject(old) ? getOwn(old, name) : undefined);
      for (const name of ruled.each === undefined ? ruled.fields.keys() : Object.keys(value)) {
        if (this.#left < 0) return;
        const inner = path === '' ? name : `${path}.${name}`;
        const at = ruled.each === undefined ? inner : `${path}[${name}]`;
        await this.visit(ruled.each ?? ruled.fields.get(name)!, getOwn(value, name), oldField(name), at, same);
      }
    }
  }

  async #judge(
    { rules, schema, type }: RuleTree,
    value: JsonValue,
    old: JsonValue | undefined,
    path: string,
    same: () => boolean,
  ): Promise<void> {
    const self = fromJson(value, type);
    const oldSelf = old === undefined ? undefined : fromJson(old, type);
    const typeName = String(schema.source?.type ?? '');
    for (const { rule, test, message, path: more } of rules) {
      const isOptional = rule.optionalOldSelf === true;
      const usesOld = test.used.has('oldSelf');
      if (usesOld && old === undefined && !isOptional) continue;
      const known = isOptional ? new Optional(oldSelf) : oldSelf;
      const global = (name: string) => (name === 'self' ? self : known);
      const text = rule.message?.trim() || rule.rule.trim();
      const refuse = (why: string): void => void this.errors.push(invalid(path || '<nil>', typeName, why));
      const seen = await this.#run(test, global, refuse, text);
      if (seen === undefined) return;
      if (seen instanceof Failure) {
        const isOverload = seen.message.startsWith('no such overload');
        const why = 'call arguments did not match a supported operator, function or macro signature for rule';
        refuse(isOverload ? `'${seen.message}': ${why}: ${text}` : `${seen.message} evaluating rule: ${text}`);
        continue;
      }
      if (seen === true) continue;
      const said = message && (await this.#run(message, global, refuse, text));
      const detail = (typeof said === 'string' && usable(said)) || rule.message?.trim() || `failed rule: ${text}`;
      const error = errorOf(rule.reason, `${path}${more}`.replace(/^\./, '') || '<nil>', typeName, detail);
      if (!usesOld && same()) this.#warn(`${error.field}: ${error.message}`);
      else this.errors.push(error);
    }
  }

  /** @returns undefined if no further rules may run */
  async #run(program: Program, global: Parameters<typeof evaluate>[1], refuse: (why: string) => void, text: string) {
    try {
      const { value, cost } = await evaluate(program, global);
      this.#left -= cost;
      if (this.#left >= 0) return value;
      refuse('validation failed due to running out of cost budget, no further validation rules will be run');
    } catch (error) {
      if (!(error instanceof CostExceeded)) throw error;
      const why = 'no further validation rules will be run due to call cost exceeds limit for rule';
      refuse(`'${error.message}': ${why}: ${text}`);
      this.#left = -1;
    }
    return undefined;
  }
}

/** Text of a message expression, if it may be shown. */
function usable(said: string): string | undefined {
  const text = said.trim();
  return text.includes('\n') || Buffer.byteLength(text) > MESSAGE_BYTES_MAX ? undefined : text;
}

function errorOf(reason: string | undefined, field: string, value: string, detail: string): FieldError {
  switch (reason) {
    case 'FieldValueForbidden':
      return forbiddenField(field, detail);
    case 'FieldValueRequired':
      return required(field, detail);
    case 'FieldValueDuplicate':
      return duplicate(field, value);
    default:
      return invalid(field, value, detail);
  }
}
