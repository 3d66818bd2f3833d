/** Validates the scheduling constraints of a pod: tolerations, affinity, topology spread, node selectors. */

import { getOwn } from '../../../../../base/util/objects/own.js';
import type {
  Affinity,
  LabelSelector,
  NodeSelector,
  NodeSelectorRequirement,
  NodeSelectorTerm,
  Pod,
  PodAffinityTerm,
  PodSpec,
  Toleration,
  TopologySpreadConstraint,
} from '../../../../api/api-types.js';
import { equalJson } from '../../../../api/json-value.js';
import { checkDnsLabel, checkDnsSubdomain, checkLabelValue, checkQualifiedName } from '../../../../api/names.js';
import { validateLabelSelector, validateRequirement } from '../../../../api/selectors/label-selector.js';
import { Field } from '../../field.js';

export const TAINT_EFFECTS = ['NoSchedule', 'PreferNoSchedule', 'NoExecute'];
export const HARD = 'requiredDuringSchedulingIgnoredDuringExecution';
export const SOFT = 'preferredDuringSchedulingIgnoredDuringExecution';

export function validateTolerations(tolerations: Field<Toleration[] | undefined>): void {
  for (const toleration of tolerations.items()) validateToleration(toleration);
}

function validateToleration(toleration: Field<Toleration>): void {
  const { key, value = '', effect = '', tolerationSeconds } = toleration.value;
  const operator = toleration.value.operator || 'Equal';
  const field = toleration.at('operator');
  if (key) toleration.at('key').matches(checkQualifiedName);
  else if (operator !== 'Exists') {
    const why = 'operator must be Exists when `key` is empty, which means "match all values and all keys"';
    field.invalid(why, toleration.value.operator ?? '');
  }
  if (tolerationSeconds !== undefined && effect !== 'NoExecute') {
    toleration.at('effect').invalid("effect must be 'NoExecute' when `tolerationSeconds` is set", effect);
  }
  if (operator === 'Equal') field.with(value).matches(checkLabelValue);
  else if (operator !== 'Exists') field.notSupported(['Equal', 'Exists']);
  else if (value) field.invalid("value must be empty when `operator` is 'Exists'", value);
  if (effect) toleration.at('effect').oneOf(TAINT_EFFECTS);
}

export function validateAffinity(affinity: Field<Affinity | undefined>): void {
  const node = affinity.at('nodeAffinity');
  if (node.value?.[HARD]) validateNodeSelector(node.at(HARD).with(node.value[HARD]));
  for (const term of node.at(SOFT).items()) {
    validateWeight(term.at('weight'));
    validateNodeSelectorTerm(term.at('preference'), true);
  }
  for (const side of SIDES) for (const term of affinity.at(side).at(SOFT).items()) validateWeight(term.at('weight'));
  for (const term of podTerms(affinity)) validatePodTerm(term);
}

const SIDES = ['podAffinity', 'podAntiAffinity'] as const;

/** All terms that select other pods. */
export function podTerms(affinity: Field<Affinity | undefined>): Field<PodAffinityTerm>[] {
  return SIDES.flatMap((side) => [
    ...affinity.at(side).at(HARD).items(),
    ...affinity
      .at(side)
      .at(SOFT)
      .items()
      .map((term) => term.at('podAffinityTerm')),
  ]);
}

/** Adds a new pod's own values of `matchLabelKeys` and `mismatchLabelKeys` to the selectors beside them. */
export function applyLabelKeys({ metadata, spec }: Pod): void {
  const terms = podTerms(new Field(spec.affinity, [])).map(({ value }) => value);
  for (const term of [...terms, ...(spec.topologySpreadConstraints ?? [])] as PodAffinityTerm[]) {
    for (const [operator, keys = []] of [
      ['In', term.matchLabelKeys],
      ['NotIn', term.mismatchLabelKeys],
    ] as const) {
      for (const key of keys) {
        const value = getOwn(metadata.labels, key);
        if (value === undefined || !term.labelSelector) continue;
        (term.labelSelector.matchExpressions ??= []).push({ key, operator, values: [value] });
      }
    }
  }
}

/** Copies a spec with the node affinity of another one, to see whether anything else differs. */
export function withNodeAffinityOf(spec: PodSpec, other: PodSpec): PodSpec {
  const affinity = { ...spec.affinity, nodeAffinity: other.affinity?.nodeAffinity };
  return { ...spec, affinity: equalJson(affinity, other.affinity ?? {}) ? other.affinity : affinity } as PodSpec;
}

function validateWeight(weight: Field<number>): void {
  if (!(weight.value >= 1 && weight.value <= 100)) weight.invalid('must be in the range 1-100');
}

/** Terms are alternatives. Also used for PersistentVolumes. */
export function validateNodeSelector(selector: Field<NodeSelector>): void {
  const terms = selector.at('nodeSelectorTerms');
  terms.notEmpty('must have at least one node selector term');
  for (const term of terms.items()) validateNodeSelectorTerm(term);
}

/** @param isPreferred its values need not be those of labels */
function validateNodeSelectorTerm(term: Field<NodeSelectorTerm>, isPreferred = false): void {
  for (const requirement of term.at('matchExpressions').items()) {
    const { value } = requirement;
    const checked = isPreferred ? { ...value, values: value.values?.map(() => '') ?? [] } : value;
    requirement.run((_, path) => validateRequirement(checked, path, true));
  }
  for (const requirement of term.at('matchFields').items()) validateFieldRequirement(requirement);
}

function validateFieldRequirement(requirement: Field<NodeSelectorRequirement>): void {
  const { key, operator, values = [] } = requirement.value;
  if (operator !== 'In' && operator !== 'NotIn') {
    requirement.at('operator').invalid('not a valid selector operator');
  } else if (values.length !== 1) {
    const why = "must be only one value when `operator` is 'In' or 'NotIn' for node field selector";
    requirement.at('values').required(why);
  }
  if (key !== 'metadata.name') requirement.at('key').invalid('not a valid field selector key');
  else for (const value of requirement.at('values').items()) value.matches(checkDnsSubdomain);
}

function validatePodTerm(term: Field<PodAffinityTerm>): void {
  term.at('labelSelector').run(validateLabelSelector);
  term.at('namespaceSelector').run(validateLabelSelector);
  // Kubernetes reports names without their index.
  for (const name of term.value.namespaces ?? []) {
    for (const why of checkDnsLabel(name)) term.below('namespace', name).invalid(why);
  }
  term.at('topologyKey').mandatory(undefined, 'can not be empty');
  term.at('topologyKey').matches(checkQualifiedName);
  validateLabelKeys(term);
}

interface KeyedTerm {
  readonly labelSelector?: LabelSelector;
  readonly matchLabelKeys?: string[];
  readonly mismatchLabelKeys?: string[];
}

function validateLabelKeys(term: Field<KeyedTerm>): void {
  const { labelSelector, matchLabelKeys = [], mismatchLabelKeys } = term.value;
  for (const keys of [term.at('matchLabelKeys'), term.at('mismatchLabelKeys')]) {
    if (!keys.value?.length) continue;
    if (!labelSelector) keys.forbidden('must not be specified when labelSelector is not set');
    else for (const key of keys.items()) key.matches(checkQualifiedName);
  }
  // The selector of a pod has each of these keys once, from applyLabelKeys. Kubernetes reports a second at the term.
  const places = new Map(
    term
      .with(matchLabelKeys)
      .items()
      .map((key) => [key.value, key]),
  );
  const selected = new Set(Object.keys(labelSelector?.matchLabels ?? {}));
  for (const { key } of labelSelector?.matchExpressions ?? []) {
    if (selected.has(key)) places.get(key)?.invalid('exists in both matchLabelKeys and labelSelector');
    selected.add(key);
  }
  const mismatched = new Set(mismatchLabelKeys);
  for (const key of term.at('matchLabelKeys').items()) {
    if (mismatched.has(key.value)) key.invalid('exists in both matchLabelKeys and mismatchLabelKeys');
  }
}

export function validateTopologySpread(constraints: Field<TopologySpreadConstraint[] | undefined>): void {
  const pairs = (constraints.value ?? []).map((c) => `{${c.topologyKey}, ${c.whenUnsatisfiable}}`);
  const lastOf = new Map(pairs.map((pair, i) => [pair, i]));
  constraints.items().forEach((constraint, i) => {
    const { maxSkew, whenUnsatisfiable: action, minDomains } = constraint.value;
    if (maxSkew <= 0) constraint.at('maxSkew').invalid('must be greater than zero');
    constraint.at('topologyKey').mandatory(undefined, 'can not be empty');
    constraint.at('whenUnsatisfiable').oneOf(['DoNotSchedule', 'ScheduleAnyway']);
    if (minDomains !== undefined) {
      const field = constraint.at('minDomains');
      if (minDomains <= 0) field.invalid('must be greater than zero');
      if (action !== 'DoNotSchedule') {
        field.invalid(`can only use minDomains if whenUnsatisfiable=DoNotSchedule, not ${action}`);
      }
    }
    if (lastOf.get(pairs[i]!) !== i) constraint.below('{topologyKey, whenUnsatisfiable}', pairs[i]).duplicate();
    constraint.at('nodeAffinityPolicy').oneOf(['Honor', 'Ignore']);
    constraint.at('nodeTaintsPolicy').oneOf(['Honor', 'Ignore']);
    validateLabelKeys(constraint);
    constraint.at('labelSelector').run(validateLabelSelector);
  });
}
