import type { ResourceQuota, ResourceQuotaSpec } from '../../../api/api-types.js';
import { equalJson, getOwn } from '../../../api/json-value.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { IMMUTABLE } from '../field.js';
import { isWhole, validateNotNegative } from '../quantities.js';
import { checkQuotaResourceName } from '../resource-names.js';

const COUNTED =
  /^(pods|services|services\..*|replicationcontrollers|resourcequotas|secrets|configmaps|persistentvolumeclaims|count\/.*)$/;
const SCOPES = [
  'BestEffort',
  'CrossNamespacePodAffinity',
  'NotBestEffort',
  'NotTerminating',
  'PriorityClass',
  'Terminating',
  'VolumeAttributesClass',
];
const OPPOSITES = [
  ['BestEffort', 'NotBestEffort'],
  ['Terminating', 'NotTerminating'],
] as const;

function validateAmounts(amounts: Field<Record<string, string> | undefined>): void {
  for (const [name, quantity] of amounts.entries()) {
    quantity.with(name).matches(checkQuotaResourceName);
    validateNotNegative(quantity);
    if (COUNTED.test(name) && !isWhole(quantity.value)) quantity.invalid('must be an integer');
  }
}

function validateScopes(spec: Field<ResourceQuotaSpec>): void {
  const { scopes = [], scopeSelector } = spec.value;
  const field = spec.at('scopes');
  for (const scope of scopes) if (!SCOPES.includes(scope)) field.invalid('unsupported scope');
  for (const pair of OPPOSITES) if (pair.every((one) => scopes.includes(one))) field.invalid('conflicting scopes');
  const expressions = spec.at('scopeSelector').at('matchExpressions');
  for (const expression of scopeSelector?.matchExpressions ?? []) {
    // Kubernetes reports errors of an expression without its index.
    const at = expressions.with(expression);
    const { scopeName, operator, values = [] } = expression;
    if (!SCOPES.includes(scopeName)) at.at('scopeName').invalid('unsupported scope');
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
  validate(object) {
    validateAmounts(object.at('spec').at('hard'));
    validateScopes(object.at('spec'));
  },
  validateUpdate(object, old) {
    const sorted = ({ scopes = [] }: ResourceQuotaSpec) => [...scopes].sort();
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
