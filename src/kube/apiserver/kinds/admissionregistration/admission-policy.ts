/** Policies that the server checks writes with, and the bindings that put them in force. */

import type {
  MatchResources,
  ParamKind,
  ParamRef,
  ValidatingAdmissionPolicy,
  ValidatingAdmissionPolicyBinding,
  Validation,
} from '../../../api/api-types.js';
import type { CelType } from '../../../api/cel/index.js';
import { BOOL, compileVariables, DYN, escapedName, NULL, STRING } from '../../../api/cel/index.js';
import { checkDnsSubdomain, checkPathSegment, checkQualifiedName } from '../../../api/names.js';
import type { KubeObject } from '../../../api/object.js';
import { labelSelectorCell, validateLabelSelector } from '../../../api/selectors/label-selector.js';
import type { CellColumn } from '../columns.js';
import { AGE, integer, NAME, text, UNSET } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { validateConditions } from '../field-rules.js';
import { checkKind, checkName } from './webhook-address.js';
import { validateExpression, validateMatchConditions, validateRule } from './webhook-configuration.js';

const ACTIONS = ['Audit', 'Deny', 'Warn'];
const REASONS = ['Forbidden', 'Invalid', 'RequestEntityTooLarge'];
const ANNOTATIONS_MAX = 20;
const ANNOTATION_BYTES_MAX = 5 * 1024;
const EMPTY = 'validations or auditAnnotations must contain at least one item';
/** Parts of a JSONPath, one after another: a sign, a filter, indexes or a key, a quoted text, a name or number. */
const PATH_PARTS = /[ @$]|\[\?\(.*?\)\]|\[(?:[-\d:,* ]*|'[^']*')\]|"[^"]*"|'[^']*'|[\p{L}\d_.+-][^\s.,[\]$@{}]*/guy;

type PolicySpec = Omit<ValidatingAdmissionPolicy['spec'], 'validations' | 'auditAnnotations'>;
type BindingSpec = Omit<ValidatingAdmissionPolicyBinding['spec'], 'validationActions'>;

export const POLICY_TRAITS = {
  group: 'admissionregistration.k8s.io',
  namespaced: false,
  categories: ['api-extensions'],
  hasGeneration: true,
  allowUnconditionalUpdate: false,
} as const;
export const PARAM_KIND = text(
  'ParamKind',
  'Kind of its parameters.',
  ({ spec: { paramKind: kind } }: KubeObject & { spec: PolicySpec }) =>
    kind === undefined ? UNSET : `${kind.apiVersion}/${kind.kind}`,
);
export const BINDING_COLUMNS: readonly CellColumn<KubeObject & { spec: BindingSpec }>[] = [
  NAME,
  text('PolicyName', 'Policy that it puts in force.', ({ spec }) => spec.policyName ?? ''),
  text('ParamRef', 'Where its parameters are.', ({ spec: { paramRef: ref } }) =>
    ref === undefined ? UNSET : ref.name ? `${ref.namespace || '*'}/${ref.name}` : labelSelectorCell(ref.selector),
  ),
  AGE,
];

function validateMatch(resources: Field<MatchResources | undefined>): void {
  resources.at('matchPolicy').oneOf(['Equivalent', 'Exact']);
  resources.at('namespaceSelector').run(validateLabelSelector);
  resources.at('objectSelector').run(validateLabelSelector);
  for (const rules of [resources.at('resourceRules'), resources.at('excludeResourceRules')]) {
    for (const rule of rules.items()) {
      const names = new Set();
      for (const name of rule.at('resourceNames').items()) {
        name.matches(checkPathSegment);
        name.once(names);
      }
      validateRule(rule);
    }
  }
}

function checkApiVersion(text: string): string[] {
  const [version = '', group = '', ...more] = text.split('/').reverse();
  if (more.length > 0) return [`unexpected GroupVersion string: ${text}`];
  return [
    ...(group === '' ? [] : checkDnsSubdomain(group)),
    ...(version === '' ? ['version must be specified'] : checkName(version)),
  ];
}

function validateParamKind(kind: Field<ParamKind | undefined>): void {
  if (kind.value === undefined) return;
  kind.at('apiVersion').mandatory(checkApiVersion);
  kind.at('kind').mandatory(checkKind);
}

/**
 * Validates what all policies have.
 * @returns the variables of their expressions, besides the usual ones
 */
export function validatePolicy(spec: Field<PolicySpec>): Readonly<Record<string, CelType>> {
  const { paramKind, matchConstraints, variables = [] } = spec.value;
  spec.at('failurePolicy').oneOf(['Fail', 'Ignore']);
  validateParamKind(spec.at('paramKind'));
  if (matchConstraints === undefined) spec.at('matchConstraints').required();
  else spec.at('matchConstraints').at('resourceRules').notEmpty();
  validateMatch(spec.at('matchConstraints'));
  const params = { ...(paramKind && { params: DYN }) };
  const { types, problems } = compileVariables(variables, params);
  validateMatchConditions(spec.at('matchConditions'), params);
  for (const [i, variable] of spec.at('variables').items().entries()) {
    const { name, expression } = variable.value;
    const problem = problems.get(i);
    if (!name.trim()) variable.at('name').required('name is not specified');
    else if (!/^[A-Za-z_]\w*$/.test(name) || escapedName(name) === `__${name}__`) {
      variable.at('name').invalid('must be a valid CEL identifier');
    }
    if (!expression.trim()) variable.at('expression').required('expression is not specified');
    else if (problem !== undefined) variable.at('expression').invalid(problem);
  }
  return variables.length === 0 ? params : types;
}

function validateValidation(validation: Field<Validation>, more: Readonly<Record<string, CelType>>): void {
  const { message = '', messageExpression = '' } = validation.value;
  validateExpression(validation.at('expression'), [BOOL], more, 'expression is not specified');
  if (messageExpression !== '') {
    const field = validation.at('messageExpression').with(messageExpression);
    if (messageExpression.trim() === '') field.invalid('must be non-empty if specified');
    else validateExpression(field, [STRING], { ...more, authorizer: undefined });
  }
  if (message !== '' && message.trim() === '') validation.at('message').invalid('must be non-empty if specified');
  else if (/[\n\r]/.test(message.trim())) validation.at('message').invalid('must not contain line breaks');
  validation.at('reason').oneOf(REASONS);
}

export const validatingPolicyKind = defineKind<ValidatingAdmissionPolicy>({
  ...POLICY_TRAITS,
  kind: 'ValidatingAdmissionPolicy',
  validate(object) {
    const spec = object.at('spec');
    const { validations = [], auditAnnotations = [] } = spec.value;
    const types = validatePolicy(spec);
    if (validations.length + auditAnnotations.length === 0) {
      spec.at('validations').required(EMPTY);
      spec.at('auditAnnotations').required(EMPTY);
    }
    for (const validation of spec.at('validations').items()) validateValidation(validation, types);
    if (auditAnnotations.length > ANNOTATIONS_MAX) {
      spec.at('auditAnnotations').invalid(`must not have more than ${ANNOTATIONS_MAX} auditAnnotations`);
    }
    const keys = new Set();
    for (const annotation of spec.at('auditAnnotations').items()) {
      const key = annotation.at('key');
      for (const why of checkQualifiedName(`${object.value.metadata.name ?? ''}/${key.value}`)) key.invalid(why);
      const expression = annotation.at('valueExpression');
      if (Buffer.byteLength(expression.value.trim()) > ANNOTATION_BYTES_MAX) {
        expression.required(`must not exceed ${ANNOTATION_BYTES_MAX} bytes in length`);
      } else validateExpression(expression, [STRING, NULL], types, 'valueExpression is not specified');
      key.once(keys);
    }
  },
  validateStatusUpdate(object) {
    validateConditions(object.at('status').at('conditions'));
    for (const warning of object.at('status').at('typeChecking').at('expressionWarnings').items()) {
      warning.at('warning').mandatory();
      const path = warning.value.fieldRef.trim();
      if (!path) warning.at('fieldRef').required();
      else if (path.replace(PATH_PARTS, '') !== '') warning.at('fieldRef').invalid('invalid JSONPath');
    }
  },
  columns: [
    NAME,
    integer('Validations', 'How many it has.', ({ spec }) => spec.validations?.length ?? 0),
    PARAM_KIND,
    AGE,
  ],
});

function validateParamRef(ref: Field<ParamRef | undefined>): void {
  if (ref.value === undefined) return;
  const { name, selector } = ref.value;
  if (!name && selector === undefined) ref.required('one of name or selector must be specified');
  if (name && selector !== undefined) {
    ref.at('name').forbidden('name and selector are mutually exclusive');
    ref.at('selector').forbidden('name and selector are mutually exclusive');
  }
  ref.at('name').optional(checkPathSegment);
  ref.at('selector').run(validateLabelSelector);
  ref.at('parameterNotFoundAction').mandatoryOneOf(['Deny', 'Allow']);
}

export function validateBinding(spec: Field<BindingSpec>): void {
  spec.at('policyName').mandatory(checkDnsSubdomain);
  validateParamRef(spec.at('paramRef'));
  validateMatch(spec.at('matchResources'));
}

export const validatingPolicyBindingKind = defineKind<ValidatingAdmissionPolicyBinding>({
  ...POLICY_TRAITS,
  kind: 'ValidatingAdmissionPolicyBinding',
  validate(object) {
    const spec = object.at('spec');
    validateBinding(spec);
    const actions = spec.at('validationActions');
    const seen = new Set<unknown>();
    for (const action of actions.items()) {
      action.oneOf(ACTIONS);
      action.once(seen);
    }
    if (seen.has('Deny') && seen.has('Warn')) {
      const why = 'repeating the same validation failure information in the API response and headers serves no purpose';
      actions.invalid(`must not contain both Deny and Warn (${why})`);
    }
    actions.notEmpty('at least one validation action is required');
  },
  columns: BINDING_COLUMNS,
});
