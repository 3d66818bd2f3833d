import { getOwn } from '../../../../base/util/objects/own.js';
import type { ResourceQuota, ResourceQuotaSpec } from '../../../api/api-types.js';
import { equalJson } from '../../../api/json-value.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { IMMUTABLE } from '../field.js';
import { checkQuotaResourceName } from '../resource-names.js';
import { validateAmount } from './pod/resource-validation.js';

const OF_RUNNING_PODS = /^(pods|((requests|limits)\.)?(cpu|memory))$/;
/** Scopes, each with the standard resources that it can limit. */
const SCOPES: Readonly<Record<string, RegExp>> = {
  BestEffort: /^pods$/,
  NotBestEffort: OF_RUNNING_PODS,
  Terminating: OF_RUNNING_PODS,
  NotTerminating: OF_RUNNING_PODS,
  PriorityClass: OF_RUNNING_PODS,
  CrossNamespacePodAffinity: OF_RUNNING_PODS,
  VolumeAttributesClass: /^(persistentvolumeclaims|requests\.storage)$/,
};
const OPPOSITES = [
  ['BestEffort', 'NotBestEffort'],
  ['Terminating', 'NotTerminating'],
] as const;

function validateAmounts(amounts: Field<Record<string, string> | undefined>): void {
  for (const [name, quantity] of amounts.entries()) {
    quantity.with(name).matches(checkQuotaResourceName);
    validateAmount(name, quantity);
  }
}

/** Validates scopes against each other and against the resources that are limited. */
function validateFit(field: Field, scopes: readonly string[], { hard = {} }: ResourceQuotaSpec): void {
  const standard = Object.keys(hard).filter((name) => !name.includes('/') && checkQuotaResourceName(name).length === 0);
  const isUnfit = (scope: string) => standard.some((name) => getOwn(SCOPES, scope)?.test(name) === false);
  if ([...new Set(scopes)].some(isUnfit)) field.invalid('unsupported scope applied to resource');
  for (const pair of OPPOSITES) if (pair.every((one) => scopes.includes(one))) field.invalid('conflicting scopes');
}

function validateScopes(spec: Field<ResourceQuotaSpec>): void {
  const { scopes = [] } = spec.value;
  if (scopes.some((scope) => !getOwn(SCOPES, scope))) spec.at('scopes').invalid('unsupported scope');
  validateFit(spec.at('scopes'), scopes, spec.value);
  const expressions = spec.at('scopeSelector').at('matchExpressions');
  const { value: all = [] } = expressions;
  validateFit(
    expressions,
    all.map(({ scopeName }) => scopeName),
    spec.value,
  );
  for (const expression of all) {
    // Kubernetes reports errors of an expression without its index.
    const at = expressions.with(expression);
    const { scopeName, operator, values = [] } = expression;
    if (!getOwn(SCOPES, scopeName)) at.at('scopeName').invalid('unsupported scope');
    else if (!scopeName.endsWith('Class') && operator !== 'Exists') {
      at.at('operator').invalid(`must be 'Exists' when scope is ${scopeName}`);
    }
    if (operator === 'In' || operator === 'NotIn') {
      at.at('values').notEmpty("must be at least one value when `operator` is 'In' or 'NotIn' for scope selector");
    } else if (operator === 'Exists' || operator === 'DoesNotExist') {
      const why = "must be no value when `operator` is 'Exists' or 'DoesNotExist' for scope selector";
      if (values.length > 0) at.at('values').invalid(why);
    } else at.at('operator').invalid('not a valid selector operator');
  }
}

/** `pods: 1/10, secrets: 0/5`, sorted by name. */
function usageText({ status: { hard = {}, used = {} } }: ResourceQuota, ofLimits: boolean): string {
  return Object.keys(hard)
    .filter((name) => name.startsWith('limits.') === ofLimits)
    .sort()
    .map((name) => `${name}: ${getOwn(used, name) ?? '0'}/${hard[name]}`)
    .join(', ');
}

export const resourceQuotaKind = defineKind<ResourceQuota>({
  kind: 'ResourceQuota',
  shortNames: ['quota'],
  deleteReturnsObject: true,
  validate(object) {
    validateAmounts(object.at('spec').at('hard'));
    validateScopes(object.at('spec'));
  },
  validateUpdate(object, old) {
    const sorted = ({ scopes = [] }: ResourceQuotaSpec) => [...new Set(scopes)].sort();
    const { spec } = object.value;
    const scopes = object.at('spec').at('scopes');
    if (!equalJson(sorted(spec), sorted(old.spec))) scopes.invalid(IMMUTABLE, spec.scopes ?? []);
  },
  validateStatusUpdate(object) {
    validateAmounts(object.at('status').at('hard'));
    validateAmounts(object.at('status').at('used'));
  },
  columns: [
    NAME,
    text('Request', 'Used and allowed of what is asked for.', (quota) => usageText(quota, false)),
    text('Limit', 'Used and allowed of limits.', (quota) => usageText(quota, true)),
    AGE,
  ],
});
