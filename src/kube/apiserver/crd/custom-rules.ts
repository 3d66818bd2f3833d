/**
 * Rules that a definition has for its custom resources: `x-kubernetes-validations`. Texts and order of the checks are
 * those of kube-apiserver.
 */

import { getOwn } from '../../../base/util/objects/own.js';
import type { JSONSchemaProps, ValidationRule } from '../../api/api-types.js';
import type { CelType, CompileOptions, Program } from '../../api/cel/index.js';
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
import { duplicate, forbiddenField, invalid, required } from '../../api/field-error.js';
import { equalJson, isJsonObject } from '../../api/json-value.js';
import type { JsonObject, JsonValue } from '../../api/object.js';
import type { Schema } from '../../api/schema/schema.js';
import { itemFinder } from './custom-validation.js';
import { fieldAt } from './field-path.js';

interface CompiledRule {
  readonly rule: ValidationRule;
  readonly test: Program | CompileError;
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

export const rulesOf = ({ source }: Schema): ValidationRule[] =>
  (source?.['x-kubernetes-validations'] ?? []) as ValidationRule[];

/** @param type of `self` */
export function compileRule(
  rule: ValidationRule,
  part: 'rule' | 'messageExpression',
  type: CelType,
  options: CompileOptions,
): Program | CompileError {
  const variables = new Map(Object.entries({ self: type, oldSelf: rule.optionalOldSelf ? optionalOf(type) : type }));
  try {
    const program = compile(rule[part] ?? '', variables, options);
    if (program.type.kind === (part === 'rule' ? BOOL : STRING).kind) return program;
    return new CompileError(
      part === 'rule' ? 'cel expression must evaluate to a bool' : `${part} must evaluate to a string`,
    );
  } catch (error) {
    if (!(error instanceof CompileError)) throw error;
    return part === 'rule' ? error : new CompileError(`${part} ${error.message}`);
  }
}

/**
 * Compiles the rules of a stored schema. Yields after each, since there may be hundreds.
 * @returns undefined if there are none
 */
export function* compileRules(schema: Schema, isRoot = false): Generator<void, RuleTree | undefined, void> {
  if (schema.source === undefined) return undefined;
  const given = rulesOf(schema).filter(({ rule }) => rule?.trim());
  const type = given.length === 0 ? undefined : declaredType(schema, 'self', isRoot || schema.embedded);
  const rules: CompiledRule[] = [];
  for (const rule of type === undefined ? [] : given) {
    const compiled = (part: 'rule' | 'messageExpression') => compileRule(rule, part, type!, { isStored: true });
    const message = rule.messageExpression ? compiled('messageExpression') : undefined;
    const field = fieldAt(schema.source as JSONSchemaProps, rule.fieldPath ?? '');
    const path = typeof field === 'string' ? '' : field.path;
    rules.push({ rule, test: compiled('rule'), message: message instanceof CompileError ? undefined : message, path });
    yield;
  }
  const fields = new Map<string, RuleTree>();
  for (const [name, inner] of schema.properties?.() ?? []) {
    const ruled = yield* compileRules(inner);
    if (ruled !== undefined) fields.set(name, ruled);
  }
  const inner = schema.items ?? schema.additionalProperties;
  const each = inner && (yield* compileRules(inner));
  if (rules.length === 0 && fields.size === 0 && each === undefined) return undefined;
  return { schema, type, rules, fields, each };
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

/** Runs rules within one budget. */
export class RuleCheck {
  readonly errors: FieldError[] = [];
  readonly #warn: ((text: string) => void) | undefined;
  #left = OBJECT_COST_MAX;

  /** @param warn takes broken rules whose value has not changed; without it they are errors too */
  constructor(warn?: (text: string) => void) {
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
    if (value === null || value === undefined || this.#left < 0) return;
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
      if (test instanceof CompileError) {
        this.#report(invalid(path || '<nil>', typeName, `rule compile error: ${test.message}`), same);
        continue;
      }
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
      // The message gets the old value as it is, even where the rule gets an optional.
      const said = message && (await this.#run(message, (name) => (name === 'self' ? self : oldSelf), refuse, text));
      if (this.#left < 0) return;
      const detail = (typeof said === 'string' && usable(said)) || rule.message?.trim() || `failed rule: ${text}`;
      const field = [path, more].filter(Boolean).join('.') || '<nil>';
      this.#report(errorOf(rule.reason, field, typeName, detail), () => !usesOld && same());
    }
  }

  #report(error: FieldError, isOld: () => boolean): void {
    if (this.#warn !== undefined && isOld()) this.#warn(`${error.field}: ${error.message}`);
    else this.errors.push(error);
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
