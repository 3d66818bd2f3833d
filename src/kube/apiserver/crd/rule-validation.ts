/** Checks the rules of a definition when it is written: their types, and the most that they may cost. */

import type { ValidationRule } from '../../api/api-types.js';
import { CompileError, countMax, declaredType } from '../../api/cel/index.js';
import type { FieldError } from '../../api/field-error.js';
import { ERRORS_MAX, forbiddenField, invalid } from '../../api/field-error.js';
import type { Schema } from '../../api/schema/schema.js';
import { compileRule, rulesOf } from './custom-rules.js';

const RULE_COST_MAX = 10_000_000;
const SCHEMA_COST_MAX = 100_000_000;
/** Rules that are named if the sum is too high. */
const NAMED_MAX = 4;

interface Place {
  readonly path: string;
  readonly isRoot: boolean;
  /** Most values that an object has here; undefined below a list or map without a limit. */
  readonly count: number | undefined;
  /** Outermost list above it whose items have no old value to compare with. */
  readonly apart: string | undefined;
}

/**
 * Yields after each rule, since there may be hundreds.
 * @param faults other errors of the schema: rules at or above a fault are not compiled
 */
export function* validateRules(
  schema: Schema,
  path: string,
  faults: readonly FieldError[],
): Generator<void, FieldError[], void> {
  const errors: FieldError[] = [];
  const costs: (readonly [field: string, cost: number])[] = [];
  const charge = (field: string, what: string, cost: number): void => {
    costs.push([field, cost]);
    if (cost > RULE_COST_MAX)
      errors.push(forbiddenField(field, tooCostly(`estimated ${what} cost`, cost / RULE_COST_MAX)));
  };
  for (const [inner, place] of places(schema, { path, isRoot: true, count: 1, apart: undefined })) {
    if (rulesOf(inner).length === 0 || faults.some(({ field }) => field.startsWith(`${place.path}.`))) continue;
    if (errors.length >= ERRORS_MAX) break;
    yield* validateOwn(inner, place, errors, charge);
  }
  const total = costs.reduce((sum, [, cost]) => sum + cost, 0);
  if (total <= SCHEMA_COST_MAX) return errors;
  const costly = costs.filter(([, cost]) => cost >= SCHEMA_COST_MAX / 100).sort(([, a], [, b]) => b - a);
  const share = 'contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema';
  const whole = 'x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema';
  return [
    ...errors,
    ...costly.slice(0, NAMED_MAX).map(([field]) => forbiddenField(field, share)),
    forbiddenField(path, tooCostly(whole, total / SCHEMA_COST_MAX)),
  ];
}

/** All schemas with their places, the inner ones first. */
function* places(schema: Schema, place: Place): Generator<readonly [Schema, Place]> {
  const { source, additionalProperties: values, items, listType } = schema;
  if (source === undefined) return;
  const limit = source.type === 'array' ? source.maxItems : values === undefined ? 1 : source.maxProperties;
  const count = limit === undefined || place.count === undefined ? undefined : place.count * Math.max(0, Number(limit));
  const below = (step: string, { embedded = false }: Schema, apart = place.apart): Place => ({
    path: `${place.path}.${step}`,
    isRoot: embedded,
    count: count && Math.min(count, 2 ** 64),
    apart,
  });
  if (values !== undefined) yield* places(values, below('additionalProperties', values));
  for (const [name, inner] of schema.properties?.() ?? []) yield* places(inner, below(`properties[${name}]`, inner));
  if (items !== undefined) {
    yield* places(items, below('items', items, place.apart ?? (listType === 'map' ? undefined : place.path)));
  }
  yield [schema, place];
}

function* validateOwn(
  schema: Schema,
  { path, isRoot, count = countMax(schema, isRoot), apart }: Place,
  errors: FieldError[],
  charge: (field: string, what: string, cost: number) => void,
): Generator<void, void, void> {
  const field = `${path}.x-kubernetes-validations`;
  const type = declaredType(schema, 'self', isRoot);
  if (type === undefined) {
    const why = 'unable to convert structural schema to CEL declarations';
    const what = 'failed to construct type information for x-kubernetes-validations rules';
    return void errors.push({
      type: 'InternalError',
      field,
      message: `Internal error: internal error: ${what}: ${why}`,
    });
  }
  for (const [i, rule] of rulesOf(schema).entries()) {
    const at = `${field}[${i}]`;
    const compiled = (part: 'rule' | 'messageExpression', times: number) => {
      const program = compileRule(rule, part, type, { bounds: type });
      if (program instanceof CompileError)
        return void errors.push(invalid(`${at}.${part}`, shown(rule), program.message));
      charge(`${at}.${part}`, part, program.estimate * times);
      return program;
    };
    const test = compiled('rule', count);
    // A cluster counts a message once, however many values there are.
    if (test !== undefined && rule.messageExpression) compiled('messageExpression', 1);
    const usesOld = test?.used.has('oldSelf') === true;
    if (usesOld && apart !== undefined) {
      const why = `oldSelf cannot be used on the uncorrelatable portion of the schema within ${apart}`;
      errors.push(invalid(`${at}.rule`, rule.rule, why));
    }
    if (!usesOld && rule.optionalOldSelf !== undefined) {
      const why = 'may not be set if oldSelf is not used in rule';
      errors.push(invalid(`${at}.optionalOldSelf`, rule.optionalOldSelf, why));
    }
    yield;
  }
}

/** The rule as a cluster prints it. */
function shown(rule: ValidationRule): object {
  const { message = '', messageExpression = '', reason = null, fieldPath = '', optionalOldSelf = null } = rule;
  const texts = { Rule: rule.rule, Message: message, MessageExpression: messageExpression };
  return { ...texts, Reason: reason, FieldPath: fieldPath, OptionalOldSelf: optionalOldSelf };
}

function tooCostly(what: string, factor: number): string {
  const times = factor > 100 ? 'more than 100' : factor.toFixed(factor < 1.5 ? 6 : 1);
  const advice =
    'try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared';
  return `${what} exceeds budget by factor of ${times}x (${advice})`;
}
