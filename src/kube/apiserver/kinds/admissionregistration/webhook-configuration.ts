/** Webhooks that the server calls for writes. Only a mutating one may change the object. */

import type {
  MatchCondition,
  MutatingWebhook,
  MutatingWebhookConfiguration,
  RuleWithOperations,
  ValidatingWebhook,
  ValidatingWebhookConfiguration,
} from '../../../api/api-types.js';
import type { CelType } from '../../../api/cel/index.js';
import { BOOL, CompileError, compileForWrite } from '../../../api/cel/index.js';
import { checkDnsSubdomain, checkQualifiedName } from '../../../api/names.js';
import { validateLabelSelector } from '../../../api/selectors/label-selector.js';
import { AGE, integer, NAME } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { validateClientConfig, validateReviewVersions } from './webhook-address.js';

const CONDITIONS_MAX = 64;
const TIMEOUT_SECONDS_MAX = 30;
const SIDE_EFFECTS = ['None', 'NoneOnDryRun'];
/** Fields, and their names in errors. */
const RULE_FIELDS = [
  ['operations', 'operations'],
  ['apiGroups', 'API groups'],
  ['apiVersions', 'API versions'],
] as const;
const OPERATIONS = ['*', 'CONNECT', 'CREATE', 'DELETE', 'UPDATE'];

type Configuration = MutatingWebhookConfiguration | ValidatingWebhookConfiguration;

function checkWebhookName(name: string): string[] {
  const errors = checkDnsSubdomain(name);
  if (errors.length > 0) return [errors.join(',')];
  return name.split('.').length < 3 ? ['should be a domain with at least three segments separated by dots'] : [];
}

function validateWebhook(webhook: Field<MutatingWebhook | ValidatingWebhook>): void {
  webhook.at('name').mandatory(checkWebhookName);
  for (const rule of webhook.at('rules').items()) validateRule(rule);
  webhook.at('failurePolicy').oneOf(['Fail', 'Ignore']);
  webhook.at('matchPolicy').oneOf(['Equivalent', 'Exact']);
  const mutating: Field<Partial<MutatingWebhook>> = webhook;
  mutating.at('reinvocationPolicy').oneOf(['IfNeeded', 'Never']);
  webhook.at('namespaceSelector').run(validateLabelSelector);
  webhook.at('objectSelector').run(validateLabelSelector);
  validateClientConfig(webhook.at('clientConfig'));
  const effects = webhook.at('sideEffects');
  if (effects.value !== undefined) effects.oneOf(SIDE_EFFECTS);
  else effects.required(`must specify one of ${SIDE_EFFECTS.join(', ')}`);
  const seconds = webhook.at('timeoutSeconds');
  if (seconds.value !== undefined && (seconds.value < 1 || seconds.value > TIMEOUT_SECONDS_MAX)) {
    seconds.invalid(`the timeout value must be between 1 and ${TIMEOUT_SECONDS_MAX} seconds`);
  }
  validateReviewVersions(webhook.at('admissionReviewVersions'), 'must specify one of v1, v1beta1');
  validateMatchConditions(webhook.at('matchConditions'));
}

/** @param more variables besides the usual ones */
export function validateMatchConditions(
  conditions: Field<MatchCondition[] | undefined>,
  more: Readonly<Record<string, CelType>> = {},
): void {
  const names = new Set();
  conditions.atMost(CONDITIONS_MAX);
  for (const condition of conditions.items()) {
    validateExpression(condition.at('expression'), [BOOL], more);
    condition.at('name').mandatory(checkQualifiedName);
    if (condition.value.name) condition.at('name').once(names);
  }
}

/** @param types that its result may have */
export function validateExpression(
  field: Field<string>,
  types: readonly CelType[],
  more: Readonly<Record<string, CelType | undefined>>,
  missing?: string,
): void {
  if (!field.value?.trim()) return field.required(missing);
  try {
    compileForWrite(field.value, types, more);
  } catch (error) {
    if (!(error instanceof CompileError)) throw error;
    field.invalid(error.message);
  }
}

export function validateRule(rule: Field<RuleWithOperations>): void {
  for (const [property, name] of RULE_FIELDS) {
    const values = rule.at(property);
    values.notEmpty();
    if (values.value && values.value.length > 1 && values.value.includes('*')) {
      values.invalid(`if '*' is present, must not specify other ${name}`);
    }
  }
  for (const version of rule.at('apiVersions').items()) version.mandatory();
  validateResources(rule.at('resources'));
  for (const operation of rule.at('operations').items()) operation.oneOf(OPERATIONS);
  rule.at('scope').oneOf(['*', 'Cluster', 'Namespaced']);
}

/** Refuses resources that a wildcard in the list already includes. */
function validateResources(resources: Field<string[] | undefined>): void {
  const names = resources.value ?? [];
  resources.notEmpty();
  resources.items().forEach((item, i) => {
    item.mandatory();
    const [resource, subresource] = item.value.split('/');
    if (subresource === undefined) return;
    for (const all of [`${resource}/*`, `*/${subresource}`]) {
      if (names.includes(all) && names.indexOf(all) < i) {
        item.invalid(`if '${all}' is present, must not specify ${item.value}`);
      }
    }
  });
  if (names.length > 1 && names.includes('*/*')) {
    resources.invalid("if '*/*' is present, must not specify other resources");
  }
  // A cluster looks only at the last one.
  if (names.includes('*') && names.findLast((name) => name !== '' && !name.includes('/')) !== '*') {
    resources.invalid("if '*' is present, must not specify other resources without subresources");
  }
}

const common = {
  group: 'admissionregistration.k8s.io',
  namespaced: false,
  categories: ['api-extensions'],
  hasGeneration: true,
  allowUnconditionalUpdate: false,
  validate(object: Field<Configuration>) {
    const names = new Set();
    for (const webhook of object.at('webhooks').items<MutatingWebhook | ValidatingWebhook>()) {
      validateWebhook(webhook);
      if (webhook.value.name) webhook.at('name').once(names);
    }
  },
  columns: [NAME, integer('Webhooks', 'How many it has.', ({ webhooks = [] }: Configuration) => webhooks.length), AGE],
} as const;

export const mutatingWebhookKind = defineKind<MutatingWebhookConfiguration>({
  ...common,
  kind: 'MutatingWebhookConfiguration',
});

export const validatingWebhookKind = defineKind<ValidatingWebhookConfiguration>({
  ...common,
  kind: 'ValidatingWebhookConfiguration',
});
