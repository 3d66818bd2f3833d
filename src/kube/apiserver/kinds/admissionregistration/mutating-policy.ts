/** Policies that change objects as they are written, and their bindings. */

import type {
  MatchResources,
  MutatingAdmissionPolicy,
  MutatingAdmissionPolicyBinding,
  Mutation,
} from '../../../api/api-types.js';
import type { CelType } from '../../../api/cel/index.js';
import { JSON_PATCH, listOf, OBJECT, PATCH_NAMES } from '../../../api/cel/index.js';
import { AGE, integer, NAME } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import type { Kind } from '../kind.js';
import { BINDING_COLUMNS, PARAM_KIND, POLICY_TRAITS, validateBinding, validatePolicy } from './admission-policy.js';
import { validateExpression } from './webhook-configuration.js';

const OPERATIONS = ['*', 'CONNECT', 'CREATE', 'UPDATE'];
/** The field and the type of the result for each `patchType`. */
export const PATCH_TYPES = {
  ApplyConfiguration: { field: 'applyConfiguration', result: OBJECT },
  JSONPatch: { field: 'jsonPatch', result: listOf(JSON_PATCH) },
} as const;

function validateOperations(resources: Field<MatchResources | undefined>): void {
  const rules = resources.at('resourceRules');
  for (const operation of (rules.value ?? []).flatMap(({ operations = [] }) => operations)) {
    rules.below('operations', operation).oneOf(OPERATIONS);
  }
}

function validateMutation(mutation: Field<Mutation>, more: Readonly<Record<string, CelType>>): void {
  const { patchType } = mutation.value;
  mutation.at('patchType').mandatoryOneOf(Object.keys(PATCH_TYPES));
  if (!Object.hasOwn(PATCH_TYPES, patchType)) return;
  for (const [name, { field, result }] of Object.entries(PATCH_TYPES)) {
    const patch = mutation.at(field);
    const when = `be specified when patchType is ${patchType}`;
    if (name !== patchType) {
      if (patch.value !== undefined) patch.invalid(`must not ${when}`, `{${field}}`);
    } else if (patch.value === undefined) patch.required(`must ${when}`);
    else
      validateExpression(patch.below('expression', patch.value.expression ?? ''), [result], {
        ...more,
        ...PATCH_NAMES,
      });
  }
}

export const mutatingPolicyKind = defineKind<MutatingAdmissionPolicy>({
  ...POLICY_TRAITS,
  kind: 'MutatingAdmissionPolicy',
  validate(object) {
    const spec = object.at('spec');
    const types = validatePolicy(spec);
    validateOperations(spec.at('matchConstraints'));
    spec.at('mutations').notEmpty('mutations must contain at least one item');
    for (const mutation of spec.at('mutations').items()) validateMutation(mutation, types);
    spec.at('reinvocationPolicy').mandatoryOneOf(['IfNeeded', 'Never']);
  },
  columns: [NAME, integer('Mutations', 'How many it has.', ({ spec }) => spec.mutations?.length ?? 0), PARAM_KIND, AGE],
});

export const mutatingPolicyBindingKind = defineKind<MutatingAdmissionPolicyBinding>({
  ...POLICY_TRAITS,
  kind: 'MutatingAdmissionPolicyBinding',
  validate(object) {
    validateBinding(object.at('spec'));
    validateOperations(object.at('spec').at('matchResources'));
  },
  columns: BINDING_COLUMNS,
});

/** The same objects as v1beta1, which is served only if asked for. */
export const betaPolicyKinds = [mutatingPolicyKind, mutatingPolicyBindingKind].map(
  (kind: Kind): Kind => ({ ...kind, version: 'v1beta1', storedApiVersion: `${kind.group}/v1` }),
);
